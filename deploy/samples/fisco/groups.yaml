apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: group-1
  namespace: fisco
spec:
  consortium: fisco
  groupId: 1
  # The genesis is stored in block 0 and cannot change.
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [node-0, node-1, node-2, node-3]
    committee:
      seats:
        - agency: agency-a
          weight: 1
      threshold: 50
    # The hash that the contracts' compiler uses: Keccak256, or SM3 for FISCO's SM compilers (docs/add-ons/fisco.md).
    evmHash: Keccak256
    # block.timestamp is in milliseconds, as on FISCO. Contracts written for Ethereum expect seconds.
    fiscoSemantics: true
    # Paillier addition, group signatures and ring signatures (docs/add-ons/privacy.md). They are not audited: remove this unless you need them.
    privacyContracts: true
