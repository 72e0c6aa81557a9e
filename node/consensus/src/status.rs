//! The state of a consensus.

use althing_types::{FaultModel, NodeId, SealerSet};

use crate::Head;

/// The state of a consensus, for RPC (`getPbftView`, `getConsensusStatus`), metrics and readiness.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsensusStatus {
    /// The last committed block.
    pub head: Head,
    /// The height being decided.
    pub height: u64,
    /// PBFT's view inside it, or Raft's term.
    pub view: u64,
    /// The attempts at this height before the current one. Hosts are more patient after each.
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
    /// No vote is sent up to this height, because the vote log was lost.
    pub abstaining_through: Option<u64>,
    /// Whether the group has halted on this node.
    pub halted: bool,
}

impl ConsensusStatus {
    pub fn quorum(&self) -> usize {
        self.fault_model.quorum(self.sealers.len())
    }

    /// Whether this node and the connected sealers together reach quorum.
    pub fn quorum_connected(&self) -> bool {
        let others = self.connected.iter().filter(|peer| self.sealers.contains(peer)).count();
        others + usize::from(self.sealing) >= self.quorum()
    }
}
