# Four banks share a ledger, and a regulator reads it. docs/regulator.md goes through this sample.
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: banks
  namespace: banks
spec:
  chainId: 20264
  cryptography: Standard
  registrar:
    managed:
      validity: 87600h # ten years
