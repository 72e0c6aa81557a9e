//! Maintains the pod labels that put a node behind the Service of a group (ADR 0045). They are patched onto the running
//! pod, because a node joins and leaves groups without a restart.

use std::collections::BTreeSet;
use std::time::Duration;

use althing_planner::group_id;
use althing_planner::health::status::{ObjectRef, Reason};
use althing_planner::name::NodeName;
use althing_types::status::{GroupRole, GroupStatus};
use serde_json::{Map, Value, json};
use tracing::warn;

use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use crate::apply::Target;
use crate::cache::{Item, Kind};
use crate::lower::{GROUP_NAMES_BYTES, group_names};
use crate::metrics::Failure;
use crate::names;

const RETRY: Duration = Duration::from_secs(5);

/// Reports a Group as `Stalled` if the DNS names of its Service do not fit into the nodes' certificates.
pub(super) fn report_excess(reconciliation: &mut Reconciliation<'_>, snapshot: &NamespaceSnapshot) {
    let manifests = &snapshot.cached.manifests;
    let named = group_names(manifests, &reconciliation.context.settings, &snapshot.state.live_values);
    for (name, group) in &manifests.groups {
        if group.spec.service().is_some() && !named.contains_key(name) {
            let text = format!(
                "spec.local.service: the certificates of nodes hold at most {GROUP_NAMES_BYTES} bytes of the names of groups; remove the Service of this group or of another"
            );
            reconciliation
                .failures
                .record_stall(&ObjectRef::Group(name.clone()), Reason::InvalidSpec, text);
        }
    }
}

/// Updates the labels by which the Services of groups select pods, from each node's latest report. A pod that has not
/// responded keeps its labels.
pub(super) async fn label(reconciliation: &Reconciliation<'_>, snapshot: &NamespaceSnapshot) {
    let context = reconciliation.context;
    let namespace = reconciliation.namespace.as_str();
    let observed = &snapshot.state.observed;
    for node in observed
        .answers
        .reports
        .keys()
        .filter(|node| !observed.answers.unconfirmed.contains(*node))
    {
        let Some(patch) = patch(snapshot, node) else { continue };
        let target = Target::of(Kind::Pod);
        let pod = names::pod(node);
        match context.writer.merge(namespace, &target, &pod, &patch).await {
            Ok(()) => context.metrics.count_write(),
            Err(error) => {
                warn!(%namespace, %node, "{error}");
                context.metrics.count_failure(Failure::Pod(&error));
                context.queue.push_after(namespace, RETRY);
            }
        }
    }
}

fn patch(snapshot: &NamespaceSnapshot, node: &NodeName) -> Option<Value> {
    let entry = snapshot.objects.get(&(Kind::Pod, names::pod(node)))?;
    let Item::Pod(pod) = &entry.item else { return None };
    let report = snapshot.state.observed.answers.reports.get(node)?;
    let wanted = snapshot.cached.manifests.groups.iter().filter_map(|(name, group)| {
        group.spec.service()?;
        let id = group_id(group)?;
        let report = report.groups.get(&id)?;
        let label = names::serves(name);
        // Compare the genesis hash, because another consortium in the namespace may use the same group ID.
        let is_same = Some(report.genesis_hash?.to_string()) == group.status.as_ref()?.genesis_hash;
        (is_same && serves(report, pod.serves.contains(&label))).then_some(label)
    });
    let wanted: BTreeSet<_> = wanted.collect();
    let changed = wanted.symmetric_difference(&pod.serves);
    let labels: Map<_, _> = changed
        .map(|label| (label.clone(), json!(wanted.contains(label).then_some("true"))))
        .collect();
    (!labels.is_empty()).then(|| json!({"metadata": {"uid": entry.uid, "labels": labels}}))
}

/// Returns whether a node should receive traffic from a group's Service: it is a member, the group has not halted on
/// it, and it has caught up (`GroupStatus::takes_part`).
///
/// A node that already serves (`has_served`) stays even if it lags. Under load every node lags at times, and clients
/// that moved to another node would lose their JSON-RPC filters.
const fn serves(report: &GroupStatus, has_served: bool) -> bool {
    let is_member = matches!(report.role, Some(GroupRole::Sealer | GroupRole::Observer));
    is_member && report.halted.is_none() && (has_served || report.takes_part())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_serves_from_catching_up_until_halt_or_removal() {
        let report = |role, in_sync, halted: Option<&str>| GroupStatus {
            role: Some(role),
            in_sync,
            halted: halted.map(str::to_owned),
            ..GroupStatus::default()
        };
        assert!(!serves(&report(GroupRole::Sealer, false, None), false));
        assert!(serves(&report(GroupRole::Observer, true, None), false));
        assert!(serves(&report(GroupRole::Sealer, false, None), true));
        assert!(!serves(&report(GroupRole::Sealer, true, Some("disk full")), true));
        for role in [GroupRole::Joining, GroupRole::Removed, GroupRole::Other] {
            assert!(!serves(&report(role, true, None), true));
        }
    }
}
