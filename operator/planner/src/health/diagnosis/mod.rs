//! Turns the reports of a namespace's nodes into typed problems. This module performs no I/O.
//!
//! The planner calls [`diagnose`] to write conditions, and `doctor` and the web console call it with fresh reports, so all
//! of them name the same problem. A new problem needs an entry in the catalogue and a check in one of these modules:
//!
//! - `node` checks one node and the groups on it. It uses `halt`, `store` and `peers`.
//! - `group` counts the live sealers of a group, and checks its quorum and progress.

mod group;
mod halt;
mod node;
mod peers;
mod store;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use althing_types::status::NodeStatus;
use althing_types::text::printable;
use althing_types::{B256, FaultModel, GroupId, NodeId};
use jiff::Timestamp;

pub use self::group::{Liveness, liveness};
pub use self::node::is_clock_skewed;
use super::severity::Severity;
use super::status::Reason;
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

/// How a problem shows in the conditions of its Node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The node cannot do its work, so it is not `Ready`.
    NotReady,
    /// The node works, and is `Disturbed`.
    Disturbed,
    /// The problem has a condition of its own, concerns a whole group, or is shown only by `doctor`.
    Other,
}

/// One problem of a node, of a group, or of a group on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub reason: Reason,
    pub severity: Severity,
    pub effect: Effect,
    pub node: Option<NodeName>,
    pub group: Option<GroupId>,
    /// The facts behind the headline, in English.
    pub cause: String,
    /// An English remedy for this occurrence, if it is more specific than that of the catalogue.
    pub advice: Option<String>,
    /// The names and values of the fields by which the node's log lines with more details can be found.
    pub log_fields: Vec<(&'static str, String)>,
}

impl Problem {
    fn new(reason: Reason, node: Option<&NodeName>, group: Option<GroupId>, cause: &str) -> Self {
        Self {
            reason,
            severity: reason.entry().severity.unwrap_or(Severity::Warning),
            effect: Effect::Other,
            node: node.cloned(),
            group,
            // Peers and servers choose parts of some reports, which could contain terminal escape sequences.
            cause: printable(cause),
            advice: None,
            log_fields: vec![],
        }
    }

    fn with_effect(self, effect: Effect) -> Self {
        Self { effect, ..self }
    }

    fn advising(self, advice: impl Into<String>) -> Self {
        let advice = Some(advice.into());
        Self { advice, ..self }
    }

    fn logged_with(mut self, name: &'static str, value: impl ToString) -> Self {
        self.log_fields.push((name, value.to_string()));
        self
    }

    /// Returns the headline, after the group's number if the problem is that of a group on a node.
    pub fn summary(&self) -> String {
        match self.group.filter(|_| self.node.is_some()) {
            Some(group) => format!("group {group}: {}", self.reason.headline()),
            None => self.reason.headline().to_owned(),
        }
    }

    /// Returns the summary and the cause, as the message of a condition.
    pub fn message(&self) -> String {
        format!("{}: {}", self.summary(), self.cause)
    }
}

/// Returns the problems of all groups, followed by those of each node. A node's problems that make it unready are in the
/// order in which they must be solved.
pub fn diagnose(evidence: &Evidence<'_>) -> Vec<Problem> {
    let of_groups = evidence.groups.keys().flat_map(|id| group::examine(evidence, *id));
    let of_nodes = evidence.nodes.iter().flat_map(|it| node::examine(evidence, it));
    of_groups.chain(of_nodes).collect()
}
