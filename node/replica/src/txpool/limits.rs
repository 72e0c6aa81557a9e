//! The capacity limits of the transaction pool, and the share of them that each peer and client may use.

use althing_replication::gossip::CLIENTS_OF_PEER;

/// The memory overhead of an account with pending transactions.
pub(crate) const SENDER_BYTES: usize = 2048;
/// The minimum capacity for transactions that arrive out of nonce order.
pub(super) const QUEUED_MIN: usize = 64;
/// The lower bound on the number of pool entries allotted to one client of a peer, however small the pool is.
const SHARE_MIN: usize = 1024;

/// The capacity limits of a transaction pool, derived from the section `[tx_pool]` of `group.N.ini`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PoolLimits {
    pub transactions: usize,
    /// The maximum total size of the encoded transactions, in bytes.
    pub bytes: usize,
    /// The maximum number of accounts with pending transactions. It is limited separately because each account takes
    /// additional memory.
    pub senders: usize,
    /// The maximum time that a transaction stays in the pool.
    pub expiration_ms: u64,
    /// How far a transaction's nonce may be ahead of its account's next nonce.
    pub nonces_ahead: u64,
}

impl Default for PoolLimits {
    fn default() -> Self {
        Self {
            transactions: 150_000,
            bytes: 512 << 20,
            senders: (512 << 20) / SENDER_BYTES,
            expiration_ms: 600_000,
            nonces_ahead: 16_384,
        }
    }
}

impl PoolLimits {
    /// Returns the maximum number of transactions that may wait for an earlier nonce.
    pub(super) fn queued(&self) -> usize {
        (self.transactions / 8).max(QUEUED_MIN)
    }
}

/// Returns how many more transactions or accounts a peer's client may add, given the pool's `limit` and the current
/// counts of that client and of its whole node.
///
/// A client's share is an eighth of the limit, but at least `SHARE_MIN`, and a node has two shares. Even when those are
/// used up, each client may hold a small guaranteed amount, so that one client's flood blocks neither the node's other
/// clients nor its liveness attestations.
pub(super) fn left_for_gossip(limit: usize, (of_client, of_node): (usize, usize)) -> usize {
    let share = (limit / 8).max(SHARE_MIN);
    let left = share.saturating_sub(of_client).min((2 * share).saturating_sub(of_node));
    left.max((2 * share / CLIENTS_OF_PEER as usize).saturating_sub(of_client))
}
