# Four banks share a ledger, and a regulator reads it. See "Add a regulator" in docs/guides/access-control.md.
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
