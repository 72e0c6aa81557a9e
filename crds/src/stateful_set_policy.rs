//! The admission policy that keeps the operator's list of StatefulSets readable (ADR 0052).
//!
//! The API server stores any bytes in the `managedFields` of a template. If they are not JSON, it fails every list that contains the object.

use k8s_openapi::api::admissionregistration::v1::{
    MatchResources, NamedRuleWithOperations, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
    ValidatingAdmissionPolicySpec, Validation,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;

use crate::GROUP;
use crate::admission::{binding, metadata};

const EXPRESSION: &str = "!object.spec.template.?metadata.?managedFields.hasValue() \
    && object.spec.?volumeClaimTemplates.orValue([]).all(claim, !claim.?metadata.?managedFields.hasValue()) \
    && object.spec.template.?spec.?volumes.orValue([]).all(volume, !volume.?ephemeral.?volumeClaimTemplate.?metadata.?managedFields.hasValue())";

/// The policy and its binding. They apply only to the StatefulSets that the operator watches.
pub(crate) fn policy() -> (ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding) {
    let name = format!("readable-statefulsets.{GROUP}");
    let rule = NamedRuleWithOperations {
        api_groups: Some(vec!["apps".into()]),
        api_versions: Some(vec!["v1".into()]),
        operations: Some(vec!["CREATE".into(), "UPDATE".into()]),
        resources: Some(vec!["statefulsets".into()]),
        scope: Some("Namespaced".into()),
        ..NamedRuleWithOperations::default()
    };
    let spec = ValidatingAdmissionPolicySpec {
        failure_policy: Some("Fail".into()),
        match_constraints: Some(MatchResources {
            match_policy: Some("Equivalent".into()),
            namespace_selector: Some(LabelSelector::default()),
            object_selector: Some(LabelSelector {
                match_labels: Some([("app.kubernetes.io/managed-by".into(), "althing".into())].into()),
                match_expressions: None,
            }),
            resource_rules: Some(vec![rule]),
            ..MatchResources::default()
        }),
        validations: Some(vec![Validation {
            expression: EXPRESSION.into(),
            message: Some(
                "managedFields in a template can make the operator's list of StatefulSets fail; remove them".into(),
            ),
            ..Validation::default()
        }]),
        ..ValidatingAdmissionPolicySpec::default()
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
