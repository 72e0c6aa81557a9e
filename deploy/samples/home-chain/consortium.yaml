# A home chain: five authorities seal in turn, and decide who may read, send and deploy. docs/add-ons/home-chain.md goes through this sample.
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: home-chain
  namespace: home-chain
spec:
  chainId: 20265
  cryptography: Standard
  registrar:
    managed:
      validity: 87600h # ten years
