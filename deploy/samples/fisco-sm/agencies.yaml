apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-a
  namespace: fisco
spec:
  consortium: fisco
  approval: Manifest
