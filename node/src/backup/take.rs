//! Takes one backup of a running ledger. It compares the ledger with the newest backup, writes an incremental or a full
//! backup as needed, and deletes old series.

use std::ops::Range;
use std::time::Duration;

use alloy_rlp::Encodable;
use althing_execution::governance;
use althing_ledger::{Head, Ledger, LedgerError};
use althing_replica::env::CpuTimer;
use althing_replica::join::{JoinError, Source, StoredLedger};
use althing_types::B256;
use althing_types::backup::{BackupConfig, GoodBackup};
use althing_types::codec::WHOLE_BLOCK_BYTES_MAX;
use anyhow::{bail, ensure};
use tracing::info;

use super::archive::{Archive, Index, Listing, Name, OtherFormat, SavedSnapshot, Unusable};
use super::first_block;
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

/// A successful backup, with the result of deleting older ones. The backup is good even if that has failed.
pub(super) struct Taken {
    pub(super) good: GoodBackup,
    pub(super) cleanup: anyhow::Result<()>,
}

/// The inputs for taking one backup of a ledger.
pub(super) struct Backup<'a> {
    pub(super) archive: &'a Archive,
    pub(super) ledger: &'a Ledger,
    pub(super) config: &'a BackupConfig,
    pub(super) now_ms: u64,
    /// Whether an administrator has requested a full backup, perhaps because the last one is damaged.
    pub(super) is_full: bool,
    /// The hash of the block to which an administrator deliberately restored the ledger, if any.
    pub(super) chosen: Option<B256>,
}

impl Backup<'_> {
    pub(super) fn take(&self) -> anyhow::Result<Taken> {
        let archive = self.archive;
        let mut listing = archive.list()?;
        let (series, numbers) = listing
            .last_key_value()
            .map_or((0, &[][..]), |(series, it)| (*series, &it[..]));
        let newest = numbers.last().map(|&number| archive.index(Name { series, number }));
        let newest = match newest.transpose() {
            Err(error) if error.is::<Unusable>() && self.is_full => None,
            Err(error) if error.is::<Unusable>() => {
                bail!(
                    "{error}; put the key back that encrypted the backups, or start a new series of backups with `backup now --full`"
                )
            }
            newest => newest?,
        };
        let _guard = newest
            .as_ref()
            .map(|newest| self.ledger.protect_from_pruning(newest.height + 1));
        let head = self.ledger.head();
        let chosen = newest.map(|newest| anyhow::Ok((self.choose(&newest, &head)?, newest)));
        let is_full_due = match chosen.transpose()? {
            Some((Next::Behind, newest)) if self.chosen == Some(head.hash) => bail!(
                "the ledger was returned to block {} by a restore; backups resume after a recovery, or when the node has block {} again",
                head.height,
                newest.height
            ),
            Some((Next::Behind, newest)) => bail!(MissingBlock::Behind {
                height: newest.height,
                head: head.height
            }),
            Some((Next::Diverged(other), newest)) => bail!(MissingBlock::Diverged {
                height: newest.height,
                hash: newest.hash,
                other,
                target: archive.shown("")
            }),
            Some((next, newest)) if next != Next::Full && !self.is_full && self.is_whole(&newest, numbers)? => {
                // New blocks are saved incrementally even if a full backup is due, since that may take hours or run out
                // of space.
                if next == Next::Increment {
                    self.increment(&newest, &head)?;
                    listing.entry(series).or_default().push(newest.name.number + 1);
                }
                let age_seconds = self.now_ms.saturating_sub(newest.full_ms) / 1_000;
                // An archive node can restore only a backup that begins at block 1.
                let has_gained_old_blocks = newest.first.is_some() && first_block(self.ledger).is_none();
                // A ledger without new blocks gets full backups too, or a lifecycle rule would expire its only one.
                has_gained_old_blocks || age_seconds >= self.config.full_interval_seconds
            }
            _ => true,
        };
        let mut height = head.height;
        if is_full_due {
            ensure!(
                series < u64::from(u32::MAX),
                "no backup can follow number {series}; move it out of {}, or choose another target",
                archive.shown("index")
            );
            height = self.full(series + 1)?;
            listing.insert(series + 1, vec![0]);
        }
        // This runs after every backup, because the last deletion may have been interrupted.
        let cleanup = self.delete_old_series(&listing);
        let taken_at = self.now_ms / 1_000;
        let good = GoodBackup { taken_at, height };
        Ok(Taken { good, cleanup })
    }

    /// Returns whether a series has no gaps and its newest backup belongs to its full backup. They can mismatch if an
    /// incomplete listing once caused the series number to be reused.
    fn is_whole(&self, newest: &Index, numbers: &[u64]) -> anyhow::Result<bool> {
        let full = self.opened(Name {
            number: 0,
            ..newest.name
        })?;
        let base = newest.base.unwrap_or(newest.attempt);
        Ok(numbers.iter().copied().eq(0..numbers.len() as u64) && full.is_some_and(|it| it.attempt == base))
    }

    fn opened(&self, name: Name) -> anyhow::Result<Option<Index>> {
        match self.archive.index(name) {
            Err(error) if error.is::<Unusable>() => Ok(None),
            index => index.map(Some),
        }
    }

    /// Deletes all backup series (each a full backup and its increments) except the newest `keep` readable ones and
    /// those that [`Self::must_keep`] names.
    ///
    /// It stops at the first failure, so its cost does not grow with the series that pile up in a target that refuses
    /// deletions. It begins with the oldest series, whose retention period in a write-once bucket ends first.
    fn delete_old_series(&self, listing: &Listing) -> anyhow::Result<()> {
        let mut remaining = listing.iter();
        let mut wanted = self.config.keep;
        let mut kept = Vec::new();
        while wanted > 0
            && let Some((&series, _)) = remaining.next_back()
        {
            match self.opened(Name { series, number: 0 }) {
                Err(error) if error.is::<OtherFormat>() => {}
                full => wanted -= u32::from(full?.is_some()),
            }
            kept.push(series);
        }
        for (&series, numbers) in remaining {
            let number = numbers.last().copied().unwrap_or(0);
            if self.must_keep(Name { series, number })? {
                kept.push(series);
            } else {
                self.archive.delete_indexes(series, numbers)?;
            }
        }
        self.archive.retain_parts(&kept)
    }

    /// Returns whether the old series that ends with the backup `last` must stay: it has another format, or it has
    /// blocks that the chain has abandoned, which no ledger has any more.
    fn must_keep(&self, last: Name) -> anyhow::Result<bool> {
        let head = self.ledger.head();
        match self.opened(last) {
            Ok(Some(last)) => {
                Ok(last.height > head.height || self.hash_at(last.height, &head)?.is_some_and(|it| it != last.hash))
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

    fn full(&self, series: u64) -> anyhow::Result<u64> {
        // Keep pruning from deleting any block during the backup.
        let _guard = self.ledger.protect_from_pruning(0);
        let head = self.ledger.head();
        let base = self.ledger.genesis().snapshots_at(&head.section).newest(head.height);
        ensure!(
            base.unwrap_or(0) >= self.ledger.oldest().state,
            "the ledger ends before the block that certifies its snapshot; backups resume when the node has caught up"
        );
        let index = self.index(Name { series, number: 0 }, &head)?;
        self.write(index.first.unwrap_or(1), base, index)
    }

    fn increment(&self, newest: &Index, head: &Head) -> anyhow::Result<u64> {
        let name = Name {
            number: newest.name.number + 1,
            ..newest.name
        };
        let index = Index {
            base: newest.base.or(Some(newest.attempt)),
            full_ms: newest.full_ms,
            first: newest.first,
            ..self.index(name, head)?
        };
        self.write(newest.height + 1, None, index)
    }

    /// Creates the index for a full backup up to `head`, with no parts yet.
    fn index(&self, name: Name, head: &Head) -> anyhow::Result<Index> {
        let mut attempt = B256::ZERO;
        getrandom::fill(attempt.as_mut_slice())?;
        Ok(Index {
            format: self.ledger.format()?,
            name,
            attempt,
            base: None,
            parts: 0,
            bytes: 0,
            taken_ms: self.now_ms,
            height: head.height,
            hash: head.hash,
            block_ms: head.unix_ms(),
            recoveries: self.recoveries(head)?,
            full_ms: self.now_ms,
            first: first_block(self.ledger),
            snapshot: None,
            block_parts: Vec::new(),
        })
    }

    /// Writes a backup with the blocks from `first` on, and with the snapshot at height `base` if given. Returns the
    /// height of its last block.
    fn write(&self, first: u64, base: Option<u64>, mut index: Index) -> anyhow::Result<u64> {
        // The remains of a killed attempt may be what fills the target.
        self.archive.discard_attempts(index.name);
        let source = StoredLedger {
            ledger: self.ledger.clone(),
            scratch: None,
        };
        let mut parts = Parts {
            archive: self.archive,
            source: &source,
            index: &mut index,
            elements: Vec::new(),
            cpu: CpuTimer::start(thread_time),
            seen_height: self.ledger.head().height,
        };
        let written = base
            .map_or(Ok(()), |base| parts.add_snapshot(base))
            .and_then(|()| parts.add_blocks(first));
        // Delete the parts of a failed backup, since other ledgers may need the space. After the index has been sent
        // they must stay, because it may have arrived despite an error.
        written.inspect_err(|_| self.archive.discard_attempts(index.name))?;
        self.archive.finish(&index)?;
        let height = index.height;
        let bytes = index.bytes;
        let full = index.name.number == 0;
        info!(height, bytes, full, "the ledger is backed up");
        Ok(height)
    }
}

/// Splits the data of one backup into parts of about 4 MiB, and uploads them.
struct Parts<'a> {
    archive: &'a Archive,
    source: &'a StoredLedger,
    index: &'a mut Index,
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
        let values = self
            .section(|parts| source.values(&mut |hash, value| parts.add(&[&hash[..], &value].concat().as_slice())))?;
        self.index.snapshot = Some(SavedSnapshot {
            height,
            changes,
            chunks,
            values,
        });
        Ok(())
    }

    fn add_blocks(&mut self, first: u64) -> Result<(), JoinError> {
        for height in first..=self.index.height {
            if self.elements.is_empty() {
                self.index.block_parts.push(height);
            }
            self.add(&self.source.block(height)?)?;
        }
        self.flush()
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
            Ok(())
        } else {
            self.flush()
        }
    }

    fn flush(&mut self) -> Result<(), JoinError> {
        if self.elements.is_empty() {
            return Ok(());
        }
        let mut part = Vec::new();
        alloy_rlp::Header {
            list: true,
            payload_length: self.elements.len(),
        }
        .encode(&mut part);
        part.append(&mut self.elements);
        self.archive
            .add_part(self.index, &part)
            .map_err(JoinError::Unreadable)?;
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
            format: 6,
            name: Name { series: 1, number: 0 },
            attempt: B256::ZERO,
            base: None,
            parts: 1,
            bytes: 1,
            taken_ms: 0,
            height: 10,
            hash: B256::repeat_byte(1),
            block_ms: 1_000,
            recoveries: vec![],
            full_ms: 0,
            first: None,
            snapshot: None,
            block_parts: Vec::new(),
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
