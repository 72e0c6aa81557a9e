apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: althing-operator-lease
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
  name: althing-operator-lease
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: althing-operator-lease
subjects:
  - kind: ServiceAccount
    name: althing-operator
