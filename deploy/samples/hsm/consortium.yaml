# A consortium whose keys are all in hardware security modules (HSMs), for which SoftHSM stands in. docs/guides/hsm.md
# says how to prepare the tokens, and how to run it.
apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata:
  name: trade
  namespace: trade
spec:
  chainId: 20260
  registrar:
    managed: {}
  # The chain key is generated in this token. It signs only the agencies' certificates, so one pod is enough.
  hsm:
    uri: pkcs11:token=trade?module-path=/usr/lib/softhsm/libsofthsm2.so
    secretName: trade-hsm
    image: localhost/althing/signer-softhsm:0.1.0
    volumeClaimName: softhsm
    replicas: 1
