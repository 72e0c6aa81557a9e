# A Node is a server process of one agency. Its default ports are 30300 (peers), 20200 (Channel), 8545 (JSON-RPC) and 9545 (metrics).
# On one machine, `althing up` adds 1 to them for each further node.
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-0
  namespace: trade
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-1
  namespace: trade
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-2
  namespace: trade
spec:
  agency: agency-a
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-3
  namespace: trade
spec:
  agency: agency-b
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-4
  namespace: trade
spec:
  agency: agency-c
---
# node-5 is a free node: it connects to the others, but is in no group.
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: node-5
  namespace: trade
spec:
  agency: agency-d
