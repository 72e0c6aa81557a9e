//! Reports on a copied namespace, in which the operator applies no plan until a user has declared that the original is stopped
//! (ADR 0042).
//!
//! Nothing is deleted either. Copied pods refuse to start by themselves, and nodes that do run are no copies.

use althing_planner::backup::restore::THIS_IS_A_COPY;
use althing_planner::health::status::{NotReadyCause, ObjectStatus, Progress, Reason, conditions, progress_conditions};

use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use super::{history, key_backups, statuses};

/// Reports every manifest as stalled.
pub(super) async fn report(reconciliation: &Reconciliation<'_>, snapshot: &NamespaceSnapshot) {
    let observed = &snapshot.state.observed;
    let evidence = history::copied_object(snapshot).map(|object| format!(". The {object} comes from elsewhere"));
    let cause = NotReadyCause::new(
        Reason::NamespaceCopied,
        format!("{THIS_IS_A_COPY}{}", evidence.unwrap_or_default()),
    );
    let updates = progress_conditions(&Progress::Stalled(cause));
    let key_backup = key_backups::status(reconciliation.context, snapshot);
    let stalled = snapshot.cached.manifests.objects().map(|(object, _)| {
        let before = observed.records.statuses.iter().find(|it| it.object == object);
        // The planned details would record things that have not been done.
        let mut details = before.map(|it| it.details.clone()).unwrap_or_default();
        // `namespace restore` needs this to look at the target.
        details.key_backup = key_backup
            .clone()
            .filter(|(owner, _)| *owner == object)
            .map(|(_, it)| it);
        let generation = snapshot.cached.manifests.metadata(&object).and_then(|it| it.generation);
        let before = before.map(|it| it.conditions.as_slice()).unwrap_or_default();
        ObjectStatus {
            conditions: conditions(&updates, before, generation, snapshot.now),
            object,
            details,
        }
    });
    let mut plan = snapshot.plan.clone();
    plan.statuses = stalled.collect();
    reconciliation.context.metrics.export(&plan, observed);
    statuses::write(reconciliation, snapshot, &plan.statuses).await;
}
