//! Builds a ledger from its backups in a folder of its own, and puts it in the place of a group's ledger.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use althing_consensus::protocol_of;
use althing_ledger::files::OsFileSystem;
use althing_ledger::storage::{Column, Storage, StorageError};
use althing_ledger::vote_log::VoteLogError;
use althing_ledger::{Dump, Engines, Head, Ledger, OpenError, OpenOptions, VoteLog};
use althing_replica::folder::{LEDGER, RESTORING, SCRATCH, VOTES_FILE, lacks_ledger, place_restored};
use althing_replica::{GroupSpec, Replay};
use althing_replication::Abstention;
use althing_types::{Block, Bytes, ChangeSet, CommitCertificate};
use anyhow::{Context, anyhow, bail, ensure};
use tracing::{error, warn};

use super::archive::{Archive, Index, Name, SavedBlock, Source, Unusable};
use super::lost::{LOST_FILE, Lost};
use super::schedule::STATUS_FILE;
use super::{date, first_block, from_block, lock};
use crate::clock::{Clock, unix_seconds};
use crate::one_line::one_line;
use crate::openings::Preparation;
use crate::pause::pause;
use crate::release::Release;

/// The pauses between the attempts of a starting node. Each may fetch the whole backup.
const RETRY_FIRST: Duration = Duration::from_secs(2);
const RETRY_MAX: Duration = Duration::from_secs(120);

/// Whether a group must look for its backups before it opens.
pub(crate) fn is_ledger_missing(spec: &GroupSpec) -> bool {
    spec.node.backup.is_set() && lacks_ledger(&OsFileSystem, &spec.folder)
}

/// Tries until the ledger is restored or the target has shown that it has none. False if the group was stopped.
pub(crate) fn restore_missing(preparation: &Preparation, source: &Source, spec: &GroupSpec, engines: &Engines) -> bool {
    let (group, mut retry) = (source.group, RETRY_FIRST);
    let say = |text: String| preparation.say(format!("group {group} {text}"));
    let attempt = || {
        let restore = Restore {
            archive: &Archive::open(source, preparation.stop.clone())?,
            engines,
            source,
            spec,
            height: None,
            progress: &|height, of| say(format!("is restored from its backup: {height} of {of}")),
        };
        restore.install()
    };
    loop {
        match attempt() {
            Ok(restored) => {
                restored.inspect(|it| warn!(alarm = "ledger_restored", "group {group}: {}", it.sentences()));
                return true;
            }
            Err(_) if preparation.stop.is_cancelled() => return false,
            Err(why) => {
                let text = if why.is::<VoteLogError>() {
                    format!("has no ledger, and restores none yet: {why} (docs/operations/ledger-backups.md)")
                } else {
                    format!(
                        "has no ledger and cannot read its backups: {}. It tries again; without spec.backup, the node fetches the ledger from its \
                         peers (docs/operations/ledger-backups.md)",
                        one_line(&why)
                    )
                };
                error!(alarm = "restore_failed", "group {group} {text}");
                say(text);
            }
        }
        if !pause(retry, || preparation.stop.is_cancelled()) {
            return false;
        }
        retry = (retry * 2).min(RETRY_MAX);
    }
}

pub(super) struct Restored {
    pub(super) head: Arc<Head>,
    /// None if it has all blocks.
    pub(super) first: Option<u64>,
    pub(super) lost: Lost,
    pub(super) lost_file: PathBuf,
    pub(super) keeps_votes: bool,
    /// Where the former files are.
    pub(super) replaced: Option<PathBuf>,
}

impl Restored {
    pub(super) fn sentences(&self) -> String {
        let mut text = format!(
            "restored to block {} of {}, with {} transactions{}. Every later transaction is lost unless another member has it",
            self.head.height,
            date(self.head.unix_ms()),
            self.head.transactions_total,
            from_block(self.first)
        );
        if self.lost.count > 0 {
            text += &format!(
                "; {} lists the {} that this node knew, after those of any earlier restore",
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
            ". The node abstains at first; if the other sealers are no quorum, the group needs a recovery"
        } + " (docs/operations/ledger-backups.md)"
    }
}

pub(super) struct Restore<'a> {
    pub(super) archive: &'a Archive,
    pub(super) source: &'a Source,
    pub(super) spec: &'a GroupSpec,
    pub(super) engines: &'a Engines,
    /// The last block; without it the newest, unless the installed recovery ends the chain earlier.
    pub(super) height: Option<u64>,
    /// Gets texts such as "part 3" and "9".
    pub(super) progress: &'a dyn Fn(String, u64),
}

impl Restore<'_> {
    /// Replaces the group's ledger. None, and nothing changes, if the target has no backup of it.
    pub(super) fn install(&self) -> anyhow::Result<Option<Restored>> {
        const RUNS: &str = "the group runs; stop the node first, with `althing down` or spec.suspend";
        // The sentences name files in it, and their reader is in another folder.
        let folder = &std::path::absolute(&self.spec.folder)?;
        let (place, staged, lost_file) = (folder.join(LEDGER), folder.join(RESTORING), folder.join(LOST_FILE));
        let _lock = lock(folder)?.context(RUNS)?;
        // It stays open, so that a node that starts meanwhile finds it locked.
        let former = match (!is_ledger_missing(self.spec)).then(|| self.storage(&place)) {
            Some(Err(OpenError::Storage {
                source: StorageError::Locked(_),
                ..
            })) => bail!(RUNS),
            former => former.and_then(Result::ok),
        };
        let reach = self.reach_of_votes()?;
        let mut lost = Lost::begin(&lost_file)?;
        let built = self.build(&staged, &mut lost);
        let built = built.map(|built| built.map(|(ledger, series)| (ledger.head(), first_block(&ledger), series)));
        if !matches!(built, Ok(Some(_))) {
            let _ = fs::remove_dir_all(&staged);
            lost.discard();
        }
        let Some((head, first, series)) = built? else {
            return Ok(None);
        };
        // Its damage may be the reason for the restore.
        let former_ledger = former.clone().and_then(|storage| self.open(storage, &place).ok());
        self.note_later_series(series, head.height, former_ledger.as_ref(), &mut lost)?;
        if let Some(ledger) = &former_ledger {
            note_after(head.height, ledger, &mut lost)?;
        }
        lost.finish()?;
        lost.discard();
        drop((former_ledger, former));
        // A log that is older than the backup may lack later votes, and the node would fetch no certificate that shows it.
        let keeps_votes = reach.is_some_and(|reach| reach >= head.height);
        let _ = fs::remove_file(folder.join(STATUS_FILE));
        let replaced = place_restored(&OsFileSystem, folder, keeps_votes, unix_seconds())
            .with_context(|| format!("replace the ledger in {}", folder.display()))?;
        Ok(Some(Restored {
            head,
            first,
            lost,
            lost_file,
            keeps_votes,
            replaced,
        }))
    }

    /// The height that the disk's vote log accounts for. None if there is none, or a damaged one.
    fn reach_of_votes(&self) -> Result<Option<u64>, VoteLogError> {
        let file = self.spec.folder.join(VOTES_FILE);
        let records = match file.exists().then(|| VoteLog::open_with(&file, self.engines.cipher())) {
            None | Some(Err(VoteLogError::Corrupt { .. })) => return Ok(None),
            // After any other error the votes may be intact, and a small group would stop without them.
            Some(opened) => opened?.records,
        };
        let protocol = protocol_of(self.spec.genesis.consensus.kind);
        let log: Result<Vec<_>, _> = records.iter().map(|it| protocol.decode_record(&it.payload)).collect();
        Ok(log.ok().map(|log| Abstention::reach(&log)))
    }

    /// Notes the blocks after `height` in the series that are newer than the restored one.
    fn note_later_series(
        &self,
        restored: u64,
        height: u64,
        former: Option<&Ledger>,
        lost: &mut Lost,
    ) -> anyhow::Result<()> {
        let listing = self.archive.list()?;
        let names = |(&series, numbers): (&u64, &Vec<u64>)| {
            numbers
                .iter()
                .map(|&number| Name { series, number })
                .collect::<Vec<_>>()
        };
        let mut before = listing.get_key_value(&restored).and_then(|it| names(it).pop());
        let scratch = self.spec.folder.join(SCRATCH);
        for name in listing.range(restored + 1..).flat_map(names) {
            let noted = self.archive.index(name).and_then(|index| {
                if name.number > 0 {
                    return self.each_block(&index, |block, _| Ok(lost.note(&block)?));
                }
                // Blocks just before a full backup may be in its rows alone. Loading those takes long, and room.
                let follows = before
                    .and_then(|it| self.archive.index(it).ok())
                    .is_some_and(|it| it.hash == index.hash);
                let header = former.and_then(|it| it.header(index.height).ok()?);
                if follows || header.is_some_and(|it| it.hash == index.hash) {
                    return Ok(());
                }
                note_after(height, &self.load(&index, &scratch)?, lost)
            });
            let _ = fs::remove_dir_all(&scratch);
            ensure!(!self.archive.stop.is_cancelled(), "the group was stopped");
            lost.is_partial |= noted.is_err();
            before = Some(name);
        }
        Ok(())
    }

    /// Fills a folder, whatever it held, from the newest series that fits, and names that. None if the target has no backup.
    pub(super) fn build(&self, folder: &Path, lost: &mut Lost) -> anyhow::Result<Option<(Ledger, u64)>> {
        let listing = self.archive.list()?;
        for (&series, numbers) in listing.iter().rev() {
            let name = |number| Name { series, number };
            let without_series = |error| self.remedy(error, name(0), "an older full backup");
            let full = self.archive.index(name(0)).map_err(without_series)?;
            if self.height.is_some_and(|height| height < full.height) {
                continue;
            }
            let ledger = self.load(&full, folder).map_err(without_series)?;
            let Some(replay) = Replay::new(
                &ledger,
                &self.spec.installed,
                Release::running().versions,
                Arc::new(Clock::start()),
            )?
            else {
                continue;
            };
            let mut is_done = self.height == Some(full.height);
            for number in 1..=numbers.last().copied().unwrap_or(0) {
                let reached = format!("block {}", ledger.head().height);
                match self.replay(name(number), &replay, &mut is_done, lost) {
                    // Later blocks are read only to name their transactions.
                    Err(error) if is_done && error.is::<Unusable>() => lost.is_partial = true,
                    replayed => replayed.map_err(|error| self.remedy(error, name(number), &reached))?,
                }
            }
            let reached = ledger.head().height;
            ensure!(
                is_done || self.height.is_none(),
                "the backups from block {} on end at block {reached}; choose that height or a lower one",
                full.height
            );
            drop(replay);
            return Ok(Some((ledger, series)));
        }
        ensure!(
            listing.is_empty(),
            "every full backup is later than the block to return to, which is that of --height or of spec.recovery; restore from another \
             node, or move {} away so that this one fetches the ledger",
            self.archive.shown("")
        );
        Ok(None)
    }

    /// No restore falls back by itself: a person decides that the later blocks are given up.
    fn remedy(&self, error: anyhow::Error, name: Name, instead: &str) -> anyhow::Error {
        if !error.is::<Unusable>() {
            return error;
        }
        let index = self.archive.shown_index(name);
        anyhow!(
            "{error}. Put it back; or, to return to {instead} and give up all after it, move {index} and the later indexes away"
        )
    }

    fn storage(&self, folder: &Path) -> Result<Arc<dyn Storage>, OpenError> {
        Ledger::open_folder(folder, self.engines.select(&self.spec.config))
    }

    fn open(&self, storage: Arc<dyn Storage>, folder: &Path) -> anyhow::Result<Ledger> {
        let (GroupSpec { genesis, own, .. }, suite) = (self.spec, Arc::clone(&self.source.suite));
        // Opening an empty storage would write a block 0.
        let has_rows = storage.seek(Column::Headers, &[], &[])?.is_some();
        ensure!(has_rows, "{} has no ledger", folder.display());
        let (changes, options) = (ChangeSet::default(), OpenOptions::default());
        let ledger = Ledger::open_storage(storage, folder, genesis, &changes, *own, suite, options)?.ledger;
        ledger.set_account_index(self.spec.config.index_accounts);
        Ok(ledger)
    }

    fn load(&self, full: &Index, folder: &Path) -> anyhow::Result<Ledger> {
        if folder.exists() {
            fs::remove_dir_all(folder).with_context(|| format!("empty {}", folder.display()))?;
        }
        let storage = self.storage(folder)?;
        for part in 0..full.parts {
            (self.progress)(format!("part {}", part + 1), full.parts);
            Dump::load(&*storage, &self.archive.part(full, part)?)?;
        }
        let ledger = self.open(storage, folder)?;
        ensure!(
            ledger.head().hash == full.hash,
            "the full backup does not end in block {}",
            full.hash
        );
        Ok(ledger)
    }

    /// Executes an increment's blocks until `is_done`, and notes the others as lost.
    fn replay(&self, name: Name, replay: &Replay<'_>, is_done: &mut bool, lost: &mut Lost) -> anyhow::Result<()> {
        let index = self.archive.index(name)?;
        self.each_block(&index, |block, certificate| {
            *is_done = *is_done || replay.is_abandoned(&block)?;
            if *is_done {
                return Ok(lost.note(&block)?);
            }
            (self.progress)(format!("block {}", block.height()), index.height);
            let executed = replay.execute(&block, CommitCertificate::decode(certificate)?);
            executed.with_context(|| format!("block {} of {}", block.height(), self.archive.shown_index(name)))?;
            *is_done = self.height == Some(block.height());
            Ok(())
        })
    }

    /// Visits the blocks of an increment, with their encoded certificates.
    fn each_block(
        &self,
        index: &Index,
        mut visit: impl FnMut(Block, &Bytes) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        for part in 0..index.parts {
            let blocks: Vec<SavedBlock> = alloy_rlp::decode_exact(self.archive.part(index, part)?)?;
            for saved in blocks {
                ensure!(!self.archive.stop.is_cancelled(), "the group was stopped");
                visit(
                    Block::decode(&saved.block, self.source.suite.hash_fn())?,
                    &saved.certificate,
                )?;
            }
        }
        Ok(())
    }
}

fn note_after(height: u64, ledger: &Ledger, lost: &mut Lost) -> anyhow::Result<()> {
    let mut later = (height + 1..=ledger.head().height).filter_map(|height| ledger.block(height).ok()?);
    Ok(later.try_for_each(|stored| lost.note(&stored.block))?)
}
