apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-0
  namespace: raft
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-1
  namespace: raft
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-2
  namespace: raft
spec:
  agency: agency-a
