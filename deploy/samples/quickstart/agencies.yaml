# An Agency is a member organisation. The operator creates its agency key, which signs its nodes' certificates, its governance
# account, which votes on the chain, and certificates for its applications and administrators.
# So that the sample runs on one machine, one namespace holds the keys of all four agencies. In a real consortium each company
# keeps its own keys: see docs/guides/found.md.
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: bank
  namespace: quickstart
spec:
  consortium: quickstart
  approval: Manifest # the operator casts this agency's vote for changes in a Group's spec.agreed
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: carrier
  namespace: quickstart
spec:
  consortium: quickstart
  approval: Manifest
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: exporter
  namespace: quickstart
spec:
  consortium: quickstart
  approval: Manifest
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: importer
  namespace: quickstart
spec:
  consortium: quickstart
  approval: Manifest
