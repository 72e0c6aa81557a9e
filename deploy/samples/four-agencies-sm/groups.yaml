# Two ledgers. Groups share the network and nothing else; node-3 is in both.
apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: group-1
  namespace: trade
spec:
  consortium: trade
  groupId: 1
  # Written into block 0 and immutable as a whole.
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    # Four sealers tolerate one that fails or lies.
    sealers: [node-0, node-1, node-2, node-3]
    consensus:
      type: PBFT
      maxTransactions: 1000
      timeout: 3s
      # An idle group makes no blocks. For Hardhat Ignition and all that waits for several confirmations, add:
      # heartbeat: 2s
    state: Storage
    # Who votes on changes to members, committee and system configuration: more than half of the weight.
    committee:
      seats:
        - agency: agency-a
          weight: 1
        - agency: agency-b
          weight: 1
      threshold: 50
    # Contracts that wallets and deployment tools expect on every chain.
    predeploys: [multicall3, create2]
---
apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: group-2
  namespace: trade
spec:
  consortium: trade
  groupId: 2
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    # Two sealers tolerate no fault: blocks wait while one of them is away.
    sealers: [node-3, node-4]
    consensus:
      type: PBFT
      maxTransactions: 1000
      timeout: 3s
    state: Storage
    committee:
      seats:
        - agency: agency-b
          weight: 1
        - agency: agency-c
          weight: 1
      threshold: 50
    predeploys: [multicall3, create2]
