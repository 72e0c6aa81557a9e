# A Group is one ledger, with its own blocks, state and members. node-3 is a member of both groups.
apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: group-1
  namespace: trade
spec:
  consortium: trade
  groupId: 1
  # The genesis is stored in block 0 and cannot change.
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    # Sealers sign the blocks. With four, the group keeps working if one is down or malicious.
    # Three of them belong to agency-a, which can therefore make blocks alone. `althing doctor` warns about that (docs/concepts/trust.md).
    sealers: [node-0, node-1, node-2, node-3]
    consensus:
      type: PBFT
      maxTransactions: 1000
      timeout: 3s
      # An idle group makes no blocks. For tools that wait for several confirmations, such as Hardhat Ignition, add:
      # heartbeat: 2s
    state: Storage
    # The committee votes on changes to members, seats and system configuration. A change needs more than 50 % of the weight.
    committee:
      seats:
        - agency: agency-a
          weight: 1
        - agency: agency-b
          weight: 1
      threshold: 50
    # Block 0 includes these contracts, which wallets and deployment tools expect on every chain.
    predeploys: [Multicall3, Create2]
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
    # With two sealers, the group makes no blocks while either is down.
    sealers: [node-3, node-4]
    consensus:
      # Raft tolerates no sealer that lies, so these two agencies must trust each other (docs/concepts/consensus.md).
      type: Raft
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
    predeploys: [Multicall3, Create2]
