//! The receipt of a pending transaction is answered when there is one.
//!
//! Blocks come on demand. A client that receives "no receipt yet" and then begins to watch for *another* block than the
//! newest waits forever when its transaction was committed in between and no second one follows. So the request
//! itself waits: until the transaction is committed or has left the pool, a bounded time (`docs/adr/0005`).

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::Duration;

use althing_types::{B256, GroupId};
use parking_lot::Mutex;
use prometheus_client::metrics::gauge::Gauge;
use tokio::sync::broadcast::{Receiver, error::RecvError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::backend::{GroupBackend, GroupEvent};
use crate::limits::Limits;
use crate::metrics::Metrics;

/// The waits of one listener.
pub(crate) struct ReceiptWaits {
    /// The commit signal of each group: one task reads the group's events for all waits, so
    /// that a transaction that enters the pool wakes one task and not a thousand.
    commits: Mutex<HashMap<GroupId, watch::Receiver<()>>>,
    semaphore: Arc<Semaphore>,
    longest: Duration,
    metrics: Metrics,
    shutdown: CancellationToken,
}

impl ReceiptWaits {
    /// No waits yet; all of them end when the listener does.
    pub(crate) fn new(limits: &Limits, metrics: Metrics, shutdown: CancellationToken) -> Self {
        Self {
            commits: Mutex::default(),
            semaphore: Arc::new(Semaphore::new(limits.receipt_waits.min(Semaphore::MAX_PERMITS))),
            longest: limits.receipt_wait,
            metrics,
            shutdown,
        }
    }

    /// Returns once none of these transactions is pending any more, at the latest after the bound; at once without a
    /// permit for each pending one. Whether there was anything to wait for.
    pub(super) async fn wait_until_committed(
        &self,
        group: &dyn GroupBackend,
        mut hashes: Vec<B256>,
        deadline: Instant,
    ) -> bool {
        // A transaction outside the pool is committed or unknown, so there is nothing to wait for.
        hashes.retain(|hash| group.pending_transaction(hash).is_some());
        if hashes.is_empty() {
            return false;
        }
        let Some(_permits) = self.try_acquire(hashes.len()) else {
            self.metrics.receipts_not_waited.inc_by(hashes.len() as u64);
            return false;
        };
        let deadline = deadline.min(Instant::now() + self.longest);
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

    fn try_acquire(&self, count: usize) -> Option<WaitPermits> {
        let permits = u32::try_from(count).ok()?;
        let permit = Arc::clone(&self.semaphore).try_acquire_many_owned(permits).ok()?;
        let count = i64::from(permits);
        let gauge = self.metrics.receipts_waiting.clone();
        gauge.inc_by(count);
        Some(WaitPermits {
            _permit: permit,
            count,
            gauge,
        })
    }

    /// Signals every block that is committed from now on.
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

/// The permits that one request takes, counted as long as it does.
struct WaitPermits {
    _permit: OwnedSemaphorePermit,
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

/// Runs until the group stops or all receivers are dropped.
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

/// The most earlier blocks that are replayed to such a subscription.
const REPLAYED_MAX: u64 = 16;

/// The blocks that came while a connection waited for a receipt. A client that had received "not yet" at once would
/// have subscribed to new heads before them; they are replayed to it as if it had.
#[derive(Debug)]
pub(crate) struct MissedHeads {
    recorded: Mutex<Option<(u64, Instant)>>,
    /// A subscription to heads that begins this soon after a wait is taken to be begun because of it.
    window: Duration,
}

impl MissedHeads {
    pub(crate) fn new(window: Duration) -> Self {
        let recorded = Mutex::default();
        Self { recorded, window }
    }

    /// A wait ended now that began when `next` was the next block.
    pub(super) fn record(&self, next: u64, now: Instant) {
        let mut recorded = self.recorded.lock();
        let earlier = recorded.filter(|(_, at)| now.duration_since(*at) < self.window);
        *recorded = Some((earlier.map_or(next, |(earlier, _)| earlier.min(next)), now));
    }

    /// The height with which a subscription begins now that would otherwise begin with `next`.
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
