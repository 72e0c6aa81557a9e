# Any issuer that may sign the certificate of an authority can take the place of this one.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: self-signed
  namespace: issued
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: chain
  namespace: issued
spec:
  issuerRef:
    name: self-signed
  secretName: chain-pair
  secretTemplate:
    # The operator uses only a Secret that names the Consortium.
    labels:
      althing.dev/kind: Consortium
      althing.dev/owner: issued
  isCA: true
  commonName: issued
  duration: 17520h # two years
  # Before half of its life, when the Consortium would report RenewalNeeded.
  renewBeforePercentage: 55
  privateKey:
    # P-256. The default, RSA, is refused.
    algorithm: ECDSA
    size: 256
    # Each renewal then is a rollover. With Never it keeps the key, and clients need nothing new until the old certificate expires.
    rotationPolicy: Always
