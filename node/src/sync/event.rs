//! Input events of the sync thread.

use althing_types::NodeId;

#[derive(Debug)]
pub(crate) enum SyncEvent {
    /// A message of a peer waits in the inbox.
    Inbox,
    /// A peer of this group came or went.
    Peer { id: NodeId, up: bool },
    /// A block is durable here.
    Committed,
    /// Consensus thinks that others have this height.
    Fetch { height: u64, from: Vec<NodeId> },
    /// A peer's blocks were refused.
    Refused { peer: NodeId },
    /// A peer's blocks are of the other side of a recovery.
    OtherRecovery { peer: NodeId },
    /// The executor is through with what it was given.
    ImportDone,
    /// Peers have proved that votes of this node are missing from its vote log.
    VotesLost,
    /// The node stops.
    Stop,
}
