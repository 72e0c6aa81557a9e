# Two sealers whose ledgers are in MongoDB, so that neither needs its machine (docs/guides/databases.md).
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: mongodb
  namespace: mongodb
spec:
  chainId: 20267
  cryptography: Standard
  registrar:
    managed:
      validity: 87600h # ten years
