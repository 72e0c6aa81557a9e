//! Delays a request for the receipt of a pending transaction until that receipt exists (ADR 0005).
//!
//! Blocks are produced on demand. A client that gets "no receipt yet" typically waits for the next block before it asks
//! again. If its transaction was committed in between and no other follows, it waits forever. The request therefore
//! waits, for a limited time, until the transaction is committed or has left the pool.

use std::collections::HashMap;
use std::sync::atomic::AtomicI64;
use std::time::Duration;

use althing_types::{B256, GroupId};
use parking_lot::Mutex;
use prometheus_client::metrics::gauge::Gauge;
use tokio::sync::broadcast::{Receiver, error::RecvError};
use tokio::sync::{Semaphore, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::backend::{GroupBackend, GroupEvent};
use crate::limits::Limits;
use crate::limits::permits::{ClientId, Permit, PermitPool};
use crate::metrics::Metrics;

/// Lets requests wait for pending transactions to be committed, and limits how many wait at once.
pub(crate) struct ReceiptWaits {
    /// The commit signal of each group: one task reads the group's events for all waits, so
    /// that a transaction that enters the pool wakes one task and not a thousand.
    commits: Mutex<HashMap<GroupId, watch::Receiver<()>>>,
    permits: PermitPool,
    longest: Duration,
    metrics: Metrics,
    shutdown: CancellationToken,
}

impl ReceiptWaits {
    /// Creates the state for one listener. All waits end when `shutdown` is cancelled.
    pub(crate) fn new(limits: &Limits, metrics: Metrics, shutdown: CancellationToken) -> Self {
        Self {
            commits: Mutex::default(),
            permits: PermitPool::with_half_per_client(limits.receipt_waits.min(Semaphore::MAX_PERMITS)),
            longest: limits.receipt_wait,
            metrics,
            shutdown,
        }
    }

    /// Waits until none of these transactions is pending, or until the deadline or the configured maximum wait. It does
    /// not wait if too many other transactions are awaited, of which one client gets half. Returns whether it waited.
    pub(super) async fn wait_until_committed(
        &self,
        client: &ClientId,
        group: &dyn GroupBackend,
        hashes: Vec<B256>,
        deadline: Instant,
    ) -> bool {
        self.wait_until(client, group, hashes, deadline.min(Instant::now() + self.longest))
            .await
    }

    /// Waits like [`Self::wait_until_committed`], for a client that has chosen the deadline itself.
    pub(super) async fn wait_until(
        &self,
        client: &ClientId,
        group: &dyn GroupBackend,
        mut hashes: Vec<B256>,
        deadline: Instant,
    ) -> bool {
        // A transaction outside the pool is committed or unknown, so there is nothing to wait for.
        hashes.retain(|hash| group.pending_transaction(hash).is_some());
        if hashes.is_empty() {
            return false;
        }
        let Some(_permits) = self.try_acquire(client, hashes.len()) else {
            self.metrics.receipts_not_waited.inc_by(hashes.len() as u64);
            return false;
        };
        // Subscribe before the check, so that a commit in between is not missed.
        let mut commits = self.commits(group);
        let mut waited = false;
        loop {
            hashes.retain(|hash| is_pending(group, hash));
            if hashes.is_empty() {
                return waited;
            }
            waited = true;
            tokio::select! {
                () = self.shutdown.cancelled() => return waited,
                () = tokio::time::sleep_until(deadline) => return waited,
                changed = commits.changed() => if changed.is_err() {
                    return waited;
                },
            }
        }
    }

    fn try_acquire(&self, client: &ClientId, count: usize) -> Option<WaitPermits> {
        let permits = self.permits.try_acquire_many(client, count)?;
        let count = i64::try_from(count).ok()?;
        let gauge = self.metrics.receipts_waiting.clone();
        gauge.inc_by(count);
        Some(WaitPermits {
            _permits: permits,
            count,
            gauge,
        })
    }

    /// Returns a receiver that is notified whenever the group commits a block after this call.
    pub(crate) fn commits(&self, group: &dyn GroupBackend) -> watch::Receiver<()> {
        let mut commits = self.commits.lock();
        let known = commits.get(&group.info().group);
        // A group that was stopped and started again has new events.
        if let Some(known) = known.filter(|known| known.has_changed().is_ok()) {
            let mut receiver = known.clone();
            receiver.mark_unchanged();
            return receiver;
        }
        let (sender, receiver) = watch::channel(());
        tokio::spawn(forward_commits(group.events(), sender));
        commits.insert(group.info().group, receiver.clone());
        receiver
    }
}

/// One request's share of the limit on receipts that may be awaited at once. It is counted in the `receipts_waiting`
/// gauge until dropped.
struct WaitPermits {
    _permits: Vec<Permit>,
    count: i64,
    gauge: Gauge<i64, AtomicI64>,
}

impl Drop for WaitPermits {
    fn drop(&mut self) {
        self.gauge.dec_by(self.count);
    }
}

fn is_pending(group: &dyn GroupBackend, hash: &B256) -> bool {
    matches!(group.height_of_transaction(hash), Ok(None)) && group.pending_transaction(hash).is_some()
}

/// Notifies `sender` of each committed block in `events`, until the group stops or all receivers are dropped.
async fn forward_commits(mut events: Receiver<GroupEvent>, sender: watch::Sender<()>) {
    loop {
        let event = tokio::select! {
            () = sender.closed() => return,
            event = events.recv() => event,
        };
        match event {
            // Among lost events may be a block.
            Ok(GroupEvent::Committed { .. }) | Err(RecvError::Lagged(_)) => sender.send_modify(|()| {}),
            Ok(GroupEvent::Pending(_)) => {}
            Ok(GroupEvent::Stopped) | Err(RecvError::Closed) => return,
        }
    }
}

/// The maximum number of past blocks that are replayed to a `newHeads` subscription which starts right after a wait for
/// a receipt.
const REPLAYED_MAX: u64 = 16;

/// Remembers the blocks that were committed while a WebSocket client waited for a receipt. Without that wait, the
/// client would have subscribed to `newHeads` in time to see them, so they are replayed when it subscribes.
#[derive(Debug)]
pub(crate) struct MissedHeads {
    recorded: Mutex<Option<(u64, Instant)>>,
    /// The time after a wait for a receipt within which a new `newHeads` subscription gets the missed blocks.
    window: Duration,
}

impl MissedHeads {
    pub(crate) fn new(window: Duration) -> Self {
        let recorded = Mutex::default();
        Self { recorded, window }
    }

    /// Records that a wait for a receipt ended at `now`, and that the client may have missed the blocks from height
    /// `next` on.
    pub(super) fn record(&self, next: u64, now: Instant) {
        let mut recorded = self.recorded.lock();
        let earlier = recorded.filter(|(_, at)| now.duration_since(*at) < self.window);
        *recorded = Some((earlier.map_or(next, |(earlier, _)| earlier.min(next)), now));
    }

    /// Returns the height at which a new `newHeads` subscription starts: the first block missed during a recent wait
    /// for a receipt, or else `next`. Clears the record.
    pub(crate) fn first(&self, next: u64, now: Instant) -> u64 {
        match self.recorded.lock().take() {
            Some((recorded, at)) if now.duration_since(at) < self.window => {
                recorded.clamp(next.saturating_sub(REPLAYED_MAX), next)
            }
            _ => next,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_remote_client_cannot_take_all_waits() {
        let metrics = Metrics::register(&mut Default::default());
        let waits = ReceiptWaits::new(&Limits::default(), metrics, CancellationToken::new());
        let [one, other] = [1, 2].map(|host| ClientId::at([192, 0, 2, host].into()));
        let _half = waits.try_acquire(&one, 512).unwrap();
        assert!(waits.try_acquire(&one, 1).is_none());
        assert!(waits.try_acquire(&other, 1).is_some());
    }

    #[test]
    fn missed_heads_are_replayed_once_within_limits() {
        let window = Duration::from_secs(2);
        let missed = MissedHeads::new(window);
        let now = Instant::now();
        assert_eq!(missed.first(7, now), 7);
        missed.record(5, now);
        missed.record(6, now);
        assert_eq!(missed.first(7, now), 5);
        assert_eq!(missed.first(7, now), 7, "told already");
        missed.record(5, now);
        assert_eq!(missed.first(100, now), 84);
        missed.record(5, now);
        assert_eq!(missed.first(7, now + window), 7);
    }
}
