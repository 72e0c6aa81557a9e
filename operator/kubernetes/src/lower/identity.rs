//! Builds the ServiceAccount of a node's pod. Its API token is not mounted.

use serde_json::{Map, json};

use super::node::NodeContext;
use crate::child::{Child, ChildKind, Retention};
use crate::names;

/// Builds the ServiceAccount of a node's pod. Users may add `imagePullSecrets` to it, because fields that are not set
/// here are left alone. It also exists for a Node that names another account, because the running pod may still use it.
pub(super) fn service_account(node: &NodeContext<'_>) -> Child {
    let content = Map::from_iter([("automountServiceAccountToken".to_owned(), json!(false))]);
    node.builder.child(
        ChildKind::ServiceAccount,
        names::node(&node.process.node),
        Retention::Owned,
        content,
    )
}
