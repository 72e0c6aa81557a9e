//! The events and outputs of sync.

use althing_consensus::To;
use althing_types::{B256, DecodeError, NodeId};

use super::{SyncMessage, SyncedBlock};
use crate::AbstentionEnd;

#[derive(Clone, Copy, Debug)]
pub enum SyncEvent {
    /// Only time has passed.
    Wake,
    /// The host sends it every [`super::TICK_MS`].
    Tick,
    /// A peer of this group connected or disconnected.
    Peer { id: NodeId, up: bool },
    /// A block is durable here.
    Committed,
    /// The height of the abstention is durable, and [`super::Local`] shows it.
    Determined,
    /// The consensus cannot commit the next block by itself.
    Fetch,
    /// A peer's blocks were refused.
    Refused { peer: NodeId },
    /// A peer's blocks do not follow this node's recovery or its last block. Both may be honest.
    OtherBranch { peer: NodeId },
    /// The host has finished a [`SyncOutput::Import`].
    ImportDone,
    /// Peers have proved that votes of this node are missing from its vote log. The host sends it once for each [`crate::LostVotes`].
    VotesLost,
    /// The pool has accepted the transaction with this hash, which answers [`SyncOutput::SubmitBarrier`].
    BarrierSubmitted(B256),
}

#[derive(Debug)]
pub enum SyncOutput {
    /// To all, or to one, of the peers that receive this node's status.
    Send { to: To, message: SyncMessage },
    /// Verify and write these blocks, and answer [`SyncEvent::ImportDone`].
    Import { peer: NodeId, blocks: Vec<SyncedBlock> },
    /// The last height at which this node must not vote, for [`crate::Abstention::determined`].
    AbstainThrough(AbstentionEnd),
    /// Submit an empty transaction that contains a new, unpredictable random number. If the pool accepts it, answer
    /// [`SyncEvent::BarrierSubmitted`] before any other event.
    SubmitBarrier,
    /// The consensus may get work from now on: call [`crate::PoolReport::release`]. Sent once.
    MayBegin,
    /// A message was dropped unread: blocks that were not requested, or too many messages of a non-member.
    NotDue,
    /// Disconnect a peer for a message that cannot be decoded.
    Malformed { peer: NodeId, error: DecodeError },
    /// Disconnect a peer for its blocks.
    Punish(NodeId),
}
