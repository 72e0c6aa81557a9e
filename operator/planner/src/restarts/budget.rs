//! The disruption budget: the rules that an operator checks within its own namespace before it takes a node down.
//!
//! The node's groups must keep their quorum, previously disrupted nodes must be back in sync, and a new image must have
//! passed its canary period. Coordination with other agencies is added by `lease`.

use jiff::Timestamp;

use super::{DisruptionReason, GroupSnapshot, LeaseDecision, Leases, NamespaceSnapshot, Rule, Sealer, canary};
use crate::name::{GroupName, NodeName};
use crate::plan::ProcessState;

/// Decides from a namespace's state alone whether a node may be taken down. Restarts, drains, suspensions and removals
/// all share this disruption budget.
#[derive(Clone, Copy, Debug)]
pub struct Budget<'a> {
    snapshot: &'a NamespaceSnapshot,
}

/// A request to take `node` down for `reason` at the time `now`.
#[derive(Clone, Copy)]
struct DisruptionRequest<'a> {
    node: &'a NodeName,
    reason: DisruptionReason,
    now: Timestamp,
}

impl<'a> Budget<'a> {
    /// Creates a disruption budget for the observed state in `snapshot`.
    pub const fn new(snapshot: &'a NamespaceSnapshot) -> Self {
        Self { snapshot }
    }

    /// Returns the groups in which `node` takes part.
    fn groups_of(&self, node: &'a NodeName) -> impl Iterator<Item = (&'a GroupName, &'a GroupSnapshot)> + use<'a> {
        let groups = self.snapshot.groups.iter();
        groups.filter(move |(_, group)| group.involves(node))
    }

    /// Returns the node's groups that the requested disruption could harm. The following are excluded:
    ///
    /// - For a restart after a halt, the groups in which the node is not in sync. They lose nothing, and the restart
    ///   may end the halt.
    /// - For a suspension, the groups whose sealers are all suspended.
    /// - For other restarts, the groups that the node has not been able to open. The change may be the fix.
    fn affected_groups(
        &self,
        request: DisruptionRequest<'a>,
    ) -> impl Iterator<Item = (&'a GroupName, &'a GroupSnapshot)> + use<'a> {
        let DisruptionRequest { node, reason, .. } = request;
        let groups = self.groups_of(node);
        let snapshot = self.snapshot;
        groups.filter(move |(_, group)| match reason {
            DisruptionReason::GroupHalted => group.in_sync.contains(node),
            DisruptionReason::Suspended => !snapshot.suspends(group),
            _ => !(reason.is_change() && group.opening.contains(node)),
        })
    }

    /// Refuses to disrupt a sealer of a group that tolerates no fault, unless its `spec.local` allows a pause. Such a
    /// group makes no blocks while a sealer is down. Returns the violated rule and a message, or `None`.
    fn announced_pause_only(&self, request: DisruptionRequest<'a>) -> Option<(Rule, String)> {
        let DisruptionRequest { node, reason, now } = request;
        let may_pause = |group: &GroupSnapshot| group.is_paused(now) || group.pauses_for(reason);
        let mut groups = self.affected_groups(request);
        let (name, group) =
            groups.find(|(_, group)| group.seals(node) && group.tolerates_no_fault() && !may_pause(group))?;
        let count = group.sealers.len();
        let why = match group.pause_until {
            None => format!(
                "group {name} tolerates no fault: it cannot make blocks while any of its {count} sealers is down. To accept such a pause, set spec.local.pauseUntil \
                 of the Group to the end of your maintenance window"
            ),
            Some(until) => format!(
                "group {name} tolerates no fault: it cannot make blocks while any of its {count} sealers is down, and the pause that you allowed ended at {until}. \
                 Set a later time in spec.local.pauseUntil of the Group"
            ),
        };
        let standing = if reason.is_brief() {
            ", or set spec.local.pauseForRestarts to accept a pause for every restart"
        } else {
            ""
        };
        Some((Rule::AnnouncedPauseOnly, why + standing))
    }

    /// Refuses to take a node down while another local node in its groups is out of sync, not ready or not answering.
    /// Returns the violated rule and a message, or `None`.
    ///
    /// A node that is itself out of sync does not wait during a group's announced pause, nor for a running node that
    /// also awaits an update. `blocks` has the exceptions for nodes that are not running.
    fn in_sync_first(&self, request: DisruptionRequest<'a>) -> Option<(Rule, String)> {
        let DisruptionRequest { node, now, .. } = request;
        self.affected_groups(request).find_map(|(name, group)| {
            let is_stalled = !group.in_sync.contains(node);
            if is_stalled && group.is_paused(now) {
                return None;
            }
            let others = group.members.iter().filter(|other| *other != node);
            // A Service or a drain counts an unready node as down, and a node without a current answer may be down.
            let mut late = others.filter(|other| {
                !group.in_sync.contains(*other) || self.snapshot.unanswered.contains(*other) || self.awaits_readiness(other)
            });
            let other = late.find(|other| self.blocks(other, is_stalled, request.reason))?;
            let lacks = if !group.in_sync.contains(other) {
                "in sync"
            } else if self.snapshot.unanswered.contains(other) {
                "answering the operator"
            } else {
                "ready"
            };
            let why = format!(
                "{other} is not {lacks} in group {name} yet; {node} follows when it is (`doctor {other}` says what it lacks)"
            );
            Some((Rule::InSyncFirst, why))
        })
    }

    /// Returns whether `node` is in sync in all its groups but not yet marked ready. It votes, but Kubernetes Services
    /// and drains count it as down, so no second node should be disrupted. A node that lags in one group blocks only
    /// that group.
    fn awaits_readiness(&self, node: &'a NodeName) -> bool {
        let found = self.snapshot.nodes.get(node);
        let runs = found.is_some_and(|found| found.state == ProcessState::Running);
        runs && self.groups_of(node).all(|(_, group)| group.in_sync.contains(node))
    }

    /// Returns whether the node `other`, which is out of sync or not ready, delays the disruption of another node in
    /// its group.
    fn blocks(&self, other: &NodeName, is_candidate_stalled: bool, reason: DisruptionReason) -> bool {
        let Some(found) = self.snapshot.nodes.get(other) else {
            return reason.is_change() && self.snapshot.missing.contains_key(other);
        };
        match found.state {
            // The stopped node is being restarted, perhaps with the same change that the candidate is about to get.
            ProcessState::Stopped => reason.is_change() && found.wanted.is_some(),
            ProcessState::Running | ProcessState::Ready => !(is_candidate_stalled && found.is_outdated()),
        }
    }

    /// Refuses to give a new image or new resources to a second running node, in any group, until one node is ready
    /// with them. A node that is not ready, or restarts because a group has halted, may follow as soon as the first one
    /// runs, because the first may need it for a quorum. Returns the violated rule and a message, or `None`.
    fn new_image_proven_first(&self, request: DisruptionRequest<'a>) -> Option<(Rule, String)> {
        let node = request.node;
        let found = self.snapshot.nodes.get(node)?;
        let wanted = found.wanted.as_ref()?.container.as_ref()?;
        // The next pod has the wanted container, whatever the reason for which this one goes.
        if found.container.as_ref() == Some(wanted) || found.state == ProcessState::Stopped {
            return None;
        }
        let other = self.snapshot.first_to_run(wanted, node)?;
        let first = self.snapshot.nodes.get(other).map(|first| first.state);
        let is_stalled = found.state == ProcessState::Running || request.reason == DisruptionReason::GroupHalted;
        if is_stalled && first == Some(ProcessState::Running) {
            return None;
        }
        let image = wanted.image.as_deref().unwrap_or("the new image");
        let why = format!(
            "{other} is the first to run {image} with these resources and is not ready; {node} follows when one node is ready with it, or when the change is taken back"
        );
        Some((Rule::NewImageProvenFirst, why))
    }

    /// Refuses the disruption unless the other live, in-sync sealers form a quorum in each affected group that is not
    /// paused. A group that pauses for the restart needs all other sealers instead, so that it resumes when the node
    /// returns. A sealer of unknown state counts as down. Returns the violated rule and a message, or `None`.
    fn quorum_first(&self, request: DisruptionRequest<'a>) -> Option<(Rule, String)> {
        let DisruptionRequest { node, reason, now } = request;
        let mut groups = self
            .affected_groups(request)
            .filter(|(_, group)| group.seals(node) && !group.is_paused(now));
        let counts = |sealer: &Sealer| {
            let is_excluded = |name| name == node || self.snapshot.unanswered.contains(name);
            sealer.is_live && !sealer.node.as_ref().is_some_and(is_excluded)
        };
        let remaining = |group: &GroupSnapshot| group.sealers.iter().filter(|sealer| counts(sealer)).count();
        let needed = |group: &GroupSnapshot| group.quorum() - usize::from(group.pauses_for(reason));
        let (name, group) = groups.find(|(_, group)| remaining(group) < needed(group))?;
        let others = group
            .sealers
            .iter()
            .filter(|sealer| !counts(sealer) && sealer.node.as_ref() != Some(node));
        let down: Vec<_> = others
            .map(|sealer| match (&sealer.node, &sealer.id) {
                (Some(name), _) if self.snapshot.suspended.contains(name) => format!("{name} (suspended)"),
                (Some(name), _) => name.to_string(),
                (None, Some(id)) => format!("{}…", id.short()),
                (None, None) => "a sealer whose nodeID is not known yet".to_owned(),
            })
            .collect();
        let lack = if group.pauses_for(reason) {
            format!("group {name} pauses for {node} only while all its other sealers are live")
        } else {
            format!(
                "group {name} needs {} live sealers and would have {} without {node}",
                group.quorum(),
                remaining(group)
            )
        };
        let why = format!(
            "{lack}; bring back {}, or set spec.local.pauseUntil on the group to let it stall",
            down.join(", ")
        );
        Some((Rule::QuorumFirst, why))
    }
}

impl Leases for Budget<'_> {
    fn request(&mut self, node: &NodeName, reason: DisruptionReason, now: Timestamp) -> LeaseDecision {
        let budget = Budget {
            snapshot: self.snapshot,
        };
        budget.decide(DisruptionRequest { node, reason, now })
    }
}

impl<'a> Budget<'a> {
    /// Checks the request against all rules, and returns the first refusal or a grant. Refusals that need a user's
    /// action take precedence over those that resolve by themselves.
    fn decide(self, request: DisruptionRequest<'a>) -> LeaseDecision {
        let DisruptionRequest { node, now, .. } = request;
        let refusal = canary::stopped(self.snapshot, node, now)
            .or_else(|| self.announced_pause_only(request))
            .or_else(|| self.in_sync_first(request))
            .or_else(|| self.new_image_proven_first(request))
            .or_else(|| canary::under_way(self.snapshot, node, now))
            .or_else(|| self.quorum_first(request));
        match refusal {
            None => LeaseDecision::Granted,
            Some((rule, why)) => LeaseDecision::Refused {
                rule,
                why,
                is_imminent: false,
            },
        }
    }
}
