apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: home-chain
  namespace: home-chain
spec:
  consortium: home-chain
  groupId: 1
  # The genesis is stored in block 0 and cannot change.
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    # Five authorities need four of them running (docs/concepts/consensus.md).
    sealers: [node-0, node-1, node-2, node-3, node-4]
    consensus:
      type: Aura
      stepDuration: 2s
    # The network id, as wallets see it. Choose one that no other chain of your users has.
    evmChainId: 20265
    # A change needs three of the five votes.
    committee:
      seats:
        - agency: agency-a
        - agency: agency-b
        - agency: agency-c
        - agency: agency-d
        - agency: agency-e
      threshold: 50
    predeploys: [Multicall3, Create2]
    # 1,000 coins each. These are the first two development accounts of Hardhat, whose keys are public: replace them with your own.
    accounts:
      - address: "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"
        balance: "1000000000000000000000"
      - address: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
        balance: "1000000000000000000000"
    # `agreed.permissions` changes these by vote (docs/guides/access-control.md).
    permissions:
      # Clients with a certificate of one of these agencies.
      read: [agency/agency-a, agency/agency-b, agency/agency-c, agency/agency-d, agency/agency-e]
      # Each agency's governance account, and the accounts that it puts on its list.
      send: [agency/agency-a, agency/agency-b, agency/agency-c, agency/agency-d, agency/agency-e]
      deploy: [agency/agency-a]
