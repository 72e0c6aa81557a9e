# The right to create pods here gives the rights of the operator.
apiVersion: v1
kind: Namespace
metadata:
  name: agency-a-operator
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
