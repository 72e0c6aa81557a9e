//! The admission policy that refuses a copy of a node's ConfigMap with which the node would start a group at block 0.
//!
//! A group's genesis file has no checkpoint file beside it until the operator has seen the first block. If a tool such as
//! Velero brings back a copy from that time together with the pods, the sealers start the group again before the operator
//! can correct their files, which forks it. Without the ConfigMap, a pod waits until the operator has written a new one.

use k8s_openapi::api::admissionregistration::v1::{
    MatchCondition, NamedRuleWithOperations, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
    ValidatingAdmissionPolicySpec, Validation,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;

use crate::admission::{base_spec, binding, metadata};
use crate::{FIELD_MANAGER, GROUP};

/// The rule in CEL. The ConfigMaps in a backup of keys have no `config.ini`, so no node starts with them.
const STARTS_NO_GROUP: &str = "!has(object.data) || !('config.ini' in object.data) || object.data.all(file, \
    !file.endsWith('.genesis') || file.replace('.genesis', '.checkpoint') in object.data)";

/// Returns the policy with its binding.
pub(crate) fn policy() -> (ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding) {
    let name = format!("copied-configs.{GROUP}");
    let rule = NamedRuleWithOperations {
        api_groups: Some(vec![String::new()]),
        api_versions: Some(vec!["v1".into()]),
        operations: Some(vec!["CREATE".into()]),
        resources: Some(vec!["configmaps".into()]),
        scope: Some("Namespaced".into()),
        ..NamedRuleWithOperations::default()
    };
    let of_nodes = LabelSelector {
        match_labels: Some([(format!("{GROUP}/kind"), "Node".to_owned())].into()),
        match_expressions: None,
    };
    // The field manager is an option of the request, so a copy does not keep it. Any client can claim it, but this policy
    // guards against accidents, and the operator's user name depends on the installation.
    let is_not_operator = MatchCondition {
        name: "not-the-operator".into(),
        expression: format!("!has(request.options.fieldManager) || request.options.fieldManager != '{FIELD_MANAGER}'"),
    };
    let validation = Validation {
        expression: STARTS_NO_GROUP.into(),
        message: Some(
            "this copy of a node's files has a genesis without a checkpoint, so the node would start that group at block 0 \
             and could fork it; restore the other objects, and the operator writes this ConfigMap itself"
                .into(),
        ),
        ..Validation::default()
    };
    let policy = ValidatingAdmissionPolicy {
        metadata: metadata(name.clone()),
        spec: Some(ValidatingAdmissionPolicySpec {
            match_conditions: Some(vec![is_not_operator]),
            validations: Some(vec![validation]),
            ..base_spec(rule, of_nodes)
        }),
        status: None,
    };
    (policy, binding(name))
}
