{{- if .Values.admissionPolicies.enabled }}
{{- $text := required "the chart is incomplete: policies/validating-admission-policies.yaml is missing" (.Files.Get "policies/validating-admission-policies.yaml") }}
{{- $metadata := dict "labels" (include "althing-crds.labels" . | fromYaml) }}
{{ include "althing-crds.with-metadata" (list $text (toYaml $metadata)) }}
{{- end }}
