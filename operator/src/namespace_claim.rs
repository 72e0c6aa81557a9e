//! The namespace claim: a ConfigMap that names the only operator that may reconcile its namespace (ADR 0044).
//!
//! An operator is identified by the namespace that it runs in, because all replicas there share one Lease.

use serde_json::{Map, Value, json};

use crate::cache::{Item, Kind, NamespaceObjects};
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::lower::admitted_operator;

/// The name of the ConfigMap that assigns a namespace to an operator. The dot prevents collisions with objects that are
/// named after manifests.
pub const NAME: &str = "althing.operator";
/// The entry that names the responsible operator, by the namespace that it runs in, in the ConfigMap that assigns a
/// namespace to an operator.
pub const KEY: &str = "namespace";
/// The entry of the ConfigMap `althing.operator` that explains why its namespace is not reconciled. The manifests'
/// statuses cannot report this, because only a reconciliation computes them.
pub const REFUSAL: &str = "refusal";
pub(crate) const KIND: Kind = Kind::Child(ChildKind::ConfigMap);

/// Returns the `kubectl` command that hands `namespace` over to the operator that runs in the namespace `holder`.
pub fn handover_command(namespace: &str, holder: &str) -> String {
    format!(
        "kubectl -n {namespace} patch configmap {NAME} -p '{}'",
        json!({"data": {KEY: holder}})
    )
}

/// Builds the ConfigMap that claims a namespace for the operator in the namespace `holder`. It outlives the Consortium,
/// as nodes and keys do.
pub(crate) fn render(consortium: &ChildBuilder<'_>, holder: &str) -> Child {
    let content = Map::from_iter([("data".to_owned(), json!({KEY: holder}))]);
    consortium.child(ChildKind::ConfigMap, NAME.to_owned(), Retention::Unowned, content)
}

/// Returns, from the cache, the ConfigMap that assigns the namespace to an operator. `None` does not prove that it is
/// absent, because one that a user created without labels is not watched.
pub(crate) fn watched(objects: &NamespaceObjects) -> Option<Value> {
    match &objects.get(&(KIND, NAME.to_owned()))?.item {
        Item::Child(_, text, _) => text.parse().ok(),
        _ => None,
    }
}

/// Returns the namespace in which the responsible operator runs, from the ConfigMap `claim` that assigns a namespace to
/// it. The value is untrusted and gets logged, so it is truncated to 64 characters, one more than a valid name can
/// have.
pub(crate) fn holder(claim: &Value) -> String {
    claim["data"][KEY]
        .as_str()
        .unwrap_or_default()
        .trim()
        .chars()
        .take(64)
        .collect()
}

/// Returns the namespace of the operator that last wrote these objects. It is read from the first NetworkPolicy that
/// admits an operator's pods. That operator counts as responsible while the ConfigMap that would assign the namespace
/// to an operator cannot be created.
pub(crate) fn last_writer(objects: &NamespaceObjects) -> Option<String> {
    objects.values().find_map(|entry| match &entry.item {
        Item::Child(ChildKind::NetworkPolicy, text, _) => admitted_operator(&text.parse().ok()?),
        _ => None,
    })
}
