# Five legal entities. Here one namespace holds them all; docs/guides/found.md gives each its own namespace or cluster.
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-a
  namespace: home-chain
spec:
  consortium: home-chain
  approval: Manifest
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-b
  namespace: home-chain
spec:
  consortium: home-chain
  approval: Manifest
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-c
  namespace: home-chain
spec:
  consortium: home-chain
  approval: Manifest
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-d
  namespace: home-chain
spec:
  consortium: home-chain
  approval: Manifest
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata:
  name: agency-e
  namespace: home-chain
spec:
  consortium: home-chain
  approval: Manifest
