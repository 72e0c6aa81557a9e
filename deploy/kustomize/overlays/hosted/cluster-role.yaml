# What the operator may do, in every namespace. docs/guides/install.md says what each rule is for.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: althing-operator
  labels:
    app.kubernetes.io/name: althing-operator
    app.kubernetes.io/instance: althing-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: althing
rules:
  - apiGroups: [althing.dev]
    resources: [agencies, bridges, consortiums, ledgergroups, ledgernodes]
    verbs: [get, list, watch]
  - apiGroups: [althing.dev]
    resources: [agencies/status, bridges/status, consortiums/status, ledgergroups/status, ledgernodes/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [configmaps, persistentvolumeclaims, secrets, serviceaccounts, services]
    verbs: [create, delete, get, list, patch, watch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [create, delete, get, list, patch, watch]
  - apiGroups: [""]
    resources: [resourcequotas]
    verbs: [list]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [create, delete, get, list, patch, watch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [create, delete, get, list, patch, watch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [create, delete, get, list, patch, watch]
  # The shared web console. Only objects of its name can be changed or deleted.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    verbs: [create, get, list, watch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    resourceNames: [althing-console]
    verbs: [delete, patch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, get, list, patch, watch]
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
  name: althing-operator
  labels:
    app.kubernetes.io/name: althing-operator
    app.kubernetes.io/instance: althing-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: althing
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: althing-operator
subjects:
  - kind: ServiceAccount
    name: althing-operator
    namespace: althing-system
