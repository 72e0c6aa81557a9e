# The operator's metrics name the objects of all watched namespaces, so only the namespace `monitoring` may read them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: althing-operator
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: althing-operator
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: http
          protocol: TCP
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
