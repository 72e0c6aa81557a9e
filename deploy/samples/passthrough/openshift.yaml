# One public address for the nodes node-0 and node-1, with OpenShift's router on port 443. Apply it in the nodes' namespace.
# This sample is untested. See "Share one address between nodes" in docs/guides/platform.md.
apiVersion: route.openshift.io/v1
kind: Route
metadata:
  name: node-0
spec:
  host: node-0.bank.example
  to: {kind: Service, name: node-0-p2p}
  port: {targetPort: p2p}
  tls: {termination: passthrough}
---
apiVersion: route.openshift.io/v1
kind: Route
metadata:
  name: node-1
spec:
  host: node-1.bank.example
  to: {kind: Service, name: node-1-p2p}
  port: {targetPort: p2p}
  tls: {termination: passthrough}
