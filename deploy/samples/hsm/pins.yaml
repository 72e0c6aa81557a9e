# The PIN of each token, and SoftHSM's configuration file for the signer's pods. Never keep the PIN of a real HSM in Git.
apiVersion: v1
kind: Secret
metadata:
  name: trade-hsm
  namespace: trade
  labels:
    althing.dev/secret-of: consortium.trade
stringData:
  pin: "1234"
  config: |
    directories.tokendir = /var/lib/althing
---
apiVersion: v1
kind: Secret
metadata:
  name: bank-hsm
  namespace: trade
  labels:
    althing.dev/secret-of: agency.bank
stringData:
  pin: "1234"
  config: |
    directories.tokendir = /var/lib/althing
---
apiVersion: v1
kind: Secret
metadata:
  name: carrier-hsm
  namespace: trade
  labels:
    althing.dev/secret-of: agency.carrier
stringData:
  pin: "1234"
  config: |
    directories.tokendir = /var/lib/althing
---
apiVersion: v1
kind: Secret
metadata:
  name: exporter-hsm
  namespace: trade
  labels:
    althing.dev/secret-of: agency.exporter
stringData:
  pin: "1234"
  config: |
    directories.tokendir = /var/lib/althing
---
apiVersion: v1
kind: Secret
metadata:
  name: importer-hsm
  namespace: trade
  labels:
    althing.dev/secret-of: agency.importer
stringData:
  pin: "1234"
  config: |
    directories.tokendir = /var/lib/althing
