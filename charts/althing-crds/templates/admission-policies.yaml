{{- $text := required "the chart is incomplete: policies/validating-admission-policies.yaml is missing" (.Files.Get "policies/validating-admission-policies.yaml") }}
{{- $metadata := dict "labels" (include "althing-crds.labels" . | fromYaml) }}
{{- if not .Values.admissionPolicies.enabled }}
{{- /* Nothing else keeps the pods of a copied namespace from forking a group, so that policy is not optional. */}}
{{- $kept := list }}
{{- range splitList "\n---\n" $text }}
{{- if contains "copied-configs.althing.dev" . }}
{{- $kept = append $kept . }}
{{- end }}
{{- end }}
{{- $text = join "\n---\n" $kept }}
{{- end }}
{{ include "althing-crds.with-metadata" (list $text (toYaml $metadata)) }}
