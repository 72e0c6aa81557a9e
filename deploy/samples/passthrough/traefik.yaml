# One public address for the nodes node-0 and node-1, with Traefik's own kind of route. Apply it in the nodes' namespace.
# See "Share one address between nodes" in docs/guides/platform.md.
apiVersion: traefik.io/v1alpha1
kind: IngressRouteTCP
metadata:
  name: peers
spec:
  entryPoints: [websecure]
  tls: {passthrough: true}
  routes:
    - match: HostSNI(`node-0.bank.example`)
      services: [{name: node-0-p2p, port: 30300}]
    - match: HostSNI(`node-1.bank.example`)
      services: [{name: node-1-p2p, port: 30300}]
