apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: group-1
  namespace: postgresql
spec:
  consortium: postgresql
  groupId: 1
  # The genesis is stored in block 0 and cannot change.
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    # Every block needs both. When a machine fails, the group waits until a new pod has taken that sealer's store over.
    sealers: [node-0, node-1]
    committee:
      seats:
        - agency: agency-a
          weight: 1
      threshold: 50
