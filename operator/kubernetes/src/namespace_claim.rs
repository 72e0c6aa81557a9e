//! The namespace claim: the ConfigMap that names the one operator of a namespace (ADR 0044).
//!
//! An operator is known by the namespace that it runs in: all replicas there share one Lease.

use serde_json::{Map, Value, json};

use crate::cache::{Item, Kind, NamespaceObjects};
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::lower::admitted_operator;

/// The ConfigMap's name. The dot keeps it apart from the names of children.
pub const NAME: &str = "althing.operator";
/// Its key that holds the operator's namespace.
pub const KEY: &str = "namespace";
/// Its key that says why the namespace is not reconciled. Statuses cannot: they follow from a plan.
pub const REFUSAL: &str = "refusal";
pub(crate) const KIND: Kind = Kind::Child(ChildKind::ConfigMap);

/// The command that hands a namespace to the operator that runs in `holder`.
pub fn handover_command(namespace: &str, holder: &str) -> String {
    format!(
        "kubectl -n {namespace} patch configmap {NAME} -p '{}'",
        json!({"data": {KEY: holder}})
    )
}

/// The claim of the operator that runs in `holder`. It outlives the Consortium, as nodes and keys do.
pub(crate) fn render(consortium: &ChildBuilder<'_>, holder: &str) -> Child {
    let content = Map::from_iter([("data".to_owned(), json!({KEY: holder}))]);
    consortium.child(ChildKind::ConfigMap, NAME.to_owned(), Retention::Unowned, content)
}

/// The claim as the watch shows it. One that a person made without labels is not watched.
pub(crate) fn watched(objects: &NamespaceObjects) -> Option<Value> {
    match &objects.get(&(KIND, NAME.to_owned()))?.item {
        Item::Child(_, text, _) => text.parse().ok(),
        _ => None,
    }
}

/// The namespace that a claim names, cut to one character more than a namespace may have: it is a tenant's text, and is logged.
pub(crate) fn holder(claim: &Value) -> String {
    claim["data"][KEY]
        .as_str()
        .unwrap_or_default()
        .trim()
        .chars()
        .take(64)
        .collect()
}

/// The operator that the first NetworkPolicy of a node admits. It counts as the holder while the claim cannot be created.
pub(crate) fn last_writer(objects: &NamespaceObjects) -> Option<String> {
    objects.values().find_map(|entry| match &entry.item {
        Item::Child(ChildKind::NetworkPolicy, text, _) => admitted_operator(&text.parse().ok()?),
        _ => None,
    })
}
