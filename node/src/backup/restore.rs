//! Restores a ledger: builds and verifies it from a backup in a separate folder, and then replaces the group's ledger
//! with it.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use althing_ledger::files::OsFileSystem;
use althing_ledger::storage::StorageError;
use althing_ledger::vote_log::VoteLogError;
use althing_ledger::{Head, Ledger, OpenError};
use althing_replica::env::Environment;
use althing_replica::folder::{LEDGER, lacks_ledger};
use althing_replica::join::{JoinError, Joiner, Progress, Scope, Source};
use althing_replica::{GroupSpec, is_unconfirmed, restore};
use althing_types::Block;
use anyhow::{Context, anyhow, bail, ensure};
use tracing::{error, warn};

use super::archive::{Archive, Location};
use super::lost::{LOST_FILE, Lost};
use super::schedule::{CHOSEN_FILE, STATUS_FILE};
use super::series::Series;
use super::{date, first_block, from_block, lock};
use crate::os::one_line::one_line;
use crate::os::pause::pause;
use crate::supervisor::startup_tasks::Preparation;

/// The initial delay before a starting node retries a failed restore. It doubles up to `RETRY_MAX`, because each
/// attempt may download the whole backup.
const RETRY_FIRST: Duration = Duration::from_secs(2);
const RETRY_MAX: Duration = Duration::from_secs(120);

/// Restores the ledger of a group that starts without one. Retries until it succeeds or finds that there is no backup.
/// Returns false if the group was stopped first.
pub(crate) fn restore_missing(
    preparation: &Preparation,
    location: &Location,
    spec: &GroupSpec,
    env: &Environment,
) -> bool {
    let group = location.group;
    let mut retry = RETRY_FIRST;
    let say = |text: String| preparation.say(format!("group {group} {text}"));
    let attempt = || {
        let stopped = AtomicBool::new(false);
        let restore = Restore {
            archive: &Archive::to_restore(location, &preparation.stop)?,
            env,
            spec,
            height: None,
            last_written: None,
            progress: &|progress| {
                stopped.store(preparation.stop.is_cancelled(), Ordering::Relaxed);
                say(format!("is restored from its backup: {progress}"));
            },
            stopped: &stopped,
        };
        restore.install()
    };
    loop {
        match attempt() {
            Ok(restored) => {
                *preparation.restore_failure.lock() = None;
                restored.inspect(|it| warn!(alarm = "ledger_restored", "group {group}: {}", it.sentences()));
                return true;
            }
            Err(_) if preparation.stop.is_cancelled() => return false,
            Err(why) => {
                let text = if why.is::<VoteLogError>() {
                    format!("has no ledger, and restores none yet: {why} (docs/guides/disaster-recovery.md)")
                } else {
                    format!(
                        "has no ledger and cannot read its backups: {}. It tries again; with spec.backup.disabled, the node fetches the ledger from its \
                         peers (docs/guides/backup.md)",
                        one_line(&why)
                    )
                };
                error!(alarm = "restore_failed", "group {group} {text}");
                *preparation.restore_failure.lock() = Some(format!("group {group} {text}"));
                say(text);
            }
        }
        if !pause(retry, || preparation.stop.is_cancelled()) {
            return false;
        }
        retry = (retry * 2).min(RETRY_MAX);
    }
}

/// The result of a completed restore.
pub(crate) struct Restored {
    pub(crate) head: Arc<Head>,
    /// The oldest block of the restored ledger, or `None` if it has all blocks.
    pub(crate) first: Option<u64>,
    pub(crate) lost: Lost,
    pub(crate) lost_file: PathBuf,
    pub(crate) keeps_votes: bool,
    /// The folder to which the replaced files were moved, if there were any.
    pub(crate) replaced: Option<PathBuf>,
}

impl Restored {
    pub(crate) fn sentences(&self) -> String {
        let mut text = format!(
            "restored to block {} of {}, with {} transactions{}. Every later transaction is lost unless another member has it",
            self.head.height,
            date(self.head.unix_ms()),
            self.head.transactions_total,
            from_block(self.first)
        );
        if self.lost.count > 0 {
            text += &format!(
                "; {} lists the {} lost transactions that this node knew of, below those of any earlier restore",
                self.lost_file.display(),
                self.lost.count
            );
        }
        if self.lost.is_partial {
            text += ". A later backup could not be read, so its transactions may not be listed";
        }
        if let Some(folder) = &self.replaced {
            text += &format!(
                ". The former files are in {}; delete them once the node is in sync",
                folder.display()
            );
        }
        text + if self.keeps_votes {
            ". The node keeps its vote log, and votes once it has the blocks that it had; if no member has them, the group needs a recovery"
        } else {
            ". The node abstains at first; if the other sealers do not form a quorum, the group needs a recovery"
        } + " (docs/guides/disaster-recovery.md)"
    }
}

/// The inputs for restoring one group's ledger from its backups.
pub(crate) struct Restore<'a> {
    pub(crate) archive: &'a Archive,
    pub(crate) spec: &'a GroupSpec,
    pub(crate) env: &'a Environment,
    /// The last block to restore. `None` selects the newest one, unless an installed quorum-recovery document ends the
    /// chain earlier.
    pub(crate) height: Option<u64>,
    /// The height of the last backup according to this node's disk. If the backup storage ends below it, newer backups
    /// were deleted or withheld, and the restore fails.
    pub(crate) last_written: Option<u64>,
    pub(crate) progress: &'a dyn Fn(Progress),
    pub(crate) stopped: &'a AtomicBool,
}

impl Restore<'_> {
    /// Restores the ledger and replaces the group's current one with it. Returns `None`, without changing anything, if
    /// there is no backup. Fails if the group is running.
    pub(crate) fn install(&self) -> anyhow::Result<Option<Restored>> {
        const RUNS: &str = "the group runs; stop the node first, with `althing stop NODE` or spec.suspend";
        // The path is made absolute because it appears in messages, whose reader has another working directory.
        let folder = &std::path::absolute(&self.spec.folder)?;
        let _lock = lock(folder)?.context(RUNS)?;
        // The old ledger is kept open, so that a node which starts in the meantime finds it locked.
        let open_former = || Ledger::open_folder(&folder.join(LEDGER), &self.env.engines);
        let former = match (!lacks_ledger(&OsFileSystem, folder)).then(open_former) {
            Some(Err(OpenError::Storage {
                source: StorageError::Locked(_),
                ..
            })) => bail!(RUNS),
            former => former.and_then(Result::ok),
        };
        // An unreadable vote log is reported before the long work.
        restore::keeps_votes(self.spec, self.env, 0)?;
        let scope = Scope::of(&self.spec.config);
        let Some((ledger, series)) = self.build(folder, scope)? else {
            return Ok(None);
        };
        let head = ledger.head();
        let first = first_block(&ledger);
        // Errors are ignored, because damage to the old ledger may be the reason for the restore.
        let open =
            |storage| Ledger::open_reader(storage, &self.spec.genesis, self.spec.own, Arc::clone(&self.env.suite)).ok();
        let former = former.and_then(open);
        let is_unconfirmed = is_unconfirmed(&ledger, &self.spec.trust(&self.env.suite));
        drop(ledger);
        let own = former.as_ref().and_then(|former| former.header(head.height).ok()?);
        ensure!(
            !is_unconfirmed || own.is_none_or(|own| own.hash == head.hash),
            "the backup in {} is refused: the checkpoint cannot confirm its block {}, and this node's ledger has another one at that height",
            self.archive.shown(""),
            head.height
        );
        let lost_file = folder.join(LOST_FILE);
        let mut lost = Lost::begin(&lost_file)?;
        self.note_lost(series, head.height, former, &mut lost)?;
        lost.finish()?;
        lost.discard();
        let keeps_votes = restore::keeps_votes(self.spec, self.env, head.height)?;
        let _ = fs::remove_file(folder.join(STATUS_FILE));
        // Written first, so that a crash cannot leave the older ledger without the record that it was chosen.
        if self.height.is_some() {
            crate::os::durable::replace(&folder.join(CHOSEN_FILE), head.hash.as_slice())?;
        }
        let replaced = restore::install(self.spec, self.env, keeps_votes)
            .with_context(|| format!("replace the ledger in {}", folder.display()))?;
        let replaced = replaced.map(std::path::absolute).transpose()?;
        Ok(Some(Restored {
            head,
            first,
            lost,
            lost_file,
            keeps_votes,
            replaced,
        }))
    }

    /// Records in `lost` the transactions that a restore to `height` discards. They are collected from the backup
    /// series `restored` (a full backup and its increments), all later series and the `former` ledger.
    fn note_lost(&self, restored: u64, height: u64, former: Option<Ledger>, lost: &mut Lost) -> anyhow::Result<()> {
        let all: Vec<_> = self.archive.list()?.collect::<anyhow::Result<_>>()?;
        for last in all.into_iter().rev().filter(|it| it.series >= restored) {
            let noted = Series::open(self.archive, last).and_then(|series| {
                let (first, last) = series.heights().into_inner();
                for height in first.max(height + 1)..=last {
                    lost.note(&Block::decode(&series.block(height)?.block, self.env.suite.hash_fn())?)?;
                }
                series.damage.map_or(Ok(()), Err)
            });
            ensure!(!self.archive.stop.is_cancelled(), "the group was stopped");
            lost.is_partial |= noted.is_err();
        }
        if let Some(ledger) = former {
            let mut later = (height + 1..=ledger.head().height).filter_map(|height| ledger.block(height).ok()?);
            later.try_for_each(|stored| lost.note(&stored.block))?;
        }
        Ok(())
    }

    /// Builds and verifies a ledger from the backups in a subfolder of `folder`, without installing it. Returns it with
    /// the number of the series (a full backup and its increments) used, or `None` if there is no backup.
    pub(crate) fn build(&self, folder: &Path, scope: Scope) -> anyhow::Result<Option<(Ledger, u64)>> {
        let Some((series, last)) = self.choose_series(scope)? else {
            return Ok(None);
        };
        let ledger =
            restore::build(&self.joiner(&series, scope), last, folder).map_err(|error| self.named(&series, error))?;
        Ok(Some((ledger, series.full.name.series)))
    }

    /// Returns the backup series (a full backup and its increments) to restore from and the last height to restore, or
    /// `None` if there is no backup.
    fn choose_series(&self, scope: Scope) -> anyhow::Result<Option<(Series<'_>, u64)>> {
        let genesis = self.spec.genesis.height();
        anyhow::ensure!(
            self.height.is_none_or(|height| height >= genesis),
            "this group begins at block {genesis}, and earlier blocks are on its source chain; choose a higher --height"
        );
        let mut all = self.archive.list()?.map(|last| {
            let series = Series::open(self.archive, last?)?;
            let usable = self
                .joiner(&series, scope)
                .last_height()
                .map_err(|error| self.named(&series, error))?;
            anyhow::Ok((series, usable))
        });
        let Some((mut newest, usable)) = all.next().transpose()? else {
            return Ok(None);
        };
        let last = self.height.unwrap_or(usable);
        self.require_height(&mut newest, last)?;
        // A full backup also has the blocks before its snapshot, but an older one reaches them with less work.
        let has_earlier_snapshot = |series: &Series<'_>| {
            let committed_base = self.joiner(series, scope).newest_snapshot(last);
            committed_base.is_ok_and(|base| *series.states().end() <= base)
        };
        if has_earlier_snapshot(&newest) {
            return Ok(Some((newest, last)));
        }
        let older = all
            .flatten()
            .find(|(series, usable)| *usable >= last && series.has_parts_up_to(last) && has_earlier_snapshot(series));
        Ok(Some((older.map_or(newest, |(series, _)| series), last)))
    }

    /// Checks that the newest backup series (a full backup and its increments) reaches the height `last`, and that no
    /// backup needed at its end is damaged or missing.
    fn require_height(&self, series: &mut Series<'_>, last: u64) -> anyhow::Result<()> {
        let end = *series.heights().end();
        if last < end || self.height == Some(end) {
            return Ok(());
        }
        series.damage.take().map_or(Ok(()), Err)?;
        let shown = self.archive.shown("");
        ensure!(
            last == end,
            "the backups in {shown} end at block {end}; choose that height or a lower one"
        );
        match self.last_written {
            Some(written) if written > end => bail!(
                "the backups in {shown} end at block {end}, but this node has backed up block {written}, so the newest backups were \
                 deleted; put them back, make a new backup, or restore with --height {end}"
            ),
            _ => Ok(()),
        }
    }

    fn joiner<'a>(&'a self, series: &'a Series<'_>, scope: Scope) -> Joiner<'a> {
        Joiner {
            spec: self.spec,
            env: self.env,
            source: series,
            scope,
            topic_salt: None,
            progress: self.progress,
            stopped: self.stopped,
        }
    }

    fn named(&self, series: &Series<'_>, error: JoinError) -> anyhow::Error {
        match error {
            JoinError::Refused(why) => anyhow!(
                "the backup {} is refused: {why}. Restore from another node, or move {} away so that this node fetches the ledger from \
                 its peers",
                self.archive.shown_index(series.full.name),
                self.archive.shown("")
            ),
            other => other.into(),
        }
    }
}
