# The name of every object; the release's name and `-operator` by default.
fullnameOverride: ""

# The operator's image. There is no public registry: push all images to your own and set `image.registry`.
image:
  # The registry of both images.
  registry: localhost
  repository: althing/operator
  # The chart's appVersion by default.
  tag: ""
  # sha256:…; takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent

# The default image of nodes.
nodeImage:
  # Further images that nodes may run; a * at the end matches any suffix. nodeImage's repository is always allowed.
  allowed: []
  # image.registry by default.
  registry: ""
  repository: althing/node
  # The chart's appVersion by default.
  tag: ""
  digest: ""

# The image of the agents of bridges.
bridgeImage:
  # image.registry by default.
  registry: ""
  repository: althing/bridge
  # The chart's appVersion by default.
  tag: ""
  digest: ""

# The image of shared web consoles.
consoleImage:
  # image.registry by default.
  registry: ""
  repository: althing/console
  # The chart's appVersion by default.
  tag: ""
  digest: ""

# Pull secrets of the operator's pods.
imagePullSecrets: []

watch:
  # The namespaces whose manifests the operator turns into ledgers, with one Role in each. Empty: the namespace of the release.
  # They must trust each other not to exhaust the operator. Install a separate release for any other tenant.
  namespaces: []
  # Also read the cluster's machines, with a ClusterRole for that alone. Without it, the operator notices no drain or cordon.
  machines: false
  # Watch every namespace and the machines instead. The ClusterRole for that may read and write every Secret of the cluster.
  allNamespaces: false

# The DNS domain of the cluster.
clusterDomain: cluster.local

log:
  # error, warn, info, debug or trace, or directives such as info,althing_operator=debug.
  level: info
  # json or text.
  format: json

replicas: 1

# The chain keeps running without the operator, so an upgrade may stop it for a moment: two versions never act side by side.
strategy:
  type: Recreate

leaderElection:
  # Elect a leader by the Lease `althing-operator`. Needed by several replicas, and by one while it is replaced.
  enabled: true

rbac:
  create: true

serviceAccount:
  create: true
  # The full name by default.
  name: ""
  annotations: {}

# Additional labels of all objects of the chart.
commonLabels: {}
podLabels: {}
podAnnotations: {}
deploymentAnnotations: {}

# More environment variables of the operator, as in a container.
extraEnv: []

resources:
  requests:
    cpu: 50m
    memory: 128Mi
  limits:
    memory: 512Mi

# Both pass Pod Security "restricted". The user is the image's, 65532, unless the platform assigns one.
podSecurityContext:
  runAsNonRoot: true
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

livenessProbe:
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 3

terminationGracePeriodSeconds: 30
priorityClassName: ""
nodeSelector: {}
# Its own machine may be the one that is lost: it moves after half a minute instead of five.
tolerations:
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
affinity: {}
topologySpreadConstraints: []

podDisruptionBudget:
  enabled: false
  # Of one replica, a number; a drain evicts it and the chain keeps running without it.
  maxUnavailable: 1

networkPolicy:
  # For the operator's own pods; those of the nodes are the operator's work.
  enabled: true
  # The readers of /metrics, which names the objects of all watched namespaces: `from` of a NetworkPolicy rule. Empty: everybody.
  metricsFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
  # Allow outgoing connections only to the ports below.
  restrictEgress: false
  # Ports of API servers, wherever they are: NetworkPolicies cannot name them.
  apiServerPorts: [443, 6443]
  # The RPC ports of nodes, and the port of the signers of HSMs.
  nodePorts: [8545, 9200]
  # Ports of the cluster's DNS.
  dnsPorts: [53]
  # More rules, as in a NetworkPolicy.
  extraIngress: []
  extraEgress: []

metrics:
  service:
    enabled: true
    port: 8080
    annotations: {}

# Objects of the Prometheus Operator and of Grafana's sidecar. The kinds must exist.
monitoring:
  # The operator.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  # The nodes of the watched namespaces.
  podMonitor:
    enabled: false
    interval: 15s
    labels: {}
  # Alerts: files/alerts.yaml.
  prometheusRule:
    enabled: false
    labels: {}
  # Grafana dashboards, one ConfigMap each.
  dashboards:
    enabled: false
    labels:
      grafana_dashboard: "1"
    annotations: {}
