suite: rights of the operator
templates: [rbac.yaml, serviceaccount.yaml]
release: {name: althing, namespace: althing-system}
tests:
  - it: has no right outside its namespace as it comes
    template: rbac.yaml
    asserts:
      - matchRegex: {path: kind, pattern: "^Role(Binding)?$"}
      - equal: {path: metadata.namespace, value: althing-system}
  - it: refuses to watch all namespaces and some
    template: rbac.yaml
    set: {watch: {allNamespaces: true, namespaces: [agency-a]}}
    asserts:
      - failedTemplate: {errorPattern: "exclude each other"}
  - it: is one ClusterRole, its binding and the Lease's when it watches all namespaces
    set: {watch.allNamespaces: true}
    template: rbac.yaml
    asserts:
      - hasDocuments: {count: 4}
      - isKind: {of: ClusterRole}
        documentIndex: 0
      - isKind: {of: ClusterRoleBinding}
        documentIndex: 1
      - equal:
          path: subjects
          value: [{kind: ServiceAccount, name: althing-operator, namespace: althing-system}]
        documentIndex: 1
      - contains:
          path: rules
          content: {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
        documentIndex: 0
      - equal: {path: metadata.name, value: althing-operator-lease}
        documentIndex: 2
  - it: is a Role for each namespace and nothing outside namespaces when it watches some
    template: rbac.yaml
    set: {watch.namespaces: [agency-a, agency-b]}
    asserts:
      - hasDocuments: {count: 6}
      - matchRegex: {path: kind, pattern: "^Role(Binding)?$"}
      - equal: {path: metadata.namespace, value: agency-a}
        documentIndex: 0
      - equal: {path: metadata.namespace, value: agency-a}
        documentIndex: 1
      - equal: {path: metadata.namespace, value: agency-b}
        documentIndex: 2
      - equal: {path: metadata.namespace, value: althing-system}
        documentIndex: 4
      - notContains:
          path: rules
          content: {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
        documentIndex: 0
  - it: may only read the machines outside the namespaces that it watches
    template: rbac.yaml
    set: {watch: {namespaces: [agency-a], machines: true}}
    asserts:
      - hasDocuments: {count: 6}
      - equal:
          path: rules
          value:
            - {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
            - {apiGroups: [karpenter.sh], resources: [nodeclaims], verbs: [list]}
        documentIndex: 0
      - equal: {path: metadata.name, value: althing-operator-machines-althing-system}
        documentIndex: 0
      - equal: {path: roleRef.name, value: althing-operator-machines-althing-system}
        documentIndex: 1
  - it: writes manifests nowhere, and their status only
    template: rbac.yaml
    documentIndex: 0
    asserts:
      - equal: {path: "rules[0].verbs", value: [get, list, watch]}
      - equal: {path: "rules[1].verbs", value: [patch]}
  - it: reads events, and writes its own
    template: rbac.yaml
    set: {watch.namespaces: [agency-a]}
    documentIndex: 0
    asserts:
      - contains:
          path: rules
          content: {apiGroups: [events.k8s.io], resources: [events], verbs: [create, get, list, patch, watch]}
  - it: takes a namespace that is a number
    template: rbac.yaml
    release: {name: althing, namespace: "2026"}
    set: {watch.namespaces: ["1e3"]}
    asserts:
      - equal: {path: metadata.namespace, value: "1e3"}
        documentIndex: 0
      - equal: {path: "subjects[0].namespace", value: "2026"}
        documentIndex: 1
      - equal: {path: metadata.namespace, value: "2026"}
        documentIndex: 2
  - it: touches one Lease
    template: rbac.yaml
    documentIndex: 2
    asserts:
      - equal:
          path: rules
          value:
            - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
            - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [althing-operator], verbs: [get, patch, update]}
  - it: needs no Lease without an election
    template: rbac.yaml
    set: {leaderElection.enabled: false}
    asserts:
      - hasDocuments: {count: 2}
  - it: can be somebody else's business
    template: rbac.yaml
    set: {rbac.create: false}
    asserts:
      - hasDocuments: {count: 0}
  - it: takes a service account that exists
    set: {serviceAccount: {create: false, name: ledgers}}
    asserts:
      - hasDocuments: {count: 0}
        template: serviceaccount.yaml
      - equal: {path: "subjects[0].name", value: ledgers}
        template: rbac.yaml
        documentIndex: 1
  - it: asks which service account when it makes none
    template: rbac.yaml
    set: {serviceAccount.create: false}
    asserts:
      - failedTemplate: {errorPattern: "serviceAccount.name must name"}
  - it: mounts no token by itself
    template: serviceaccount.yaml
    asserts:
      - equal: {path: automountServiceAccountToken, value: false}
