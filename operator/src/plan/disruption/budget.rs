//! The budget of one operator: the leases of a namespace whose nodes it sees all by itself.

use jiff::Timestamp;

use super::{DisruptionReason, GroupSnapshot, LeaseDecision, Leases, NamespaceSnapshot, Rule, Sealer, trial};
use crate::name::{GroupName, NodeName};
use crate::plan::ProcessState;

/// One shared budget for every reason.
#[derive(Clone, Copy, Debug)]
pub struct Budget<'a> {
    snapshot: &'a NamespaceSnapshot,
}

/// One question.
#[derive(Clone, Copy)]
struct DisruptionRequest<'a> {
    node: &'a NodeName,
    reason: DisruptionReason,
    now: Timestamp,
}

impl<'a> Budget<'a> {
    /// A budget over what was seen.
    pub const fn new(snapshot: &'a NamespaceSnapshot) -> Self {
        Self { snapshot }
    }

    /// The groups the node takes part in.
    fn groups_of(&self, node: &'a NodeName) -> impl Iterator<Item = (&'a GroupName, &'a GroupSnapshot)> + use<'a> {
        let groups = self.snapshot.groups.iter();
        groups.filter(move |(_, group)| group.involves(node))
    }

    /// The groups that may miss the node. One that has halted on it, or for all, loses nothing by the restart that may end this.
    /// Nor does one that it cannot open, by a change that may be the remedy.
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

    /// A group that tolerates no fault makes no block while a sealer is down, so it requires an announced pause.
    fn announced_pause_only(&self, request: DisruptionRequest<'a>) -> Option<(Rule, String)> {
        let DisruptionRequest { node, now, .. } = request;
        let tolerates_nothing = |group: &GroupSnapshot| group.sealers.len() == group.quorum();
        let mut groups = self.affected_groups(request);
        let (name, group) =
            groups.find(|(_, group)| group.seals(node) && tolerates_nothing(group) && !group.is_paused(now))?;
        let count = group.sealers.len();
        let why = match group.pause_until {
            None => format!(
                "group {name} of {count} sealers tolerates no fault; set spec.local.pauseUntil on it to let it stand still until then"
            ),
            Some(until) => format!(
                "group {name} of {count} sealers tolerates no fault and its announced pause ended at {until}; set a later spec.local.pauseUntil on it"
            ),
        };
        Some((Rule::AnnouncedPauseOnly, why))
    }

    /// A disrupted or newly started node must be in sync and ready before the next node of its groups is disrupted. Nodes that are both
    /// stuck and outdated do not wait for each other.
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
                "{other} is not {lacks} in group {name} yet; {node} follows when it is (kubectl althing why {other} says what it lacks)"
            );
            Some((Rule::InSyncFirst, why))
        })
    }

    /// Whether the node is in sync in all its groups but not yet ready. It votes, but Services and drains count it as down, so a second
    /// disruption would be one too many for them. A node that lags in one group blocks only that group.
    fn awaits_readiness(&self, node: &'a NodeName) -> bool {
        let found = self.snapshot.nodes.get(node);
        let runs = found.is_some_and(|found| found.state == ProcessState::Running);
        runs && self.groups_of(node).all(|(_, group)| group.in_sync.contains(node))
    }

    /// Whether this node, which is not in sync or not ready, makes another of its groups wait.
    fn blocks(&self, other: &NodeName, is_candidate_stalled: bool, reason: DisruptionReason) -> bool {
        let Some(found) = self.snapshot.nodes.get(other) else {
            return reason.is_change() && self.snapshot.missing.contains_key(other);
        };
        match found.state {
            // It is being brought back, perhaps as what the candidate is about to become.
            ProcessState::Stopped => reason.is_change() && found.wanted.is_some(),
            ProcessState::Running | ProcessState::Ready => !(is_candidate_stalled && found.is_outdated()),
        }
    }

    /// A container with which no node is ready yet goes to one node first, across all groups. A stalled node follows as soon as the first
    /// one runs, because the first may need it for a quorum.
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

    /// The remaining live, in-sync sealers must reach quorum in every group of the node. A sealer of unknown liveness counts as down; the
    /// candidate itself is never counted.
    fn quorum_first(&self, request: DisruptionRequest<'a>) -> Option<(Rule, String)> {
        let DisruptionRequest { node, now, .. } = request;
        let mut groups = self
            .affected_groups(request)
            .filter(|(_, group)| group.seals(node) && !group.is_paused(now));
        let counts = |sealer: &Sealer| {
            let is_excluded = |name| name == node || self.snapshot.unanswered.contains(name);
            sealer.is_live && !sealer.node.as_ref().is_some_and(is_excluded)
        };
        let remaining = |group: &GroupSnapshot| group.sealers.iter().filter(|sealer| counts(sealer)).count();
        let (name, group) = groups.find(|(_, group)| remaining(group) < group.quorum())?;
        let others = group
            .sealers
            .iter()
            .filter(|sealer| !counts(sealer) && sealer.node.as_ref() != Some(node));
        let down: Vec<_> = others
            .map(|sealer| match (&sealer.node, &sealer.id) {
                (Some(name), _) if self.snapshot.suspended.contains(name) => format!("{name} (suspended)"),
                (Some(name), _) => name.to_string(),
                (None, Some(id)) => format!("{}…", id.short()),
                (None, None) => "one that is not known yet".to_owned(),
            })
            .collect();
        let why = format!(
            "group {name} needs {} live sealers and would have {} without {node}; bring back {}, or set spec.local.pauseUntil on the group to let it stand still",
            group.quorum(),
            remaining(group),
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
    /// Refusals that need a user's action take precedence over those that resolve by themselves.
    fn decide(self, request: DisruptionRequest<'a>) -> LeaseDecision {
        let DisruptionRequest { node, now, .. } = request;
        let refusal = trial::stopped(self.snapshot, node, now)
            .or_else(|| self.announced_pause_only(request))
            .or_else(|| self.in_sync_first(request))
            .or_else(|| self.new_image_proven_first(request))
            .or_else(|| trial::under_way(self.snapshot, node, now))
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
