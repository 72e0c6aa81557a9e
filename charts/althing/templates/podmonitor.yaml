{{- with .Values.monitoring.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "althing.fullname" $ }}-nodes
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "althing.labels" $ | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/managed-by: althing
    matchExpressions:
      - {key: app.kubernetes.io/name, operator: In, values: [althing-node, althing-bridge]}
  namespaceSelector:
    {{- if (include "althing.watched" $ | fromJsonArray) }}
    matchNames:
      {{- toYaml (include "althing.watched" $ | fromJsonArray) | nindent 6 }}
    {{- else }}
    any: true
    {{- end }}
  podMetricsEndpoints:
    - port: metrics
      path: /metrics
      interval: {{ .interval }}
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_name]
          targetLabel: job
        - sourceLabels: [__meta_kubernetes_pod_label_althing_dev_node]
          targetLabel: node
        - sourceLabels: [__meta_kubernetes_pod_label_althing_dev_agency]
          targetLabel: agency
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_part_of]
          targetLabel: consortium
{{- end }}
{{- end }}
