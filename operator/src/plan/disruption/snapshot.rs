//! The state of a namespace's nodes and groups that the disruption rules read.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{B256, FaultModel, GroupId, NodeId};
use jiff::{SignedDuration, Timestamp};

use crate::name::{GroupName, NodeName};
use crate::plan::{Container, Obstruction, ProcessState, Run};

/// Everything a verdict depends on, the clock apart.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NamespaceSnapshot {
    /// The own nodes that run or ran.
    pub nodes: BTreeMap<NodeName, NodeSnapshot>,
    /// Own nodes that should run and have no process, each with what it is to run in: they are on their way, or refused.
    pub missing: BTreeMap<NodeName, Option<Container>>,
    /// Own nodes without a process, each with the image that it ran last and the time since which it is suspended.
    pub last_images: BTreeMap<NodeName, (String, Option<Timestamp>)>,
    /// The declared groups, by name.
    pub groups: BTreeMap<GroupName, GroupSnapshot>,
    /// Nodes that somebody else may disturb at this moment, because an earlier plan allowed it.
    pub evictable: BTreeSet<NodeName>,
    /// Nodes without a present answer of their own. Statuses overlook one lost answer; a disruption does not.
    pub unanswered: BTreeSet<NodeName>,
    /// The own nodes that manifests suspend, whether they have stopped or not.
    pub suspended: BTreeSet<NodeName>,
    /// How long one node runs a new image before a second gets it.
    pub trial: SignedDuration,
    /// Whether nodes run in pods; the remedies differ.
    pub has_pods: bool,
}

/// One own node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSnapshot {
    /// Whether it runs.
    pub state: ProcessState,
    /// The node's current container.
    pub container: Option<Container>,
    pub run: Run,
    /// Its image before its last upgrade.
    pub previous_image: Option<String>,
    /// The desired state; `None` while it cannot be determined, or when the node is no longer desired.
    pub wanted: Option<DesiredNode>,
    /// Why it could not come back if it were taken away now.
    pub obstruction: Option<Obstruction>,
}

/// The desired state of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredNode {
    pub container: Option<Container>,
    /// Whether it runs as wanted already.
    pub is_met: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupSnapshot {
    /// Its number.
    pub id: GroupId,
    pub fault_model: FaultModel,
    /// As reported by a node, else those of the last status, else those of the genesis.
    pub sealers: Vec<Sealer>,
    /// The own nodes that report themselves as observers.
    pub observers: Vec<NodeId>,
    /// Whether `sealers` comes from a node that is in sync.
    pub is_reported: bool,
    /// The current leader, if it is a node of this namespace.
    pub leader: Option<NodeName>,
    /// The own nodes that take part, sealers or not.
    pub members: BTreeSet<NodeName>,
    /// Those of them that are in sync.
    pub in_sync: BTreeSet<NodeName>,
    /// Those of them that answer, and do not run the group yet.
    pub opening: BTreeSet<NodeName>,
    /// Own nodes that run another chain under this number, and its genesis.
    pub genesis_mismatches: BTreeMap<NodeName, B256>,
    /// The reports of local nodes that run the group without participating. Set only while no local node participates.
    pub non_participants: Option<NonParticipants>,
    /// The end of the announced pause.
    pub pause_until: Option<Timestamp>,
}

/// The reports of own nodes that do not take part in a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NonParticipants {
    /// The sealers that they see connected and in sync, themselves included where they are.
    pub live: BTreeSet<NodeId>,
    /// The first of them, and why it takes no part.
    pub why: String,
}

/// One sealer of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sealer {
    /// Its name in this namespace, if it has one.
    pub node: Option<NodeName>,
    /// Its identity, once known.
    pub id: Option<NodeId>,
    /// Whether it is this namespace's.
    pub is_own: bool,
    /// Whether it is known to be live and in sync.
    pub is_live: bool,
    /// Whether it may be: it is known to be, or it runs without answering and shows another sign of life.
    pub may_be_live: bool,
}

impl NamespaceSnapshot {
    /// Whether all sealers of the group are suspended, so that there is no quorum to keep.
    pub fn suspends(&self, group: &GroupSnapshot) -> bool {
        let mut nodes = group.sealers.iter().map(|sealer| sealer.node.as_ref());
        nodes.all(|node| node.is_some_and(|node| self.suspended.contains(node)))
    }

    /// Another node that runs this container or is about to; `None` once any node is ready with it.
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
    /// Whether it should run as something else than it does.
    pub fn is_outdated(&self) -> bool {
        self.wanted.as_ref().is_some_and(|wanted| !wanted.is_met)
    }
}

impl GroupSnapshot {
    /// Whether the node seals in it.
    pub fn seals(&self, node: &NodeName) -> bool {
        self.sealers.iter().any(|sealer| sealer.node.as_ref() == Some(node))
    }

    /// Whether the group would miss the node. A group without members runs on no own node, although its manifest may name sealers.
    pub fn involves(&self, node: &NodeName) -> bool {
        self.members.contains(node) || (self.seals(node) && !self.members.is_empty())
    }

    /// How many sealers are live.
    pub fn live(&self) -> usize {
        self.sealers.iter().filter(|sealer| sealer.is_live).count()
    }

    /// How many sealers must agree.
    pub const fn quorum(&self) -> usize {
        self.fault_model.quorum(self.sealers.len())
    }

    /// Whether its owner announced a pause that has not ended.
    pub fn is_paused(&self, now: Timestamp) -> bool {
        self.pause_until.is_some_and(|until| now < until)
    }
}
