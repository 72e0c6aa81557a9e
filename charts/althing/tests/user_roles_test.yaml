suite: roles of people
templates: [user-roles.yaml]
release: {name: althing, namespace: althing-system}
tests:
  - it: gives view to view and edit to edit
    set: {watch.allNamespaces: true}
    asserts:
      - hasDocuments: {count: 3}
      - equal: {path: "metadata.labels['rbac.authorization.k8s.io/aggregate-to-view']", value: "true"}
        documentIndex: 0
      - equal: {path: "rules[0].resources", value: [agencies, consortiums, ledgergroups, ledgernodes]}
        documentIndex: 0
      - equal: {path: "metadata.labels['rbac.authorization.k8s.io/aggregate-to-edit']", value: "true"}
        documentIndex: 1
      - equal: {path: "rules[0].resources", value: [agencies, consortiums, ledgernodes]}
        documentIndex: 1
  - it: gives the vote to nobody by itself
    set: {watch.allNamespaces: true}
    documentIndex: 2
    asserts:
      - equal: {path: "rules[0].resources", value: [agencies, consortiums, ledgergroups, ledgernodes]}
      - contains: {path: "rules[0].verbs", content: get}
      - notExists: {path: "metadata.labels['rbac.authorization.k8s.io/aggregate-to-edit']"}
      - notExists: {path: "metadata.labels['rbac.authorization.k8s.io/aggregate-to-admin']"}
      - notExists: {path: "metadata.labels['rbac.authorization.k8s.io/aggregate-to-view']"}
  - it: makes nothing outside namespaces when it watches some
    set: {watch.namespaces: [agency-a]}
    asserts:
      - hasDocuments: {count: 0}
  - it: can be left out
    set: {rbac.userRoles: false, watch.allNamespaces: true}
    asserts:
      - hasDocuments: {count: 0}
