//! Decides which nodes may be evicted, and which generated objects one round of a reconciliation writes, in which
//! order. This module does no I/O; `writes` sends the requests.

use std::collections::{BTreeMap, BTreeSet};

use althing_planner::health::status::{NotReadyCause, ObjectRef, Progress, Reason};
use althing_planner::name::NodeName;
use althing_planner::restarts::{DisruptionReason, Verdict};
use jiff::Timestamp;

use super::backoff::Backoff;
use super::backoff_key::BackoffKey;
use super::failures::failure_status;
use super::replacement::has_wanted_template;
use super::snapshot::NamespaceSnapshot;
use super::written::WrittenChildren;
use crate::apply::WriteError;
use crate::child::{Child, ChildKind};
use crate::diff::{Apply, IncompleteNode};
use crate::lower::is_open;

/// Returns the nodes whose PodDisruptionBudget should allow an eviction now.
pub(super) fn open_budgets(
    snapshot: &NamespaceSnapshot,
    incomplete: &BTreeMap<NodeName, IncompleteNode>,
) -> BTreeSet<NodeName> {
    let allowed = snapshot.plan.disruptions.iter().filter(|disruption| {
        disruption.reason == DisruptionReason::MachineDrained && disruption.verdict == Verdict::Allowed
    });
    allowed
        .map(|disruption| disruption.node.clone())
        // A pod template that is about to be written has not had its dry run yet.
        .filter(|node| incomplete.contains_key(node) || has_wanted_template(snapshot, node))
        .collect()
}

/// Splits the writes into batches of one kind. The writes within a batch are sent concurrently. PodDisruptionBudgets
/// that forbid eviction come first, because the other writes can take seconds.
pub(super) fn batches(writes: &mut [Apply]) -> Vec<&[Apply]> {
    writes.sort_by_key(|apply| apply.child.kind != ChildKind::PodDisruptionBudget || opens_budget(&apply.child));
    writes
        .chunk_by(|one, other| one.child.kind == other.child.kind)
        .collect()
}

fn opens_budget(child: &Child) -> bool {
    child.kind == ChildKind::PodDisruptionBudget && is_open(&child.body)
}

fn ends_pod(apply: &Apply) -> bool {
    apply.child.body["spec"]["replicas"] == 0 && apply.differs.iter().any(|field| field == "spec.replicas")
}

/// The decision whether a generated Kubernetes object is written now or postponed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Turn {
    Write,
    Wait,
    /// The write is postponed because another client keeps reverting it. Holds the message for the user.
    ChangedBack(String),
}

/// Tracks the writes of generated objects that are based on one snapshot of a namespace.
pub(super) struct Round<'a> {
    backoff: &'a mut Backoff,
    /// The Kubernetes objects that the current reconciliation has written so far, in all its plan-and-write rounds.
    written: &'a mut WrittenChildren,
    now: Timestamp,
    /// The manifests for which some generated object could not be written while applying the current plan.
    incomplete: BTreeSet<ObjectRef>,
    write_count: usize,
}

impl<'a> Round<'a> {
    pub(super) const fn new(backoff: &'a mut Backoff, written: &'a mut WrittenChildren, now: Timestamp) -> Self {
        Self {
            backoff,
            written,
            now,
            incomplete: BTreeSet::new(),
            write_count: 0,
        }
    }

    pub(super) const fn write_count(&self) -> usize {
        self.write_count
    }

    pub(super) fn turn(&mut self, apply: &Apply) -> Turn {
        let child = &apply.child;
        let object = &child.owner.object;
        // After a write, which may have taken seconds, the snapshot is too old to allow an eviction or a suspension.
        if self.write_count > 0 && (opens_budget(child) || ends_pod(apply)) {
            return Turn::Wait;
        }
        // Hold the StatefulSet back until everything that its pod needs has been written.
        if child.kind == ChildKind::StatefulSet && self.incomplete.contains(object) && !apply.changes_console() {
            return Turn::Wait;
        }
        if self.written.take(child) {
            let fields = apply.differs.join(", ");
            let text = format!(
                "{} {}: {fields} are changed back by somebody else as soon as they are written",
                child.kind, child.name
            );
            let progress = Progress::Reconciling(NotReadyCause::new(Reason::ApplyRefused, text.clone()));
            self.back_off(child, Some((object.clone(), progress)));
            return Turn::ChangedBack(text);
        }
        let key = BackoffKey::of_child(child);
        if !self.backoff.is_due(&key, &child.body.to_string(), self.now) {
            self.note_missing(child);
            return Turn::Wait;
        }
        Turn::Write
    }

    pub(super) fn record_write(&mut self, child: &Child) {
        self.write_count += 1;
        self.written.note(child);
    }

    pub(super) fn allow_repeat(&mut self, child: &Child) {
        self.written.allow_repeat(child);
    }

    pub(super) fn record_failure(&mut self, child: &Child, error: &WriteError) {
        self.back_off(child, failure_status(&child.owner.object, error));
        self.note_missing(child);
    }

    fn note_missing(&mut self, child: &Child) {
        self.incomplete.insert(child.owner.object.clone());
    }

    fn back_off(&mut self, child: &Child, status: Option<(ObjectRef, Progress)>) {
        let key = BackoffKey::of_child(child);
        let content = child.body.to_string();
        self.backoff.record_failure(key, &content, self.now, status);
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::restarts::Disruption;
    use althing_planner::restarts::Rule;
    use jiff::SignedDuration;

    use super::*;
    use crate::child::ChildKind::{ConfigMap, PodDisruptionBudget, StatefulSet};
    use crate::testing::{Fixture, node};

    const NOW: Timestamp = Timestamp::UNIX_EPOCH;

    fn disrupting(reason: DisruptionReason, verdict: Verdict) -> NamespaceSnapshot {
        let mut snapshot = NamespaceSnapshot::at_rest();
        let node = node("node-0");
        snapshot.plan.disruptions = vec![Disruption { node, reason, verdict }];
        snapshot
    }

    /// The writes of these children. Only the budget of node-0 is open.
    fn writes<const N: usize>(children: [(ChildKind, &str); N]) -> [Apply; N] {
        let mut fixture = Fixture::four_agencies();
        fixture.open_budgets.insert(node("node-0"));
        children.map(|(kind, name)| Apply {
            child: fixture.child(kind, name),
            removal: None,
            differs: vec![],
        })
    }

    #[test]
    fn budget_opens_only_when_the_plan_allows_a_drain() {
        let open = |reason, verdict| open_budgets(&disrupting(reason, verdict), &BTreeMap::new());
        let blocked = Verdict::Blocked {
            rule: Rule::QuorumFirst,
            why: String::new(),
        };
        assert_eq!(
            open(DisruptionReason::MachineDrained, Verdict::Allowed),
            [node("node-0")].into()
        );
        assert!(open(DisruptionReason::MachineDrained, blocked).is_empty());
        assert!(open(DisruptionReason::ContainerChanged, Verdict::Allowed).is_empty());
    }

    #[test]
    fn budget_stays_closed_when_a_new_template_is_untried() {
        let mut snapshot = disrupting(DisruptionReason::MachineDrained, Verdict::Allowed);
        snapshot.plan.desired.processes = vec![snapshot.changed_process("node-0"), snapshot.process("node-1")];
        assert!(open_budgets(&snapshot, &BTreeMap::new()).is_empty());
        // Once its write has failed, the plan knows of it and decides alone.
        let incomplete = [(node("node-0"), IncompleteNode::default())].into();
        assert_eq!(open_budgets(&snapshot, &incomplete), [node("node-0")].into());
    }

    #[test]
    fn budget_is_closed_first_when_other_writes_are_due() {
        let config = (ConfigMap, "node-0-config");
        let set = (StatefulSet, "node-0");
        let opened = (PodDisruptionBudget, "node-0");
        let closed = (PodDisruptionBudget, "node-1");
        let mut writes = writes([config, opened, closed, set]);
        let order: Vec<Vec<_>> = batches(&mut writes)
            .into_iter()
            .map(|batch| batch.iter().map(|apply| apply.child.at()).collect())
            .collect();
        assert_eq!(order, [[closed], [config], [opened], [set]]);
    }

    #[test]
    fn budget_is_not_opened_when_the_round_has_written() {
        let [config, opened, closed] = writes([
            (ConfigMap, "node-2-config"),
            (PodDisruptionBudget, "node-0"),
            (PodDisruptionBudget, "node-1"),
        ]);
        let (mut backoff, mut written) = Default::default();
        let mut round = Round::new(&mut backoff, &mut written, NOW);
        assert_eq!(round.turn(&opened), Turn::Write);
        round.record_write(&config.child);
        assert_eq!([round.turn(&opened), round.turn(&closed)], [Turn::Wait, Turn::Write]);
    }

    #[test]
    fn template_waits_when_another_child_of_its_node_is_refused() {
        let [config, own, other] = writes([
            (ConfigMap, "node-0-config"),
            (StatefulSet, "node-0"),
            (StatefulSet, "node-1"),
        ]);
        let (mut backoff, mut written) = Default::default();
        let mut round = Round::new(&mut backoff, &mut written, NOW);
        let (what, why) = Default::default();
        round.record_failure(&config.child, &WriteError::Refused { what, why });
        assert_eq!([round.turn(&own), round.turn(&other)], [Turn::Wait, Turn::Write]);

        let mut during_pause = Round::new(&mut backoff, &mut written, NOW);
        let turns = [&config, &own, &other].map(|apply| during_pause.turn(apply));
        assert_eq!(turns, [Turn::Wait, Turn::Wait, Turn::Write]);

        let mut after_pause = Round::new(&mut backoff, &mut written, NOW + SignedDuration::from_secs(1));
        let turns = [&config, &own].map(|apply| after_pause.turn(apply));
        assert_eq!(turns, [Turn::Write, Turn::Write]);
    }

    #[test]
    fn child_is_paused_when_somebody_changes_it_back() {
        let [config] = writes([(ConfigMap, "node-0-config")]);
        let (mut backoff, mut written) = Default::default();
        Round::new(&mut backoff, &mut written, NOW).record_write(&config.child);
        let mut turn = || Round::new(&mut backoff, &mut written, NOW).turn(&config);
        assert!(matches!(turn(), Turn::ChangedBack(_)));
        assert_eq!(turn(), Turn::Wait);
        assert_eq!(backoff.statuses().count(), 1);
    }
}
