# cert-manager makes and renews the chain key. Apply the folder issuer too (docs/guides/keys.md).
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: issued
  namespace: issued
spec:
  chainId: 20269
  cryptography: Standard
  registrar:
    secretName: chain-pair
