apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: althing-operator-nodes
  labels:
    app.kubernetes.io/name: althing-operator
    app.kubernetes.io/instance: althing-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: althing
spec:
  selector:
    matchLabels:
      app.kubernetes.io/managed-by: althing
    matchExpressions:
      - {key: app.kubernetes.io/name, operator: In, values: [althing-node, althing-bridge]}
  namespaceSelector:
    any: true
  podMetricsEndpoints:
    - port: metrics
      path: /metrics
      interval: 15s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_name]
          targetLabel: job
        - sourceLabels: [__meta_kubernetes_pod_label_althing_dev_node]
          targetLabel: node
        - sourceLabels: [__meta_kubernetes_pod_label_althing_dev_agency]
          targetLabel: agency
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_part_of]
          targetLabel: consortium
