suite: admission policies
templates: [admission-policies.yaml]
tests:
  - it: keeps what is live, what cannot be made again, and the definitions from being deleted
    asserts:
      - hasDocuments: {count: 48}
      - isKind: {of: ValidatingAdmissionPolicy}
        documentIndex: 0
      - equal: {path: "spec.matchConstraints.resourceRules[0].resources", value: [ledgernodes]}
        documentIndex: 0
      - equal: {path: spec.failurePolicy, value: Fail}
        documentIndex: 0
      - isKind: {of: ValidatingAdmissionPolicyBinding}
        documentIndex: 1
      - equal: {path: spec.validationActions, value: [Deny]}
        documentIndex: 1
      - equal: {path: "spec.matchConstraints.resourceRules[0].resources", value: [ledgergroups]}
        documentIndex: 2
      - equal: {path: spec.policyName, value: live-ledgergroups.althing.dev}
        documentIndex: 3
      - equal: {path: "spec.matchConstraints.resourceRules[0].resources", value: [customresourcedefinitions]}
        documentIndex: 4
      - equal: {path: spec.policyName, value: definitions.althing.dev}
        documentIndex: 5
  - it: goes away with the release, unlike the definitions
    asserts:
      - notExists: {path: "metadata.annotations['helm.sh/resource-policy']"}
  - it: can be left out
    set: {admissionPolicies.enabled: false}
    asserts:
      - hasDocuments: {count: 0}
