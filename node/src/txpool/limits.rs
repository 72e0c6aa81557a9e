//! The size of a pool, and the shares of it.

use super::scheduler::CLIENTS_OF_PEER;

/// Memory that an account with waiting transactions takes beside them, bytes.
pub(crate) const SENDER_BYTES: usize = 2048;
/// Room for the transactions of one account that come in any order, whatever the pool's size.
pub(super) const QUEUED_MIN: usize = 64;
/// The least share of a peer's client, whatever the pool's size.
const SHARE_MIN: usize = 1024;

/// How much a pool holds (`group.N.ini` `[tx_pool]`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PoolLimits {
    pub transactions: usize,
    /// Bytes of raw transactions.
    pub bytes: usize,
    /// Accounts with waiting transactions; each takes memory of its own.
    pub senders: usize,
    /// How long one may wait, milliseconds.
    pub expiration_ms: u64,
    /// How far ahead of its account's nonce one may be.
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
    /// How many may wait for an earlier nonce.
    pub(super) fn queued(&self) -> usize {
        (self.transactions / 8).max(QUEUED_MIN)
    }
}

/// How many more transactions, or accounts, a peer's client may bring where the pool holds `limit`, when it has so many and its node so many. A
/// client's share is an eighth, and a node has two. Beyond them each of its clients still has an equal part of two more, so that a flood shuts out
/// neither its neighbours nor proofs of liveness.
pub(super) fn left_for_gossip(limit: usize, (of_client, of_node): (usize, usize)) -> usize {
    let share = (limit / 8).max(SHARE_MIN);
    let left = share.saturating_sub(of_client).min((2 * share).saturating_sub(of_node));
    left.max((2 * share / CLIENTS_OF_PEER as usize).saturating_sub(of_client))
}
