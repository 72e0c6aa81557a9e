# The right to read the cluster's machines, with which the operator notices drains and cordons. Only a cluster administrator can grant it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: althing-operator-machines-agency-a-operator
  labels:
    app.kubernetes.io/name: althing-operator
    app.kubernetes.io/instance: althing-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: althing
rules:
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
  name: althing-operator-machines-agency-a-operator
  labels:
    app.kubernetes.io/name: althing-operator
    app.kubernetes.io/instance: althing-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: althing
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: althing-operator-machines-agency-a-operator
subjects:
  - kind: ServiceAccount
    name: althing-operator
    namespace: agency-a-operator
