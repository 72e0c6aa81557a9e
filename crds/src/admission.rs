//! ValidatingAdmissionPolicies that protect against accidental deletion. They cover the manifests that running nodes
//! need, objects that cannot be recreated (private keys, ledgers and genesis records), and the CRDs and namespaces
//! whose deletion would cascade to those objects.
//!
//! GitOps pruning, or applying the wrong folder, deletes a manifest as easily as a person does. The operator uses no
//! finalizers, so the API server must refuse the request itself. There is one policy for each kind, so that its
//! expressions are type-checked against that kind's schema.

use std::collections::BTreeMap;

use k8s_openapi::api::admissionregistration::v1::{
    MatchCondition, MatchResources, NamedRuleWithOperations, ValidatingAdmissionPolicy,
    ValidatingAdmissionPolicyBinding, ValidatingAdmissionPolicyBindingSpec, ValidatingAdmissionPolicySpec, Validation,
    Variable,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement, ObjectMeta};

use crate::{ALLOW_DELETE_ANNOTATION, GROUP, KEEP_LABEL, VERSION};

/// The user names of the Kubernetes controllers that clean up after a deleted namespace or owner. Both controllers use
/// the third name if the controller manager runs without separate service accounts.
const SYSTEM_USERS: [&str; 3] = [
    "system:serviceaccount:kube-system:namespace-controller",
    "system:serviceaccount:kube-system:generic-garbage-collector",
    "system:kube-controller-manager",
];

/// The annotations with which Argo CD and Flux never delete an object. No policy can protect a policy, because the API
/// server does not apply them to their own kinds.
const KEPT_BY_GITOPS: [(&str, &str); 2] = [
    ("argocd.argoproj.io/sync-options", "Prune=false,Delete=false"),
    ("kustomize.toolkit.fluxcd.io/prune", "disabled"),
];

/// Selects by their labels the objects of a kind that a policy applies to.
enum Objects {
    All,
    /// Those with the label [`KEEP_LABEL`].
    Kept,
    /// Those that have the given label, and that the operator has not created.
    Supplied(&'static str),
}

/// Describes an admission policy that protects one kind of object from deletion: which objects it covers, and the
/// message of its refusal.
struct DeletionGuard {
    /// The name of the policy and of its binding, without the suffix `.althing.dev`.
    name: &'static str,
    api_group: &'static str,
    api_version: &'static str,
    plural: &'static str,
    scope: &'static str,
    objects: Objects,
    /// A CEL expression that is true if `oldObject` is still needed, for example because it belongs to a running group.
    is_live: &'static str,
    /// A CEL expression that is true if the object's spec overrides the refusal. `None` for the kinds that
    /// use the annotation [`ALLOW_DELETE_ANNOTATION`].
    is_allowed: Option<&'static str>,
    /// The fixed refusal message, used if `message_expression` cannot be evaluated.
    message: &'static str,
    /// A CEL expression that builds the one-line message of the refusal.
    message_expression: &'static str,
}

/// A partner's Node is protected too, because it tells the nodes of this namespace how to reach that member.
const NODES: DeletionGuard = DeletionGuard {
    name: "live-ledgernodes",
    api_group: GROUP,
    api_version: VERSION,
    plural: "ledgernodes",
    scope: "Namespaced",
    objects: Objects::All,
    is_live: "has(oldObject.status) && has(oldObject.status.groups) && size(oldObject.status.groups) > 0",
    is_allowed: Some("has(oldObject.spec.allowDelete) && oldObject.spec.allowDelete"),
    message: "the node takes part in live groups: make it a free node of them first, or set spec.allowDelete to true",
    message_expression: "'node ' + oldObject.metadata.name + ' takes part in ' + oldObject.status.groups.join(', ') \
        + ': without it the group may stop. Let the committee make it a free node first (spec.agreed.members of the group, \
        role: Free). To delete it anyway: kubectl patch ledgernode ' + oldObject.metadata.name + ' -n ' \
        + request.namespace + ' --type=merge -p \"spec: {allowDelete: true}\", then delete it again'",
};

/// A Consortium that has never had a certificate has no running nodes, so it may be deleted.
const CONSORTIUMS: DeletionGuard = DeletionGuard {
    name: "live-consortiums",
    api_group: GROUP,
    api_version: VERSION,
    plural: "consortiums",
    scope: "Namespaced",
    objects: Objects::All,
    is_live: "has(oldObject.status) && has(oldObject.status.certificate)",
    is_allowed: None,
    message: "without the consortium the operator no longer looks after its nodes; annotate it althing.dev/allow-delete=true",
    message_expression: "'consortium ' + oldObject.metadata.name + ' is in use: without it the operator no longer repairs its nodes, \
        renews their certificates or backs up their keys. To delete it anyway: kubectl annotate consortium ' \
        + oldObject.metadata.name + ' -n ' + request.namespace + ' althing.dev/allow-delete=true, then delete it again'",
};

/// A partner that has left all groups may be deleted. Otherwise a GitOps controller would fail to prune it, and hold up later commits.
const AGENCIES: DeletionGuard = DeletionGuard {
    name: "live-agencies",
    is_live: "has(oldObject.status) && has(oldObject.status.certificate) \
        && (!has(oldObject.spec.external) || (has(oldObject.status.groups) && size(oldObject.status.groups) > 0))",
    plural: "agencies",
    message: "without the agency the operator no longer looks after its nodes; annotate it althing.dev/allow-delete=true",
    message_expression: "'agency ' + oldObject.metadata.name + ' is a member of ' + oldObject.spec.consortium + ': without it ' \
        + (has(oldObject.spec.external) ? 'the operator can no longer verify its nodes' \
        : has(oldObject.spec.hsm) ? 'its signer stops, and the nodes whose keys are in its HSM cast no votes' \
        : 'the operator no longer repairs its nodes, renews their certificates or applies its revocations') \
        + '. To delete it anyway: kubectl annotate agency ' + oldObject.metadata.name + ' -n ' \
        + request.namespace + ' althing.dev/allow-delete=true, then delete it again'",
    ..CONSORTIUMS
};

const GROUPS: DeletionGuard = DeletionGuard {
    name: "live-ledgergroups",
    api_group: GROUP,
    api_version: VERSION,
    plural: "ledgergroups",
    scope: "Namespaced",
    objects: Objects::All,
    is_live: "has(oldObject.status) && has(oldObject.status.genesisHash) && oldObject.status.genesisHash != ''",
    is_allowed: Some(
        "has(oldObject.spec.local) && has(oldObject.spec.local.allowDelete) && oldObject.spec.local.allowDelete",
    ),
    message: "the group is live: without its manifest the operator no longer changes its nodes; set spec.local.allowDelete to true",
    message_expression: "'group ' + oldObject.metadata.name + ' is live with genesis ' + oldObject.status.genesisHash \
        + ': without its manifest the nodes of this namespace run it as it is, and are changed no more. They leave it when \
        the record of its genesis says that it has ended (docs/guides/install.md). To delete it anyway: \
        kubectl patch ledgergroup ' + oldObject.metadata.name + ' -n ' + request.namespace \
        + ' --type=merge -p \"spec: {local: {allowDelete: true}}\", then delete it again'",
};

const BRIDGES: DeletionGuard = DeletionGuard {
    name: "live-bridges",
    api_group: GROUP,
    api_version: VERSION,
    plural: "bridges",
    scope: "Namespaced",
    objects: Objects::All,
    is_live: "has(oldObject.spec.contracts)",
    is_allowed: Some("has(oldObject.spec.allowDelete) && oldObject.spec.allowDelete"),
    message: "the bridge is deployed: without its agents nobody may be able to withdraw; set spec.allowDelete to true",
    message_expression: "'bridge ' + oldObject.metadata.name + ' is deployed: without the agents of this namespace, nobody may be able \
        to withdraw. Let the other signers take over first (spec.signers). To delete it anyway: kubectl patch bridge ' \
        + oldObject.metadata.name + ' -n ' + request.namespace + ' --type=merge -p \"spec: {allowDelete: true}\", then delete it again'",
};

/// The admission policy that refuses an update which removes `spec.contracts` from a Bridge. Removing the field would
/// stop the bridge agents, and would disable both the deletion protection ([`BRIDGES`]) and the immutability
/// rules of a deployed Bridge.
const CONTRACTS: DeletionGuard = DeletionGuard {
    name: "deployed-contracts",
    is_live: "has(oldObject.spec.contracts) && !has(object.spec.contracts)",
    is_allowed: Some("has(object.spec.allowDelete) && object.spec.allowDelete"),
    message: "without spec.contracts no agent runs, and nobody may be able to withdraw; keep it, or set spec.allowDelete to true",
    message_expression: "'bridge ' + oldObject.metadata.name + ' is deployed at ' + oldObject.spec.contracts.foreign + ' (foreign) and ' \
        + oldObject.spec.contracts.home + ' (home): without spec.contracts no agent runs, and nobody may be able to withdraw. To remove it \
        anyway: kubectl patch bridge ' + oldObject.metadata.name + ' -n ' + request.namespace + ' --type=merge -p \"spec: {allowDelete: true}\"'",
    ..BRIDGES
};

const DEFINITIONS: DeletionGuard = DeletionGuard {
    name: "definitions",
    api_group: "apiextensions.k8s.io",
    api_version: "v1",
    plural: "customresourcedefinitions",
    scope: "Cluster",
    objects: Objects::All,
    is_live: "oldObject.spec.group == 'althing.dev'",
    is_allowed: None,
    message: "deleting the definition deletes every object of its kind, in every namespace; annotate it althing.dev/allow-delete=true",
    message_expression: "'deleting the definition of ' + oldObject.spec.names.kind + ' deletes every ' + oldObject.spec.names.kind \
        + ' of this cluster and stops their nodes. To delete it anyway: kubectl annotate crd ' \
        + oldObject.metadata.name + ' althing.dev/allow-delete=true, then delete it again'",
};

const KEYS: DeletionGuard = DeletionGuard {
    name: "kept-secrets",
    api_group: "",
    api_version: "v1",
    plural: "secrets",
    scope: "Namespaced",
    objects: Objects::Kept,
    is_live: "true",
    is_allowed: None,
    message: "the private key in it is never made again; annotate it althing.dev/allow-delete=true",
    message_expression: "'Secret ' + oldObject.metadata.name + ' holds a private key that is never made again: without a backup \
        its identity is lost. To delete it anyway: kubectl annotate secret ' + oldObject.metadata.name + ' -n ' \
        + request.namespace + ' althing.dev/allow-delete=true, then delete it again'",
};

/// Protects the private keys that a user supplies in place of generated ones. They lack the label [`KEEP_LABEL`].
const SUPPLIED_KEYS: DeletionGuard = DeletionGuard {
    name: "supplied-keys",
    objects: Objects::Supplied("althing.dev/owner"),
    is_live: "has(oldObject.data) && ['key.pem', 'tls.key'].exists(entry, entry in oldObject.data)",
    ..KEYS
};

/// Protects a user's Secrets with the keys of disks and ledger backups. A Secret that has only credentials is not
/// protected, because credentials can be issued again, and the tools that rotate them may delete it.
const ENCRYPTION_KEYS: DeletionGuard = DeletionGuard {
    name: "encryption-keys",
    objects: Objects::Supplied("althing.dev/secret-of"),
    is_live: "has(oldObject.data) && ['encryption-key', 'key', 'previous'].exists(entry, entry in oldObject.data)",
    message: "a ledger or its backups cannot be read without the key in it; annotate it althing.dev/allow-delete=true",
    message_expression: "'Secret ' + oldObject.metadata.name + ' holds an encryption key, without which a ledger or its backups cannot \
        be read. To delete it anyway: kubectl annotate secret ' + oldObject.metadata.name + ' -n ' \
        + request.namespace + ' althing.dev/allow-delete=true, then delete it again'",
    ..KEYS
};

const LEDGERS: DeletionGuard = DeletionGuard {
    name: "kept-persistentvolumeclaims",
    api_group: "",
    api_version: "v1",
    plural: "persistentvolumeclaims",
    scope: "Namespaced",
    objects: Objects::Kept,
    // A pending claim has no data, and must be deletable so that a wrong storage class can be corrected.
    is_live: "!has(oldObject.metadata.deletionTimestamp) \
        && !(has(oldObject.status) && has(oldObject.status.phase) && oldObject.status.phase == 'Pending')",
    is_allowed: None,
    message: "the claim holds a node's ledger and vote log; annotate it althing.dev/allow-delete=true",
    message_expression: "'PersistentVolumeClaim ' + oldObject.metadata.name + ' holds a ledger and the vote log of its node. Without it a \
        group that tolerates no fault stops for good, and a larger one may if its other sealers are not all in sync. \
        Read docs/guides/disaster-recovery.md first. To delete it anyway: kubectl annotate pvc ' + oldObject.metadata.name + ' -n ' + request.namespace \
        + ' althing.dev/allow-delete=true, then delete it again'",
};

const GENESIS: DeletionGuard = DeletionGuard {
    name: "kept-configmaps",
    api_group: "",
    api_version: "v1",
    plural: "configmaps",
    scope: "Namespaced",
    objects: Objects::Kept,
    is_live: "true",
    is_allowed: None,
    message: "it is the record of a group's genesis or of a restore, and cannot be made again; annotate it althing.dev/allow-delete=true",
    message_expression: "'ConfigMap ' + oldObject.metadata.name + (oldObject.metadata.name == 'althing.restore' \
        ? ' records a restore, and keeps the groups from starting again at block 0, which would fork them.' \
        : ' is the record of a genesis, without which no node takes part in the group.') \
        + ' To delete it anyway: kubectl annotate configmap ' + oldObject.metadata.name + ' -n ' + request.namespace \
        + ' althing.dev/allow-delete=true, then delete it again'",
};

const NAMESPACES: DeletionGuard = DeletionGuard {
    name: "kept-namespaces",
    api_group: "",
    api_version: "v1",
    plural: "namespaces",
    scope: "Cluster",
    objects: Objects::Kept,
    is_live: "!has(oldObject.metadata.deletionTimestamp)",
    is_allowed: None,
    message: "deleting the namespace deletes every key and every ledger in it; annotate it althing.dev/allow-delete=true",
    message_expression: "'deleting the namespace ' + oldObject.metadata.name + ' deletes every key and every ledger in it. To stop its nodes, \
        delete its ledgernodes and ledgergroups. To delete everything: kubectl annotate namespace ' + oldObject.metadata.name \
        + ' althing.dev/allow-delete=true, then delete it again'",
};

/// Returns the deletion policies, each with its binding, in the order in which they must be applied.
pub fn policies() -> Vec<(ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding)> {
    [
        NODES,
        GROUPS,
        DEFINITIONS,
        KEYS,
        LEDGERS,
        GENESIS,
        NAMESPACES,
        BRIDGES,
        AGENCIES,
        CONSORTIUMS,
        SUPPLIED_KEYS,
        ENCRYPTION_KEYS,
    ]
    .iter()
    .map(|guard| (policy(guard, "DELETE"), binding(guard.full_name())))
    .collect()
}

/// Returns the policy that prevents the removal of a Bridge's `spec.contracts`, and its binding.
pub fn contracts_policy() -> (ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding) {
    (policy(&CONTRACTS, "UPDATE"), binding(CONTRACTS.full_name()))
}

impl DeletionGuard {
    fn full_name(&self) -> String {
        format!("{}.{GROUP}", self.name)
    }
}

impl Objects {
    fn selector(&self) -> LabelSelector {
        match self {
            Self::All => LabelSelector::default(),
            Self::Kept => LabelSelector {
                match_labels: Some(BTreeMap::from([(KEEP_LABEL.to_owned(), "true".to_owned())])),
                match_expressions: None,
            },
            Self::Supplied(label) => {
                let has_label = LabelSelectorRequirement {
                    key: (*label).to_owned(),
                    operator: "Exists".to_owned(),
                    values: None,
                };
                let is_not_generated = LabelSelectorRequirement {
                    key: "app.kubernetes.io/managed-by".to_owned(),
                    operator: "NotIn".to_owned(),
                    values: Some(vec!["althing".to_owned()]),
                };
                LabelSelector {
                    match_labels: None,
                    match_expressions: Some(vec![has_label, is_not_generated]),
                }
            }
        }
    }
}

/// Returns the metadata of the policy or binding called `name`.
pub(crate) fn metadata(name: String) -> ObjectMeta {
    let annotations = KEPT_BY_GITOPS.map(|(key, value)| (key.to_owned(), value.to_owned()));
    ObjectMeta {
        name: Some(name),
        annotations: Some(annotations.into()),
        ..ObjectMeta::default()
    }
}

/// Returns a policy spec that matches `rule` and `objects` and fails closed. The caller adds the validations.
pub(crate) fn base_spec(rule: NamedRuleWithOperations, objects: LabelSelector) -> ValidatingAdmissionPolicySpec {
    ValidatingAdmissionPolicySpec {
        failure_policy: Some("Fail".to_owned()),
        match_constraints: Some(MatchResources {
            // Spell out the API server's defaults. It treats the match constraints as one atomic value, so a second
            // field manager (Helm after kubectl) would otherwise get a conflict.
            match_policy: Some("Equivalent".to_owned()),
            namespace_selector: Some(LabelSelector::default()),
            object_selector: Some(objects),
            resource_rules: Some(vec![rule]),
            ..MatchResources::default()
        }),
        ..ValidatingAdmissionPolicySpec::default()
    }
}

/// Builds the policy that refuses `operation` on the objects that `guard` protects.
fn policy(guard: &DeletionGuard, operation: &str) -> ValidatingAdmissionPolicy {
    // Anyone who may edit a manifest can give it a non-existent owner, so the garbage collector is not exempt for
    // Althing's kinds.
    let exempt = if guard.api_group == GROUP {
        1
    } else {
        SYSTEM_USERS.len()
    };
    let users: Vec<_> = SYSTEM_USERS
        .iter()
        .take(exempt)
        .map(|user| format!("'{user}'"))
        .collect();
    let one = |text: &str| Some(vec![text.to_owned()]);
    let rule = NamedRuleWithOperations {
        api_groups: one(guard.api_group),
        api_versions: one(guard.api_version),
        operations: one(operation),
        resources: one(guard.plural),
        scope: Some(guard.scope.to_owned()),
        ..NamedRuleWithOperations::default()
    };
    let is_annotated = format!(
        "has(oldObject.metadata.annotations) && '{ALLOW_DELETE_ANNOTATION}' in oldObject.metadata.annotations \
         && oldObject.metadata.annotations['{ALLOW_DELETE_ANNOTATION}'] != 'false'"
    );
    let spec = ValidatingAdmissionPolicySpec {
        match_conditions: Some(vec![MatchCondition {
            name: "not-kubernetes-itself".to_owned(),
            expression: format!("!(request.userInfo.username in [{}])", users.join(", ")),
        }]),
        variables: Some(vec![
            Variable {
                name: "isLive".to_owned(),
                expression: guard.is_live.to_owned(),
            },
            Variable {
                name: "isAllowed".to_owned(),
                expression: guard.is_allowed.unwrap_or(&is_annotated).to_owned(),
            },
            // In a terminating namespace any user may delete: its objects cannot outlive it anyway.
            Variable {
                name: "namespaceGoes".to_owned(),
                expression: "namespaceObject != null && has(namespaceObject.metadata.deletionTimestamp)".to_owned(),
            },
        ]),
        validations: Some(vec![Validation {
            expression: "!variables.isLive || variables.isAllowed || variables.namespaceGoes".to_owned(),
            message: Some(guard.message.to_owned()),
            message_expression: Some(guard.message_expression.to_owned()),
            reason: Some("Forbidden".to_owned()),
        }]),
        ..base_spec(rule, guard.objects.selector())
    };
    ValidatingAdmissionPolicy {
        metadata: metadata(guard.full_name()),
        spec: Some(spec),
        status: None,
    }
}

/// Returns the binding that enforces the policy called `name`.
pub(crate) fn binding(name: String) -> ValidatingAdmissionPolicyBinding {
    ValidatingAdmissionPolicyBinding {
        metadata: metadata(name.clone()),
        spec: ValidatingAdmissionPolicyBindingSpec {
            policy_name: name,
            validation_actions: vec!["Deny".to_owned()],
            ..ValidatingAdmissionPolicyBindingSpec::default()
        },
    }
}
