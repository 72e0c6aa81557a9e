{{- with .Values.networkPolicy }}
{{- if .enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "althing.fullname" $ }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "althing.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "althing.selectorLabels" $ | nindent 6 }}
  policyTypes: [Ingress{{ if .restrictEgress }}, Egress{{ end }}]
  ingress:
    - ports:
        - port: http
          protocol: TCP
      {{- with .metricsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- if .restrictEgress }}
  egress:
    - ports:
        {{- range .apiServerPorts }}
        - port: {{ . }}
          protocol: TCP
        {{- end }}
        {{- range .nodePorts }}
        - port: {{ . }}
          protocol: TCP
        {{- end }}
        {{- range .dnsPorts }}
        - port: {{ . }}
          protocol: UDP
        - port: {{ . }}
          protocol: TCP
        {{- end }}
    {{- with .extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
