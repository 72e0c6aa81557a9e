# For a Prometheus without the Prometheus Operator: scrape_configs that find operators and nodes in the cluster it runs in, with
# the labels that alerts.yaml and the dashboards expect. (With the Prometheus Operator: the chart's monitoring values, or
# deploy/kustomize/components/prometheus-operator.) Its service account needs get, list and watch on pods.
rule_files:
  - alerts.yaml
scrape_configs:
  - job_name: althing-operator
    # The operator's series name the namespace of the object they are about.
    honor_labels: true
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/name=althing-operator
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_container_port_name]
        regex: http
        action: keep
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
  - job_name: althing-node
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/managed-by=althing,app.kubernetes.io/name=althing-node
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_container_port_name]
        regex: metrics
        action: keep
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
      - source_labels: [__meta_kubernetes_pod_label_althing_dev_node]
        target_label: node
      - source_labels: [__meta_kubernetes_pod_label_althing_dev_agency]
        target_label: agency
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_part_of]
        target_label: consortium
  # The series of an agent name its bridge and its agency themselves.
  - job_name: althing-bridge
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/managed-by=althing,app.kubernetes.io/name=althing-bridge
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_container_port_name]
        regex: metrics
        action: keep
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
