# ServiceMonitor, PodMonitor and alerts, where the Prometheus Operator runs. In a kustomization of your own:
#
#   resources: [<path to overlays/hosted>]
#   components: [<path to this folder>]
#
# The objects are what the chart renders with monitoring.*.enabled; scripts/check/charts.sh says when they differ. A Prometheus that
# selects by labels needs them added with `labels:`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - objects/podmonitor.yaml
  - objects/prometheusrule.yaml
  - objects/servicemonitor.yaml
