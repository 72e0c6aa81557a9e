# One public address for the nodes node-0 and node-1, with the Gateway API (version 1.5 or later). Apply it in the nodes' namespace.
# See "Share one address between nodes" in docs/guides/platform.md.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: peers
spec:
  gatewayClassName: traefik # one of `kubectl get gatewayclasses`
  listeners:
    - name: peers
      port: 443 # Traefik needs an entry point on this port
      protocol: TLS
      tls: {mode: Passthrough}
---
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata:
  name: node-0
spec:
  parentRefs: [{name: peers}]
  hostnames: [node-0.bank.example]
  rules:
    - backendRefs: [{name: node-0-p2p, port: 30300}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata:
  name: node-1
spec:
  parentRefs: [{name: peers}]
  hostnames: [node-1.bank.example]
  rules:
    - backendRefs: [{name: node-1-p2p, port: 30300}]
