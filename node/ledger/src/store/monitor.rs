//! The state of a group's store as others see it, and the signal that ends all waiting for it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use althing_types::store::{StoreState, StoreStatus};
use parking_lot::{Condvar, Mutex};
use tracing::{info, warn};

use crate::storage::{Lane, StorageError};

/// A write that takes a third of the default round is slow, and shows for a minute.
const SLOW: Duration = Duration::from_secs(1);
const SLOW_SHOWN: Duration = Duration::from_secs(60);
/// The pause between two log lines about progress.
const PROGRESS_PAUSE: Duration = Duration::from_secs(5);

/// Receives the measurements of one group's store.
pub trait Meter: Send + Sync + std::fmt::Debug {
    /// A write has succeeded; the time includes its retries.
    fn wrote(&self, lane: Lane, seconds: f64);

    /// A call of the store has failed.
    fn failed(&self);
}

/// One opening of a group's store.
#[derive(Debug)]
pub struct Monitor {
    meter: Box<dyn Meter>,
    seen: Mutex<Seen>,
    stopped: AtomicBool,
    stopping: Condvar,
}

#[derive(Debug)]
struct Seen {
    /// The status while nothing fails.
    status: StoreStatus,
    /// Ends all writing until the group is opened again.
    fault: Option<StorageError>,
    /// A full store answers reads, so each kind of call clears only its own trouble.
    write_trouble: Option<StorageError>,
    probe_trouble: Option<StorageError>,
    slow_at: Option<Instant>,
    logged_at: Option<Instant>,
}

impl Monitor {
    /// After a failed opening, `before` keeps that failure shown until the store takes a write.
    pub fn new(engine: &str, meter: Box<dyn Meter>, before: Option<&Self>) -> Self {
        let before = before.map(|before| before.seen.lock());
        let status = StoreStatus {
            engine: engine.to_owned(),
            address: before.as_ref().map(|it| it.status.address.clone()).unwrap_or_default(),
            server_id: before.as_ref().and_then(|it| it.status.server_id.clone()),
            state: StoreState::Unreachable,
            percent: None,
            message: Some("the node is connecting to the store".into()),
        };
        let seen = Seen {
            status,
            fault: None,
            write_trouble: before.and_then(|it| it.fault.clone()),
            probe_trouble: None,
            slow_at: None,
            logged_at: None,
        };
        Self {
            meter,
            seen: seen.into(),
            stopped: false.into(),
            stopping: Condvar::new(),
        }
    }

    pub fn status(&self) -> StoreStatus {
        let seen = self.seen.lock();
        let mut status = seen.status.clone();
        if let Some(error) = [&seen.fault, &seen.write_trouble, &seen.probe_trouble]
            .into_iter()
            .flatten()
            .next()
        {
            status.message = Some(error.to_string());
            status.state = match error {
                StorageError::Unavailable(_) => StoreState::Unreachable,
                StorageError::Fenced(_) => StoreState::Fenced,
                _ => StoreState::Refused,
            };
        } else if status.state == StoreState::Ready && seen.slow_at.is_some_and(|at| at.elapsed() < SLOW_SHOWN) {
            status.state = StoreState::Slow;
            status.message =
                Some("a write took over a second; check the server's disk and load, and the network to it".into());
        }
        status
    }

    /// Why the group can neither vote nor commit until it is opened again.
    pub fn fault(&self) -> Option<StorageError> {
        self.seen.lock().fault.clone()
    }

    /// The failure of the last probe; none while the store answers.
    pub fn silence(&self) -> Option<StorageError> {
        self.seen.lock().probe_trouble.clone()
    }

    /// Ends retries, copying and the maintenance's thread, each after its current call of the store.
    pub fn stop(&self) {
        let _seen = self.seen.lock();
        self.stopped.store(true, Ordering::Relaxed);
        self.stopping.notify_all();
    }

    /// The flag that [`Self::stop`] sets.
    pub const fn stopped(&self) -> &AtomicBool {
        &self.stopped
    }

    pub fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    /// Ends the long loops of an opening.
    pub(super) fn go_on(&self) -> Result<(), StorageError> {
        if self.is_stopped() {
            return Err(StorageError::Unavailable(
                "the group was stopped while it opened".into(),
            ));
        }
        Ok(())
    }

    /// Waits, and returns false once it is stopped.
    pub(super) fn pause(&self, time: Duration) -> bool {
        self.stopping
            .wait_while_for(&mut self.seen.lock(), |_| !self.is_stopped(), time);
        !self.is_stopped()
    }

    pub(super) fn connected(&self, address: String, server_id: Option<String>) {
        let status = &mut self.seen.lock().status;
        status.address = address;
        status.server_id = server_id.or_else(|| status.server_id.take());
    }

    /// Shows a state that has no progress.
    pub fn settled(&self, state: StoreState) {
        let mut seen = self.seen.lock();
        (seen.status.state, seen.status.percent, seen.status.message) = (state, None, None);
        (seen.write_trouble, seen.logged_at) = (None, None);
    }

    /// Shows progress. `share` is from 0 to 1. The percentage never falls, and is below 100 until the work is done.
    pub fn progress(&self, state: StoreState, share: f64) {
        let mut seen = self.seen.lock();
        let before = seen.status.percent.filter(|_| seen.status.state == state);
        let percent = ((share * 100.0) as u8).min(99).max(before.unwrap_or(0));
        (seen.status.state, seen.status.percent, seen.status.message) = (state, Some(percent), None);
        if before.is_none() || seen.logged_at.is_none_or(|at| at.elapsed() >= PROGRESS_PAUSE) {
            seen.logged_at = Some(Instant::now());
            match state {
                StoreState::MovingIn => info!(percent, "the ledger is moving into the store"),
                StoreState::MovingOut => info!(percent, "the ledger is moving out of the store"),
                _ => info!(percent, "the local copy is being built from the store"),
            }
        }
    }

    /// Shows why the maintenance's work does not advance.
    pub(super) fn hindered(&self, error: Option<&StorageError>) {
        let message = error.map(|error| format!("dropping old rows is delayed: {error}"));
        let before = std::mem::replace(&mut self.seen.lock().status.message, message.clone());
        if let Some(message) = message.filter(|_| before.is_none()) {
            warn!("{message}");
        }
    }

    pub(super) fn wrote(&self, lane: Lane, time: Duration) {
        self.meter.wrote(lane, time.as_secs_f64());
        let mut seen = self.seen.lock();
        if seen.write_trouble.take().is_some() {
            info!("the store takes writes again");
        } else if time >= SLOW {
            seen.slow_at = Some(Instant::now());
        }
    }

    pub(super) fn write_failed(&self, error: &StorageError) {
        self.meter.failed();
        if self.seen.lock().write_trouble.replace(error.clone()).is_none() {
            warn!("a write to the store has failed, and is repeated: {error}");
        }
    }

    pub(super) fn read_failed(&self) {
        self.meter.failed();
    }

    pub(super) fn probed(&self, trouble: Option<&StorageError>) {
        let before = std::mem::replace(&mut self.seen.lock().probe_trouble, trouble.cloned());
        match (before, trouble) {
            (None, Some(error)) => warn!("the store cannot be used: {error}"),
            (Some(_), None) => info!("the store answers again"),
            _ => {}
        }
    }

    /// Records and returns a fault. The first one stays, unless the later one is final.
    pub fn fail(&self, error: StorageError) -> StorageError {
        let mut seen = self.seen.lock();
        let is_final = |error: &StorageError| matches!(error, StorageError::Fenced(_));
        if seen
            .fault
            .as_ref()
            .is_none_or(|first| is_final(&error) && !is_final(first))
        {
            seen.fault = Some(error.clone());
            // The store counts as away until a probe finds otherwise.
            seen.probe_trouble = Some(error.clone());
        }
        error
    }
}
