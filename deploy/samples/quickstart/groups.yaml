# A Group is one ledger, with its own blocks, state and members.
apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: trade
  namespace: quickstart
spec:
  consortium: quickstart
  groupId: 1
  # The genesis is stored in block 0 and cannot change.
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    # Sealers (validators) sign the blocks, and a block needs three of these four. Each company runs one, so the group keeps working
    # if any one company's node is down or malicious, and no company can make blocks alone.
    sealers: [bank-0, carrier-0, exporter-0, importer-0]
    consensus:
      type: PBFT
    # The committee votes on changes to members, seats and system configuration. A change needs more than 50 % of the weight,
    # which is three of the four companies.
    committee:
      seats:
        - agency: bank
          weight: 1
        - agency: carrier
          weight: 1
        - agency: exporter
          weight: 1
        - agency: importer
          weight: 1
      threshold: 50
    # Block 0 includes these contracts, which wallets and deployment tools expect on every chain.
    predeploys: [Multicall3, Create2]
  # An idle group makes no blocks. For tools that wait for several confirmations, such as Hardhat Ignition, uncomment these lines and
  # apply the file again. The committee then votes for a block every 2 seconds.
  # agreed:
  #   systemConfig: [{key: heartbeat, value: "2", change: 1}]
