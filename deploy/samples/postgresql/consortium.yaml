# Two sealers whose ledgers are in PostgreSQL, so that neither needs its machine (docs/guides/databases.md).
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: postgresql
  namespace: postgresql
spec:
  chainId: 20266
  cryptography: Standard
  registrar:
    managed:
      validity: 87600h # ten years
