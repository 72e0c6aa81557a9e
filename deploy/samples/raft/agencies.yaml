apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-a
  namespace: raft
spec:
  consortium: raft
  approval: Manifest
