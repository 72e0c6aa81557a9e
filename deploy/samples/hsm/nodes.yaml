# A Node needs no setting for the HSM: its key is generated in the token of its agency.
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: bank-0
  namespace: trade
spec:
  agency: bank
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: carrier-0
  namespace: trade
spec:
  agency: carrier
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: exporter-0
  namespace: trade
spec:
  agency: exporter
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: importer-0
  namespace: trade
spec:
  agency: importer
