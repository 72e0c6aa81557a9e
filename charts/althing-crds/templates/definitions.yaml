{{- $definitions := list }}
{{- range $path, $_ := .Files.Glob "manifests/*.yaml" }}
{{- $text := $.Files.Get $path }}
{{- if contains "\nkind: CustomResourceDefinition\n" $text }}
{{- $definitions = append $definitions $text }}
{{- end }}
{{- end }}
{{- if ne (len $definitions) 5 }}
{{- fail (printf "the chart is incomplete: manifests/ holds %d definitions, 5 are expected" (len $definitions)) }}
{{- end }}
{{- range $definitions }}
---
{{- $annotations := deepCopy $.Values.crds.annotations }}
{{- if $.Values.crds.keep }}
{{- $annotations = set $annotations "helm.sh/resource-policy" "keep" }}
{{- else }}
{{- $annotations = set $annotations "althing.dev/allow-delete" "true" }}
{{- end }}
{{- $metadata := dict "labels" (include "althing-crds.labels" $ | fromYaml) }}
{{- with $annotations }}
{{- $metadata = set $metadata "annotations" . }}
{{- end }}
{{ include "althing-crds.with-metadata" (list . (toYaml $metadata)) }}
{{- end }}
