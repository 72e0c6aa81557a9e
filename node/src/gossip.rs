//! Transaction gossip within a group. New transactions are sent at once, batched under load. Old ones are resent in case a peer missed
//! them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use alloy_rlp::{Decodable, Header, RlpDecodable, RlpEncodable};
use althing_ledger::Ledger;
use althing_network::{Inbound, Inbox};
use althing_types::codec::{TRANSACTION_BYTES_MAX, bounded};
use althing_types::{Bytes, DecodeError, NodeId, RecoveredTransaction};
use crossbeam_channel::{Receiver, RecvTimeoutError};
use tracing::warn;

use crate::group::Outlet;
use crate::metrics::Metrics;
use crate::txpool::{Origin, PoolError, TxPool};

/// Bytes of transactions in one frame.
const FRAME_BYTES: usize = 256 * 1024;
/// Bytes a frame of transactions may have: the last one may go over [`FRAME_BYTES`].
const FRAME_BYTES_MAX: usize = FRAME_BYTES + TRANSACTION_BYTES_MAX + 1024;
/// Transactions in one frame at most. Their signatures take some 15 ms, for which the frames of other peers wait.
const FRAME_TRANSACTIONS_MAX: usize = 256;
/// Bytes that RLP puts around one transaction at most: its own header, and the number and two list headers of its client.
const WRAPPING_BYTES: usize = 24;
/// The interval between scans for transactions to resend.
const RESEND_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between checks of the stop flag.
const STOP_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The age at which a pending transaction is resent.
const RESEND_AFTER_MS: u64 = 4_000;
/// The age at which a peer's transaction is relayed: that peer may have crashed before reaching all members.
const RELAY_AFTER_MS: u64 = 12_000;
/// The limit for one resend.
const RESEND_BYTES: usize = 1 << 20;
/// The limit for the copy of the pool that a new peer receives.
pub(crate) const WELCOME_BYTES: usize = 4 << 20;

/// One client's transactions in a gossip frame.
#[derive(RlpEncodable, RlpDecodable)]
pub(crate) struct ClientBatch {
    client: u64,
    transactions: Vec<Bytes>,
}

pub(crate) fn encode(transactions: &[(Origin, RecoveredTransaction)]) -> Bytes {
    let clients = transactions.chunk_by(|(one, _), (other, _)| one == other);
    let of_client = |all: &[(Origin, RecoveredTransaction)]| ClientBatch {
        client: all.first().map_or(0, |(origin, _)| origin.number()),
        transactions: all
            .iter()
            .map(|(_, recovered)| recovered.transaction.raw().clone())
            .collect(),
    };
    alloy_rlp::encode(clients.map(of_client).collect::<Vec<_>>()).into()
}

/// Decodes a frame, rejecting oversized input and trailing bytes. The pool validates the transactions.
pub(crate) fn decode(payload: &[u8]) -> Result<Vec<ClientBatch>, DecodeError> {
    bounded("a frame of transactions", payload, FRAME_BYTES_MAX)?;
    let read = check_count(payload).and_then(|()| alloy_rlp::decode_exact(payload));
    read.map_err(|e| DecodeError::malformed("a frame of transactions", e))
}

/// Counts the transactions of a frame before anything is allocated for them. A client without any counts as one.
fn check_count(mut payload: &[u8]) -> alloy_rlp::Result<()> {
    let (mut clients, mut count) = (Header::decode_bytes(&mut payload, true)?, 0);
    while !clients.is_empty() {
        let mut fields = Header::decode_bytes(&mut clients, true)?;
        u64::decode(&mut fields)?;
        let mut transactions = Header::decode_bytes(&mut fields, true)?;
        count += usize::from(transactions.is_empty());
        while !transactions.is_empty() && count <= FRAME_TRANSACTIONS_MAX {
            Header::decode_bytes(&mut transactions, false)?;
            count += 1;
        }
        if count > FRAME_TRANSACTIONS_MAX {
            return Err(alloy_rlp::Error::Custom("more transactions than a frame has"));
        }
    }
    Ok(())
}

/// Takes the transactions of members into the pool.
pub(crate) struct GossipReceiver {
    pub(crate) ledger: Ledger,
    pub(crate) pool: Arc<TxPool>,
    pub(crate) outlet: Outlet,
    pub(crate) metrics: Metrics,
    pub(crate) stopping: Arc<AtomicBool>,
}

impl GossipReceiver {
    /// Runs until the group stops. `woken` signals new messages in the inbox.
    pub(crate) fn run(&self, inbox: &Inbox, woken: &Receiver<()>) {
        while !self.stopping.load(Ordering::Relaxed) {
            if !inbox.serve(|inbound| self.take(&inbound)) {
                let _ = woken.recv_timeout(STOP_POLL_INTERVAL);
            }
        }
    }

    fn take(&self, inbound: &Inbound) {
        let peer = &inbound.peer;
        if let Err(error) = self.submit(*peer, &inbound.payload) {
            self.metrics.message_refused("malformed");
            warn!(peer = %peer.short(), "transactions of a peer are malformed: {error}");
            self.outlet.punish(peer);
        }
    }

    /// Fails only for input that no honest node admits to its pool.
    fn submit(&self, peer: NodeId, payload: &[u8]) -> Result<(), PoolError> {
        for ClientBatch {
            client,
            mut transactions,
        } in decode(payload)?
        {
            let origin = Origin::of_peer(peer, client);
            let room = self.pool.with(|pool| pool.room_for_gossip(origin));
            for _ in transactions.drain(room.min(transactions.len())..) {
                self.metrics.pool_refused(PoolError::Full.reason());
            }
            let answers = self.pool.submit(transactions, origin, &self.ledger);
            for refused in answers.into_iter().filter_map(Result::err) {
                if matches!(refused, PoolError::Decode(_) | PoolError::Sender(_)) {
                    return Err(refused);
                }
                self.metrics.pool_refused(refused.reason());
            }
        }
        Ok(())
    }
}

/// Broadcasts clients' transactions until the group stops.
pub(crate) fn run(
    entered: &Receiver<Vec<(Origin, RecoveredTransaction)>>,
    pool: &Arc<TxPool>,
    outlet: &Outlet,
    stopping: &AtomicBool,
) {
    let mut resend_at = Instant::now() + RESEND_INTERVAL;
    while !stopping.load(Ordering::Relaxed) {
        match entered.recv_deadline(resend_at.min(Instant::now() + STOP_POLL_INTERVAL)) {
            Ok(first) => send(outlet, first, entered),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        if Instant::now() >= resend_at {
            resend_at = Instant::now() + RESEND_INTERVAL;
            for chunk in frames(pool.stale(RESEND_AFTER_MS, RELAY_AFTER_MS, RESEND_BYTES)) {
                outlet.transactions_to_all(encode(&chunk));
            }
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

/// Splits by encoded bytes and by number: peers cut off the sender of a frame that is too long.
pub(crate) fn frames(transactions: Vec<(Origin, RecoveredTransaction)>) -> Vec<Vec<(Origin, RecoveredTransaction)>> {
    let mut frames = Vec::new();
    let mut frame = Vec::new();
    let mut bytes = 0;
    for (origin, recovered) in transactions {
        bytes += recovered.transaction.raw().len() + WRAPPING_BYTES;
        frame.push((origin, recovered));
        if bytes >= FRAME_BYTES || frame.len() == FRAME_TRANSACTIONS_MAX {
            frames.push(std::mem::take(&mut frame));
            bytes = 0;
        }
    }
    if !frame.is_empty() {
        frames.push(frame);
    }
    frames
}
