//! The input of a diagnosis.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::status::NodeStatus;
use althing_types::{B256, FaultModel, GroupId, NodeId};
use jiff::Timestamp;

use crate::name::{Namespace, NodeName};
use crate::plan::Platform;

/// Everything that a diagnosis depends on.
pub struct Evidence<'a> {
    pub platform: Platform,
    pub namespace: &'a Namespace,
    pub now: Timestamp,
    /// The namespace's running nodes that have answered.
    pub nodes: Vec<NodeEvidence<'a>>,
    pub groups: BTreeMap<GroupId, GroupEvidence>,
    /// Returns the name of a sealer for a message, with its agency if that is known.
    pub name_of: &'a dyn Fn(&NodeId) -> String,
}

/// A running node of the namespace, with its report.
#[derive(Clone, Copy, Debug)]
pub struct NodeEvidence<'a> {
    pub name: &'a NodeName,
    pub id: Option<NodeId>,
    /// The node's process on this machine, if it is known. Remedies name it.
    pub pid: Option<u32>,
    pub report: &'a NodeStatus,
}

/// What the chain and the platform say about a group.
#[derive(Clone, Debug, Default)]
pub struct GroupEvidence {
    /// The hash of the group's genesis, if it is known. A node with another one runs another chain, and is not believed.
    pub genesis: Option<B256>,
    pub sealers: Vec<NodeId>,
    pub fault_model: FaultModel,
    /// The namespace's own sealers that are known to be stopped or not to answer.
    pub absent: BTreeSet<NodeId>,
}
