//! The admission policy that refuses a Group with a blank `permissions:` in its genesis.
//!
//! The blank remains when all three permissions are commented out. A schema takes it for a missing field, which opens
//! the group to everybody. A policy can tell the two apart, because the API server keeps the null of a nullable field.

use k8s_openapi::api::admissionregistration::v1::{
    NamedRuleWithOperations, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
    ValidatingAdmissionPolicySpec, Validation,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;

use crate::admission::{base_spec, binding, metadata};
use crate::{GROUP, VERSION};

/// The rule in CEL. A client-side `kubectl apply` removes the null, but keeps the original manifest in an annotation.
const IS_NOT_BLANK: &str = concat!(
    "has(object.spec.genesis.permissions) ? dyn(object.spec.genesis.permissions) != null : ",
    "!object.metadata.?annotations[?'kubectl.kubernetes.io/last-applied-configuration'].orValue('')",
    r#".contains('"permissions":null')"#,
);

/// Returns the policy with its binding. It checks only new Groups, because a genesis never changes.
pub(crate) fn policy() -> (ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding) {
    let name = format!("blank-permissions.{GROUP}");
    let rule = NamedRuleWithOperations {
        api_groups: Some(vec![GROUP.into()]),
        api_versions: Some(vec![VERSION.into()]),
        operations: Some(vec!["CREATE".into()]),
        resources: Some(vec!["ledgergroups".into()]),
        scope: Some("Namespaced".into()),
        ..NamedRuleWithOperations::default()
    };
    let validation = Validation {
        expression: IS_NOT_BLANK.into(),
        message: Some(
            "spec.genesis.permissions is blank; give read, send and deploy, or remove the field to admit everybody"
                .into(),
        ),
        ..Validation::default()
    };
    let policy = ValidatingAdmissionPolicy {
        metadata: metadata(name.clone()),
        spec: Some(ValidatingAdmissionPolicySpec {
            validations: Some(vec![validation]),
            ..base_spec(rule, LabelSelector::default())
        }),
        status: None,
    };
    (policy, binding(name))
}
