//! Input events of a group's consensus task.

use althing_consensus::{BuiltBlock, Head, Outcome, RecoveredHeight, Slot};
use althing_replication::AbstentionEnd;
use althing_types::{B256, CommitCertificate, NodeId, SealerSet};

use crate::recovery::{AdoptedRecovery, RecoveryFile};

#[derive(Debug)]
pub(crate) enum DriverEvent {
    /// A peer of this group connected or disconnected.
    Peer { id: NodeId, up: bool },
    /// The pool changed.
    Pool,
    /// The executor built a block.
    Built { slot: Slot, built: Option<BuiltBlock> },
    /// The executor executed a candidate.
    Executed { hash: B256, outcome: Outcome },
    /// The executor wrote blocks from sync.
    Imported {
        head: Head,
        certificate: CommitCertificate,
        sealers: SealerSet,
        next_sealers: SealerSet,
        /// The last recovery up to the last of them.
        recovery: Option<RecoveredHeight>,
        /// The highest of their certificates that this node signed.
        signed: Option<u64>,
    },
    /// A block is durable in the ledger.
    Written { height: u64, transactions: usize },
    /// Sync has determined the abstention height.
    AbstainThrough(AbstentionEnd),
    /// Sync has found that the consensus may get work.
    MayBegin,
    /// The recovery file has changed.
    Install(RecoveryFile),
    /// The executor now requires this recovery at the next height.
    Recovering(AdoptedRecovery),
    /// A peer has sent a next block whose recovery is not installed here.
    RecoveryOffered { peer: NodeId, offered: RecoveredHeight },
    /// The group has halted.
    Halted,
    /// The node stops.
    Stop,
}
