//! Admission policies for sensitive fields, which a user may not change merely because they may write the object (ADR
//! 0041). RBAC cannot restrict single fields, so each policy checks that the user has a second permission.

use k8s_openapi::api::admissionregistration::v1::{
    NamedRuleWithOperations, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
    ValidatingAdmissionPolicySpec, Validation,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;

use crate::admission::{base_spec, binding, metadata};
use crate::{GROUP, VERSION};

struct FieldGuard {
    name: &'static str,
    plurals: &'static [&'static str],
    /// The paths of the protected fields, relative to `spec`.
    fields: &'static [&'static str],
    /// If set, only changing a field to this value is guarded. Otherwise every change is, and so is deleting the object.
    only_value: Option<&'static str>,
    /// The RBAC permission needed to change the fields, as API group, resource and verb.
    right: [&'static str; 3],
    reason: &'static str,
}

const GOVERNANCE: [&str; 3] = [GROUP, "ledgergroups", "patch"];
const GOVERNANCE_REASON: &str = "decides about trust or votes. Setting, changing or deleting it needs the right to patch ledgergroups in this namespace (the governance role)";

const GUARDS: [FieldGuard; 8] = [
    FieldGuard {
        name: "governed-consortiums",
        plurals: &["consortiums"],
        fields: &[
            "registrar",
            "trust",
            "confirmedKeys",
            "revocations",
            "forceRevocations",
            "console",
        ],
        only_value: None,
        right: GOVERNANCE,
        reason: GOVERNANCE_REASON,
    },
    // Every Agency has `consortium`, so listing it also guards creation. Otherwise a user could recreate an Agency
    // without `approval: Manual`, and it would vote automatically.
    FieldGuard {
        name: "governed-agencies",
        plurals: &["agencies"],
        fields: &[
            "approval",
            "caKey",
            "governanceKey",
            "certificate",
            "external",
            "consortium",
            "tokens",
            "clientKeys",
            "revokedKeys",
            "lockOut",
        ],
        only_value: None,
        right: GOVERNANCE,
        reason: GOVERNANCE_REASON,
    },
    // Groups name their members by Node, and clients trust a name in a certificate. A Service's annotations can claim
    // a DNS name, or make an internal load balancer public. A node sends its data key to the address of Vault.
    FieldGuard {
        name: "governed-ledgernodes",
        plurals: &["ledgernodes"],
        fields: &[
            "external",
            "rpc.dnsNames",
            "p2p.service.annotations",
            "encryption.vault.address",
            "encryption.previous.vault.address",
        ],
        only_value: None,
        right: GOVERNANCE,
        reason: GOVERNANCE_REASON,
    },
    // An annotation can have a sidecar injected, or a Secret copied elsewhere.
    FieldGuard {
        name: "pod-templates",
        plurals: &["consortiums", "agencies", "ledgernodes"],
        fields: &["template"],
        only_value: None,
        right: ["", "pods", "create"],
        reason: "goes into pods that hold keys. Setting, changing or deleting it needs the right to create pods in this namespace",
    },
    // The signer's pod runs the named image and library with the PIN, and mounts the named volume.
    FieldGuard {
        name: "signers",
        plurals: &["consortiums", "agencies"],
        fields: &["hsm"],
        only_value: None,
        right: ["", "pods", "create"],
        reason: "decides which code can use the keys. Setting, changing or deleting it needs the right to create pods in this namespace",
    },
    // A recipient can decrypt every key of the namespace.
    FieldGuard {
        name: "key-backups",
        plurals: &["consortiums"],
        fields: &["backup"],
        only_value: None,
        right: ["", "pods", "create"],
        reason: "decides who gets a copy of all keys. Setting, changing or deleting it needs the right to create pods in this namespace",
    },
    // The servers of a target receive a SAS token or a ServiceAccount's token, and can use it themselves.
    FieldGuard {
        name: "backup-targets",
        plurals: &["ledgernodes"],
        fields: &["backup.target"],
        only_value: None,
        right: ["", "pods", "create"],
        reason: "decides which servers get the node's credentials. Setting, changing or deleting it needs the right to create pods in this namespace",
    },
    // The garbage collector deletes the key and the volume of such a Node, for anybody who may delete the Node.
    FieldGuard {
        name: "deletion-policies",
        plurals: &["ledgernodes"],
        fields: &["deletionPolicy"],
        only_value: Some("Delete"),
        right: ["", "secrets", "delete"],
        reason: "decides whether the node's key and ledgers are destroyed with it. Setting it to Delete needs the right to delete secrets in this namespace",
    },
];

/// Returns the policies that protect sensitive fields, each with its binding.
pub(crate) fn policies() -> impl Iterator<Item = (ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding)> {
    GUARDS.iter().map(|guard| {
        let name = format!("{}.{GROUP}", guard.name);
        let policy = ValidatingAdmissionPolicy {
            metadata: metadata(name.clone()),
            spec: Some(guard.spec()),
            status: None,
        };
        (policy, binding(name))
    })
}

impl FieldGuard {
    fn spec(&self) -> ValidatingAdmissionPolicySpec {
        let list = |texts: &[&str]| Some(texts.iter().map(|text| (*text).to_owned()).collect());
        let rule = NamedRuleWithOperations {
            api_groups: list(&[GROUP]),
            api_versions: list(&[VERSION]),
            operations: list(&["CREATE", "UPDATE", "DELETE"]),
            resources: list(self.plurals),
            scope: Some("Namespaced".to_owned()),
            ..NamedRuleWithOperations::default()
        };
        ValidatingAdmissionPolicySpec {
            validations: Some(self.fields.iter().map(|field| self.validation(field)).collect()),
            ..base_spec(rule, LabelSelector::default())
        }
    }

    fn validation(&self, field: &str) -> Validation {
        let [group, resource, verb] = self.right;
        let path = field.replace('.', ".?");
        let [new, old] =
            ["object", "oldObject"].map(|it| format!("({it} == null ? optional.none() : {it}.spec.?{path})"));
        let is_other_value = self
            .only_value
            .map(|value| format!("{new}.orValue('') != '{value}' || "));
        let is_other_value = is_other_value.unwrap_or_default();
        // The garbage collector has every right, and acts for anybody who sets an owner reference.
        Validation {
            expression: format!(
                "{is_other_value}{new} == {old} || (object == null && has(namespaceObject.metadata.deletionTimestamp)) \
                 || (request.userInfo.username != 'system:serviceaccount:kube-system:generic-garbage-collector' \
                 && authorizer.group('{group}').resource('{resource}').namespace(request.namespace).check('{verb}').allowed())"
            ),
            message: Some(format!("spec.{field} {}", self.reason)),
            message_expression: None,
            reason: Some("Forbidden".to_owned()),
        }
    }
}
