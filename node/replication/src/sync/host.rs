//! The interface through which block sync reads the state of its node.

use std::ops::RangeInclusive;

use althing_consensus::{ConsensusStatus, Head};
use althing_types::{AvailableRange, B256, NodeId, SealerSet};

use super::SyncedBlock;

/// The state of the local ledger and consensus, which block sync reads at each step.
#[derive(Clone, Debug)]
pub struct Local {
    /// The head of the ledger, which can be behind that of the consensus.
    pub head: Head,
    /// The height of the genesis block. [`Local::new`] assumes 0.
    pub genesis_height: u64,
    /// The sealers of the next block, according to the ledger.
    pub sealers: SealerSet,
    /// The sealers according to the consensus. They differ from the ledger's when a quorum-recovery document is adopted
    /// but not yet in a block.
    pub voters: SealerSet,
    /// Whether this node ever voted in this group, or knows from `group.N.checkpoint` or a certified snapshot that the
    /// group has had blocks.
    pub voted: bool,
    /// The height through which this node does not vote, if it may have lost earlier votes. It must be durable in the
    /// vote log, because it is announced and peers rely on it.
    pub abstaining_through: Option<u64>,
    /// Whether the group is running on this node and a quorum of sealers is connected, so that the consensus can decide
    /// blocks without sync.
    pub hears_quorum: bool,
    pub halted: bool,
    /// Whether the node's key can sign at present. [`Local::new`] assumes that it can.
    pub can_sign: bool,
    /// Whether the ledger ends below the node's trusted checkpoint, so that its sealers may be former ones.
    /// [`Local::new`] assumes that it does not.
    pub is_below_checkpoint: bool,
    /// The range of history that this node still stores. [`Local::new`] assumes that nothing is pruned.
    pub available: AvailableRange,
}

impl Local {
    /// Combines the ledger's head and sealers with the status of the consensus. It assumes a complete ledger that has
    /// reached its trusted checkpoint.
    pub fn new(head: Head, sealers: SealerSet, voted: bool, consensus: &ConsensusStatus, halted: bool) -> Self {
        Self {
            head,
            genesis_height: 0,
            sealers,
            voters: consensus.sealers.clone(),
            voted,
            abstaining_through: consensus.abstaining_through,
            hears_quorum: consensus.quorum_connected() && !halted,
            halted,
            can_sign: true,
            is_below_checkpoint: false,
            available: AvailableRange::default(),
        }
    }

    pub(super) const fn has_begun(&self) -> bool {
        self.head.height > self.genesis_height || self.voted
    }
}

/// Where a transaction is on this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionStatus {
    /// The transaction is waiting in the pool.
    Pending,
    /// The transaction is in the ledger, in the block of this height.
    Committed { height: u64 },
    /// The transaction is in neither the pool nor the ledger, for example because it has expired.
    Unknown,
}

/// Read-only access to the node's ledger, pool and connections, for block sync.
pub trait SyncHost {
    fn local(&self) -> Local;

    /// Returns whether `peer` counts as a member of the group, and so may read all blocks.
    fn is_member(&self, peer: &NodeId) -> bool;

    /// Returns whether `peer` was a member when the block at `height` was made.
    fn was_member(&self, peer: &NodeId, height: u64) -> bool;

    /// Returns whether `peer` is entitled to this node's status announcements, which reveal its current height.
    fn receives_status(&self, peer: &NodeId) -> bool;

    /// Returns the connected peers that announce this group, whether or not they are members.
    fn connected(&self) -> Vec<NodeId>;

    /// Returns a running count of the bytes of blocks and transactions received from `peer`, including those of a
    /// message that is still arriving.
    fn received_bytes(&self, peer: &NodeId) -> u64;

    /// Returns whether the pool has an executable transaction that was submitted to this node and whose age is within
    /// `ages_ms`.
    fn has_own_waiting(&self, ages_ms: RangeInclusive<u64>) -> bool;

    /// Looks up the transaction with this hash in the pool and the ledger.
    fn transaction_status(&self, hash: &B256) -> TransactionStatus;

    fn hash(&self, height: u64) -> Option<B256>;

    /// Returns the block at `height` with its commit certificate, or `None` if it is unavailable. Block 0 is never
    /// returned, because it has no certificate.
    fn block(&self, height: u64) -> Option<SyncedBlock>;

    /// Returns whether sync must not fetch blocks now, because the node is downloading a snapshot or the headers that
    /// prove the next block. `highest` is the greatest height that a peer claims.
    fn holds_sync(&self, _highest: u64) -> bool {
        false
    }
}
