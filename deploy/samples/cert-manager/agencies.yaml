apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-a
  namespace: issued
spec:
  consortium: issued
  approval: Manifest
