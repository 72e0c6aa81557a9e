# The operator closes the metrics of nodes and agents to everybody but pods of its namespace labelled althing.dev/client=true. Policies add up:
# this one, applied in the namespace of the nodes, lets the namespace `monitoring` in as well.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: althing-metrics
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/managed-by: althing
    matchExpressions:
      - {key: app.kubernetes.io/name, operator: In, values: [althing-node, althing-bridge]}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - port: metrics
          protocol: TCP
