apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-0
  namespace: issued
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-1
  namespace: issued
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-2
  namespace: issued
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-3
  namespace: issued
spec:
  agency: agency-a
