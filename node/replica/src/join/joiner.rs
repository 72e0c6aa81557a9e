//! Builds a verified ledger from a backup or an external database (a [`Source`]). It loads a certified snapshot or
//! starts from the genesis, and then executes the later blocks.

use std::collections::HashSet;
use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use alloy_rlp::Encodable;
use althing_execution::{carried_recovery, genesis_changes};
use althing_ledger::storage::{InMemory, Storage};
use althing_ledger::{Ledger, OpenOptions};
use althing_replication::snapshot::{Certified, Change, SealerHistory};
use althing_replication::trust::{Trust, Unproven};
use althing_types::genesis::genesis_hash;
use althing_types::{B256, Block, Part, Snapshots};

use super::blocks::wrong;
use super::builder::Builder;
use super::{JoinError, Source, replay};
use crate::block::assemble::Assembler;
use crate::block::blocks::read;
use crate::block::parallel::Parallelism;
use crate::bootstrap::spec::GroupSpec;
use crate::env::Environment;
use crate::halt_reason::HaltReason;

/// The approximate number of bytes that are written to the new ledger in one batch.
const BATCH_BYTES: usize = 4 << 20;
/// The number of hashes that are remembered so that no code is read twice.
const RECENT_VALUES_MAX: usize = 100_000;

/// How much history a ledger gets when it is built from a backup or an external database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Loads the newest snapshot, and only those earlier blocks that a node needs in order to run.
    Recent,
    /// Loads the newest snapshot, and all blocks that the source has.
    AllBlocks,
    /// Executes every block from the genesis to obtain all historical states. If the source lacks block 1, this is the
    /// same as `AllBlocks`.
    AllStates,
    /// Rebuilds all blocks and states that the source has in order to verify them, and prunes them soon after they are
    /// written.
    Audit,
}

impl Scope {
    /// Returns how much history a node with these settings keeps on its disk: all states for an archive node, and
    /// otherwise all blocks.
    pub const fn of(config: &althing_types::config::GroupConfig) -> Self {
        if config.archive {
            Self::AllStates
        } else {
            Self::AllBlocks
        }
    }
}

/// The progress of building a ledger from a backup or an external database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The source's blocks are being linked to the trusted checkpoint by their parent hashes, and the check has
    /// descended to `height`.
    Ancestors { height: u64 },
    /// The snapshot's state is being loaded, and `bytes` of it have been read.
    State { bytes: u64 },
    /// The blocks up to the snapshot are being checked.
    Checked { done: u64, total: u64 },
    /// The blocks after the snapshot, or after the existing head, are being executed.
    Executed { done: u64, total: u64 },
}

impl Progress {
    /// Estimates the share of the work that is done, from 0 to 1. The size of the state is not known in advance.
    pub fn share(self) -> f64 {
        match self {
            Self::Ancestors { .. } => 0.0,
            Self::State { bytes } => 0.4 * bytes as f64 / (bytes as f64 + 1e8),
            Self::Checked { done, total } => 0.4 + 0.2 * done as f64 / total as f64,
            Self::Executed { done, total } => 0.6 + 0.4 * done as f64 / total as f64,
        }
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ancestors { height } => write!(f, "block {height} is compared with the checkpoint"),
            Self::State { bytes } => write!(f, "{} MiB of the state are read", bytes >> 20),
            Self::Checked { done, total } => write!(f, "{done} of {total} old blocks are checked"),
            Self::Executed { done, total } => write!(f, "{done} of {total} blocks are executed"),
        }
    }
}

/// Builds a verified ledger from an untrusted backup or external database.
pub struct Joiner<'a> {
    /// The group's configuration. Its genesis, checkpoint and installed quorum-recovery document are the only inputs
    /// that are trusted.
    pub spec: &'a GroupSpec,
    pub env: &'a Environment,
    pub source: &'a dyn Source,
    pub scope: Scope,
    /// The salt for the index of event topics. Set it if the new ledger's rows must equal those of an existing external
    /// database.
    pub topic_salt: Option<[u8; 16]>,
    pub progress: &'a dyn Fn(Progress),
    /// A cancellation flag. Once it is set, the work ends with `JoinError::Stopped`.
    pub stopped: &'a AtomicBool,
}

impl Joiner<'_> {
    /// Returns the height of the last usable block in the backup or external database. Blocks that an installed
    /// quorum-recovery document has abandoned do not count.
    ///
    /// # Errors
    ///
    /// Fails if the source's block at such a document's height cannot be read or decoded.
    pub fn last_height(&self) -> Result<u64, JoinError> {
        let heights = self.heights();
        for installed in self
            .trust()
            .recoveries()
            .iter()
            .filter(|it| heights.contains(&it.height))
        {
            let carried = carried_recovery(self.block(installed.height)?.transactions.first())
                .ok()
                .flatten();
            if carried.map(|it| it.digest(self.env.suite.hash_fn())) != Some(installed.digest) {
                return Ok(installed.height - 1);
            }
        }
        Ok(*heights.end())
    }

    /// Returns the height of the snapshot from which to build a ledger that ends at block `last`, or 0 to start from
    /// the genesis.
    ///
    /// # Errors
    ///
    /// Fails if the source has neither a suitable snapshot nor block 1.
    pub fn first_state(&self, last: u64) -> Result<u64, JoinError> {
        let first_block = *self.heights().start();
        let has_all_blocks = first_block == self.spec.genesis.first_sealed();
        let (oldest, newest) = self.source.states().into_inner();
        let committed_base = self.newest_snapshot(last)?;
        let base = match self.scope {
            Scope::AllStates if has_all_blocks => 0,
            Scope::Recent | Scope::AllBlocks | Scope::AllStates => committed_base.min(newest),
            Scope::Audit => {
                let lowest = if has_all_blocks {
                    oldest
                } else {
                    oldest.max(first_block.saturating_add(althing_types::BLOCK_LIMIT_BLOCKS - 1))
                };
                self.first_snapshot(lowest, committed_base)?
            }
        };
        if base >= oldest && self.spec.genesis.first_needed_with(base) >= first_block {
            Ok(base)
        } else if has_all_blocks {
            Ok(0)
        } else {
            Err(JoinError::refused(format!(
                "it begins at block {first_block}, and has no snapshot that is certified by block {last}"
            )))
        }
    }

    /// Returns the height of the newest snapshot that a block up to `last` commits to, or 0 if there is none.
    ///
    /// # Errors
    ///
    /// Fails if the source lacks block `last`, or cannot be read.
    pub fn newest_snapshot(&self, last: u64) -> Result<u64, JoinError> {
        Ok(self.snapshots_at(last)?.newest(last).unwrap_or(0))
    }

    /// Returns the height of an early snapshot from `lowest` on, and at most `newest`. The genesis counts as one.
    fn first_snapshot(&self, lowest: u64, newest: u64) -> Result<u64, JoinError> {
        let mut height = lowest;
        while (1..newest).contains(&height) {
            let snapshots = self.snapshots_at(height)?;
            if snapshots.is_at(height) {
                break;
            }
            height = snapshots.after(height);
        }
        Ok(height.min(newest))
    }

    /// Returns the schedule of snapshots that the source claims for a height. The commitment to a snapshot confirms it.
    fn snapshots_at(&self, height: u64) -> Result<Snapshots, JoinError> {
        // No vote changes the schedule before the first snapshot.
        let initial = self.spec.genesis.snapshots();
        match initial.newest(height) {
            None => Ok(initial),
            Some(_) => Ok(self.spec.genesis.snapshots_at(&self.block(height)?.section)),
        }
    }

    /// Builds a ledger that ends at block `last` in the empty storage `target`. `scratch` is temporary space that can
    /// be deleted afterwards.
    ///
    /// If the source ends below the trusted checkpoint, only its certificates can be checked. The node then neither
    /// votes nor is ready until its peers have linked the ledger to the checkpoint, or a quorum-recovery document has
    /// replaced the checkpoint.
    ///
    /// # Errors
    ///
    /// Fails if the source is unreadable or invalid, the disk fails, or the work is cancelled. `target` may then hold
    /// unverified data and must be discarded.
    pub fn build(&self, last: u64, target: Arc<dyn Storage>, scratch: &dyn Storage) -> Result<Ledger, JoinError> {
        let base = self.first_state(last)?;
        let ancestor = self.ancestor_of_checkpoint(last)?;
        if base > 0 {
            self.load_snapshot(base, Arc::clone(&target), scratch)?;
        }
        let ledger = self.replay(last, self.open(target)?)?;
        if ancestor.is_some_and(|hash| hash != ledger.head().hash) {
            return Err(Unproven::MissesCheckpoint(self.trust().height()).into());
        }
        Ok(ledger)
    }

    /// Extends the existing ledger in `target` by executing the source's blocks up to `last`. Each block is verified
    /// before it is written.
    ///
    /// # Errors
    ///
    /// Fails if the source is unreadable or invalid, the disk fails, or the work is cancelled.
    pub fn extend(&self, last: u64, target: Arc<dyn Storage>) -> Result<Ledger, JoinError> {
        let ledger = self.open(target)?;
        // This ledger is not discarded after an error, so a false chain must be noticed before its first block is written.
        if ledger.head().height < self.trust().height() {
            self.ancestor_of_checkpoint(ledger.head().height)?;
        }
        self.replay(last, ledger)
    }

    fn replay(&self, last: u64, ledger: Ledger) -> Result<Ledger, JoinError> {
        ledger.set_account_index(self.spec.config.index_accounts || self.scope == Scope::Audit);
        let assembler = Assembler::new(&ledger, self.env.versions, Arc::clone(&self.env.clock))?;
        let assembler = assembler.with_parallelism(Parallelism::on(self.env.workers));
        let trust = self.trust();
        let base = ledger.head().height;
        for height in base + 1..=last {
            replay::execute(&ledger, &assembler, &trust, self.source.block(height)?)?;
            self.report(Progress::Executed {
                done: height - base,
                total: last - base,
            })?;
            if self.scope == Scope::Audit && ledger.first_needed() > ledger.oldest_sealed(Part::Body) {
                ledger.prune_below(height)?;
                let mut sweep = ledger.sweep();
                while sweep.step()? {}
            }
        }
        Ok(ledger)
    }

    /// Returns the heights of the source's blocks, which begin above the genesis block.
    fn heights(&self) -> RangeInclusive<u64> {
        let (first, last) = self.source.heights().into_inner();
        first.max(self.spec.genesis.first_sealed())..=last
    }

    fn trust(&self) -> Trust {
        self.spec.trust(&self.env.suite)
    }

    fn report(&self, progress: Progress) -> Result<(), JoinError> {
        (self.progress)(progress);
        if self.stopped.load(Ordering::Relaxed) {
            Err(JoinError::Stopped)
        } else {
            Ok(())
        }
    }

    fn open(&self, storage: Arc<dyn Storage>) -> Result<Ledger, JoinError> {
        let GroupSpec {
            genesis, own, folder, ..
        } = self.spec;
        let suite = Arc::clone(&self.env.suite);
        let changes = genesis_changes(genesis, genesis_hash(genesis, suite.hash_fn()));
        let options = OpenOptions {
            topic_salt: self.topic_salt.or(self.env.ledger_options.topic_salt),
            ..self.env.ledger_options
        };
        let opened = Ledger::open_storage(storage, folder, genesis, &changes, *own, suite, options);
        Ok(opened.map_err(HaltReason::from)?.ledger)
    }

    fn block(&self, height: u64) -> Result<Block, JoinError> {
        read(&self.source.block(height)?.block, &*self.env.suite).map_err(|error| wrong(height, error))
    }

    /// Checks that the source's block at the checkpoint's height, if it has one, is the trusted checkpoint. If so, and
    /// `last` is below it, returns the hash that block `last` must have.
    fn ancestor_of_checkpoint(&self, last: u64) -> Result<Option<B256>, JoinError> {
        let trust = self.trust();
        let usable = *self.heights().start()..=self.last_height()?.max(last);
        let Some(anchor) = trust.anchor().filter(|it| usable.contains(&it.height)) else {
            return Ok(None);
        };
        let mut due = anchor.hash;
        for height in (anchor.height.min(last + 1)..=anchor.height).rev() {
            self.report(Progress::Ancestors { height })?;
            let block = self.block(height)?;
            if block.hash(self.env.suite.hash_fn()) != due {
                return Err(Unproven::MissesCheckpoint(anchor.height).into());
            }
            due = block.header.parent_hash;
        }
        Ok((last < anchor.height).then_some(due))
    }

    fn load_snapshot(&self, base: u64, target: Arc<dyn Storage>, scratch: &dyn Storage) -> Result<(), JoinError> {
        let commitment_height = base.saturating_add(self.snapshots_at(base)?.delay());
        let mut sealer_history = SealerHistory::new(self.trust(), self.spec.genesis.sealers.clone());
        self.source.changes(&mut |encoded| {
            let change: Change = alloy_rlp::decode_exact(encoded).map_err(JoinError::refused)?;
            if change.block.header.number <= commitment_height {
                sealer_history.follow(&change)?;
            }
            Ok(())
        })?;
        let Block { header, section, .. } = self.block(commitment_height)?;
        let certificate = self.source.block(commitment_height)?.certificate;
        let commitment = sealer_history.check_offer(
            &Certified {
                header,
                section,
                certificate,
            },
            base,
        )?;

        let first = match self.scope {
            Scope::Recent => self.spec.genesis.first_needed_with(base),
            Scope::AllBlocks | Scope::AllStates | Scope::Audit => *self.heights().start(),
        };
        let origin = self.open(Arc::new(InMemory::new()))?;
        let mut builder = Builder::new(&origin, target, &sealer_history, commitment, first..=base);
        let bytes = self.load_chunks(&builder)?;
        self.load_values(&builder, bytes)?;
        let mut blocks = Vec::new();
        let mut batch_bytes = 0;
        for height in (first..=base).rev() {
            let block = self.source.block(height)?;
            batch_bytes += block.length();
            blocks.push(block);
            if batch_bytes >= BATCH_BYTES || height == first {
                builder.put_blocks(std::mem::take(&mut blocks))?;
                batch_bytes = 0;
            }
            self.report(Progress::Checked {
                done: base + 1 - height,
                total: base + 1 - first,
            })?;
        }
        builder.finish(scratch, self.stopped)
    }

    /// Copies the snapshot's state chunks from the source into `builder` and verifies their hashes. Returns the number
    /// of bytes read.
    fn load_chunks(&self, builder: &Builder<'_>) -> Result<u64, JoinError> {
        let mut hashes = Vec::new();
        let mut chunks = Vec::new();
        let mut bytes = 0;
        let mut written = 0;
        self.source.chunks(builder.height, &mut |chunk| {
            hashes.extend(self.env.suite.hash_fn()(&chunk));
            bytes += chunk.len() as u64;
            chunks.push(chunk);
            if bytes - written >= BATCH_BYTES as u64 {
                written = bytes;
                builder.put_chunks(&std::mem::take(&mut chunks))?;
            }
            self.report(Progress::State { bytes })
        })?;
        builder.check_chunk_hashes(&hashes)?;
        builder.put_chunks(&chunks)?;
        Ok(bytes)
    }

    fn load_values(&self, builder: &Builder<'_>, mut bytes: u64) -> Result<(), JoinError> {
        let mut hashes = Vec::new();
        let mut values = Vec::new();
        let mut written = bytes;
        // Many accounts can have the same code, which counts as missing until its batch is written.
        let mut recent = HashSet::new();
        let is_new = |hash: &B256| {
            if recent.len() == RECENT_VALUES_MAX {
                recent.clear();
            }
            recent.insert(*hash)
        };
        // A failed read ends the list, and is reported by the check below.
        let mut needed = builder.missing_values().map_while(Result::ok).filter(is_new);
        self.source.values(&mut needed, &mut |hash, value| {
            bytes += (hash.len() + value.len()) as u64;
            hashes.push(hash);
            values.push(value);
            if bytes - written < BATCH_BYTES as u64 {
                return Ok(());
            }
            written = bytes;
            builder.put_values(&std::mem::take(&mut hashes), &std::mem::take(&mut values))?;
            self.report(Progress::State { bytes })
        })?;
        builder.put_values(&hashes, &values)?;
        match builder.missing_values().next().transpose()? {
            Some(hash) => Err(JoinError::refused(format!("it lacks the code or table row {hash}"))),
            None => Ok(()),
        }
    }
}
