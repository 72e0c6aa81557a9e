{{- if .Values.rbac.create }}
{{- if or .Values.watch.allNamespaces .Values.watch.machines }}
{{- /* The releases of several tenants can have the same name, and a ClusterRole belongs to no namespace. */}}
{{- $name := ternary (include "althing.fullname" .) (printf "%s-machines-%s" (include "althing.fullname" .) .Release.Namespace) .Values.watch.allNamespaces }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels:
    {{- include "althing.labels" . | nindent 4 }}
rules:
  {{- if .Values.watch.allNamespaces }}
  {{- include "althing.rules" . | nindent 2 }}
  {{- end }}
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  - apiGroups: [karpenter.sh]
    resources: [nodeclaims]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "althing.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "althing.serviceAccountName" . }}
    namespace: {{ .Release.Namespace | quote }}
{{- end }}
{{- range (include "althing.watched" $ | fromJsonArray) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "althing.fullname" $ }}
  namespace: {{ . | quote }}
  labels:
    {{- include "althing.labels" $ | nindent 4 }}
rules:
  {{- include "althing.rules" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "althing.fullname" $ }}
  namespace: {{ . | quote }}
  labels:
    {{- include "althing.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "althing.fullname" $ }}
subjects:
  - kind: ServiceAccount
    name: {{ include "althing.serviceAccountName" $ }}
    namespace: {{ $.Release.Namespace | quote }}
{{- end }}
{{- if .Values.leaderElection.enabled }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "althing.fullname" . }}-lease
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "althing.labels" . | nindent 4 }}
rules:
  # RBAC cannot restrict `create` by resource name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [althing-operator]
    verbs: [get, patch, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "althing.fullname" . }}-lease
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "althing.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "althing.fullname" . }}-lease
subjects:
  - kind: ServiceAccount
    name: {{ include "althing.serviceAccountName" . }}
    namespace: {{ .Release.Namespace | quote }}
{{- end }}
{{- end }}
