//! Builds the ServiceAccount of a node's pod. Its API token is not mounted.

use serde_json::{Map, json};

use super::node::NodeContext;
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::names;

/// Builds the ServiceAccount of a node's pod. Users may add `imagePullSecrets` to it, because fields that are not set
/// here are left alone. It also exists for a Node that names another account, because the running pod may still use it.
pub(super) fn service_account(node: &NodeContext<'_>) -> Child {
    account(&node.builder, names::node(&node.process.node))
}

/// Builds a ServiceAccount whose API token is not mounted.
pub(super) fn account(builder: &ChildBuilder<'_>, name: String) -> Child {
    let content = Map::from_iter([("automountServiceAccountToken".to_owned(), json!(false))]);
    builder.child(ChildKind::ServiceAccount, name, Retention::Owned, content)
}
