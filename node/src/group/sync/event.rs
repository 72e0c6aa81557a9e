//! Input events of the sync thread.

use althing_types::NodeId;

#[derive(Debug)]
pub(crate) enum SyncEvent {
    /// A message of a peer waits in the inbox.
    Inbox,
    /// A peer of this group connected or disconnected.
    Peer { id: NodeId, up: bool },
    /// A block is durable here.
    Committed,
    /// The consensus has indications that peers have this height.
    Fetch { height: u64, from: Vec<NodeId> },
    /// A peer's blocks were refused.
    Refused { peer: NodeId },
    /// A peer's blocks are of another branch: they do not follow this node's recovery or its last block.
    OtherRecovery { peer: NodeId },
    /// The executor has finished an import job.
    ImportDone,
    /// Peers have proved that votes of this node are missing from its vote log.
    VotesLost,
    /// The node stops.
    Stop,
}
