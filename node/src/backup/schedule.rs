//! The thread that backs up one running group: at start-up, at regular intervals, when the sealers change, and on
//! request. Another process requests a backup by creating a file in the group's data folder.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{fs, io};

use althing_ledger::Ledger;
use althing_replica::folder::RESTORING;
use althing_types::backup::{BackupStatus, GoodBackup};
use anyhow::{Context, ensure};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::archive::{Archive, Location};
use super::lock;
use super::take::{Backup, MissingBlock, Taken};
use crate::os::clock::{Clock, unix_seconds};
use crate::os::durable;
use crate::os::one_line::one_line;
use crate::os::pause::{GLANCE, pause};

/// The name of the file, in a group's data folder, with the status of the last backup. It is read after a restart, and
/// by [`request`].
pub(crate) const STATUS_FILE: &str = "backup.json";
/// The name of the file with the hash of the block to which an administrator last restored the ledger with `--height`.
pub(crate) const CHOSEN_FILE: &str = "backup.chosen";
/// The name of the file that requests an immediate backup. It is renamed to `BEGUN_FILE` while that backup runs.
const ASKED_FILE: &str = "backup.asked";
const BEGUN_FILE: &str = "backup.begun";
const FULL: &[u8] = b"full";
/// The initial delay before a failed backup is retried. It doubles up to the backup interval, because a full backup may
/// keep failing just before its end.
const RETRY: Duration = Duration::from_secs(15);

/// The backup status that is persisted in [`STATUS_FILE`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    /// The server and the backup target to which `status` applies.
    place: [String; 2],
    /// The time of the last successful backup, or else of the first attempt, in seconds since 1970. It survives
    /// restarts and changes of target, so that they do not reset the reported age.
    since: u64,
    status: BackupStatus,
    /// Whether old backups could not be deleted after the last successful one. Each start finds this out anew.
    #[serde(skip)]
    has_cleanup_failed: bool,
}

impl Record {
    fn resume(found: Option<Self>, place: [String; 2], now: u64) -> Self {
        let since = found.as_ref().map_or(now, |it| it.since);
        let status = found.filter(|it| it.place == place).map(|it| it.status);
        let status = status.unwrap_or_default();
        Self {
            place,
            since,
            status,
            has_cleanup_failed: false,
        }
    }
}

/// A handle to the thread that backs up one group.
#[derive(Debug)]
pub(crate) struct Schedule {
    record: Arc<Mutex<Record>>,
    pub(crate) interval_seconds: u64,
    stop: CancellationToken,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Schedule {
    /// Starts the backup thread of the group whose data is in `folder`. No backup is written while `may_be_forged`
    /// returns true, that is, while the trusted checkpoint has not confirmed the ledger.
    pub(crate) fn start(
        location: Location,
        ledger: Ledger,
        folder: PathBuf,
        may_be_forged: impl Fn() -> bool + Send + 'static,
    ) -> io::Result<Self> {
        let place = location.config.place().map(str::to_owned);
        let worker = Worker {
            record: Arc::new(Mutex::new(Record::resume(read_record(&folder), place, unix_seconds()))),
            stop: CancellationToken::new(),
            location,
            ledger,
            may_be_forged: Box::new(may_be_forged),
            folder,
        };
        let thread = std::thread::Builder::new().name(format!("backup-{}", worker.location.group));
        Ok(Self {
            record: Arc::clone(&worker.record),
            interval_seconds: worker.location.config.interval_seconds,
            stop: worker.stop.clone(),
            thread: Mutex::new(Some(thread.spawn(move || worker.run())?)),
        })
    }

    pub(crate) fn status(&self) -> BackupStatus {
        self.record.lock().status.clone()
    }

    /// Returns the seconds since the last successful backup, or since the first attempt if none has succeeded.
    pub(crate) fn age_seconds(&self) -> u64 {
        unix_seconds().saturating_sub(self.record.lock().since)
    }

    /// Returns whether old backups could not be deleted after the last successful backup.
    pub(crate) fn has_cleanup_failed(&self) -> bool {
        self.record.lock().has_cleanup_failed
    }

    /// Cancels any backup in progress, and waits for the thread to end.
    pub(crate) fn stop(&self) {
        self.stop.cancel();
        if let Some(thread) = self.thread.lock().take() {
            let _ = thread.join();
        }
    }
}

struct Worker {
    location: Location,
    ledger: Ledger,
    may_be_forged: Box<dyn Fn() -> bool + Send>,
    folder: PathBuf,
    record: Arc<Mutex<Record>>,
    stop: CancellationToken,
}

impl Worker {
    fn run(&self) {
        let group = self.location.group;
        let _span = tracing::error_span!("ledger", chain = self.ledger.genesis().chain_id, %group).entered();
        let interval = Duration::from_secs(self.location.config.interval_seconds);
        let mut held = None;
        let mut due = Instant::now();
        let mut retry = RETRY;
        let mut sealers = None;
        let begun = self.folder.join(BEGUN_FILE);
        // Remove what a killed restore has left. No restore can be running, because the group has the ledger open.
        let _ = fs::remove_dir_all(self.folder.join(RESTORING));
        while pause(GLANCE, || self.stop.is_cancelled()) {
            held = held.or_else(|| lock(&self.folder).ok().flatten());
            let _ = fs::rename(self.folder.join(ASKED_FILE), &begun);
            // This also picks up a request that a killed process left unfinished.
            let asked = fs::read(&begun).ok();
            let began = Instant::now();
            // A backup from before a change of sealers cannot be verified against the new checkpoint.
            let present = self.ledger.head().section.next_sealers;
            let has_new_sealers = sealers.replace(present).is_some_and(|before| before != present);
            if asked.is_none() && began < due && !has_new_sealers {
                continue;
            }
            // A panic in a library must not silently end all backups.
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
            self.record(outcome);
            let _ = fs::remove_file(&begun);
        }
    }

    fn take(&self, is_full: bool) -> anyhow::Result<GoodBackup> {
        ensure!(
            !(self.may_be_forged)(),
            "this node's checkpoint does not confirm the ledger yet, so the ledger could be forged; backups resume once it is confirmed \
             (docs/guides/history.md)"
        );
        let backup = Backup {
            archive: &Archive::open(&self.location, self.stop.clone())?,
            ledger: &self.ledger,
            config: &self.location.config,
            now_ms: Clock::start().unix_ms(),
            is_full,
            chosen: fs::read(self.folder.join(CHOSEN_FILE))
                .ok()
                .and_then(|it| it[..].try_into().ok()),
        };
        let Taken { good, cleanup } = backup.take()?;
        let had_failed = std::mem::replace(&mut self.record.lock().has_cleanup_failed, cleanup.is_err());
        if let Err(error) = cleanup
            && !had_failed
            && !self.stop.is_cancelled()
        {
            warn!(
                "group {} is backed up, but older backups cannot be deleted: {}. If deletions are forbidden on purpose, let a \
                 lifecycle rule expire them (docs/guides/backup.md)",
                self.location.group,
                one_line(&error)
            );
        }
        Ok(good)
    }

    fn record(&self, outcome: anyhow::Result<GoodBackup>) {
        let mut record = self.record.lock().clone();
        let status = &mut record.status;
        let missing = outcome
            .as_ref()
            .err()
            .and_then(anyhow::Error::downcast_ref::<MissingBlock>);
        // `recover` relies on this height, so an outage of the target must not erase it.
        let known = if outcome.is_err() { status.missing_height } else { None };
        status.missing_height = missing.map(MissingBlock::height).or(known);
        let outcome = outcome.map_err(|error| one_line(&error));
        if let (Err(why), None) = (&outcome, &status.error) {
            error!(
                alarm = "backup_failed",
                "group {} is not backed up: {why}", self.location.group
            );
        }
        status.last_good = outcome.as_ref().ok().copied().or(status.last_good);
        status.error = outcome.err();
        record.since = status.last_good.map_or(record.since, |it| it.taken_at);
        let file = self.folder.join(STATUS_FILE);
        // The group itself reports a full disk. Remove the old status, so that it is not mistaken for this backup's.
        if durable::replace(&file, &serde_json::to_vec(&record).unwrap_or_default()).is_err() {
            let _ = fs::remove_file(file);
        }
        *self.record.lock() = record;
    }
}

/// Returns the height of the last backup that this node wrote to the currently configured backup location, according to
/// its local status file, or `None` if the file records none.
pub(crate) fn last_written(folder: &Path, config: &althing_types::backup::BackupConfig) -> Option<u64> {
    let record = read_record(folder).filter(|it| it.place == config.place())?;
    Some(record.status.last_good?.height)
}

fn read_record(folder: &Path) -> Option<Record> {
    serde_json::from_slice(&fs::read(folder.join(STATUS_FILE)).ok()?).ok()
}

/// Asks the running node, from another process, for an immediate backup of the group in `folder`, and waits for the
/// result. Fails if the group is not running or the backup fails.
pub(crate) fn request(folder: &Path, is_full: bool) -> anyhow::Result<GoodBackup> {
    const DOES_NOT_RUN: &str =
        "the group does not run on this node, or the node needs a restart to begin its backups; `status` says why";
    let asked = folder.join(ASKED_FILE);
    let begun = folder.join(BEGUN_FILE);
    // Requests are serialised. A second one would overwrite the first, and could mistake the first's brief test of the
    // lock for a running node.
    let turn = fs::File::open(folder).and_then(|it| it.lock().map(|()| it));
    let _turn = turn.with_context(|| format!("{DOES_NOT_RUN} ({})", folder.display()))?;
    let is_running = || lock(folder).map(|free| free.is_none());
    // The backup thread of a group that has just started takes its lock only after one polling interval.
    if !is_running()? {
        std::thread::sleep(5 * GLANCE);
    }
    ensure!(is_running()?, DOES_NOT_RUN);
    durable::replace(&asked, if is_full { FULL } else { b"" })?;
    // The files are checked in the order of the rename, so that the request cannot be missed in between.
    while asked.exists() || begun.exists() {
        ensure!(is_running()?, "the group was stopped before the backup was complete");
        std::thread::sleep(GLANCE);
    }
    let Record { status, .. } = read_record(folder).context("the node cannot write the result; check its disk")?;
    match status.error {
        Some(why) => anyhow::bail!(why),
        None => status.last_good.context("the node has recorded no backup"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_target_has_no_good_backup_and_keeps_the_age() {
        let place = |target: &str| [String::new(), target.to_owned()];
        let mut found = Record::resume(None, place("old"), 5);
        found.status.last_good = Some(GoodBackup { taken_at: 5, height: 1 });
        assert_eq!(Record::resume(Some(found.clone()), place("old"), 9), found);
        let moved = Record::resume(Some(found), place("new"), 9);
        assert_eq!((moved.since, moved.status.last_good), (5, None));
    }
}
