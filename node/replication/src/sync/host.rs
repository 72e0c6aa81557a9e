//! The questions that sync asks its node.

use std::ops::RangeInclusive;

use althing_consensus::{ConsensusStatus, Head};
use althing_types::{AvailableRange, B256, NodeId, SealerSet};

use super::SyncedBlock;

/// The state of the node at one step.
#[derive(Clone, Debug)]
pub struct Local {
    /// The head of the ledger, which can be behind that of the consensus.
    pub head: Head,
    /// The sealers of the next block, according to the ledger.
    pub sealers: SealerSet,
    /// The sealers according to the consensus, which follows a recovery before the ledger has it.
    pub voters: SealerSet,
    /// Whether this node ever voted in this group, or knows from `group.N.checkpoint` that the group has had blocks.
    pub voted: bool,
    /// A height that the vote log holds durably, because peers rely on it.
    pub abstaining_through: Option<u64>,
    /// Whether the group runs here and the consensus gets the votes of a quorum.
    pub hears_quorum: bool,
    pub halted: bool,
    /// Whether the ledger ends below the node's checkpoint, so that its sealers may be former ones. [`Local::new`] assumes that it does not.
    pub is_below_checkpoint: bool,
    /// [`Local::new`] assumes a whole ledger.
    pub holdings: AvailableRange,
}

impl Local {
    pub fn new(head: Head, sealers: SealerSet, voted: bool, consensus: &ConsensusStatus, halted: bool) -> Self {
        Self {
            head,
            sealers,
            voters: consensus.sealers.clone(),
            voted,
            abstaining_through: consensus.abstaining_through,
            hears_quorum: consensus.quorum_connected() && !halted,
            halted,
            is_below_checkpoint: false,
            holdings: AvailableRange::default(),
        }
    }

    pub(super) const fn has_begun(&self) -> bool {
        self.head.height > 0 || self.voted
    }
}

/// Where a transaction is on this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionStatus {
    /// It waits in the pool.
    Pending,
    /// It is in the ledger, in the block of this height.
    Committed { height: u64 },
    /// It is in neither, for example because it has expired.
    Unknown,
}

/// No method changes anything.
pub trait SyncHost {
    fn local(&self) -> Local;

    /// Whether a peer may read all blocks.
    fn is_member(&self, peer: &NodeId) -> bool;

    /// Whether a peer was a member when the block of this height was made.
    fn was_member(&self, peer: &NodeId, height: u64) -> bool;

    /// Whether a peer is told this node's true height.
    fn receives_status(&self, peer: &NodeId) -> bool;

    /// The connected peers that announce the group, members or not.
    fn connected(&self) -> Vec<NodeId>;

    /// A running count of the bytes of blocks and transactions from a peer, including those of a message that is still arriving.
    fn received_bytes(&self, peer: &NodeId) -> u64;

    /// Whether an executable transaction that was submitted to this node has waited for so many milliseconds.
    fn has_own_waiting(&self, ages_ms: RangeInclusive<u64>) -> bool;

    /// Looks up the transaction with this hash in the pool and the ledger.
    fn transaction_status(&self, hash: &B256) -> TransactionStatus;

    fn hash(&self, height: u64) -> Option<B256>;

    /// `None` for block 0, which has no certificate.
    fn block(&self, height: u64) -> Option<SyncedBlock>;

    /// Whether the node wants no blocks now, because it fetches a snapshot or the headers that prove the next block.
    /// `highest` is the greatest height that a peer claims.
    fn holds_sync(&self, _highest: u64) -> bool {
        false
    }
}
