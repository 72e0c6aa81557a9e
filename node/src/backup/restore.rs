//! Builds a ledger from its backups in a folder of its own, and puts it in the place of a group's ledger.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use althing_consensus::protocol_of;
use althing_ledger::storage::{Column, Storage, StorageError};
use althing_ledger::{Dump, Engines, Head, Ledger, OpenError, OpenOptions, VoteLog};
use althing_replication::Abstention;
use althing_types::{Block, ChangeSet, CommitCertificate};
use anyhow::{Context, anyhow, bail, ensure};
use tracing::{error, warn};

use super::archive::{Archive, Index, Name, SavedBlock, Source, Unusable};
use super::schedule::STATUS_FILE;
use super::{date, lock};
use crate::clock::unix_seconds;
use crate::group::{GroupSpec, Replay, VOTES_FILE};
use crate::one_line::one_line;
use crate::openings::Preparation;
use crate::pause::pause;

pub(super) const LEDGER: &str = "block";
pub(super) const STAGED: &str = "block.restoring";
/// A ledger from a snapshot, which the next opening puts in place.
const JOINED: &str = "block.joined";
/// The heights and hashes of transactions that a restore has left out.
const LOST_FILE: &str = "lost-transactions.txt";
/// The pauses between the attempts of a starting node. Each may fetch the whole backup.
const RETRY_FIRST: Duration = Duration::from_secs(2);
const RETRY_MAX: Duration = Duration::from_secs(120);

/// Whether a group must look for its backups before it opens.
pub(crate) fn is_ledger_missing(spec: &GroupSpec) -> bool {
    let is_empty = |mut entries: fs::ReadDir| entries.next().is_none();
    let ledger = spec.folder.join(LEDGER);
    let is_missing = !ledger.exists() || fs::read_dir(ledger).is_ok_and(is_empty);
    spec.node.backup.is_set() && is_missing && !spec.folder.join(JOINED).exists()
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
                let text = format!(
                    "has no ledger and cannot read its backups: {}. Without spec.backup, the node fetches the ledger from its peers",
                    one_line(&why)
                );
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

/// The transactions of known blocks that the restored ledger lacks.
#[derive(Default)]
pub(super) struct Lost {
    /// None if they are only counted.
    file: Option<io::BufWriter<File>>,
    count: u64,
    /// The last block that was noted.
    height: u64,
}

impl Lost {
    /// The backup and the replaced ledger may both have a block.
    fn note(&mut self, block: &Block) -> io::Result<()> {
        if block.height() > self.height {
            self.height = block.height();
            self.count += block.transactions.len() as u64;
            if let Some(file) = &mut self.file {
                let mut hashes = block.transactions.iter().map(|it| it.hash());
                hashes.try_for_each(|hash| writeln!(file, "{} {hash}", self.height))?;
            }
        }
        Ok(())
    }
}

pub(super) struct Restored {
    pub(super) head: Arc<Head>,
    pub(super) lost: u64,
    pub(super) lost_file: PathBuf,
    pub(super) keeps_votes: bool,
    /// Where the former files are.
    pub(super) replaced: Option<PathBuf>,
}

impl Restored {
    pub(super) fn sentences(&self) -> String {
        let mut text = format!(
            "restored to block {} of {}, with {} transactions. Every later transaction is lost unless another member has it",
            self.head.height,
            date(self.head.unix_ms()),
            self.head.transactions_total
        );
        if self.lost > 0 {
            text += &format!(
                "; {} lists the {} that this node knew",
                self.lost_file.display(),
                self.lost
            );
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
        let (place, staged, lost_file) = (folder.join(LEDGER), folder.join(STAGED), folder.join(LOST_FILE));
        let _lock = lock(folder)?.context(RUNS)?;
        // It stays open, so that a node that starts meanwhile finds it locked.
        let former = match (!is_ledger_missing(self.spec)).then(|| self.storage(&place)) {
            Some(Err(OpenError::Storage {
                source: StorageError::Locked(_),
                ..
            })) => bail!(RUNS),
            former => former.and_then(Result::ok),
        };
        let listed = lost_file.with_extension("new");
        let mut lost = Lost {
            file: Some(io::BufWriter::new(File::create(&listed)?)),
            ..Lost::default()
        };
        let built = self.build(&staged, &mut lost).map(|ledger| ledger.map(|it| it.head()));
        if !matches!(built, Ok(Some(_))) {
            let _ = (fs::remove_dir_all(&staged), fs::remove_file(&listed));
        }
        let Some(head) = built? else { return Ok(None) };
        // Its damage may be the reason for the restore.
        let former_ledger = former.clone().and_then(|storage| self.open(storage, &place).ok());
        if let Some(ledger) = &former_ledger {
            let later = (head.height + 1..=ledger.head().height).filter_map(|height| ledger.block(height).ok()?);
            for stored in later {
                lost.note(&stored.block)?;
            }
        }
        lost.file.take().map(|file| file.into_inner()?.sync_all()).transpose()?;
        if lost.count > 0 {
            fs::rename(&listed, &lost_file)?;
        } else {
            fs::remove_file(&listed)?;
        }
        drop((former_ledger, former));
        let keeps_votes = self.votes_reach(head.height);
        let replaced =
            swap(folder, keeps_votes).with_context(|| format!("replace the ledger in {}", folder.display()))?;
        Ok(Some(Restored {
            head,
            lost: lost.count,
            lost_file,
            keeps_votes,
            replaced,
        }))
    }

    /// Whether the disk has a readable vote log that accounts for this height. One that is older than the backup may lack later votes,
    /// and the node would fetch no certificate that shows it.
    fn votes_reach(&self, height: u64) -> bool {
        let (file, protocol) = (
            self.spec.folder.join(VOTES_FILE),
            protocol_of(self.spec.genesis.consensus.kind),
        );
        let opened = file.exists().then(|| VoteLog::open_with(&file, self.engines.cipher()));
        let Some(Ok(opened)) = opened else { return false };
        let log: Result<Vec<_>, _> = opened
            .records
            .iter()
            .map(|it| protocol.decode_record(&it.payload))
            .collect();
        log.is_ok_and(|log| Abstention::reach(&log) >= height)
    }

    /// Fills a folder, whatever it held, from the newest series that fits. None if the target has no backup.
    pub(super) fn build(&self, folder: &Path, lost: &mut Lost) -> anyhow::Result<Option<Ledger>> {
        let listing = self.archive.list()?;
        for (&series, numbers) in listing.iter().rev() {
            let name = |number| Name { series, number };
            let without_series = |error| self.remedy(error, name(0), "an older full backup");
            let full = self.archive.index(name(0)).map_err(without_series)?;
            if self.height.is_some_and(|height| height < full.height) {
                continue;
            }
            let ledger = self.load(&full, folder).map_err(without_series)?;
            let Some(replay) = Replay::new(&ledger, &self.spec.installed)? else {
                continue;
            };
            let mut is_done = self.height == Some(full.height);
            for number in 1..=numbers.last().copied().unwrap_or(0) {
                let reached = format!("block {}", ledger.head().height);
                match self.replay(name(number), &ledger, &replay, &mut is_done, lost) {
                    // Later blocks are read only to name their transactions.
                    Err(error) if is_done && error.is::<Unusable>() => break,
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
            return Ok(Some(ledger));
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
    fn replay(
        &self,
        name: Name,
        ledger: &Ledger,
        replay: &Replay<'_>,
        is_done: &mut bool,
        lost: &mut Lost,
    ) -> anyhow::Result<()> {
        let index = self.archive.index(name)?;
        for part in 0..index.parts {
            let blocks: Vec<SavedBlock> = alloy_rlp::decode_exact(self.archive.part(&index, part)?)?;
            for saved in blocks {
                ensure!(!self.archive.stop.is_cancelled(), "the group was stopped");
                let block = Block::decode(&saved.block, ledger.suite().hash_fn())?;
                *is_done = *is_done || replay.is_abandoned(&block)?;
                if *is_done {
                    lost.note(&block)?;
                    continue;
                }
                (self.progress)(format!("block {}", block.height()), index.height);
                let executed = replay.execute(&block, CommitCertificate::decode(&saved.certificate)?);
                executed.with_context(|| format!("block {} of {}", block.height(), self.archive.shown_index(name)))?;
                *is_done = self.height == Some(block.height());
            }
        }
        Ok(())
    }
}

/// Moves the former files aside, and the staged ledger into their place. Returns the folder of the former ones.
///
/// An outdated vote log goes first, so that it is never beside the new ledger. A kill leaves the former ledger, or none, and then the node
/// restores by itself.
fn swap(folder: &Path, keeps_votes: bool) -> io::Result<Option<PathBuf>> {
    let sync = |folder: &Path| File::open(folder)?.sync_all();
    let mut names = (unix_seconds()..).map(|time| folder.join(format!("replaced-{time}")));
    let replaced = names.find(|it| !it.exists()).unwrap_or_default();
    let _ = fs::remove_file(folder.join(STATUS_FILE));
    for name in (!keeps_votes).then_some(VOTES_FILE).into_iter().chain([JOINED, LEDGER]) {
        if folder.join(name).exists() {
            fs::create_dir_all(&replaced)?;
            fs::rename(folder.join(name), replaced.join(name))?;
            sync(&replaced)?;
            sync(folder)?;
        }
    }
    fs::rename(folder.join(STAGED), folder.join(LEDGER))?;
    sync(folder)?;
    Ok(replaced.exists().then_some(replaced))
}
