# Who may view a namespace may view its ledgers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: althing-operator-view
  labels:
    app.kubernetes.io/name: althing-operator
    app.kubernetes.io/instance: althing-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: althing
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
  name: althing-operator-edit
  labels:
    app.kubernetes.io/name: althing-operator
    app.kubernetes.io/instance: althing-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: althing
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
  name: althing-operator-governance
  labels:
    app.kubernetes.io/name: althing-operator
    app.kubernetes.io/instance: althing-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: althing
rules:
  - apiGroups: [althing.dev]
    resources: [agencies, consortiums, ledgergroups, ledgernodes]
    verbs: [create, delete, deletecollection, get, list, patch, update, watch]
