apiVersion: althing.dev/v1alpha1
kind: Group
metadata:
  name: group-1
  namespace: issued
spec:
  consortium: issued
  groupId: 1
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [node-0, node-1, node-2, node-3]
    committee:
      seats:
        - agency: agency-a
          weight: 1
      threshold: 50
