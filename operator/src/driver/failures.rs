//! Collects the failures of a reconciliation, and reports each in the status of the manifest that it belongs to.

use std::collections::BTreeMap;

use althing_planner::health::status::{
    ConditionType, ConditionUpdate, NotReadyCause, ObjectRef, ObjectStatus, Progress, Reason, conditions,
    progress_conditions,
};
use althing_planner::name::NodeName;
use jiff::Timestamp;

use super::backoff::Backoff;
use crate::apply::WriteError;
use crate::child::ChildKind;

/// The failure and the notes to show in each manifest's status after a reconciliation.
#[derive(Clone, Debug, Default)]
pub(super) struct Failures {
    failed: BTreeMap<ObjectRef, Progress>,
    /// Notes about harmless differences between each manifest and the cluster, for its `Ready` message.
    notes: BTreeMap<ObjectRef, Vec<String>>,
}

impl Failures {
    /// Adds earlier failures that are unresolved, so that their reasons stay visible during the back-off.
    pub(super) fn add_unresolved(&mut self, backoff: &Backoff) {
        for (object, progress) in backoff.statuses() {
            self.failed.entry(object.clone()).or_insert_with(|| progress.clone());
        }
    }

    /// Records a failure that makes a manifest `Stalled`. It replaces any failure recorded earlier for that manifest.
    pub(super) fn record_stall(&mut self, object: &ObjectRef, reason: Reason, message: String) {
        let progress = Progress::Stalled(NotReadyCause::new(reason, message));
        self.failed.insert(object.clone(), progress);
    }

    /// Records that a generated object cannot be written because it is being deleted. This is reported only for a
    /// node's StatefulSet, ConfigMaps and Secrets. A PersistentVolumeClaim has its own message.
    pub(super) fn record_terminating(&mut self, owner: &ObjectRef, kind: ChildKind, name: &str) {
        let is_of_pod = matches!(kind, ChildKind::StatefulSet | ChildKind::ConfigMap | ChildKind::Secret);
        if is_of_pod && matches!(owner, ObjectRef::Node(_)) {
            let text = format!(
                "{kind} {name} is being deleted and is made again when it is gone; if it stays, remove its finalizers"
            );
            let progress = Progress::Reconciling(NotReadyCause::new(Reason::ApplyRefused, text));
            self.failed.entry(owner.clone()).or_insert(progress);
        }
    }

    /// Adds notes that are appended to the message of a manifest's `Ready` condition.
    pub(super) fn note(&mut self, object: ObjectRef, notes: Vec<String>) {
        if !notes.is_empty() {
            self.notes.entry(object).or_default().extend(notes);
        }
    }

    /// Returns the nodes with a generated object whose write has just failed or still waits for a retry in `backoff`,
    /// each with the error message.
    pub(super) fn incomplete(&self, backoff: &Backoff) -> BTreeMap<NodeName, String> {
        let mut all = self.clone();
        all.add_unresolved(backoff);
        let nodes = all
            .failed
            .into_iter()
            .filter_map(|(object, progress)| match (object, progress) {
                (ObjectRef::Node(node), Progress::Reconciling(cause) | Progress::Stalled(cause)) => {
                    Some((node, cause.message))
                }
                _ => None,
            });
        nodes.collect()
    }

    /// Merges the failures and notes into the planned `statuses`, so that a manifest with a failed write is never
    /// `Ready`. `before` holds the statuses that are currently stored.
    ///
    /// A status that is already `Stalled` keeps its reason, because an error in the spec is more informative than a
    /// failed write.
    pub(super) fn apply_to(
        &self,
        statuses: Vec<ObjectStatus>,
        before: &[ObjectStatus],
        now: Timestamp,
    ) -> Vec<ObjectStatus> {
        let with = |status: ObjectStatus| {
            let mut status = match self.failed.get(&status.object) {
                Some(progress) if !status.is(ConditionType::Stalled) => with_progress(status, progress, before, now),
                _ => status,
            };
            let notes = self.notes.get(&status.object).into_iter().flatten();
            notes.for_each(|note| status.add_note(note));
            status
        };
        statuses.into_iter().map(with).collect()
    }
}

/// Returns the status to report on `object` for a failed write, or `None` for a conflict, which the next reconciliation
/// resolves.
pub(super) fn failure_status(object: &ObjectRef, error: &WriteError) -> Option<(ObjectRef, Progress)> {
    let progress = match error {
        _ if !error.is_user_visible() => return None,
        WriteError::NameTaken { .. } => Progress::Stalled(NotReadyCause::new(Reason::NameTaken, error.to_string())),
        WriteError::Signer { .. } => {
            Progress::Reconciling(NotReadyCause::new(Reason::SignerUnavailable, error.to_string()))
        }
        _ => Progress::Reconciling(NotReadyCause::new(Reason::ApplyRefused, error.to_string())),
    };
    Some((object.clone(), progress))
}

fn with_progress(status: ObjectStatus, progress: &Progress, before: &[ObjectStatus], now: Timestamp) -> ObjectStatus {
    let replaced = progress_conditions(progress);
    let kept = status
        .conditions
        .iter()
        .filter(|condition| replaced.iter().all(|new| new.kind != condition.kind));
    let kept = kept.map(|condition| {
        ConditionUpdate::new(
            condition.kind,
            condition.status,
            condition.reason,
            condition.message.clone(),
        )
    });
    let findings: Vec<ConditionUpdate> = kept.chain(replaced.iter().cloned()).collect();
    let generation = status
        .conditions
        .iter()
        .find_map(|condition| condition.observed_generation);
    let old = before.iter().find(|old| old.object == status.object);
    let old = old.map(|old| old.conditions.as_slice()).unwrap_or_default();
    ObjectStatus {
        conditions: conditions(&findings, old, generation, now),
        ..status
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_is_withheld_when_its_config_map_is_being_deleted() {
        let owner = ObjectRef::new("Node", "node-0").unwrap();
        let mut failures = Failures::default();
        failures.record_terminating(&owner, ChildKind::Service, "node-0");
        assert!(failures.incomplete(&Backoff::default()).is_empty());
        failures.record_terminating(&owner, ChildKind::ConfigMap, "node-0-config");
        assert!(failures.incomplete(&Backoff::default())["node-0"].contains("node-0-config"));
    }
}
