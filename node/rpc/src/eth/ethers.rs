//! The answer to a transaction of ethers is held until the transaction is in a block and ethers has forgotten what it read before (ADR 0005).
//!
//! ethers 6 caches every answer for 250 ms, which is longer than a block takes here. Its next transaction would have the same nonce, and
//! `waitForTransaction` would compare the receipt with an old block number and wait for another block.
//!
//! ethers is known by the batch in which it sends. That needs no memory of earlier requests, which a load balancer gives to other nodes. Where it
//! sends no batches, as over WebSocket, it is known by its headers and its query of the nonce.

use std::time::Duration;

use althing_types::B256;
use tokio::time::Instant;

use crate::backend::GroupBackend;
use crate::session::Session;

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
    let queries = &session.context.nonce_queries;
    let id = group.info().group;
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
    let waits = &session.context.receipt_waits;
    let cache = session.limits().client_cache;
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
