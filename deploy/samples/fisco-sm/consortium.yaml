# A consortium for contracts that were written for FISCO BCOS 2.x: one agency, four nodes and one group.
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: fisco
  namespace: fisco
spec:
  # FISCO's default. Ethereum wallets see group 1 as chain 1 * 32768 + 1 = 32769.
  chainId: 1
  cryptography: SM
  registrar:
    managed:
      validity: 87600h # ten years
