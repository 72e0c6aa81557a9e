//! The summary that a consensus state machine gives of its state.

use althing_types::{FaultModel, NodeId, SealerSet};

use crate::Head;

/// The state of a consensus, for RPC (`getPbftView`, `getConsensusStatus`), metrics and readiness.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsensusStatus {
    /// The last committed block.
    pub head: Head,
    /// The height being decided.
    pub height: u64,
    /// PBFT's view at the current height, or Raft's term.
    pub view: u64,
    /// The number of failed attempts to decide the current height. The host allows more time after each.
    pub failed_rounds: u64,
    /// The leader of this view; `None` if there are no sealers, or none is elected.
    pub leader: Option<NodeId>,
    /// The sealers of this height.
    pub sealers: SealerSet,
    pub fault_model: FaultModel,
    /// Whether this node is a sealer.
    pub sealing: bool,
    /// The connected peers of the group, ascending.
    pub connected: Vec<NodeId>,
    /// The other sealers from which this node awaits a vote at this height, ascending. It serves only to explain a
    /// stall; in a healthy group these votes are on their way.
    pub missing_votes: Vec<NodeId>,
    /// The height through which this node casts no vote because its vote log was lost; `None` if there is no such
    /// restriction.
    pub abstaining_through: Option<u64>,
    /// Whether the group has halted on this node.
    pub halted: bool,
}

impl ConsensusStatus {
    /// Returns the number of sealers that must agree on the block of the current height.
    pub fn quorum(&self) -> usize {
        self.fault_model.quorum(self.sealers.len())
    }

    /// Returns whether this node and the connected sealers together form a quorum.
    pub fn quorum_connected(&self) -> bool {
        let others = self.connected.iter().filter(|peer| self.sealers.contains(peer)).count();
        others + usize::from(self.sealing) >= self.quorum()
    }
}
