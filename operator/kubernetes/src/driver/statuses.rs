//! Statuses, and the events that report their transitions.

use std::time::Duration;

use althing_operator::manifest::status::{StatusWrite, outdated};
use althing_operator::status::{ObjectRef, ObjectStatus};
use futures::{StreamExt, stream};
use tracing::warn;

use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use crate::apply::{CONCURRENCY, Target};
use crate::cache::Kind;
use crate::metrics::Failure;
use crate::observe::running_agents;

/// When a status that could not be written is tried again.
const RETRY: Duration = Duration::from_secs(2);

/// Writes the statuses that are not there yet, and reports their transitions. None depends on another.
pub(super) async fn write(
    reconciliation: &Reconciliation<'_>,
    snapshot: &NamespaceSnapshot,
    statuses: &[ObjectStatus],
) {
    let mut writes = outdated(&snapshot.cached.manifests, statuses);
    writes.retain(|write| !snapshot.cached.terminating.contains(&write.object));
    // Until an operator that has just started has asked the agents, the status that is there says more.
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

/// Writes one status, then reports what it changed.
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
    let before = snapshot.state.observed.statuses.iter().find(is_same_object);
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
