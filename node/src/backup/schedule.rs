//! The thread that backs up one running group: at start-up, at regular intervals while there are new transactions, when
//! the sealers change, on request, and at an orderly stop. Another process requests a backup by creating a file in the
//! group's data folder.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{fs, io};

use althing_ledger::{Head, Ledger, PruningGuard};
use althing_replica::folder::RESTORING;
use althing_types::backup::{BackupConfig, BackupStatus, GoodBackup, Unsaved};
use anyhow::{Context, bail, ensure};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::archive::{Archive, Location, Name};
use super::check::{Checker, Finding};
use super::lock;
use super::take::{Backup, Extension, MissingBlock, Saved};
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
/// The initial delay before a failed backup is retried. It doubles up to the backup interval.
const RETRY: Duration = Duration::from_secs(15);
/// A failed full backup is retried after this multiple of its duration, or after [`CHECK_INTERVAL`] if that is shorter.
/// It may keep failing just before its end.
const FULL_RETRY_FACTOR: u32 = 10;
/// A full backup may catch up with the blocks that arrived meanwhile for this multiple of the time that the rest took.
/// Those blocks are uploaded to two series, so on a slow target it would never end.
const CATCH_UP_FACTOR: u32 = 4;
/// How often the target is checked, empty blocks are saved and old series are deleted, even if the ledger is idle.
const CHECK_INTERVAL: Duration = Duration::from_hours(1);
/// For how long failing backups keep the unsaved blocks from being pruned. An outage must not fill the node's disk.
const PROTECTION_TIME: Duration = Duration::from_hours(1);
/// The number of empty blocks that are backed up without a transaction. Otherwise the next transaction would wait for
/// the upload of days of them.
const EMPTY_BLOCKS_MAX: u64 = 1_000;
/// How long an orderly stop waits for the last backup. `althing down` kills a node after 30 seconds.
const STOP_TIME: Duration = Duration::from_secs(10);
/// The shortest time after which unsaved transactions count as late, in seconds.
const LATE_SECONDS_MIN: u64 = 60;

/// The backup status that is persisted in [`STATUS_FILE`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    /// The server and the backup target to which `status` applies.
    place: [String; 2],
    /// The last time at which the ledger was seen to have no unsaved transaction, in seconds since 1970. It survives
    /// restarts and changes of target, so that they do not reset the reported age.
    since: u64,
    /// The number of transactions in all blocks up to that of `status.last_good`.
    transactions: u64,
    status: BackupStatus,
    /// The height of the last good backup, while the target no longer has it. A restore must still notice the loss.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    lost_height: Option<u64>,
    /// Whether old backups could not be deleted after the last successful one. Each start finds this out anew.
    #[serde(skip)]
    has_cleanup_failed: bool,
}

impl Record {
    fn resume(found: Option<Self>, place: [String; 2], now: u64) -> Self {
        let since = found.as_ref().map_or(now, |it| it.since);
        let found = found.filter(|it| it.place == place);
        Self {
            place,
            since,
            transactions: found.as_ref().map_or(0, |it| it.transactions),
            lost_height: found.as_ref().and_then(|it| it.lost_height),
            status: found.map(|it| it.status).unwrap_or_default(),
            has_cleanup_failed: false,
        }
    }

    fn saved_height(&self) -> u64 {
        self.status.last_good.map_or(0, |it| it.height)
    }

    /// Returns what the target lacks of a ledger with `height` blocks and `transactions` transactions, or `None` if it
    /// has every transaction.
    fn unsaved(&self, height: u64, transactions: u64, now: u64, interval_seconds: u64) -> Option<Unsaved> {
        let is_behind = self.status.missing_height > Some(height);
        (transactions > self.transactions && !is_behind).then(|| Unsaved {
            blocks: height.saturating_sub(self.saved_height()),
            transactions: transactions - self.transactions,
            since: self.since,
            is_late: now.saturating_sub(self.since) > LATE_SECONDS_MIN.max(2 * interval_seconds),
        })
    }
}

/// A handle to the thread that backs up one group.
#[derive(Debug)]
pub(crate) struct Schedule {
    record: Arc<Mutex<Record>>,
    genesis_height: u64,
    pub(crate) interval_seconds: u64,
    stop: CancellationToken,
    ending: CancellationToken,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Schedule {
    /// Starts the backup thread of the group whose data is in `folder`. No backup is written while `may_be_forged`
    /// returns true, that is, while the trusted checkpoint has not confirmed the ledger. `protection` comes from
    /// [`protect_unsaved`].
    pub(crate) fn start(
        location: Location,
        ledger: Ledger,
        folder: PathBuf,
        protection: Option<PruningGuard>,
        may_be_forged: impl Fn() -> bool + Send + 'static,
    ) -> io::Result<Self> {
        let place = location.config.place().map(str::to_owned);
        let stop = CancellationToken::new();
        let now = Instant::now();
        let worker = Worker {
            record: Arc::new(Mutex::new(Record::resume(read_record(&folder), place, unix_seconds()))),
            ending: stop.child_token(),
            stop,
            due: now,
            check_due: now,
            saved: None,
            protection: Protection::new(protection),
            checker: Checker::default(),
            broken: None,
            full_failure: None,
            may_delete: true,
            location,
            ledger,
            may_be_forged: Box::new(may_be_forged),
            folder,
        };
        let thread = std::thread::Builder::new().name(format!("backup-{}", worker.location.group));
        Ok(Self {
            record: Arc::clone(&worker.record),
            genesis_height: worker.ledger.genesis().height(),
            interval_seconds: worker.location.config.interval_seconds,
            stop: worker.stop.clone(),
            ending: worker.ending.clone(),
            thread: Mutex::new(Some(thread.spawn(move || worker.run())?)),
        })
    }

    /// Returns the state of the backups of a ledger that ends with `head`.
    pub(crate) fn status(&self, head: &Head) -> BackupStatus {
        let record = self.record.lock();
        let unsaved = record.unsaved(
            head.height,
            head.transactions_total,
            unix_seconds(),
            self.interval_seconds,
        );
        BackupStatus {
            unsaved: unsaved.map(|it| Unsaved {
                // Before the first backup, the count would include the heights below the genesis block.
                blocks: it.blocks.min(head.height - self.genesis_height),
                ..it
            }),
            ..record.status.clone()
        }
    }

    /// Returns whether old backups could not be deleted after the last successful backup.
    pub(crate) fn has_cleanup_failed(&self) -> bool {
        self.record.lock().has_cleanup_failed
    }

    /// Ends the thread. It first gets [`STOP_TIME`] to save the blocks up to `last_height`, if that is given.
    pub(crate) fn stop(&self, last_height: Option<u64>) {
        let Some(thread) = self.thread.lock().take() else {
            return;
        };
        let saved_height = self.record.lock().saved_height().max(self.genesis_height);
        if last_height > Some(saved_height) {
            self.ending.cancel();
            pause(STOP_TIME, || thread.is_finished());
        }
        self.stop.cancel();
        let _ = thread.join();
    }
}

/// The reason for a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Occasion {
    Schedule,
    Request,
    RequestForFull,
    Stop,
}

/// The last failure of a full backup, which is reported again until the backup is retried.
struct FullFailure {
    why: String,
    retry_at: Instant,
}

/// Keeps the blocks after the last backup from being pruned. A gap would force an early full backup, which displaces
/// an older series.
struct Protection<Guard = PruningGuard> {
    guard: Option<Guard>,
    /// The time of the first failure after that backup, or after the start.
    failing_since: Option<Instant>,
}

impl<Guard> Protection<Guard> {
    const fn new(guard: Option<Guard>) -> Self {
        Self {
            guard,
            failing_since: None,
        }
    }

    /// Ends the protection if backups have been failing for [`PROTECTION_TIME`].
    fn note_failure(&mut self, now: Instant) {
        if now - *self.failing_since.get_or_insert(now) > PROTECTION_TIME {
            self.guard = None;
        }
    }
}

/// Limits the time for which a full backup follows the increments of the previous series.
struct CatchUp {
    began: Instant,
    interval: Duration,
    deadline: Option<Instant>,
}

impl CatchUp {
    /// Returns whether the time is up. It starts to run at the first call with `is_catching_up`.
    fn is_over(&mut self, is_catching_up: bool, now: Instant) -> bool {
        let allowed = (now - self.began).max(self.interval) * CATCH_UP_FACTOR;
        is_catching_up && now > *self.deadline.get_or_insert(now + allowed)
    }
}

struct Worker {
    location: Location,
    ledger: Ledger,
    may_be_forged: Box<dyn Fn() -> bool + Send>,
    folder: PathBuf,
    record: Arc<Mutex<Record>>,
    /// Cancels all requests to the target.
    stop: CancellationToken,
    /// Tells the thread to abandon a full backup, to save the last blocks, and to end.
    ending: CancellationToken,
    /// When the new blocks are saved next.
    due: Instant,
    /// When the target is checked next, and old series are deleted.
    check_due: Instant,
    /// The last successful backup of this thread.
    saved: Option<Saved>,
    protection: Protection,
    checker: Checker,
    /// The number of the series that the last check has found damaged.
    broken: Option<u64>,
    full_failure: Option<FullFailure>,
    /// False from a refused deletion until the next check, so that a write-once bucket is not asked at every backup.
    may_delete: bool,
}

impl Worker {
    fn run(mut self) {
        let group = self.location.group;
        let _span = tracing::error_span!("ledger", chain = self.ledger.genesis().chain_id, %group).entered();
        let mut held = None;
        let mut retry = RETRY;
        let mut sealers = None;
        let begun = self.folder.join(BEGUN_FILE);
        // Remove what a killed restore has left. No restore can be running, because the group has the ledger open.
        let _ = fs::remove_dir_all(self.folder.join(RESTORING));
        while pause(GLANCE, || self.ending.is_cancelled()) {
            held = held.or_else(|| lock(&self.folder).ok().flatten());
            let _ = fs::rename(self.folder.join(ASKED_FILE), &begun);
            self.note_whether_all_is_saved();
            // A backup from before a change of sealers cannot be verified against the new checkpoint.
            let present = self.ledger.head().section.next_sealers;
            let has_new_sealers = sealers.replace(present).is_some_and(|before| before != present);
            // This also picks up a request that a killed process left unfinished.
            let occasion = match fs::read(&begun) {
                Ok(asked) if asked == FULL => Occasion::RequestForFull,
                Ok(_) => Occasion::Request,
                Err(_) if has_new_sealers || Instant::now() >= self.due => Occasion::Schedule,
                Err(_) => continue,
            };
            // A requested full backup does not begin with an increment.
            if occasion != Occasion::RequestForFull {
                self.due = Instant::now() + self.interval();
            }
            if occasion == Occasion::Schedule && !has_new_sealers && self.may_rest() {
                self.rest();
                continue;
            }
            let outcome = self.attempt(occasion);
            if outcome.is_ok() {
                retry = RETRY;
            } else if self.ending.is_cancelled() {
                break;
            } else {
                self.due = Instant::now() + retry.min(self.interval());
                retry = (retry * 2).min(self.interval());
                self.protection.note_failure(Instant::now());
            }
            self.conclude(outcome);
            let _ = fs::remove_file(&begun);
        }
        if !self.stop.is_cancelled()
            && let Err(error) = self.attempt(Occasion::Stop)
        {
            warn!(
                "group {group} stops with blocks that are not backed up: {}",
                one_line(&error)
            );
        }
    }

    const fn interval(&self) -> Duration {
        Duration::from_secs(self.location.config.interval_seconds)
    }

    /// Returns whether a scheduled backup need not contact the target, because there is nothing to save or to check.
    fn may_rest(&self) -> bool {
        let is_full_due = self.saved.as_ref().is_none_or(|it| now_ms() >= it.full_due_ms);
        let has_failed = self.record.lock().status.error.is_some();
        self.is_idle() && !is_full_due && !has_failed && Instant::now() < self.check_due
    }

    /// Returns whether the ledger has at most a few empty blocks after the last backup.
    fn is_idle(&self) -> bool {
        let head = self.ledger.head();
        self.saved.as_ref().is_some_and(|saved| {
            head.transactions_total == saved.head.transactions_total
                && head.height < saved.head.height + EMPTY_BLOCKS_MAX
        })
    }

    /// Renews the time of the last backup of an idle ledger, so that the backup does not become overdue.
    fn rest(&mut self) {
        let taken_ms = now_ms();
        if self.is_idle()
            && let Some(saved) = self.saved.take()
        {
            self.note_saved(Saved { taken_ms, ..saved });
        }
    }

    /// Advances the time from which the age of unsaved transactions counts, while there are none.
    fn note_whether_all_is_saved(&self) {
        let now = unix_seconds();
        let transactions = self.ledger.head().transactions_total;
        let mut record = self.record.lock();
        if transactions <= record.transactions {
            record.since = now;
        }
    }

    fn attempt(&mut self, occasion: Occasion) -> anyhow::Result<()> {
        // A panic in a library must not silently end all backups.
        let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| self.take(occasion)));
        outcome.unwrap_or_else(|_| bail!("it ended with a panic; report this with the log"))
    }

    fn take(&mut self, occasion: Occasion) -> anyhow::Result<()> {
        self.require_confirmed()?;
        let backup = Backup {
            archive: Archive::open(&self.location, self.stop.clone())?,
            ledger: self.ledger.clone(),
            config: self.location.config.clone(),
            chosen: fs::read(self.folder.join(CHOSEN_FILE))
                .ok()
                .and_then(|it| it[..].try_into().ok()),
        };
        let is_check_due = occasion != Occasion::Schedule || Instant::now() >= self.check_due;
        let mut superseded = Vec::new();
        let is_full_due = if occasion == Occasion::RequestForFull {
            backup.require_replaceable()?;
            true
        } else {
            // A damaged series is checked again each time, because the missing object may have been put back.
            if occasion != Occasion::Stop && (is_check_due || self.broken.is_some()) {
                superseded = self.check(&backup)?;
            }
            // New blocks are saved incrementally even if a full backup is due, since that may take hours or run out of
            // space.
            let saved = self.extend(&backup)?;
            saved.is_none_or(|it| occasion != Occasion::Stop && it.taken_ms >= it.full_due_ms)
        };
        if is_full_due {
            self.full(&backup, occasion)?;
        }
        self.full_failure = None;
        // This does not only follow a full backup, because the last deletion may have been interrupted.
        if (is_check_due || is_full_due) && !self.ending.is_cancelled() {
            self.check_due = Instant::now() + CHECK_INTERVAL;
            self.may_delete = true;
            self.delete_superseded(&backup, &superseded);
            self.delete_old_series(&backup);
        }
        Ok(())
    }

    fn require_confirmed(&self) -> anyhow::Result<()> {
        ensure!(
            !(self.may_be_forged)(),
            "this node's checkpoint does not confirm the ledger yet, so the ledger could be forged; backups resume once it is confirmed \
             (docs/guides/history.md)"
        );
        Ok(())
    }

    /// Finds out whether the newest series is damaged. Returns its superseded increments that the target still has.
    fn check(&mut self, backup: &Backup) -> anyhow::Result<Vec<Name>> {
        let mut checker = std::mem::take(&mut self.checker);
        let finding = checker.check(&backup.archive, &mut || self.extend_if_due(backup).map(drop));
        self.checker = checker;
        match finding? {
            Finding::Whole(superseded) => {
                self.broken = None;
                Ok(superseded)
            }
            Finding::Broken(series) => {
                self.broken = Some(series);
                Ok(Vec::new())
            }
        }
    }

    /// Saves the new blocks in an increment. Returns `None` if that needs a full backup.
    fn extend(&mut self, backup: &Backup) -> anyhow::Result<Option<Saved>> {
        match backup.extend(now_ms(), self.broken)? {
            Extension::Saved(saved) => {
                self.note_saved(saved.clone());
                self.delete_superseded(backup, &saved.superseded);
                return Ok(Some(saved));
            }
            Extension::NeedsFull => {}
            Extension::NoSeries => self.note_lost(),
        }
        Ok(None)
    }

    /// Saves the new blocks during a long task, if their time has come. Fails if the task must end.
    fn extend_if_due(&mut self, backup: &Backup) -> anyhow::Result<Option<Saved>> {
        ensure!(!self.ending.is_cancelled(), "the group was stopped during a backup");
        if Instant::now() < self.due {
            return Ok(None);
        }
        self.due = Instant::now() + self.interval();
        if self.is_idle() {
            self.rest();
            return Ok(None);
        }
        self.require_confirmed()?;
        // The series may be damaged. If the target has failed instead, the task's next request reports that.
        Ok(self.extend(backup).unwrap_or_default())
    }

    /// Tries to delete superseded increments. Those that remain are found again by the next check.
    fn delete_superseded(&mut self, backup: &Backup, superseded: &[Name]) {
        if self.may_delete && !superseded.is_empty() {
            self.may_delete = backup.archive.delete_indexes(superseded).is_ok();
        }
    }

    /// Writes a full backup, and meanwhile keeps adding new blocks to the previous series. If it cannot catch up with
    /// them, they wait until it is complete. Giving up instead would let a lifecycle rule expire the only full backup.
    fn full(&mut self, backup: &Backup, occasion: Occasion) -> anyhow::Result<()> {
        if let Some(failure) = &self.full_failure
            && occasion == Occasion::Schedule
            && Instant::now() < failure.retry_at
        {
            bail!(failure.why.clone());
        }
        let began = Instant::now();
        let mut catch_up = CatchUp {
            began,
            interval: self.interval(),
            deadline: None,
        };
        let mut has_warned = false;
        let outcome = backup.full(now_ms(), &mut |is_catching_up| {
            if self.ending.is_cancelled() || !catch_up.is_over(is_catching_up, Instant::now()) {
                return self.extend_if_due(backup);
            }
            if self.saved.is_some() && !std::mem::replace(&mut has_warned, true) {
                warn!(
                    "the full backup of group {} cannot catch up with the new blocks, so they are not backed up until it is \
                     complete; use a faster target (docs/guides/backup.md)",
                    self.location.group
                );
            }
            Ok(None)
        });
        if let Err(error) = &outcome {
            self.full_failure = Some(FullFailure {
                why: one_line(error),
                retry_at: Instant::now() + CHECK_INTERVAL.min(began.elapsed() * FULL_RETRY_FACTOR),
            });
        }
        self.note_saved(outcome?);
        Ok(())
    }

    fn delete_old_series(&self, backup: &Backup) {
        let cleanup = backup.delete_old_series();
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
    }

    /// Records that the target has the ledger up to a block.
    fn note_saved(&mut self, saved: Saved) {
        let height = saved.head.height;
        let taken_at = saved.taken_ms / 1_000;
        self.protection = Protection::new(Some(self.ledger.protect_from_pruning(height + 1)));
        self.update(|record| {
            record.since = taken_at;
            record.transactions = saved.head.transactions_total;
            record.status.last_good = Some(GoodBackup { taken_at, height });
            record.status.missing_height = None;
            record.lost_height = None;
        });
        self.saved = Some(saved);
    }

    /// Records that the target has no series that can be restored, so that the whole ledger is unsaved.
    fn note_lost(&mut self) {
        self.saved = None;
        self.protection.guard = None;
        let Some(GoodBackup { height, .. }) = self.record.lock().status.last_good else {
            return;
        };
        warn!(
            "the backups of group {} up to block {height} are missing or damaged, so a new full backup is written",
            self.location.group
        );
        let first = self
            .ledger
            .header(self.ledger.oldest_sealed(althing_types::Part::Header))
            .ok()
            .flatten();
        self.update(|record| {
            record.since = first.map_or(record.since, |it| record.since.min(it.section.unix_ms / 1_000));
            record.transactions = 0;
            record.status.last_good = None;
            record.lost_height = Some(height);
        });
    }

    /// Records whether an attempt has failed.
    fn conclude(&self, outcome: anyhow::Result<()>) {
        let error = outcome.err();
        let missing = error.as_ref().and_then(anyhow::Error::downcast_ref::<MissingBlock>);
        let why = error.as_ref().map(one_line);
        self.update(|Record { status, .. }| {
            // `recover` relies on this height, so an outage of the target must not erase it.
            status.missing_height = missing.map(MissingBlock::height).or(status.missing_height);
            if let (Some(why), None) = (&why, &status.error) {
                error!(
                    alarm = "backup_failed",
                    "group {} is not backed up: {why}", self.location.group
                );
            }
            status.error = why;
        });
    }

    /// Changes the record, first on the disk and then in memory.
    fn update(&self, change: impl FnOnce(&mut Record)) {
        let mut record = self.record.lock().clone();
        change(&mut record);
        let file = self.folder.join(STATUS_FILE);
        // The group itself reports a full disk. Remove the old status, so that it is not mistaken for this backup's.
        if durable::replace(&file, &serde_json::to_vec(&record).unwrap_or_default()).is_err() {
            let _ = fs::remove_file(file);
        }
        *self.record.lock() = record;
    }
}

fn now_ms() -> u64 {
    Clock::start().unix_ms()
}

/// Returns the height of the last backup that this node wrote to the currently configured backup location, according to
/// its local status file, or `None` if the file records none.
pub(crate) fn last_written(folder: &Path, config: &BackupConfig) -> Option<u64> {
    let record = read_record(folder).filter(|it| it.place == config.place())?;
    record.status.last_good.map(|it| it.height).or(record.lost_height)
}

/// Keeps the blocks after the last recorded backup from being pruned, for a group that is about to start.
pub(crate) fn protect_unsaved(config: &BackupConfig, ledger: &Ledger, folder: &Path) -> Option<PruningGuard> {
    let record = read_record(folder).filter(|it| config.is_set() && it.place == config.place())?;
    Some(ledger.protect_from_pruning(record.status.last_good?.height.saturating_add(1)))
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
        Some(why) => bail!(why),
        None => status.last_good.context("the node has recorded no backup"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_transactions_that_the_target_lacks_are_unsaved() {
        let mut record = Record::resume(None, Default::default(), 100);
        record.transactions = 7;
        record.status.last_good = Some(GoodBackup {
            taken_at: 90,
            height: 5,
        });
        assert_eq!(record.unsaved(900, 7, 9_000, 30), None, "the blocks are empty");
        let unsaved = Unsaved {
            blocks: 3,
            transactions: 2,
            since: 100,
            is_late: false,
        };
        assert_eq!(record.unsaved(8, 9, 160, 30), Some(unsaved));
        assert!(record.unsaved(8, 9, 161, 30).unwrap().is_late);
        record.status.missing_height = Some(20);
        assert_eq!(record.unsaved(8, 9, 161, 30), None, "the target is ahead");
    }

    #[test]
    fn protection_lasts_an_hour_from_the_first_failure() {
        let mut protection = Protection::new(Some(()));
        let first = Instant::now() + Duration::from_hours(24);
        for (minutes, is_kept) in [(0, true), (59, true), (61, false)] {
            protection.note_failure(first + Duration::from_mins(minutes));
            assert_eq!(protection.guard.is_some(), is_kept, "{minutes}");
        }
    }

    /// Simulates a full backup of 1 GB under a load of 500 kB/s, and returns whether it catches up in time.
    fn catches_up(target_kb_per_second: u64) -> bool {
        const LOAD: u64 = 500;
        const LEDGER: u64 = 1_000_000;
        let began = Instant::now();
        let mut catch_up = CatchUp {
            began,
            interval: Duration::from_secs(30),
            deadline: None,
        };
        for second in 0..100_000 {
            let written = second * (target_kb_per_second - LOAD);
            if written >= LEDGER + second * LOAD {
                return true;
            }
            if catch_up.is_over(written > LEDGER, began + Duration::from_secs(second)) {
                return false;
            }
        }
        panic!("the backup does not end");
    }

    #[test]
    fn full_backup_ends_under_a_steady_load() {
        assert_eq!([800, 1_000, 1_150, 50_000].map(catches_up), [false, false, true, true]);
    }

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
