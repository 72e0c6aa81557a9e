apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-0
  namespace: fisco
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-1
  namespace: fisco
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-2
  namespace: fisco
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-3
  namespace: fisco
spec:
  agency: agency-a
