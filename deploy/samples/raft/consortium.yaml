# One agency runs three nodes that agree by Raft. Any one of them may fail (docs/concepts/consensus.md).
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: raft
  namespace: raft
spec:
  chainId: 20263
  cryptography: Standard
  registrar:
    managed:
      validity: 87600h # ten years
