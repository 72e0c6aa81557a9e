//! Failures of a reconciliation, reported on the object that owns the failed child or step.

use std::collections::BTreeMap;

use althing_operator::name::NodeName;
use althing_operator::status::{
    ConditionType, ConditionUpdate, ObjectRef, ObjectStatus, Obstacle, Progress, Reason, conditions,
    progress_conditions,
};
use jiff::Timestamp;

use super::backoff::Backoff;
use crate::apply::WriteError;
use crate::child::ChildKind;

/// The first thing that failed for each object.
#[derive(Clone, Debug, Default)]
pub(super) struct Failures {
    failed: BTreeMap<ObjectRef, Progress>,
    /// Harmless deviations from the manifests.
    notes: BTreeMap<ObjectRef, Vec<String>>,
}

impl Failures {
    /// Adds earlier failures that are unresolved, so that their reasons stay visible during the back-off.
    pub(super) fn add_unresolved(&mut self, backoff: &Backoff) {
        for (object, progress) in backoff.statuses() {
            self.failed.entry(object.clone()).or_insert_with(|| progress.clone());
        }
    }

    /// Overrides any earlier failure of the object.
    pub(super) fn record_stall(&mut self, object: &ObjectRef, reason: Reason, message: String) {
        let progress = Progress::Stalled(Obstacle::new(reason, message));
        self.failed.insert(object.clone(), progress);
    }

    /// A child is being deleted, and is not written meanwhile. That matters for those that a pod is made from; a claim has its own message.
    pub(super) fn record_terminating(&mut self, owner: &ObjectRef, kind: ChildKind, name: &str) {
        let is_of_pod = matches!(kind, ChildKind::StatefulSet | ChildKind::ConfigMap | ChildKind::Secret);
        if is_of_pod && matches!(owner, ObjectRef::Node(_)) {
            let text = format!(
                "{kind} {name} is being deleted and is made again when it is gone; if it stays, remove its finalizers"
            );
            let progress = Progress::Reconciling(Obstacle::new(Reason::ApplyRefused, text));
            self.failed.entry(owner.clone()).or_insert(progress);
        }
    }

    /// Adds notes to the message of the Ready condition.
    pub(super) fn note(&mut self, object: ObjectRef, notes: Vec<String>) {
        if !notes.is_empty() {
            self.notes.insert(object, notes);
        }
    }

    /// The nodes of which something is not written as it should be, and why.
    pub(super) fn incomplete(&self, backoff: &Backoff) -> BTreeMap<NodeName, String> {
        let mut all = self.clone();
        all.add_unresolved(backoff);
        let nodes = all
            .failed
            .into_iter()
            .filter_map(|(object, progress)| match (object, progress) {
                (ObjectRef::Node(node), Progress::Reconciling(obstacle) | Progress::Stalled(obstacle)) => {
                    Some((node, obstacle.message))
                }
                _ => None,
            });
        nodes.collect()
    }

    /// The statuses with what failed: never Ready while something of the object is not written. A plan that has found a
    /// fault of the spec already says more than a failed write.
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

/// The user-facing status of a failed write; `None` if the next reconciliation resolves the error.
pub(super) fn failure_status(object: &ObjectRef, error: &WriteError) -> Option<(ObjectRef, Progress)> {
    let progress = match error {
        _ if !error.is_user_visible() => return None,
        WriteError::NameTaken { .. } => Progress::Stalled(Obstacle::new(Reason::NameTaken, error.to_string())),
        _ => Progress::Reconciling(Obstacle::new(Reason::ApplyRefused, error.to_string())),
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
