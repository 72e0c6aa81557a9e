//! PodDisruptionBudget of a node: closed, and opened for one node at a time by the plan.
//!
//! While it is closed, a pod that is not ready is not evicted either (`IfHealthyBudget`): "not ready" means not in sync or
//! not connected, and such a sealer may be the one a group still needs; when a network is cut every sealer is not ready, and
//! a drain would take them all. A node proven stopped is replaced by the plan, not through evictions. While it is open, the
//! pod goes whatever its state (`AlwaysAllow`): with one pod, `IfHealthyBudget` would hold one that is not ready for ever.

use althing_operator::name::NodeName;
use k8s_openapi::api::policy::v1::PodDisruptionBudgetSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use serde_json::{Value, json};

use super::context::LoweringContext;
use super::node::spec;
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::names;

const CLOSED: (i32, &str) = (0, "IfHealthyBudget");

/// Whether a PodDisruptionBudget allows an eviction.
pub(crate) fn is_open(budget: &Value) -> bool {
    budget["spec"]["maxUnavailable"] == 1
}

/// The merge patch that closes an open PodDisruptionBudget.
pub(crate) fn closing_patch(uid: &str) -> Value {
    json!({"metadata": {"uid": uid}, "spec": {"maxUnavailable": CLOSED.0, "unhealthyPodEvictionPolicy": CLOSED.1}})
}

/// The budget of the node's one pod.
pub(super) fn budget(lowering: &LoweringContext<'_>, builder: &ChildBuilder<'_>, node: &NodeName) -> Child {
    let (evictable, unhealthy) = if lowering.open_budgets.contains(node) {
        (1, "AlwaysAllow")
    } else {
        CLOSED
    };
    let budget = PodDisruptionBudgetSpec {
        max_unavailable: Some(IntOrString::Int(evictable)),
        unhealthy_pod_eviction_policy: Some(unhealthy.to_owned()),
        selector: Some(LabelSelector {
            match_labels: Some(names::pod_selector(node)),
            match_expressions: None,
        }),
        ..PodDisruptionBudgetSpec::default()
    };
    builder.child(
        ChildKind::PodDisruptionBudget,
        names::node(node),
        Retention::Owned,
        spec(&budget),
    )
}
