suite: definitions
release: {name: althing-crds}
templates: [definitions.yaml]
tests:
  - it: renders all kinds
    asserts:
      - hasDocuments: {count: 5}
      - isKind: {of: CustomResourceDefinition}
      - equal: {path: spec.names.plural, value: agencies}
        documentIndex: 0
      - equal: {path: spec.names.plural, value: bridges}
        documentIndex: 1
      - equal: {path: spec.names.plural, value: consortiums}
        documentIndex: 2
      - equal: {path: spec.names.plural, value: ledgergroups}
        documentIndex: 3
      - equal: {path: spec.names.plural, value: ledgernodes}
        documentIndex: 4
  - it: keeps them, and with them everything of their kinds, when the release goes
    asserts:
      - equal: {path: "metadata.annotations['helm.sh/resource-policy']", value: keep}
  - it: lets them go when told to
    set: {crds.keep: false}
    asserts:
      - equal: {path: metadata.annotations, value: {althing.dev/allow-delete: "true"}}
  - it: adds annotations to its own
    set:
      crds.annotations: {team: ledgers}
    asserts:
      - equal:
          path: metadata.annotations
          value: {helm.sh/resource-policy: keep, team: ledgers}
  - it: leaves the numbers of the schema as they are
    asserts:
      - equal:
          path: spec.versions[0].schema.openAPIV3Schema.properties.spec.properties.groupId.maximum
          value: 32767
        documentIndex: 3
  - it: carries labels of the release and of the user
    set:
      commonLabels: {team: ledgers}
    asserts:
      - isSubset:
          path: metadata.labels
          content: {app.kubernetes.io/name: althing-crds, app.kubernetes.io/managed-by: Helm, team: ledgers}
  - it: refuses a value it does not know
    set: {crds.kep: true}
    asserts:
      - failedTemplate: {errorPattern: "additional properties 'kep' not allowed"}
