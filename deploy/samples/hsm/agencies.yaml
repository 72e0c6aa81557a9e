# Each agency has its own token, in which the keys of its certificate authority, governance account and nodes are generated.
# `image` is the signer with the vendor's library. `volumeClaimName` is needed only because SoftHSM keeps its tokens in files.
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: bank
  namespace: trade
spec:
  consortium: trade
  approval: Manifest
  hsm:
    uri: pkcs11:token=bank?module-path=/usr/lib/softhsm/libsofthsm2.so
    secretName: bank-hsm
    image: localhost/althing/signer-softhsm:0.1.0
    volumeClaimName: softhsm
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: carrier
  namespace: trade
spec:
  consortium: trade
  approval: Manifest
  hsm:
    uri: pkcs11:token=carrier?module-path=/usr/lib/softhsm/libsofthsm2.so
    secretName: carrier-hsm
    image: localhost/althing/signer-softhsm:0.1.0
    volumeClaimName: softhsm
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: exporter
  namespace: trade
spec:
  consortium: trade
  approval: Manifest
  hsm:
    uri: pkcs11:token=exporter?module-path=/usr/lib/softhsm/libsofthsm2.so
    secretName: exporter-hsm
    image: localhost/althing/signer-softhsm:0.1.0
    volumeClaimName: softhsm
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: importer
  namespace: trade
spec:
  consortium: trade
  approval: Manifest
  hsm:
    uri: pkcs11:token=importer?module-path=/usr/lib/softhsm/libsofthsm2.so
    secretName: importer-hsm
    image: localhost/althing/signer-softhsm:0.1.0
    volumeClaimName: softhsm
