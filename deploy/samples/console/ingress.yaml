# Publishes the shared web console through an ingress controller (docs/guides/web-console.md). The host must be that of the
# Consortium's spec.console.url.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: althing-console
  namespace: trade
spec:
  ingressClassName: traefik
  tls:
    - hosts: [ledger.example.com]
      # A Secret with the host's certificate and key.
      secretName: ledger-tls
  rules:
    - host: ledger.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: althing-console
                port: {number: 80}
