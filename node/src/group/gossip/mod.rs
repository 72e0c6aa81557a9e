//! Transaction gossip within a group. A node sends its clients' transactions to every member once, at once. Those that keep waiting are
//! announced by hash, and a member requests the ones that it lacks, as in Ethereum's eth/68.

mod wire;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use althing_network::{Inbound, Inbox};
use althing_types::{B256, DecodeError, NodeId, RecoveredTransaction};
use crossbeam_channel::{Receiver, RecvTimeoutError};
use tracing::warn;

use self::wire::{ClientBatch, HASHES_MAX, encode_hashes};
pub(crate) use self::wire::{Purpose, decode, decode_hashes, encode, frames};
use crate::group::Outlet;
use crate::group::context::Context;
use crate::group::txpool::{Origin, PoolError, TxPool};
use crate::throttle::Throttle;

/// The interval between announcements.
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between checks of the stop flag.
const STOP_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The age at which a transaction of this node's clients is announced, in case a peer missed it.
const ANNOUNCE_AFTER_MS: u64 = 4_000;
/// The age at which a peer's transaction is announced: that peer may have crashed before reaching all members.
const RELAY_AFTER_MS: u64 = 12_000;
/// The limit for the answer to one request.
const ANSWER_BYTES: usize = 1 << 20;
/// The minimum interval between two announcements, or two requests, of one peer. A slow line delivers them in bursts, and each would
/// fetch the same transactions again.
const HASHES_PAUSE_MS: u64 = 1_000;

/// Announces to members the waiting transactions that `is_due` selects by origin and age.
pub(crate) fn announce(pool: &TxPool, outlet: &Outlet, peers: &[NodeId], is_due: impl Fn(Origin, u64) -> bool) {
    let hashes = pool.waiting_hashes(HASHES_MAX, is_due);
    if hashes.is_empty() {
        return;
    }
    let message = encode_hashes(Purpose::Announcement, &hashes);
    for peer in peers.iter().filter(|peer| !outlet.is_congested(peer)) {
        outlet.transactions_to(peer, message.clone());
    }
}

/// Takes the transactions of members into the pool, and answers their announcements and requests.
pub(super) struct GossipReceiver {
    pub(super) context: Arc<Context>,
}

impl GossipReceiver {
    /// Runs until the group stops. `woken` signals new messages in the inbox.
    pub(crate) fn run(&self, inbox: &Inbox, woken: &Receiver<()>) {
        let mut throttle = Throttle::new(HASHES_PAUSE_MS);
        while !self.context.stopping.load(Ordering::Relaxed) {
            if !inbox.serve(|inbound| self.take(&inbound, &mut throttle)) {
                let _ = woken.recv_timeout(STOP_POLL_INTERVAL);
            }
        }
    }

    fn take(&self, inbound: &Inbound, throttle: &mut Throttle<(NodeId, Purpose)>) {
        let Inbound { peer, payload, .. } = inbound;
        let taken = match Purpose::of(payload) {
            None => self.submit(*peer, payload),
            Some(purpose) if !throttle.admits((*peer, purpose), self.context.clock.monotonic_ms()) => Ok(()),
            Some(Purpose::Announcement) => self.request_missing(peer, payload).map_err(PoolError::from),
            Some(Purpose::Request) => self.answer(peer, payload).map_err(PoolError::from),
        };
        if let Err(error) = taken {
            self.context.metrics.message_refused("malformed");
            warn!(peer = %peer.short(), "transactions of a peer are malformed: {error}");
            self.context.outlet.punish(peer);
        }
    }

    fn request_missing(&self, peer: &NodeId, announcement: &[u8]) -> Result<(), DecodeError> {
        let mut hashes: Vec<B256> = decode_hashes(announcement)?;
        self.context
            .pool
            .with(|pool| hashes.retain(|hash| !pool.contains(hash)));
        if !hashes.is_empty() {
            self.context
                .outlet
                .transactions_to(peer, encode_hashes(Purpose::Request, &hashes));
        }
        Ok(())
    }

    /// A congested peer gets nothing: the transactions may be in its queue, and are announced again once that is empty.
    fn answer(&self, peer: &NodeId, request: &[u8]) -> Result<(), DecodeError> {
        let hashes = decode_hashes(request)?;
        if !self.context.outlet.is_congested(peer) {
            for frame in frames(self.context.pool.with(|pool| pool.requested(&hashes, ANSWER_BYTES))) {
                self.context.outlet.transactions_to(peer, encode(&frame));
            }
        }
        Ok(())
    }

    /// Fails only for input that no honest node admits to its pool.
    fn submit(&self, peer: NodeId, payload: &[u8]) -> Result<(), PoolError> {
        for ClientBatch {
            client,
            mut transactions,
        } in decode(payload)?
        {
            let origin = Origin::of_peer(peer, client);
            let room = self.context.pool.with(|pool| pool.room_for_gossip(origin));
            for _ in transactions.drain(room.min(transactions.len())..) {
                self.context.metrics.pool_refused(PoolError::Full.reason());
            }
            let answers = self.context.pool.submit(transactions, origin, &self.context.ledger);
            for refused in answers.into_iter().filter_map(Result::err) {
                if matches!(refused, PoolError::Decode(_) | PoolError::Sender(_)) {
                    return Err(refused);
                }
                self.context.metrics.pool_refused(refused.reason());
            }
        }
        Ok(())
    }
}

/// Broadcasts clients' transactions until the group stops.
pub(super) fn run(context: &Context, entered: &Receiver<Vec<(Origin, RecoveredTransaction)>>) {
    let Context {
        pool, outlet, stopping, ..
    } = context;
    let mut announce_at = Instant::now() + ANNOUNCE_INTERVAL;
    while !stopping.load(Ordering::Relaxed) {
        match entered.recv_deadline(announce_at.min(Instant::now() + STOP_POLL_INTERVAL)) {
            Ok(first) => send(outlet, first, entered),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        if Instant::now() >= announce_at {
            announce_at = Instant::now() + ANNOUNCE_INTERVAL;
            announce(pool, outlet, &outlet.peers(), |origin, age_ms| {
                age_ms
                    >= if origin.is_ours() {
                        ANNOUNCE_AFTER_MS
                    } else {
                        RELAY_AFTER_MS
                    }
            });
        }
    }
}

/// Sends `first` at once, together with any transactions that have queued up behind it.
fn send(
    outlet: &Outlet,
    first: Vec<(Origin, RecoveredTransaction)>,
    entered: &Receiver<Vec<(Origin, RecoveredTransaction)>>,
) {
    let mut batch = first;
    while let Ok(more) = entered.try_recv() {
        batch.extend(more);
    }
    for chunk in frames(batch) {
        outlet.transactions_to_all(encode(&chunk));
    }
}
