//! Background work for a group that uses an external database. Once a second it checks that the database responds and
//! still belongs to this process, and drops old blocks from the local copy.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::horizon::Horizon;
use super::local_copy::LocalCopy;
use super::monitor::Monitor;
use super::reader::head;
use super::votes::Votes;
use crate::Ledger;
use crate::ledger::Guards;
use crate::state::obsolete;
use crate::storage::{Lane, StorageError};

const TICK: Duration = Duration::from_secs(1);
/// The number of health probes between checks of the external database's durability settings, which can change while it
/// runs.
const PROBES_PER_CHECK: u32 = 60;

/// The background task that probes an external database and trims the local copy. A node runs it on a thread; tests
/// call its steps directly.
#[derive(Debug)]
pub struct Maintenance {
    copy: Arc<LocalCopy>,
    votes: Votes,
    horizon: Horizon,
    guards: Arc<Guards>,
    /// The height below which the local copy is known to list no obsolete rows.
    obsolete_from: AtomicU64,
    probes: Probes,
}

/// Counters for the periodic probes of an external database.
#[derive(Debug, Default)]
struct Probes {
    since_check: u32,
    /// The start time and length of the current series of failed probes, or `None` if the last probe succeeded.
    failing: Option<(Instant, u32)>,
}

/// A handle to the thread that runs `Maintenance`. Dropping it stops and joins the thread, so that the local database
/// can be reopened.
#[derive(Debug)]
pub struct MaintenanceThread {
    monitor: Arc<Monitor>,
    thread: Option<JoinHandle<()>>,
}

/// A [`Maintenance`] that cannot run yet, because the ledger that it serves is still to be opened.
#[derive(Debug)]
pub struct PendingMaintenance {
    pub(super) copy: Arc<LocalCopy>,
    pub(super) votes: Votes,
    pub(super) horizon: Horizon,
}

impl PendingMaintenance {
    /// Returns the maintenance of `ledger`. It keeps the snapshots that readers protect with [`Ledger::protect_snapshot`].
    pub fn of(self, ledger: &Ledger) -> Maintenance {
        Maintenance {
            copy: self.copy,
            votes: self.votes,
            horizon: self.horizon,
            guards: ledger.guards(),
            obsolete_from: AtomicU64::default(),
            probes: Probes::default(),
        }
    }
}

impl Maintenance {
    fn monitor(&self) -> &Arc<Monitor> {
        &self.copy.link.monitor
    }

    /// Reads the external database's fencing tokens and reports problems to the monitor. This lets even an idle process
    /// notice that the database was taken over, was restored or is unreachable.
    pub fn probe(&mut self) {
        let link = Arc::clone(&self.copy.link);
        let Some(votes) = self.votes.owner() else { return };
        // The next opening uses this number to detect a restore. A disk error can be ignored here, because the next
        // commit reports it.
        let _ = link
            .disk
            .remember(|binding| binding.sequence = binding.sequence.max(votes.sequence));
        let blocks = self.copy.blocks.lock().claim().ok().map(|claim| claim.owner().clone());
        let mut lanes = [(Lane::Votes, votes)]
            .into_iter()
            .chain(blocks.map(|it| (Lane::Blocks, it)));
        let mut answered = lanes.try_for_each(|(lane, confirmed)| {
            // `still_own` itself records a lost claim in the monitor.
            let _ = link.still_own(&confirmed, link.store.owner(lane)?);
            Ok(())
        });
        self.probes.since_check += 1;
        if answered.is_ok() && (self.probes.since_check >= PROBES_PER_CHECK || self.probes.failing.is_some()) {
            self.probes.since_check = 0;
            let server = link.store.check();
            answered = server.map(|server| link.monitor.connected(link.store.address(), Some(server.id)));
        }
        let trouble = answered.err().map(StorageError::from);
        link.monitor.probed(trouble.as_ref());
        let Some(error) = trouble else {
            self.probes.failing = None;
            return;
        };
        link.monitor.read_failed();
        let (began, failures) = self.probes.failing.get_or_insert_with(|| (Instant::now(), 0));
        *failures += 1;
        if link.is_overdue(*began, *failures) {
            link.monitor.fail(error);
        }
    }

    /// Drops one batch of old blocks from the local copy of the external database, and returns whether more remain to
    /// be dropped.
    pub fn work(&self) -> Result<bool, StorageError> {
        self.monitor().fault().map_or(Ok(()), Err)?;
        let head = head(self.copy.local())?.map_or(0, |head| head.height);
        let has_more_blocks = self.horizon.prune(&self.copy, head, &self.guards)?;
        Ok(self.drop_obsolete()? || has_more_blocks)
    }

    /// Drops one batch of the code, table rows and trie nodes that only the states of dropped blocks have, and returns whether
    /// more remain.
    fn drop_obsolete(&self) -> Result<bool, StorageError> {
        let mut heights = self.obsolete_from.load(Ordering::Relaxed)..self.copy.link.disk.binding().oldest;
        if heights.is_empty() {
            return Ok(false);
        }
        let _no_commits = self.copy.blocks.lock();
        let batch = obsolete::next_deletions(self.copy.local(), &mut heights)?;
        if !batch.is_empty() {
            self.copy.local().write(batch)?;
        }
        self.obsolete_from.store(heights.start, Ordering::Relaxed);
        Ok(!heights.is_empty())
    }

    /// Starts a thread that runs the external database's health probes and trims its local copy, until `Monitor::stop`
    /// is called. It logs within the caller's tracing span.
    pub fn spawn(self, name: String) -> std::io::Result<MaintenanceThread> {
        let monitor = Arc::clone(self.monitor());
        let span = tracing::Span::current();
        let thread = std::thread::Builder::new().name(name);
        let thread = Some(thread.spawn(move || span.in_scope(|| self.run()))?);
        Ok(MaintenanceThread { monitor, thread })
    }

    fn run(mut self) {
        let monitor = Arc::clone(self.monitor());
        let mut probed = Instant::now();
        loop {
            let can_work = monitor.fault().or_else(|| monitor.silence()).is_none();
            let worked = if can_work { self.work() } else { Ok(false) };
            monitor.hindered(worked.as_ref().err());
            if !monitor.pause(if worked == Ok(true) { Duration::ZERO } else { TICK }) {
                return;
            }
            if probed.elapsed() >= TICK {
                self.probe();
                probed = Instant::now();
            }
        }
    }
}

impl Drop for MaintenanceThread {
    fn drop(&mut self) {
        self.monitor.stop();
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}
