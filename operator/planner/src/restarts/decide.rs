//! Orders the nodes that are waiting for a restart, drain, suspension or removal, and selects the one running node that
//! may be taken down next.

use jiff::Timestamp;

use super::{Disruption, DisruptionReason, LeaseDecision, Leases, NamespaceSnapshot, Rule, Verdict};
use crate::name::NodeName;
use crate::plan::{ProcessState, RestartBlocker, RestartBlockerKind};

/// A node that needs to be taken down, with the reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    pub node: NodeName,
    pub reason: DisruptionReason,
}

/// Decides for each candidate whether it may be taken down now. At most one running node is allowed, in addition to
/// nodes that are proven stopped.
///
/// Restarts and other changes go before drains, because a machine may stay cordoned for days without being drained. A
/// change that is blocked only by a previously allowed eviction goes next: this plan revokes the eviction, and the next
/// one allows the change.
pub fn decide(
    snapshot: &NamespaceSnapshot,
    mut candidates: Vec<Candidate>,
    leases: &mut dyn Leases,
    now: Timestamp,
) -> Vec<Disruption> {
    candidates.sort_by_cached_key(|candidate| queue_position(snapshot, candidate));
    let mut turn = Turn::Free;
    let decided = candidates.into_iter().map(|candidate| {
        let verdict = turn.decide(snapshot, &candidate, leases, now);
        let Candidate { node, reason } = candidate;
        Disruption { node, reason, verdict }
    });
    decided.collect()
}

/// Tracks which node, if any, gets the single disruption of a running node that one plan allows.
enum Turn {
    /// No node has been selected for disruption yet.
    Free,
    /// This node's disruption is about to become possible, so no drain may go ahead of it.
    Reserved(NodeName),
    /// This node has been allowed to go down, for the given reason.
    Granted(NodeName, DisruptionReason),
}

impl Turn {
    fn decide(
        &mut self,
        snapshot: &NamespaceSnapshot,
        candidate: &Candidate,
        leases: &mut dyn Leases,
        now: Timestamp,
    ) -> Verdict {
        let Candidate { node, reason } = candidate;
        let is_drain = *reason == DisruptionReason::MachineDrained;
        let found = snapshot.nodes.get(node);
        let is_stopped = found.is_none_or(|found| found.state == ProcessState::Stopped);
        let blocked = |rule, why| Verdict::Blocked { rule, why };
        let restart_blocker = found.and_then(|found| found.restart_blocker.as_ref());
        let frees_claim = is_drain || *reason == DisruptionReason::Suspended;
        // The pod of a stopped node still holds a claim that is being deleted: its eviction would destroy the ledger.
        if let Some(restart_blocker) =
            restart_blocker.filter(|it| prevents(it, *reason) && (frees_claim || !is_stopped))
        {
            return blocked(Rule::SuccessorFirst, restart_blocker.message.clone());
        }
        // A node that is proven stopped contributes to no quorum, so it needs no turn.
        if is_stopped {
            return Verdict::Allowed;
        }
        let may_be_evicted = |other: &NodeName| {
            format!(
                "{other} may be evicted at this moment, because its machine is cordoned or its manifest sets spec.allowEviction; {node} follows when {other} has been drained, or the cordon or the field is removed"
            )
        };
        match self {
            // A node can be a candidate twice, for a change and for a drain; one turn covers both.
            Self::Granted(granted, _) if granted == node => return Verdict::Allowed,
            Self::Granted(other, DisruptionReason::MachineDrained) => {
                return blocked(Rule::OneAtATime, may_be_evicted(other));
            }
            Self::Granted(other, _) => {
                let why = format!("the rolling restart is at {other}; {node} follows when {other} is in sync again");
                return blocked(Rule::OneAtATime, why);
            }
            Self::Reserved(other) if is_drain => {
                return blocked(Rule::OneAtATime, format!("{other} is changed first; {node} follows"));
            }
            Self::Reserved(_) | Self::Free => {}
        }
        // An eviction that an earlier plan allowed can happen at any moment, so it occupies the turn while its node runs.
        let runs = |other: &NodeName| {
            snapshot
                .nodes
                .get(other)
                .is_some_and(|it| it.state != ProcessState::Stopped)
        };
        let evictable = snapshot.evictable.iter().find(|other| *other != node && runs(other));
        if is_drain && let Some(other) = evictable {
            return blocked(Rule::OneAtATime, may_be_evicted(other));
        }
        match (leases.request(node, *reason, now), evictable) {
            (LeaseDecision::Granted, None) => {
                *self = Self::Granted(node.clone(), *reason);
                Verdict::Allowed
            }
            (LeaseDecision::Granted, Some(other)) => {
                *self = Self::Reserved(node.clone());
                blocked(Rule::OneAtATime, may_be_evicted(other))
            }
            (LeaseDecision::Refused { rule, why, is_imminent }, _) => {
                if is_imminent && !is_drain {
                    *self = Self::Reserved(node.clone());
                }
                blocked(rule, why)
            }
        }
    }
}

/// Returns whether `restart_blocker`, which would keep a node from starting again, forbids taking it down for `reason`.
/// A suspension is prevented only by a deleted volume, and a removal by nothing.
const fn prevents(restart_blocker: &RestartBlocker, reason: DisruptionReason) -> bool {
    match reason {
        DisruptionReason::Removed => false,
        DisruptionReason::Suspended => matches!(restart_blocker.kind, RestartBlockerKind::VolumeDeleted),
        DisruptionReason::MachineDrained => restart_blocker.kind.prevents_eviction(),
        _ => true,
    }
}

/// Returns the key that orders candidates for disruption. Drains come last. Within that, non-sealers go before sealers
/// and leaders go last. Ties favour nodes that are out of sync, then evictable nodes, and are finally broken by name.
fn queue_position(snapshot: &NamespaceSnapshot, candidate: &Candidate) -> (bool, u8, bool, bool, NodeName) {
    let node = &candidate.node;
    let mut groups = snapshot.groups.values().filter(|group| group.involves(node));
    let leads = snapshot
        .groups
        .values()
        .any(|group| group.leader.as_ref() == Some(node));
    let seals = groups.clone().any(|group| group.seals(node));
    let class = u8::from(seals) + u8::from(leads);
    let is_in_sync = groups.all(|group| group.in_sync.contains(node));
    let is_drain = candidate.reason == DisruptionReason::MachineDrained;
    (
        is_drain,
        class,
        is_in_sync,
        !snapshot.evictable.contains(node),
        node.clone(),
    )
}
