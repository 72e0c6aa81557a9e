//! The events that block sync receives from its host, and the actions that it returns.

use althing_consensus::To;
use althing_types::{B256, DecodeError, NodeId};

use super::{SyncMessage, SyncedBlock};
use crate::AbstentionEnd;

/// An event that the host passes to the block sync state machine.
#[derive(Clone, Copy, Debug)]
pub enum SyncEvent {
    /// A timer wake-up, at the time that `BlockSync::wake_ms` requested.
    Wake,
    /// The periodic event that drives status announcements. The host sends it every [`super::TICK_MS`].
    Tick,
    /// A peer of this group connected or disconnected.
    Peer { id: NodeId, up: bool },
    /// A new block is durable in this node's ledger.
    Committed,
    /// The height through which this node must not vote, because it may have lost earlier votes, is now durable in the
    /// vote log and visible in [`super::Local`], so it can be announced.
    Determined,
    /// The consensus cannot commit the next block by itself, so sync should fetch it without delay.
    Fetch,
    /// The blocks that this peer sent were refused as invalid.
    Refused { peer: NodeId },
    /// A peer's blocks do not extend this node's last block, or disagree with it about a recovery from quorum loss.
    /// Both nodes may be honest.
    OtherBranch { peer: NodeId },
    /// The host has finished a [`SyncOutput::Import`].
    ImportDone,
    /// Peers have proved that votes of this node are missing from its vote log. The host sends it once for each [`crate::LostVotes`].
    VotesLost,
    /// The pool has accepted the transaction with this hash, which answers [`SyncOutput::SubmitBarrier`].
    BarrierSubmitted(B256),
}

/// An action that block sync asks its host to carry out.
#[derive(Debug)]
pub enum SyncOutput {
    /// Send a sync message to one peer, or to all that are entitled to this node's status.
    Send { to: To, message: SyncMessage },
    /// Verify and write these blocks, and answer [`SyncEvent::ImportDone`].
    Import { peer: NodeId, blocks: Vec<SyncedBlock> },
    /// The last height at which this node must not vote, for [`crate::Abstention::determined`].
    AbstainThrough(AbstentionEnd),
    /// Submit a barrier: an empty transaction with a new, unpredictable random number, whose block bounds the heights
    /// of this node's lost votes. If the pool accepts it, answer [`SyncEvent::BarrierSubmitted`] before any other
    /// event.
    SubmitBarrier,
    /// The consensus may produce blocks from now on, so the host must call [`crate::PoolReport::release`]. It is
    /// emitted once.
    MayBegin,
    /// A message was dropped unread: blocks that were not requested, or too many messages of a non-member.
    NotDue,
    /// Disconnect a peer for a message that cannot be decoded.
    Malformed { peer: NodeId, error: DecodeError },
    /// Disconnect a peer because it sent invalid blocks.
    Punish(NodeId),
}
