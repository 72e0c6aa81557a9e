//! Builds a node's PodDisruptionBudget. It is normally *closed*, which forbids eviction. The plan *opens* it for one
//! node at a time.
//!
//! A closed budget also protects a pod that is not ready (`IfHealthyBudget`). Such a node is only out of sync or
//! disconnected, and its group may still need it as a sealer. During a network partition no sealer is ready, and a
//! drain would otherwise evict them all. A node that is known to have stopped is replaced by the plan, not by eviction.
//!
//! An open budget allows eviction in any state (`AlwaysAllow`). With a single pod, `IfHealthyBudget` would protect an
//! unready pod for ever.

use althing_planner::name::NodeName;
use k8s_openapi::api::policy::v1::PodDisruptionBudgetSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use serde_json::{Value, json};

use super::context::LoweringContext;
use super::node::spec;
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::names;

const CLOSED: (i32, &str) = (0, "IfHealthyBudget");

/// Returns whether a node's PodDisruptionBudget allows an eviction.
pub(crate) fn is_open(budget: &Value) -> bool {
    budget["spec"]["maxUnavailable"] == 1
}

/// Builds the merge patch that makes the PodDisruptionBudget with this UID forbid evictions.
pub(crate) fn closing_patch(uid: &str) -> Value {
    json!({"metadata": {"uid": uid}, "spec": {"maxUnavailable": CLOSED.0, "unhealthyPodEvictionPolicy": CLOSED.1}})
}

/// Builds the PodDisruptionBudget for a node's pod. It forbids eviction unless the node is in `open_budgets`.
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
