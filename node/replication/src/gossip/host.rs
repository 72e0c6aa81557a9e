//! The interface through which transaction gossip reads the state of its node.

use althing_types::{B256, NodeId, SealerSet};

use super::Carried;

/// Read-only access to the node's ledger, pool and connections, for transaction gossip.
pub trait GossipHost {
    /// Returns the height of the ledger's last block.
    fn height(&self) -> u64;

    /// Returns the sealers of the next block, according to the ledger.
    fn sealers(&self) -> SealerSet;

    /// Returns the members of the group that are connected to this node.
    fn members(&self) -> Vec<NodeId>;

    /// Returns the member that forwards this observer's transactions to the sealers, if any
    /// ([`crate::sync::SyncView::uplink`]).
    fn uplink(&self) -> Option<NodeId>;

    /// Returns the bytes of blocks and transactions, of all groups, that are queued for sending to `peer`.
    fn queued_bytes(&self, peer: &NodeId) -> usize;

    fn is_pool_empty(&self) -> bool;

    /// Returns how many whole blocks the executable transactions in the pool would fill, by their number.
    fn waiting_blocks(&self) -> usize;

    /// Returns the hashes of the first `limit` executable transactions in the pool that `is_due` accepts. Its arguments
    /// are whether the transaction was submitted to this node, and its age in milliseconds.
    fn waiting(&self, limit: usize, is_due: &dyn Fn(bool, u64) -> bool) -> Vec<B256>;

    /// Returns the hashes whose transactions are in neither the pool nor the ledger. The ledger is checked because an
    /// announcement is often a block behind.
    fn missing(&self, hashes: Vec<B256>) -> Vec<B256>;

    /// Returns the transactions with these hashes that the pool has, up to a total size of `bytes`.
    fn requested(&self, hashes: &[B256], bytes: usize) -> Vec<Carried>;
}
