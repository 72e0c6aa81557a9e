//! Writes the statuses of manifests, and publishes Events for the conditions that have changed.

use std::time::Duration;

use althing_planner::health::status::{ObjectRef, ObjectStatus};
use althing_planner::manifest::status::{StatusWrite, outdated};
use futures::{StreamExt, stream};
use tracing::warn;

use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use crate::apply::{CONCURRENCY, Target};
use crate::cache::Kind;
use crate::metrics::Failure;
use crate::observe::running_agents;

/// The delay before a failed status write is retried.
const RETRY: Duration = Duration::from_secs(2);

/// Writes the statuses that have changed, concurrently, and publishes Events for their changed conditions.
pub(super) async fn write(
    reconciliation: &Reconciliation<'_>,
    snapshot: &NamespaceSnapshot,
    statuses: &[ObjectStatus],
) {
    let mut writes = outdated(&snapshot.cached.manifests, statuses);
    writes.retain(|write| !snapshot.cached.terminating.contains(&write.object));
    // Until a newly started operator has polled the agents, a Bridge's stored status is more accurate than a new one.
    let is_unasked = reconciliation
        .context
        .reports
        .agents(reconciliation.namespace.as_str())
        .is_none();
    if is_unasked && !running_agents(&snapshot.objects).is_empty() {
        writes.retain(|write| !matches!(write.object, ObjectRef::Bridge(_)));
    }
    let writes = writes
        .iter()
        .map(|write| write_status(reconciliation, snapshot, statuses, write));
    let writes = stream::iter(writes.collect::<Vec<_>>()).buffer_unordered(CONCURRENCY);
    writes.collect::<()>().await;
}

/// Writes one status and publishes Events for its changed conditions. If the write fails, the namespace is requeued.
async fn write_status(
    reconciliation: &Reconciliation<'_>,
    snapshot: &NamespaceSnapshot,
    statuses: &[ObjectStatus],
    write: &StatusWrite,
) {
    let namespace = reconciliation.namespace.as_str();
    let target = Target::of(Kind::from(&write.object));
    let name = write.object.name();
    if let Err(error) = reconciliation
        .context
        .writer
        .status(namespace, &target, name, &write.body)
        .await
    {
        warn!(%namespace, object = %write.object, "{error}");
        reconciliation.context.metrics.count_failure(Failure::Status(&error));
        reconciliation.context.queue.push_after(namespace, RETRY);
        return;
    }
    reconciliation.context.metrics.count_write();
    let is_same_object = |status: &&ObjectStatus| status.object == write.object;
    let before = snapshot.state.observed.records.statuses.iter().find(is_same_object);
    if let Some(after) = statuses.iter().find(is_same_object) {
        let metadata = snapshot.cached.manifests.metadata(&write.object);
        let uid = metadata
            .and_then(|metadata| metadata.uid.as_deref())
            .unwrap_or_default();
        reconciliation
            .context
            .events
            .publish_transitions(namespace, uid, before, after)
            .await;
    }
}
