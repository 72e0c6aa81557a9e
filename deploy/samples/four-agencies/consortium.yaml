# A Consortium sets the chain id, the cryptography and the root certificate that its agencies and groups share.
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: trade
  namespace: trade
spec:
  # The chain id cannot change. Ethereum wallets see group 1 as chain 20260 * 32768 + 1 = 663879681.
  chainId: 20260
  cryptography: Standard
  # The operator creates the root key in this namespace and signs the agencies' certificates with it.
  registrar:
    managed:
      validity: 87600h # ten years
