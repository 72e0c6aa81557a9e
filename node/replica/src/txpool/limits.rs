//! The size of a pool, and the shares of it.

use althing_replication::gossip::CLIENTS_OF_PEER;

/// The memory overhead of an account with pending transactions.
pub(crate) const SENDER_BYTES: usize = 2048;
/// The minimum capacity for transactions that arrive out of nonce order.
pub(super) const QUEUED_MIN: usize = 64;
/// The minimum share of a peer's client, regardless of the pool's size.
const SHARE_MIN: usize = 1024;

/// How much a pool holds (`group.N.ini` `[tx_pool]`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PoolLimits {
    pub transactions: usize,
    /// Bytes of raw transactions.
    pub bytes: usize,
    /// Accounts with waiting transactions; each takes memory of its own.
    pub senders: usize,
    /// The maximum time that a transaction stays in the pool.
    pub expiration_ms: u64,
    /// The maximum distance from the account's next nonce.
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
    /// The capacity for transactions that wait for an earlier nonce.
    pub(super) fn queued(&self) -> usize {
        (self.transactions / 8).max(QUEUED_MIN)
    }
}

/// The number of further transactions or accounts that a peer's client may add, given the pool's `limit` and the current counts. A client's
/// share is an eighth, and a node has two shares. Beyond those, each client keeps an equal part of two more, so that a flood blocks neither
/// the node's other clients nor proofs of life.
pub(super) fn left_for_gossip(limit: usize, (of_client, of_node): (usize, usize)) -> usize {
    let share = (limit / 8).max(SHARE_MIN);
    let left = share.saturating_sub(of_client).min((2 * share).saturating_sub(of_node));
    left.max((2 * share / CLIENTS_OF_PEER as usize).saturating_sub(of_client))
}
