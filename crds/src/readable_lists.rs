//! Admission policies that refuse objects which would make the operator's list requests fail (ADR 0121).
//!
//! The API server accepts some values over protobuf that it cannot encode as JSON, and then fails every list request
//! whose result contains the object.

use k8s_openapi::api::admissionregistration::v1::{
    NamedRuleWithOperations, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
    ValidatingAdmissionPolicySpec, Validation,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;

use crate::GROUP;
use crate::admission::{base_spec, binding, metadata};

/// A CEL rule that refuses `managedFields` in the templates of a StatefulSet, because they can hold bytes that are not
/// JSON.
const STATEFUL_SET: &str = "!object.spec.template.?metadata.?managedFields.hasValue() \
    && object.spec.?volumeClaimTemplates.orValue([]).all(claim, !claim.?metadata.?managedFields.hasValue()) \
    && object.spec.template.?spec.?volumes.orValue([]).all(volume, !volume.?ephemeral.?volumeClaimTemplate.?metadata.?managedFields.hasValue())";

/// A CEL rule that reads every port of a NetworkPolicy. Protobuf allows a port that is neither a number nor a name; the
/// evaluation then fails, which refuses the object.
const NETWORK_POLICY: &str = "[dyn(object.?spec.?ingress.orValue([])), dyn(object.?spec.?egress.orValue([]))].all(rules, rules.all(rule, \
    rule.?ports.orValue([]).all(it, !has(it.port) || string(it.port) != '')))";

/// Returns the policies for StatefulSets and NetworkPolicies, each with its binding. They apply only to the objects
/// that the operator watches.
pub(crate) fn policies() -> [(ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding); 2] {
    [
        policy(
            "apps",
            "statefulsets",
            STATEFUL_SET,
            "managedFields in a template can make the operator's list of StatefulSets fail; remove them",
        ),
        policy(
            "networking.k8s.io",
            "networkpolicies",
            NETWORK_POLICY,
            "a port must be a number or a name",
        ),
    ]
}

fn policy(
    group: &str,
    plural: &str,
    expression: &str,
    message: &str,
) -> (ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding) {
    let name = format!("readable-{plural}.{GROUP}");
    let rule = NamedRuleWithOperations {
        api_groups: Some(vec![group.into()]),
        api_versions: Some(vec!["v1".into()]),
        operations: Some(vec!["CREATE".into(), "UPDATE".into()]),
        resources: Some(vec![plural.into()]),
        scope: Some("Namespaced".into()),
        ..NamedRuleWithOperations::default()
    };
    let spec = ValidatingAdmissionPolicySpec {
        validations: Some(vec![Validation {
            expression: expression.into(),
            message: Some(message.into()),
            ..Validation::default()
        }]),
        ..base_spec(
            rule,
            LabelSelector {
                match_labels: Some([("app.kubernetes.io/managed-by".into(), "althing".into())].into()),
                match_expressions: None,
            },
        )
    };
    (
        ValidatingAdmissionPolicy {
            metadata: metadata(name.clone()),
            spec: Some(spec),
            status: None,
        },
        binding(name),
    )
}
