# Publishes the shared web console through the Gateway API (docs/guides/web-console.md). Use it instead of ingress.yaml. The host
# must be that of the Consortium's spec.console.url.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: althing-console
  namespace: trade
spec:
  parentRefs:
    # A listener that terminates TLS for the host, and allows routes from this namespace.
    - {name: public, namespace: gateways, sectionName: https}
  hostnames: [ledger.example.com]
  rules:
    - backendRefs:
        - {name: althing-console, port: 80}
