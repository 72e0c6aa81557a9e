//! A workaround for the response cache of the ethers.js library (ADR 0005).
//!
//! ethers 6 caches every response for 250 ms, which is longer than a block takes here. Its next transaction would reuse
//! the nonce, and `waitForTransaction` would compare the receipt with an old block number and wait for another block.
//! The response to a transaction from ethers is therefore delayed until the transaction is committed and that cache has
//! expired.
//!
//! ethers is recognised by the other methods in its batch. This needs no memory of earlier requests, which a load
//! balancer may have sent to other nodes. Without batches, as over WebSocket, it is recognised by its headers and a
//! preceding nonce query.

use std::time::Duration;

use althing_types::B256;
use tokio::time::Instant;

use crate::backend::GroupBackend;
use crate::session::Session;

/// The most blocks that a peer may lag and still be waited for before an ethers.js transaction is answered. The wait is
/// needed because a load balancer may send the client's next request to that peer.
const LAG_MAX: u64 = 2;

/// The interval at which peers' heights are polled while the response to an ethers.js transaction waits for them to get
/// its block.
const LAG_POLL: Duration = Duration::from_millis(10);

/// Returns whether a batch that submits a transaction appears to come from ethers.js. That library adds
/// `eth_blockNumber` and `eth_chainId`, unless it has cached the first and was configured with the second.
pub(super) fn is_its_batch(methods: &[&str]) -> bool {
    methods
        .iter()
        .any(|name| matches!(*name, "eth_blockNumber" | "eth_chainId"))
}

/// Keeps only those `hashes` whose sender's nonce was queried shortly before, which suggests that the client is
/// ethers.js.
pub(super) fn retain_queried(session: &Session, group: &dyn GroupBackend, hashes: &mut Vec<B256>, arrived: Instant) {
    let queries = &session.context.nonce_queries;
    let id = group.info().group;
    // Finding the sender of a transaction that has already left the pool would need a disk read. It is kept if it came
    // alone, since ethers sends one at a time.
    let is_single = hashes.len() == 1;
    hashes.retain(|hash| {
        let pending = group.pending_transaction(hash);
        pending.map_or(is_single, |it| queries.take(id, it.sender, arrived))
    });
}

/// Delays the response to ethers.js until its transactions are committed, its cache has expired, and slightly lagging
/// peers have the block too, since a load balancer may send them the next request. Each wait has a time limit.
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
    waits
        .wait_until_committed(&session.client_id, group, hashes, deadline)
        .await;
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
