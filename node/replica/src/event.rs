//! Input events of a group's consensus task.

use althing_consensus::{BuiltBlock, Head, Outcome, RecoveredHeight, Slot};
use althing_replication::AbstentionEnd;
use althing_types::{B256, CommitCertificate, HaltCause, NodeId, SealerSet};

use crate::recovery::{AdoptedRecovery, RecoveryFile};

/// An event that another task, or the host, sends to the consensus task.
#[derive(Debug)]
pub(crate) enum DriverEvent {
    /// A peer of this group connected or disconnected.
    Peer { id: NodeId, up: bool },
    /// The contents of the transaction pool have changed.
    Pool,
    /// The executor has finished a request to build a block. `built` is `None` if no block resulted.
    Built { slot: Slot, built: Option<BuiltBlock> },
    /// The executor has executed a proposed block and found it valid or invalid.
    Executed {
        hash: B256,
        outcome: Outcome,
        /// The cause with which the group halts if the block is invalid and is certified nevertheless.
        cause: Option<HaltCause>,
    },
    /// The executor has written blocks that sync fetched from a peer. `head` is the last of them.
    Imported {
        head: Head,
        certificate: CommitCertificate,
        sealers: SealerSet,
        next_sealers: SealerSet,
        /// The most recent quorum-recovery document at or below the last imported block, if any.
        recovery: Option<RecoveredHeight>,
        /// The greatest height among the imported blocks whose certificate contains this node's signature, if any.
        signed: Option<u64>,
    },
    /// A block is durable in the ledger.
    Written { height: u64, transactions: usize },
    /// The sync task has determined the height through which this node must not vote, because it may have lost the
    /// record of earlier votes.
    AbstainThrough(AbstentionEnd),
    /// The sync task has found that enough sealers are able to vote for block production to begin, so pending work can
    /// now be reported to the consensus.
    MayBegin,
    /// The quorum-recovery file has changed.
    Install(RecoveryFile),
    /// The executor confirms that it now accepts a block at the next height only if it records this quorum-recovery
    /// document.
    Recovering(AdoptedRecovery),
    /// A peer has sent a next block that records a quorum-recovery document which this node's administrator has not
    /// installed.
    RecoveryOffered { peer: NodeId, offered: RecoveredHeight },
    /// The group has halted.
    Halted,
    /// The replica is shutting down, and the task must end.
    Stop,
}
