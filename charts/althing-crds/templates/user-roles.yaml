{{- if .Values.userRoles.enabled }}
{{- $text := required "the chart is incomplete: policies/user-roles.yaml is missing" (.Files.Get "policies/user-roles.yaml") }}
{{- range splitList "\n---\n" $text }}
---
{{ dict "metadata" (dict "labels" (include "althing-crds.labels" $ | fromYaml)) | merge (fromYaml .) | toYaml }}
{{- end }}
{{- end }}
