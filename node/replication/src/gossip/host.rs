//! The questions that gossip asks its node.

use althing_types::{B256, NodeId, SealerSet};

use super::Carried;

/// No method changes anything.
pub trait GossipHost {
    /// The height of the ledger.
    fn height(&self) -> u64;

    /// The sealers of the next block, according to the ledger.
    fn sealers(&self) -> SealerSet;

    /// The connected members.
    fn members(&self) -> Vec<NodeId>;

    /// [`crate::sync::SyncView::uplink`].
    fn uplink(&self) -> Option<NodeId>;

    /// The bytes of blocks and transactions, of any group, that wait for the line to a peer.
    fn queued_bytes(&self, peer: &NodeId) -> usize;

    fn is_pool_empty(&self) -> bool;

    /// The first `limit` executable transactions that `is_due` selects. It is told whether one was submitted to this node, and its age in
    /// milliseconds.
    fn waiting(&self, limit: usize, is_due: &dyn Fn(bool, u64) -> bool) -> Vec<B256>;

    /// Those that are neither in the pool nor in the ledger: an announcement is often a block behind.
    fn missing(&self, hashes: Vec<B256>) -> Vec<B256>;

    /// Those that the pool has, up to `bytes`.
    fn requested(&self, hashes: &[B256], bytes: usize) -> Vec<Carried>;
}
