{{- if and .Values.rbac.create .Values.rbac.userRoles (include "althing.watchesAll" .) }}
# Who may view a namespace may view its ledgers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "althing.fullname" . }}-view
  labels:
    {{- include "althing.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [althing.dev]
    resources: [agencies, consortiums, ledgergroups, ledgernodes]
    verbs: [get, list, watch]
---
# Who may edit a namespace may run nodes in it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "althing.fullname" . }}-edit
  labels:
    {{- include "althing.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [althing.dev]
    resources: [agencies, consortiums, ledgernodes]
    verbs: [create, delete, deletecollection, patch, update]
---
# Whoever writes a Group votes in the agency's name: bound by hand, never aggregated.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "althing.fullname" . }}-governance
  labels:
    {{- include "althing.labels" . | nindent 4 }}
rules:
  - apiGroups: [althing.dev]
    resources: [agencies, consortiums, ledgergroups, ledgernodes]
    verbs: [create, delete, deletecollection, get, list, patch, update, watch]
{{- end }}
