//! The answer to a transaction of ethers is held until the transaction is in a block and ethers has forgotten what it read before (ADR 0005).
//!
//! ethers 6 caches every answer for 250 ms, which is longer than a block takes here. Its next transaction would have the same nonce, and
//! `waitForTransaction` would compare the receipt with an old block number and wait for another block.
//!
//! ethers is known by the batch in which it sends. That needs no memory of earlier requests, which a load balancer gives to other nodes. Where it
//! sends no batches, as over WebSocket, it is known by its headers and its query of the nonce.

use std::num::NonZeroUsize;
use std::time::Duration;

use althing_types::{Address, B256, GroupId};
use http::{HeaderMap, header};
use lru::LruCache;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::backend::GroupBackend;
use crate::session::Session;

/// Accounts that are remembered at most; the oldest gives way.
const ACCOUNTS: NonZeroUsize = NonZeroUsize::new(4096).unwrap();

/// A peer that lacks more blocks than this is not about to catch up, and is not waited for.
const LAG_MAX: u64 = 2;

/// The pause between two looks at the heights of peers.
const LAG_POLL: Duration = Duration::from_millis(10);

/// Whether a batch that sends transactions is ethers'. It asks for the block number and the chain id at the same time, unless it has cached
/// the one and was told the other.
pub(super) fn is_its_batch(methods: &[&str]) -> bool {
    methods
        .iter()
        .any(|name| matches!(*name, "eth_blockNumber" | "eth_chainId"))
}

/// Keeps the transactions whose sender's nonce was queried just before.
pub(super) fn retain_queried(session: &Session, group: &dyn GroupBackend, hashes: &mut Vec<B256>, arrived: Instant) {
    let (queries, id) = (&session.context.nonce_queries, group.info().group);
    // The sender of one that has left the pool already would take a read of the disk. A single one is held, since ethers sends no more.
    let is_single = hashes.len() == 1;
    hashes.retain(|hash| {
        let pending = group.pending_transaction(hash);
        pending.map_or(is_single, |it| queries.take(id, it.sender, arrived))
    });
}

/// Returns when the transactions are in a block, the client's cache has expired, and the peers that were a block behind have that block too:
/// a load balancer may give them the next request. Each wait is bounded.
pub(super) async fn hold(
    session: &Session,
    group: &dyn GroupBackend,
    hashes: Vec<B256>,
    arrived: Instant,
    deadline: Instant,
) {
    if hashes.is_empty() {
        return;
    }
    let (waits, cache) = (&session.context.receipt_waits, session.limits().client_cache);
    waits.wait_until_committed(group, hashes, deadline).await;
    let height = group.head().height;
    tokio::time::sleep_until(deadline.min(arrived + cache)).await;
    // Any peer can pretend to lag, so it gets no more time than the cache.
    let deadline = deadline.min(Instant::now() + cache);
    let lagging = height.saturating_sub(LAG_MAX)..height;
    while Instant::now() < deadline
        && group
            .sync_status()
            .peers
            .iter()
            .any(|peer| lagging.contains(&peer.head.height))
    {
        tokio::time::sleep(LAG_POLL).await;
    }
}

/// Whether a client may be ethers, which sends no `User-Agent` of its own: there is none under Node.js, and else that of the runtime.
pub(crate) fn may_cache(headers: &HeaderMap) -> bool {
    let is_runtime = |agent: &[u8]| {
        ["Mozilla/", "Bun/", "Deno/"]
            .iter()
            .any(|name| agent.starts_with(name.as_bytes()))
    };
    headers
        .get(header::USER_AGENT)
        .is_none_or(|agent| is_runtime(agent.as_bytes()))
}

/// The accounts whose nonce such a client queried, and when.
pub(crate) struct NonceQueries {
    queried: Mutex<LruCache<(GroupId, Address), Instant>>,
    /// A transaction that comes this soon after a query of its nonce is taken to have got the nonce from it.
    window: Duration,
}

impl NonceQueries {
    pub(crate) fn new(window: Duration) -> Self {
        let queried = Mutex::new(LruCache::new(ACCOUNTS));
        Self { queried, window }
    }

    /// Replaces an earlier query for the same account.
    pub(crate) fn record(&self, group: GroupId, account: Address, now: Instant) {
        self.queried.lock().put((group, account), now);
    }

    /// Whether the nonce was queried recently. True once for each query: a client that counts on by itself is not held again.
    pub(super) fn take(&self, group: GroupId, account: Address, now: Instant) -> bool {
        let queried_at = self.queried.lock().pop(&(group, account));
        queried_at.is_some_and(|at| now.duration_since(at) < self.window)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Duration = Duration::from_secs(2);

    fn group() -> GroupId {
        GroupId::try_from(1).unwrap()
    }

    #[test]
    fn nonce_query_counts_once_for_its_account_and_not_for_long() {
        let (now, queries) = (Instant::now(), NonceQueries::new(WINDOW));
        let (asked, other) = (Address::repeat_byte(1), Address::repeat_byte(2));
        queries.record(group(), asked, now);
        assert!(!queries.take(group(), other, now));
        assert!(queries.take(group(), asked, now));
        assert!(!queries.take(group(), asked, now));
        queries.record(group(), asked, now);
        assert!(!queries.take(group(), asked, now + WINDOW));
    }
}
