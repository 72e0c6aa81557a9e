//! The thread that backs one running group up: at its start, at intervals, and when a file asks for it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{fs, io};

use althing_ledger::Ledger;
use althing_types::backup::{BackupStatus, GoodBackup};
use anyhow::{Context, ensure};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tracing::error;

use super::archive::{Archive, Source};
use super::take::Backup;
use super::{GLANCE, lock, pause, scratch_in};
use crate::clock::{Clock, unix_seconds};
use crate::durable;
use crate::one_line::one_line;

/// In the group's data folder: the last status, for the next start and for [`request`].
pub(super) const STATUS_FILE: &str = "backup.json";
/// A request, and the name that it has while it is carried out.
const ASKED_FILE: &str = "backup.asked";
const BEGUN_FILE: &str = "backup.begun";
const FULL: &[u8] = b"full";
/// The first pause after a failure. It doubles up to the interval, because a full backup may fail at its end each time.
const RETRY: Duration = Duration::from_secs(15);

#[derive(Debug)]
pub(crate) struct Schedule {
    status: Arc<Mutex<BackupStatus>>,
    /// Seconds since 1970.
    started_at: u64,
    pub(super) interval_seconds: u64,
    stop: CancellationToken,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Schedule {
    /// `folder` holds the group's data.
    pub(crate) fn start(source: Source, ledger: Ledger, folder: PathBuf) -> io::Result<Self> {
        let worker = Worker {
            status: Arc::new(Mutex::new(read_status(&folder).unwrap_or_default())),
            stop: CancellationToken::new(),
            source,
            ledger,
            folder,
        };
        let thread = std::thread::Builder::new().name(format!("backup-{}", worker.source.group));
        Ok(Self {
            status: Arc::clone(&worker.status),
            started_at: unix_seconds(),
            interval_seconds: worker.source.config.interval_seconds,
            stop: worker.stop.clone(),
            thread: Mutex::new(Some(thread.spawn(move || worker.run())?)),
        })
    }

    pub(crate) fn status(&self) -> BackupStatus {
        self.status.lock().clone()
    }

    /// Seconds since the last good backup; without one, since the start.
    pub(super) fn age_seconds(&self) -> u64 {
        let last_good = self.status.lock().last_good;
        unix_seconds().saturating_sub(last_good.map_or(self.started_at, |it| it.taken_at))
    }

    /// Gives up a backup that is under way.
    pub(crate) fn stop(&self) {
        self.stop.cancel();
        if let Some(thread) = self.thread.lock().take() {
            let _ = thread.join();
        }
    }
}

struct Worker {
    source: Source,
    ledger: Ledger,
    folder: PathBuf,
    status: Arc<Mutex<BackupStatus>>,
    stop: CancellationToken,
}

impl Worker {
    fn run(&self) {
        let group = self.source.group;
        let _span = tracing::error_span!("ledger", chain = self.ledger.genesis().chain_id, %group).entered();
        let interval = Duration::from_secs(self.source.config.interval_seconds);
        let (mut held, mut due, mut retry) = (None, Instant::now(), RETRY);
        let begun = self.folder.join(BEGUN_FILE);
        while pause(&self.stop, GLANCE) {
            held = held.or_else(|| lock(&self.folder).ok().flatten());
            let _ = fs::rename(self.folder.join(ASKED_FILE), &begun);
            // Also a request that a killed process has left.
            let asked = fs::read(&begun).ok();
            let began = Instant::now();
            if asked.is_none() && began < due {
                continue;
            }
            // A panic in a library must not end the backups without a word.
            let take = std::panic::AssertUnwindSafe(|| self.take(asked.as_deref() == Some(FULL)));
            let outcome = std::panic::catch_unwind(take);
            let outcome =
                outcome.unwrap_or_else(|_| Err(anyhow::anyhow!("it ended with a panic; report this with the log")));
            if self.stop.is_cancelled() {
                return;
            }
            (due, retry) = match &outcome {
                Ok(_) => (began + interval, RETRY),
                Err(_) => (Instant::now() + retry.min(interval), (retry * 2).min(interval)),
            };
            self.record(outcome.map_err(|error| one_line(&error)));
            let _ = fs::remove_file(&begun);
        }
    }

    fn take(&self, is_full: bool) -> anyhow::Result<GoodBackup> {
        // A check that was killed has left a whole ledger.
        let scratch = scratch_in(&self.folder, &self.source);
        if let Some(Ok(Some(_lock))) = scratch.exists().then(|| lock(&scratch)) {
            let _ = fs::remove_dir_all(&scratch);
        }
        let backup = Backup {
            archive: &Archive::open(&self.source, self.stop.clone())?,
            ledger: &self.ledger,
            config: &self.source.config,
            now_ms: Clock::start().unix_ms(),
            is_full,
        };
        backup.take()
    }

    fn record(&self, outcome: Result<GoodBackup, String>) {
        let mut status = self.status.lock().clone();
        if let (Err(why), None) = (&outcome, &status.error) {
            error!(
                alarm = "backup_failed",
                "group {} is not backed up: {why}", self.source.group
            );
        }
        status.last_good = outcome.as_ref().ok().copied().or(status.last_good);
        status.error = outcome.err();
        let file = self.folder.join(STATUS_FILE);
        // A full disk is reported by the group. An older status must not pass for this one.
        if durable::replace(&file, &serde_json::to_vec(&status).unwrap_or_default()).is_err() {
            let _ = fs::remove_file(file);
        }
        *self.status.lock() = status;
    }
}

fn read_status(folder: &Path) -> Option<BackupStatus> {
    serde_json::from_slice(&fs::read(folder.join(STATUS_FILE)).ok()?).ok()
}

/// From another process: asks for a backup that begins now, and waits for its end.
pub(super) fn request(folder: &Path, is_full: bool) -> anyhow::Result<GoodBackup> {
    let (asked, begun) = (folder.join(ASKED_FILE), folder.join(BEGUN_FILE));
    let is_running = || lock(folder).map(|free| free.is_none());
    // The thread of a group that has just started takes its lock after one pause.
    if !is_running()? {
        std::thread::sleep(5 * GLANCE);
    }
    ensure!(is_running()?, "the group does not run on this node; `status` says why");
    durable::replace(&asked, if is_full { FULL } else { b"" })?;
    // In the order in which the request moves.
    while asked.exists() || begun.exists() {
        ensure!(is_running()?, "the group was stopped before the backup was whole");
        std::thread::sleep(GLANCE);
    }
    let status = read_status(folder).context("the node cannot write the result; check its disk")?;
    match status.error {
        Some(why) => anyhow::bail!(why),
        None => status.last_good.context("the node has recorded no backup"),
    }
}
