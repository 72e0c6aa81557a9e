//! The state of a namespace's nodes and groups that the disruption rules read.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{B256, FaultModel, GroupId, NodeId};
use jiff::{SignedDuration, Timestamp};

use super::DisruptionReason;
use crate::name::{GroupName, NodeName};
use crate::plan::{Container, ProcessState, RestartBlocker, Run};

/// The state of a namespace's nodes and groups. Together with the time, it is all that the local disruption rules
/// depend on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NamespaceSnapshot {
    /// The local nodes that have a running or stopped process.
    pub nodes: BTreeMap<NodeName, NodeSnapshot>,
    /// The local nodes that should run but have no process, each with its desired container. They are being created, or
    /// their creation was refused.
    pub missing: BTreeMap<NodeName, Option<Container>>,
    /// For each local node without a process, the image that it last ran and, if it is suspended, since when.
    pub last_images: BTreeMap<NodeName, (String, Option<Timestamp>)>,
    /// The declared groups, by name.
    pub groups: BTreeMap<GroupName, GroupSnapshot>,
    /// The nodes that may go down at any moment, because an earlier plan allowed their eviction or told them to stop.
    pub evictable: BTreeSet<NodeName>,
    /// The nodes that did not answer the latest status query. Conditions tolerate one missed answer, but the safety
    /// rules for stopping nodes do not.
    pub unanswered: BTreeSet<NodeName>,
    /// The local nodes that manifests suspend, whether or not they have stopped yet.
    pub suspended: BTreeSet<NodeName>,
    /// The canary period: how long one node must run a new image before a second gets it.
    pub canary_period: SignedDuration,
    /// Whether the nodes run in Kubernetes pods. This selects the commands that messages suggest.
    pub has_pods: bool,
}

/// The current and desired state of one local node, as the safety rules for stopping nodes see it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSnapshot {
    /// Whether the node's process is stopped, running or ready.
    pub state: ProcessState,
    /// The node's current container.
    pub container: Option<Container>,
    pub run: Run,
    /// The image that the node ran before its last upgrade.
    pub previous_image: Option<String>,
    /// The desired state; `None` while it cannot be determined, or when the node is no longer desired.
    pub wanted: Option<DesiredNode>,
    /// What would keep the node from starting again if it were taken down now, if anything.
    pub restart_blocker: Option<RestartBlocker>,
}

/// The desired state of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredNode {
    pub container: Option<Container>,
    /// Whether the node already runs in the desired state.
    pub is_met: bool,
}

/// The membership and health of one group, as the safety rules for stopping nodes see it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupSnapshot {
    /// The group's numeric id.
    pub id: GroupId,
    pub fault_model: FaultModel,
    /// The group's sealers as a node reports them. Without a report they come from the Group's last status, or else
    /// from its genesis.
    pub sealers: Vec<Sealer>,
    /// The local nodes that report themselves as observers.
    pub observers: Vec<NodeId>,
    /// Whether `sealers` comes from a node that is in sync.
    pub is_reported: bool,
    /// The current leader, if it is a node of this namespace.
    pub leader: Option<NodeName>,
    /// The local nodes that take part in the group, in any role.
    pub members: BTreeSet<NodeName>,
    /// The local members that are in sync with the group.
    pub in_sync: BTreeSet<NodeName>,
    /// The local members that answer status queries but have not opened the group yet.
    pub opening: BTreeSet<NodeName>,
    /// The local nodes that run a different chain under this group id, each with that chain's genesis hash.
    pub genesis_mismatches: BTreeMap<NodeName, B256>,
    /// The reports of local nodes that run the group without participating. Set only while no local node participates.
    pub non_participants: Option<NonParticipants>,
    /// The time until which disruptions may stop the group, from `spec.local.pauseUntil`.
    pub pause_until: Option<Timestamp>,
    /// Whether the group may pause for a restart while it tolerates no fault, from `spec.local.pauseForRestarts`.
    pub pause_for_restarts: bool,
}

/// A summary of the reports of local nodes that run a group but do not participate in it, for example because they are
/// out of sync.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NonParticipants {
    /// A message that names the first non-participating node and gives its reason.
    pub why: String,
}

/// The identity and liveness of one sealer (validator) of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sealer {
    /// The name of the sealer's Node in this namespace, if it has one.
    pub node: Option<NodeName>,
    /// The sealer's nodeID, once it is known.
    pub id: Option<NodeId>,
    /// Whether this namespace runs the sealer.
    pub is_own: bool,
    /// Whether the sealer is known to be live and in sync.
    pub is_live: bool,
    /// Whether the sealer might be voting. It is either known to be live, or it does not answer the operator but
    /// appears live to its peers or by its readiness.
    pub may_be_live: bool,
}

impl NamespaceSnapshot {
    /// Returns whether all sealers of `group` are suspended, so that there is no quorum to protect.
    pub fn suspends(&self, group: &GroupSnapshot) -> bool {
        let mut nodes = group.sealers.iter().map(|sealer| sealer.node.as_ref());
        nodes.all(|node| node.is_some_and(|node| self.suspended.contains(node)))
    }

    /// Returns a node other than `node` that already runs `container` or is about to, and so acts as its canary.
    /// Returns `None` if there is none, or once any node is ready with it.
    pub fn first_to_run(&self, container: &Container, node: &NodeName) -> Option<&NodeName> {
        let is_it = |found: &Option<Container>| found.as_ref() == Some(container);
        let running = self.nodes.iter().filter(|(_, found)| is_it(&found.container));
        if running.clone().any(|(_, found)| found.state == ProcessState::Ready) {
            return None;
        }
        let missing = self.missing.iter().filter(|(_, container)| is_it(container));
        let mut all = running.map(|(name, _)| name).chain(missing.map(|(name, _)| name));
        all.find(|other| *other != node)
    }
}

impl NodeSnapshot {
    /// Returns whether the node's current state differs from its desired state.
    pub fn is_outdated(&self) -> bool {
        self.wanted.as_ref().is_some_and(|wanted| !wanted.is_met)
    }
}

impl GroupSnapshot {
    /// Returns whether `node` is a sealer of this group.
    pub fn seals(&self, node: &NodeName) -> bool {
        self.sealers.iter().any(|sealer| sealer.node.as_ref() == Some(node))
    }

    /// Returns whether `node` takes part in this group, as a local member or a sealer. A group without local members
    /// involves no node, even if its manifest names sealers.
    pub fn involves(&self, node: &NodeName) -> bool {
        self.members.contains(node) || (self.seals(node) && !self.members.is_empty())
    }

    /// Returns the number of sealers known to be live and in sync.
    pub fn live(&self) -> usize {
        self.sealers.iter().filter(|sealer| sealer.is_live).count()
    }

    /// Returns the number of sealers that must agree on a block.
    pub const fn quorum(&self) -> usize {
        self.fault_model.quorum(self.sealers.len())
    }

    /// Returns whether the group makes no blocks while any one of its sealers is down.
    pub const fn tolerates_no_fault(&self) -> bool {
        self.sealers.len() == self.quorum()
    }

    /// Returns whether `spec.local.pauseForRestarts` lets the group stop while one sealer is down for `reason`.
    pub const fn pauses_for(&self, reason: DisruptionReason) -> bool {
        self.pause_for_restarts && self.tolerates_no_fault() && reason.is_brief()
    }

    /// Returns whether `spec.local.pauseUntil` allows disruptions to stop the group at the time `now`.
    pub fn is_paused(&self, now: Timestamp) -> bool {
        self.pause_until.is_some_and(|until| now < until)
    }
}
