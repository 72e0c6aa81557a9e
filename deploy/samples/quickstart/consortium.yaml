# A Consortium sets the chain id, the cryptography and the root certificate that its agencies and groups share.
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: quickstart
  namespace: quickstart
spec:
  # The chain id cannot change. Ethereum wallets see group 1 as chain 20270 * 32768 + 1 = 664207361.
  chainId: 20270
  cryptography: Standard
  # The operator creates the root key in this namespace and signs the agencies' certificates with it.
  registrar:
    managed:
      validity: 87600h # ten years
