# An Agency is a member organisation. The operator creates its agency key, which signs its nodes' certificates, its governance
# account, which votes on the chain, and certificates for its applications and administrators.
# Here one namespace holds all four agencies. docs/guides/found.md gives each agency its own namespace or cluster.
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-a
  namespace: trade
spec:
  consortium: trade
  approval: Manifest # the operator casts this agency's vote for changes in a Group's spec.agreed
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-b
  namespace: trade
spec:
  consortium: trade
  approval: Manifest
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-c
  namespace: trade
spec:
  consortium: trade
  approval: Manifest
---
# Agency D runs one node, which is in no group yet.
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-d
  namespace: trade
spec:
  consortium: trade
  approval: Manifest
