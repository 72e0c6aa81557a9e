//! Input events of a group's consensus thread.

use althing_consensus::{BuiltBlock, Head, Outcome, Slot};
use althing_types::{B256, CommitCertificate, NodeId, SealerSet};

use super::recovery::{AdoptedRecovery, RecoveryFile};

#[derive(Debug)]
pub(crate) enum DriverEvent {
    /// A message of a peer waits in the inbox.
    Inbox,
    /// A peer of this group came or went.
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
        /// The digest of the recovery that the last of them carries.
        recovery: Option<B256>,
        /// The highest of their certificates that this node signed.
        signed: Option<u64>,
    },
    /// A block is durable in the ledger.
    Written { height: u64, transactions: usize },
    /// Sync knows through which height to abstain.
    AbstainThrough(u64),
    /// The node's folder says something else about a recovery.
    Install(RecoveryFile),
    /// The executor holds the next height to this recovery.
    Recovering(AdoptedRecovery),
    /// The group has halted.
    Halted,
    /// The node stops.
    Stop,
}
