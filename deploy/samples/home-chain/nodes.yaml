# One authority for each agency.
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-0
  namespace: home-chain
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-1
  namespace: home-chain
spec:
  agency: agency-b
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-2
  namespace: home-chain
spec:
  agency: agency-c
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-3
  namespace: home-chain
spec:
  agency: agency-d
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-4
  namespace: home-chain
spec:
  agency: agency-e
