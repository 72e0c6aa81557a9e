//! Tracks the health of a group's external database for status reports and metrics, and provides the stop signal that
//! interrupts retries.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use althing_types::store::{StoreState, StoreStatus};
use parking_lot::{Condvar, Mutex};
use tracing::{info, warn};

use crate::storage::{Lane, StorageError};

/// The duration from which a write to the external database is reported as slow, for the following minute. It is a
/// third of the default consensus round.
const SLOW: Duration = Duration::from_secs(1);
const SLOW_SHOWN: Duration = Duration::from_secs(60);
/// The minimum interval between log lines about the progress of copying a ledger to or from an external database.
const PROGRESS_PAUSE: Duration = Duration::from_secs(5);

/// Receives the metrics of one group's external database.
pub trait Meter: Send + Sync + std::fmt::Debug {
    /// Records a successful write and its duration, including retries.
    fn wrote(&self, lane: Lane, seconds: f64);

    /// Records a failed call to the external database.
    fn failed(&self);
}

/// The health and the stop signal of a group's external database. Each attempt to open the group has its own monitor.
#[derive(Debug)]
pub struct Monitor {
    meter: Box<dyn Meter>,
    seen: Mutex<Seen>,
    stopped: AtomicBool,
    stopping: Condvar,
}

#[derive(Debug)]
struct Seen {
    /// The external database's status to report when there is no error.
    status: StoreStatus,
    /// The error that prevents all writes until the group is reopened.
    fault: Option<StorageError>,
    /// The error of the last write to the external database, if it failed. A successful health probe does not clear it,
    /// because a full database still answers reads.
    write_trouble: Option<StorageError>,
    probe_trouble: Option<StorageError>,
    slow_at: Option<Instant>,
    logged_at: Option<Instant>,
}

impl Monitor {
    /// Creates a health monitor for a group's external database. `before` is the monitor of the previous attempt to
    /// open the group, whose fault continues to be reported until a write succeeds.
    pub fn new(engine: &str, meter: Box<dyn Meter>, before: Option<&Self>) -> Self {
        let before = before.map(|before| before.seen.lock());
        let status = StoreStatus {
            engine: engine.to_owned(),
            address: before.as_ref().map(|it| it.status.address.clone()).unwrap_or_default(),
            server_id: before.as_ref().and_then(|it| it.status.server_id.clone()),
            state: StoreState::Unreachable,
            percent: None,
            message: Some("the node is connecting to the database".into()),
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

    /// Returns the external database's current status, including any error or recent slow write.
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

    /// Returns the error, if any, that prevents the group from voting and committing until it is reopened.
    pub fn fault(&self) -> Option<StorageError> {
        self.seen.lock().fault.clone()
    }

    /// Returns the error of the last probe, or `None` if the external database is responding.
    pub fn silence(&self) -> Option<StorageError> {
        self.seen.lock().probe_trouble.clone()
    }

    /// Signals retries, copying and the maintenance thread to stop after their current database call.
    pub fn stop(&self) {
        let _seen = self.seen.lock();
        self.stopped.store(true, Ordering::Relaxed);
        self.stopping.notify_all();
    }

    /// Returns the cancellation flag that [`Self::stop`] sets.
    pub const fn stopped(&self) -> &AtomicBool {
        &self.stopped
    }

    pub fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    /// Fails if the group has been stopped. Long loops call this as a cancellation point while the group opens.
    pub(super) fn go_on(&self) -> Result<(), StorageError> {
        if self.is_stopped() {
            return Err(StorageError::Unavailable(
                "the group was stopped while it opened".into(),
            ));
        }
        Ok(())
    }

    /// Sleeps for `time` or until the monitor is stopped. Returns false if it is stopped.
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

    /// Sets the external database's reported state, and clears the progress, the message and the last write error.
    pub fn settled(&self, state: StoreState) {
        let mut seen = self.seen.lock();
        seen.status.state = state;
        seen.status.percent = None;
        seen.status.message = None;
        seen.write_trouble = None;
        seen.logged_at = None;
    }

    /// Reports the progress of copying a ledger to or from an external database, where `share` is between 0 and 1. The
    /// reported percentage is at most 99, and never decreases while `state` stays the same.
    pub fn progress(&self, state: StoreState, share: f64) {
        let mut seen = self.seen.lock();
        let before = if seen.status.state == state {
            seen.status.percent
        } else {
            None
        };
        let percent = ((share * 100.0) as u8).min(99).max(before.unwrap_or(0));
        seen.status.state = state;
        seen.status.percent = Some(percent);
        seen.status.message = None;
        if before.is_none() || seen.logged_at.is_none_or(|at| at.elapsed() >= PROGRESS_PAUSE) {
            seen.logged_at = Some(Instant::now());
            match state {
                StoreState::MovingIn => info!(percent, "the ledger is moving into the database"),
                StoreState::MovingOut => info!(percent, "the ledger is moving out of the database"),
                _ => info!(percent, "the local copy is being built from the database"),
            }
        }
    }

    /// Reports the error that delays the removal of old rows from the local copy of the external database, or clears it
    /// if `error` is `None`.
    pub(super) fn hindered(&self, error: Option<&StorageError>) {
        let message =
            error.map(|error| format!("dropping old rows from the local copy of the database is delayed: {error}"));
        let before = std::mem::replace(&mut self.seen.lock().status.message, message.clone());
        if before.is_none()
            && let Some(message) = message
        {
            warn!("{message}");
        }
    }

    pub(super) fn wrote(&self, lane: Lane, time: Duration) {
        self.meter.wrote(lane, time.as_secs_f64());
        let mut seen = self.seen.lock();
        if seen.write_trouble.take().is_some() {
            info!("the database takes writes again");
        } else if time >= SLOW {
            seen.slow_at = Some(Instant::now());
        }
    }

    pub(super) fn write_failed(&self, error: &StorageError) {
        self.meter.failed();
        if self.seen.lock().write_trouble.replace(error.clone()).is_none() {
            warn!("a write to the database has failed, and is repeated: {error}");
        }
    }

    pub(super) fn read_failed(&self) {
        self.meter.failed();
    }

    pub(super) fn probed(&self, trouble: Option<&StorageError>) {
        let before = std::mem::replace(&mut self.seen.lock().probe_trouble, trouble.cloned());
        match (before, trouble) {
            (None, Some(error)) => warn!("the database cannot be used: {error}"),
            (Some(_), None) => info!("the database answers again"),
            _ => {}
        }
    }

    /// Records `error` as the fault that stops all writes, and returns it. An earlier fault is kept, unless the new one
    /// is `Fenced` (another process has taken over the external database).
    pub fn fail(&self, error: StorageError) -> StorageError {
        let mut seen = self.seen.lock();
        let is_final = |error: &StorageError| matches!(error, StorageError::Fenced(_));
        if seen
            .fault
            .as_ref()
            .is_none_or(|first| is_final(&error) && !is_final(first))
        {
            seen.fault = Some(error.clone());
            // Treat the database as unavailable until a probe succeeds.
            seen.probe_trouble = Some(error.clone());
        }
        error
    }
}
