//! Writes the backups of a running ledger. It compares the ledger with the newest backup, adds an increment or begins a
//! new series with a full backup, and deletes old series. The module `schedule` decides when.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use alloy_rlp::Encodable;
use althing_execution::governance;
use althing_ledger::{Head, Ledger, LedgerError};
use althing_replica::env::CpuTimer;
use althing_replica::join::{JoinError, Source, StoredLedger};
use althing_types::B256;
use althing_types::backup::BackupConfig;
use althing_types::codec::WHOLE_BLOCK_BYTES_MAX;
use anyhow::{bail, ensure};
use tracing::{debug, info};

use super::archive::{Archive, Index, Name, OtherFormat, SavedSnapshot, Unusable, as_list};
use super::first_block;
use super::merge::{LARGE_BYTES, supersedes};
use super::target::OBJECT_BYTES_MAX;
use crate::os::cpu::thread_time;
use crate::os::pause::pause;

const PART_BYTES: usize = 4 << 20;
// The factor leaves room for data that grow when they are compressed and encrypted.
const _: () = assert!(2 * (PART_BYTES + WHOLE_BLOCK_BYTES_MAX) <= OBJECT_BYTES_MAX);
/// The ratio of sleep to processor time for a backup while new blocks are being committed. It limits the backup to a
/// fifth of one core.
const REST: f64 = 4.0;

/// The facts about the live ledger that are compared with the newest backup, to choose the next kind of backup.
#[derive(Clone, Copy, Debug)]
struct Present {
    height: u64,
    block_ms: u64,
    /// The hash of the ledger's block at the height of the newest backup, if the ledger has that block.
    hash_there: Option<B256>,
    oldest_body: u64,
    /// Whether the ledger contains a recovery (a restart after a loss of quorum) that the newest backup lacks.
    is_recovered: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    /// No backup is needed, because the newest one already has the ledger's head.
    Nothing,
    Increment,
    Full,
    /// The ledger is behind the newest backup. No backup is taken, because it would displace more complete ones.
    Behind,
    /// The ledger has a different block, with this hash, at the newest backup's height, and no quorum-recovery document
    /// explains that.
    Diverged(B256),
}

fn next(newest: &Index, present: Present) -> Next {
    if present.hash_there != Some(newest.hash) {
        let is_later = present.block_ms > newest.block_ms;
        return match present.hash_there {
            _ if is_later && present.is_recovered => Next::Full,
            Some(other) => Next::Diverged(other),
            // The node has joined from a snapshot above the backup's last block.
            None if is_later && present.height > newest.height => Next::Full,
            None => Next::Behind,
        };
    }
    if present.height == newest.height {
        Next::Nothing
    } else if present.oldest_body > newest.height + 1 {
        Next::Full
    } else {
        Next::Increment
    }
}

/// A backup was refused because the ledger does not have the newest block in the backup storage.
#[derive(Debug, thiserror::Error)]
pub(super) enum MissingBlock {
    #[error(
        "the target has block {height}, which this ledger lacks: the ledger ends at block {head}. Backups resume when the node has caught \
         up; if no peer has the blocks, give the node an empty disk again, so that it restores them"
    )]
    Behind { height: u64, head: u64 },
    #[error(
        "the target has block {height}, with hash {hash}, and this ledger has {other} at that height, without a recovery that explains \
         the difference. If the backups are right, give the node an empty disk again; if the ledger is right, move {target} away"
    )]
    Diverged {
        height: u64,
        hash: B256,
        other: B256,
        target: String,
    },
}

impl MissingBlock {
    /// Returns the height of the newest block in the backup storage.
    pub(super) const fn height(&self) -> u64 {
        match self {
            Self::Behind { height, .. } | Self::Diverged { height, .. } => *height,
        }
    }
}

/// The block up to which the target has the ledger, after a successful backup.
#[derive(Clone)]
pub(super) struct Saved {
    pub(super) head: Arc<Head>,
    /// A time at which the ledger had no later block, in milliseconds since 1970.
    pub(super) taken_ms: u64,
    /// The time from which the next full backup is due.
    pub(super) full_due_ms: u64,
    /// The increments that this backup has superseded, which may be deleted.
    pub(super) superseded: Vec<Name>,
}

/// The result of an attempt to add the ledger's new blocks to the newest series.
pub(super) enum Extension {
    Saved(Saved),
    /// The series can be restored, but only a full backup can save the later blocks.
    NeedsFull,
    /// The target has no series, or the newest one is damaged.
    NoSeries,
}

/// A function that a full backup calls between its parts, so that the previous series can receive new blocks meanwhile.
/// Its argument says whether the full backup is *catching up*, that is, has only such blocks left to write. It returns
/// what it has saved, if anything. An error aborts the full backup.
pub(super) type Meanwhile<'a> = &'a mut dyn FnMut(bool) -> anyhow::Result<Option<Saved>>;

/// The inputs for writing backups of a ledger.
pub(super) struct Backup {
    pub(super) archive: Archive,
    pub(super) ledger: Ledger,
    pub(super) config: BackupConfig,
    /// The hash of the block to which an administrator deliberately restored the ledger, if any.
    pub(super) chosen: Option<B256>,
}

impl Backup {
    /// Adds the ledger's new blocks, if it has any, to the newest series. `broken` is the number of a series that is
    /// known to be damaged.
    pub(super) fn extend(&self, now_ms: u64, broken: Option<u64>) -> anyhow::Result<Extension> {
        let newest = match self.newest() {
            Err(error) if error.is::<Unusable>() => bail!(
                "{error}; put the key back that encrypted the backups, or start a new series of backups with `backup now --full`"
            ),
            newest => newest?,
        };
        let Some(newest) = newest else {
            return Ok(Extension::NoSeries);
        };
        let _guard = self.ledger.protect_from_pruning(newest.height + 1);
        let head = self.ledger.head();
        let next = self.require_newest_block(&newest, &head)?;
        if broken == Some(newest.name.series) || !self.has_its_full_backup(&newest)? {
            return Ok(Extension::NoSeries);
        }
        if next == Next::Full {
            return Ok(Extension::NeedsFull);
        }
        // An archive node can restore only a backup that begins at block 1.
        let has_gained_old_blocks = newest.first.is_some() && first_block(&self.ledger).is_none();
        let saved = Saved {
            head,
            taken_ms: now_ms,
            full_due_ms: if has_gained_old_blocks {
                0
            } else {
                self.full_due_ms(newest.full_ms)
            },
            superseded: Vec::new(),
        };
        if next == Next::Nothing {
            return Ok(Extension::Saved(saved));
        }
        Ok(self
            .increment(newest, saved)?
            .map_or(Extension::NoSeries, Extension::Saved))
    }

    /// Fails if a full backup would displace blocks that the ledger lacks. An unusable newest backup is no obstacle,
    /// because that may be why an administrator requests a full one.
    pub(super) fn require_replaceable(&self) -> anyhow::Result<()> {
        match self.newest() {
            Ok(Some(newest)) => self.require_newest_block(&newest, &self.ledger.head()).map(drop),
            Err(error) if !error.is::<Unusable>() => Err(error),
            Ok(None) | Err(_) => Ok(()),
        }
    }

    fn newest(&self) -> anyhow::Result<Option<Index>> {
        self.archive.newest()?.map(|name| self.archive.index(name)).transpose()
    }

    /// Returns the kind of backup that can follow `newest`, or fails if the ledger is behind it or on another branch.
    fn require_newest_block(&self, newest: &Index, head: &Head) -> anyhow::Result<Next> {
        match self.choose(newest, head)? {
            Next::Behind if self.chosen == Some(head.hash) => bail!(
                "the ledger was returned to block {} by a restore; backups resume after a recovery, or when the node has block {} again",
                head.height,
                newest.height
            ),
            Next::Behind => bail!(MissingBlock::Behind {
                height: newest.height,
                head: head.height
            }),
            Next::Diverged(other) => bail!(MissingBlock::Diverged {
                height: newest.height,
                hash: newest.hash,
                other,
                target: self.archive.shown("")
            }),
            next => Ok(next),
        }
    }

    /// Returns when a full backup follows that of the time `full_ms`. A ledger without new blocks gets one too, or a
    /// lifecycle rule would expire its only backup.
    const fn full_due_ms(&self, full_ms: u64) -> u64 {
        full_ms.saturating_add(self.config.full_interval_seconds * 1_000)
    }

    /// Returns whether the full backup of the series exists, and `newest` belongs to it. They can mismatch if an
    /// incomplete listing once caused the series number to be reused.
    fn has_its_full_backup(&self, newest: &Index) -> anyhow::Result<bool> {
        let Some(base) = newest.base else { return Ok(true) };
        let full = self.archive.usable_index(Name::full(newest.name.series))?;
        Ok(full.is_some_and(|it| it.attempt == base))
    }

    /// Deletes all backup series (each a full backup and its increments) except the newest `keep` whose full backup is
    /// complete, and those that [`Self::must_keep`] names.
    ///
    /// It stops at the first failure, so its cost does not grow with the series that pile up in a target that refuses
    /// deletions. It begins with the oldest series, whose retention period in a write-once bucket ends first.
    pub(super) fn delete_old_series(&self) -> anyhow::Result<()> {
        let all: Vec<_> = self.archive.list()?.collect::<anyhow::Result<_>>()?;
        let mut remaining = all.into_iter();
        let mut wanted = self.config.keep;
        let mut kept = Vec::new();
        while wanted > 0
            && let Some(Name { series, .. }) = remaining.next()
        {
            match self.archive.usable_index(Name::full(series)) {
                Err(error) if error.is::<OtherFormat>() => {}
                full => {
                    if let Some(full) = full?
                        && self.archive.has_parts(series, std::iter::once(&full))?
                    {
                        wanted -= 1;
                    }
                }
            }
            kept.push(series);
        }
        for last in remaining.rev() {
            if self.must_keep(last)? {
                kept.push(last.series);
            } else {
                self.archive.delete_series(last.series)?;
            }
        }
        self.archive.retain_parts(&kept)
    }

    /// Returns whether the old series that ends with the backup `last` must stay: it has another format, or it has
    /// blocks that the chain has abandoned, which no ledger has any more.
    fn must_keep(&self, last: Name) -> anyhow::Result<bool> {
        let head = self.ledger.head();
        match self.archive.usable_index(last) {
            Ok(Some(last)) => {
                // The header at that height may be pruned, but the state lists all recoveries.
                let state = governance(&self.ledger.state_latest())?;
                let mut recoveries = state.iter().flat_map(|it| it.recoveries());
                Ok(last.height > head.height
                    || recoveries.any(|it| it.height <= last.height && !last.recoveries.contains(&it.digest))
                    || self.hash_at(last.height, &head)?.is_some_and(|it| it != last.hash))
            }
            Ok(None) => Ok(false),
            Err(error) if error.is::<OtherFormat>() => Ok(true),
            Err(error) => Err(error),
        }
    }

    fn hash_at(&self, height: u64, head: &Head) -> anyhow::Result<Option<B256>> {
        let header = match self.ledger.header(height) {
            Err(LedgerError::Pruned { .. }) => return Ok(None),
            header => header?,
        };
        if height > head.height {
            return Ok(None);
        }
        Ok(header.map(|it| it.hash))
    }

    fn recoveries(&self, head: &Head) -> anyhow::Result<Vec<B256>> {
        let state = governance(&self.ledger.state_latest())?;
        let all = state.iter().flat_map(|it| it.recoveries());
        Ok(all.filter(|it| it.height <= head.height).map(|it| it.digest).collect())
    }

    fn choose(&self, newest: &Index, head: &Head) -> anyhow::Result<Next> {
        let present = Present {
            height: head.height,
            block_ms: head.unix_ms(),
            hash_there: self.hash_at(newest.height, head)?,
            is_recovered: self.recoveries(head)?.iter().any(|it| !newest.recoveries.contains(it)),
            oldest_body: self.ledger.oldest().receipt,
        };
        Ok(next(newest, present))
    }

    /// Begins a new series with a full backup.
    pub(super) fn full(&self, now_ms: u64, meanwhile: Meanwhile<'_>) -> anyhow::Result<Saved> {
        let series = self.archive.newest()?.map_or(0, |it| it.series);
        ensure!(
            series < u64::from(u32::MAX),
            "no backup can follow number {series}, which no node reaches by itself. Find out who can write to the target. Then move \
             that backup out of {}, or, if the target allows no deletion, choose a new prefix in spec.backup.target",
            self.archive.shown("index")
        );
        // Keep pruning from deleting any block, or the snapshot's state, during the backup.
        let _blocks = self.ledger.protect_from_pruning(0);
        let _snapshot = self.ledger.protect_snapshot(self.ledger.newest_snapshot().unwrap_or(0));
        let head = self.ledger.head();
        let base = self.ledger.genesis().snapshots_at(&head.section).newest(head.height);
        ensure!(
            base.unwrap_or(0) >= self.ledger.oldest().state,
            "the ledger ends before the block that certifies its snapshot; backups resume when the node has caught up"
        );
        let index = self.index(Name::full(series + 1), now_ms)?;
        let first = index.first.unwrap_or_else(|| self.ledger.genesis().first_sealed());
        let end = Saved {
            head,
            taken_ms: now_ms,
            full_due_ms: self.full_due_ms(now_ms),
            superseded: Vec::new(),
        };
        self.write(index, end, meanwhile, |parts| {
            base.map_or(Ok(()), |base| parts.add_snapshot(base))?;
            parts.add_blocks(first)?;
            parts.flush()
        })
    }

    /// Writes the blocks after `newest` up to `end`, together with those of the small increments that they supersede.
    /// Returns `None` if the chain of increments turns out to be broken.
    fn increment(&self, newest: Index, mut end: Saved) -> anyhow::Result<Option<Saved>> {
        let name = Name {
            number: newest.name.number + 1,
            ..newest.name
        };
        let mut index = Index {
            base: newest.base.or(Some(newest.attempt)),
            full_ms: newest.full_ms,
            first: newest.first,
            ..self.index(name, end.taken_ms)?
        };
        // The new blocks are read only until it is known that the increment is large.
        let source = self.source();
        let mut elements = Vec::new();
        let mut next = newest.height + 1;
        while next <= end.head.height && elements.len() < LARGE_BYTES {
            source.block(next)?.encode(&mut elements);
            next += 1;
        }
        // Superseded blocks come from the target, because the ledger may have pruned them.
        let mut previous = newest;
        while supersedes(elements.len(), previous.inline.len()) {
            let earlier = self.archive.usable_index(Name {
                number: previous.after,
                ..name
            })?;
            let Some(earlier) = earlier.filter(|it| previous.block_parts == [it.height + 1]) else {
                return Ok(None);
            };
            end.superseded.push(previous.name);
            elements = [previous.inline, elements].concat();
            previous = earlier;
        }
        index.after = previous.name.number;
        index.block_parts.push(previous.height + 1);
        let saved = self.write(index, end, &mut |_| Ok(None), |parts| {
            if elements.len() < LARGE_BYTES {
                parts.index.inline = elements;
                return Ok(());
            }
            parts.elements = elements;
            parts.add_blocks(next)?;
            parts.flush()
        });
        saved.map(Some)
    }

    fn source(&self) -> StoredLedger {
        StoredLedger {
            ledger: self.ledger.clone(),
            scratch: None,
        }
    }

    /// Creates the index for a full backup, with no parts and no last block yet.
    fn index(&self, name: Name, now_ms: u64) -> anyhow::Result<Index> {
        let mut attempt = B256::ZERO;
        getrandom::fill(attempt.as_mut_slice())?;
        Ok(Index {
            format: self.ledger.format()?,
            name,
            attempt,
            full_ms: now_ms,
            first: first_block(&self.ledger),
            ..Index::default()
        })
    }

    /// Writes a backup whose data `fill` adds, and completes it with its index.
    fn write(
        &self,
        index: Index,
        end: Saved,
        meanwhile: Meanwhile<'_>,
        fill: impl FnOnce(&mut Parts<'_>) -> Result<(), JoinError>,
    ) -> anyhow::Result<Saved> {
        let name = index.name;
        let mut parts = Parts {
            archive: &self.archive,
            source: &self.source(),
            index,
            first_end: end.head.height,
            is_catching_up: false,
            end,
            meanwhile,
            elements: Vec::new(),
            cpu: CpuTimer::start(thread_time),
            seen_height: self.ledger.head().height,
        };
        // Delete the parts of a failed backup, since other ledgers may need the space. After the index has been sent
        // they must stay, because it may have arrived despite an error.
        fill(&mut parts).inspect_err(|_| self.archive.discard_attempts(name))?;
        let Parts { index, end, .. } = parts;
        let height = end.head.height;
        let index = Index {
            taken_ms: end.taken_ms,
            height,
            hash: end.head.hash,
            block_ms: end.head.unix_ms(),
            recoveries: self.recoveries(&end.head)?,
            ..index
        };
        self.archive.finish(&index)?;
        if name.number == 0 {
            info!(height, bytes = index.bytes, "the ledger has a new full backup");
        } else {
            debug!(height, "the new blocks are backed up");
        }
        Ok(end)
    }
}

/// Splits the data of one backup into parts of about 4 MiB, and uploads them.
struct Parts<'a> {
    archive: &'a Archive,
    source: &'a StoredLedger,
    index: Index,
    /// The backup's last block. A full backup moves it to whatever the previous series receives meanwhile, because a
    /// restore reads only the newest series.
    end: Saved,
    /// The height of `end` when the backup began.
    first_end: u64,
    /// Whether the blocks up to `first_end` have been added.
    is_catching_up: bool,
    meanwhile: Meanwhile<'a>,
    /// The encoded elements of the backup's next data object (part).
    elements: Vec<u8>,
    /// Measures the processor time used since the backup's last data object was written, for throttling.
    cpu: CpuTimer,
    /// The ledger's height when the backup's last data object was written. The backup is throttled only if it has grown
    /// since.
    seen_height: u64,
}

impl Parts<'_> {
    fn add_snapshot(&mut self, height: u64) -> Result<(), JoinError> {
        let source = self.source;
        let ledger = &source.ledger;
        let hash = ledger.suite().hash_fn();
        let changes = self.section(|parts| source.changes(&mut |change| parts.add(&change)))?;
        let mut hashes = Vec::new();
        let chunks = self.section(|parts| {
            source.chunks(height, &mut |chunk| {
                hashes.extend(hash(&chunk));
                parts.add(&chunk)
            })
        })?;
        let commitment = ledger.commitment_to(height)?;
        if commitment.is_none_or(|commitment| commitment.state != hash(&hashes)) {
            return Err(JoinError::refused(format!(
                "the disk no longer has the certified state of block {height}"
            )));
        }
        let values = self.section(|parts| {
            ledger.values_from(height).try_for_each(|entry| {
                let (hash, value) = entry?;
                parts.add(&[&hash[..], &value].concat().as_slice())
            })
        })?;
        self.index.snapshot = Some(SavedSnapshot {
            height,
            changes,
            chunks,
            values,
        });
        Ok(())
    }

    fn add_blocks(&mut self, first: u64) -> Result<(), JoinError> {
        let mut height = first;
        while height <= self.end.head.height {
            if self.elements.is_empty() {
                self.index.block_parts.push(height);
            }
            self.is_catching_up = height > self.first_end;
            self.add(&self.source.block(height)?)?;
            height += 1;
        }
        Ok(())
    }

    /// Runs `fill`, writes out the backup's last, partly filled data object (part), and returns the range of part
    /// numbers that were added.
    fn section(&mut self, fill: impl FnOnce(&mut Self) -> Result<(), JoinError>) -> Result<Range<u64>, JoinError> {
        let first = self.index.parts;
        fill(self)?;
        self.flush()?;
        Ok(first..self.index.parts)
    }

    fn add(&mut self, element: &impl Encodable) -> Result<(), JoinError> {
        element.encode(&mut self.elements);
        if self.elements.len() < PART_BYTES {
            return Ok(());
        }
        self.flush()?;
        if let Some(saved) = (self.meanwhile)(self.is_catching_up).map_err(JoinError::Unreadable)? {
            self.end.head = saved.head;
            self.end.taken_ms = saved.taken_ms;
            self.cpu = CpuTimer::start(thread_time);
        }
        Ok(())
    }

    fn flush(&mut self) -> Result<(), JoinError> {
        if self.elements.is_empty() {
            return Ok(());
        }
        if self.index.parts == 0 {
            // The remains of a killed attempt may be what fills the target.
            self.archive.discard_attempts(self.index.name);
        }
        self.archive
            .add_part(&mut self.index, &as_list(&self.elements))
            .map_err(JoinError::Unreadable)?;
        self.elements.clear();
        let cpu = std::mem::replace(&mut self.cpu, CpuTimer::start(thread_time));
        let height = self.source.ledger.head().height;
        if std::mem::replace(&mut self.seen_height, height) < height {
            pause(Duration::from_secs_f64(cpu.seconds() * REST), || {
                self.archive.stop.is_cancelled()
            });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ledger_never_replaces_a_backup_that_is_ahead_of_it() {
        let same = Some(B256::repeat_byte(1));
        let other = Some(B256::repeat_byte(2));
        let newest = Index {
            height: 10,
            hash: B256::repeat_byte(1),
            block_ms: 1_000,
            ..Index::default()
        };
        for (height, block_ms, hash_there, oldest_body, is_recovered, expected) in [
            (10, 1_000, same, 0, false, Next::Nothing),
            (12, 1_200, same, 11, false, Next::Increment),
            (20, 2_000, same, 12, false, Next::Full),
            (20, 2_000, None, 15, false, Next::Full),
            (4, 400, None, 0, true, Next::Behind),
            (5, 1_001, None, 0, false, Next::Behind),
            (5, 1_001, None, 0, true, Next::Full),
            (12, 1_001, other, 0, false, Next::Diverged(B256::repeat_byte(2))),
            (10, 1_001, other, 0, true, Next::Full),
        ] {
            let present = Present {
                height,
                block_ms,
                hash_there,
                oldest_body,
                is_recovered,
            };
            assert_eq!(next(&newest, present), expected, "{present:?}");
        }
    }
}
