//! Tracks the peers that may send and receive a group's messages: its sealers and observers, but not the consortium's
//! other nodes (spec/ledger.md 4).
//!
//! The set is determined by the state after the latest block. It is read when the group is opened and updated after
//! every block.

use std::collections::BTreeSet;
use std::sync::Arc;

use althing_execution::{GovernanceStateError, governance};
use althing_governance::Governance;
use althing_ledger::Ledger;
use althing_types::NodeId;
use arc_swap::ArcSwap;

/// The group's sealers and observers as of the latest block. Clones share the same set.
#[derive(Clone, Debug)]
pub(crate) struct Members {
    own: NodeId,
    /// Whether non-members also receive the group's messages. This is FISCO's setting `allow_free_node`.
    allow_free_node: bool,
    members: Arc<ArcSwap<BTreeSet<NodeId>>>,
}

impl Members {
    /// Reads the members from the state after the head.
    pub(crate) fn of(ledger: &Ledger, own: NodeId, allow_free_node: bool) -> Result<Self, GovernanceStateError> {
        let found = governance(&ledger.state_latest())?;
        let sealers = || ledger.head().next_sealers.as_slice().iter().copied().collect();
        let members = found.map_or_else(sealers, |found| members(&found));
        Ok(Self::new(own, allow_free_node, members))
    }

    fn new(own: NodeId, allow_free_node: bool, members: BTreeSet<NodeId>) -> Self {
        Self {
            own,
            allow_free_node,
            members: Arc::new(ArcSwap::from_pointee(members)),
        }
    }

    /// Returns the nodeIDs of the group's current sealers and observers.
    pub(crate) fn ids(&self) -> Arc<BTreeSet<NodeId>> {
        self.members.load_full()
    }

    /// Returns whether a peer may receive the group's blocks, and exchange votes and transactions with this node.
    ///
    /// The check applies even while this node is not a member itself, because it would otherwise relay an outsider's
    /// transactions once it becomes one.
    pub(crate) fn receives(&self, peer: &NodeId) -> bool {
        self.allow_free_node || self.members.load().contains(peer)
    }

    /// Returns whether this node is entitled to the group's messages, according to its own ledger.
    pub(crate) fn includes_own(&self) -> bool {
        self.receives(&self.own)
    }

    /// Returns whether this node announces its height to `peer`. Normally only members are told. If this node's ledger
    /// does not list the node itself, it is new or far behind and its member list may be outdated, so all peers that
    /// announce the group are told.
    pub(crate) fn receives_status(&self, peer: &NodeId) -> bool {
        self.receives(peer) || !self.members.load().contains(&self.own)
    }

    /// Stores the members that result from a written block.
    pub(crate) fn set(&self, members: BTreeSet<NodeId>) {
        self.members.store(Arc::new(members));
    }
}

/// Returns the nodeIDs of the sealers and observers in a governance state.
pub(crate) fn members(governance: &Governance) -> BTreeSet<NodeId> {
    governance.members().keys().copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::node;

    #[test]
    fn free_node_gets_status_only_from_non_members() {
        let members = Members::new(node(1), false, BTreeSet::from([node(1), node(2)]));
        assert!(members.receives(&node(2)) && members.receives_status(&node(2)));
        assert!(!members.receives(&node(3)) && !members.receives_status(&node(3)));
        let shared = members.clone();
        shared.set(BTreeSet::from([node(2)]));
        assert!(!members.receives(&node(3)) && members.receives_status(&node(3)));
        shared.set(BTreeSet::from([node(2), node(3)]));
        assert!(members.receives(&node(3)));
    }

    #[test]
    fn free_node_receives_everything_when_allowed() {
        let members = Members::new(node(1), true, BTreeSet::from([node(1)]));
        assert!(members.receives(&node(3)) && members.receives_status(&node(3)));
    }
}
