# A Node is a server process of one agency. Its default ports are 30300 (peers), 20200 (Channel), 8545 (JSON-RPC) and 9545 (metrics).
# On one machine, `althing up` adds 1 to them for each further node.
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: bank-0
  namespace: quickstart
spec:
  agency: bank
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: carrier-0
  namespace: quickstart
spec:
  agency: carrier
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: exporter-0
  namespace: quickstart
spec:
  agency: exporter
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata:
  name: importer-0
  namespace: quickstart
spec:
  agency: importer
