//! One backup of a running ledger.

use std::time::Duration;

use althing_execution::governance;
use althing_ledger::{Head, Ledger, LedgerError};
use althing_replica::env::CpuTimer;
use althing_types::B256;
use althing_types::backup::{BackupConfig, GoodBackup};
use anyhow::{Context, anyhow, bail, ensure};
use tracing::info;

use super::archive::{Archive, Index, Listing, Name, SavedBlock, Unusable};
use super::first_block;
use crate::cpu::thread_time;
use crate::pause::pause;

const PART_BYTES: usize = 4 << 20;
/// While blocks come, a backup rests so many times as long as it works: it takes a fifth of one core.
const REST: f64 = 4.0;

/// The ledger, compared with the newest backup.
#[derive(Clone, Copy, Debug)]
struct Present {
    height: u64,
    block_ms: u64,
    /// Its block at the height of that backup, if it has one.
    hash_there: Option<B256>,
    oldest_body: u64,
    /// Whether it records a recovery that the backup lacks.
    is_recovered: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    /// The target has the head.
    Nothing,
    Increment,
    Full,
    /// The target has later blocks. A full backup would become the newest, and push the better ones out.
    Behind,
    /// The ledger has another block there, and no committee has decided that.
    Diverged(B256),
}

fn next(newest: &Index, present: Present) -> Next {
    if present.hash_there != Some(newest.hash) {
        let is_later = present.block_ms > newest.block_ms;
        return match present.hash_there {
            _ if is_later && present.is_recovered => Next::Full,
            Some(other) => Next::Diverged(other),
            // It has joined from a snapshot above that block.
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

pub(super) struct Backup<'a> {
    pub(super) archive: &'a Archive,
    pub(super) ledger: &'a Ledger,
    pub(super) config: &'a BackupConfig,
    pub(super) now_ms: u64,
    /// A person has asked for a full backup, perhaps because the last one is damaged.
    pub(super) is_full: bool,
    /// The block to which a person has returned the ledger.
    pub(super) chosen: Option<B256>,
}

impl Backup<'_> {
    pub(super) fn take(&self) -> anyhow::Result<GoodBackup> {
        let archive = self.archive;
        let mut listing = archive.list()?;
        let (series, numbers) = listing
            .last_key_value()
            .map_or((0, &[][..]), |(series, it)| (*series, &it[..]));
        let newest = numbers.last().map(|&number| archive.index(Name { series, number }));
        let newest = match newest.transpose() {
            Err(error) if error.is::<Unusable>() && self.is_full => None,
            Err(error) if error.is::<Unusable>() => {
                bail!("{error}; put the key back, or begin anew with `backup now --full`")
            }
            newest => newest?,
        };
        let _hold = newest.as_ref().map(|newest| self.ledger.hold(newest.height + 1));
        let head = self.ledger.head();
        let chosen = newest.map(|newest| anyhow::Ok((self.choose(&newest, &head)?, newest)));
        let is_full_due = match chosen.transpose()? {
            Some((Next::Behind, newest)) if self.chosen == Some(head.hash) => bail!(
                "the ledger was returned to block {}; backups go on after a recovery, or when the node has block {} again",
                head.height,
                newest.height
            ),
            // `recover` reads the height from the beginning of these two (`cli/src/backup.rs`).
            Some((Next::Behind, newest)) => bail!(
                "the target has block {}, which this ledger lacks: it ends at block {}. Backups go on when the node has caught up; if no \
                 peer has the blocks, give the node an empty disk again, so that it restores them",
                newest.height,
                head.height
            ),
            Some((Next::Diverged(other), newest)) => bail!(
                "the target has block {}, with hash {}, and this ledger has {other} there without a recovery. If the backups are right, \
                 give the node an empty disk again; if the ledger is, move {} away",
                newest.height,
                newest.hash,
                archive.shown("")
            ),
            Some((next, newest)) if next != Next::Full && !self.is_full && self.is_whole(&newest, numbers)? => {
                // Also before a full backup, which may take hours or find no room.
                if next == Next::Increment {
                    self.increment(&newest, &head)?;
                }
                let age_seconds = self.now_ms.saturating_sub(newest.full_ms) / 1_000;
                age_seconds >= self.config.full_interval_seconds && head.height > newest.full_height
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
        // Each time, because a kill may have ended the last deletion.
        let deleted = self.kept(&listing).and_then(|kept| archive.retain(&listing, &kept));
        deleted.context("the backup is written, but older ones cannot be deleted")?;
        let taken_at = self.now_ms / 1_000;
        Ok(GoodBackup { taken_at, height })
    }

    /// Whether a series has no gap, and its newest backup belongs to its full one: a listing that once hid it lets its number be used again.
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

    /// The newest series that open, and those with blocks that a recovery has given up: no ledger has these any more.
    fn kept(&self, listing: &Listing) -> anyhow::Result<Vec<u64>> {
        let (head, mut wanted, mut kept) = (self.ledger.head(), self.config.keep, Vec::new());
        for (&series, numbers) in listing.iter().rev() {
            let number = numbers.last().copied().filter(|_| wanted == 0).unwrap_or(0);
            let is_kept = match self.opened(Name { series, number }) {
                Ok(full) if wanted > 0 => {
                    wanted -= u32::from(full.is_some());
                    true
                }
                Ok(Some(last)) => {
                    last.height > head.height || self.hash_at(last.height, &head)?.is_some_and(|it| it != last.hash)
                }
                Ok(None) => false,
                // It has another format, or the target has not answered.
                Err(_) => true,
            };
            kept.extend(is_kept.then_some(series));
        }
        Ok(kept)
    }

    fn hash_at(&self, height: u64, head: &Head) -> anyhow::Result<Option<B256>> {
        Ok(match self.ledger.header(height) {
            Err(LedgerError::Pruned { .. }) => None,
            header => header?.filter(|_| height <= head.height).map(|it| it.hash),
        })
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
            oldest_body: self.ledger.oldest().body,
        };
        Ok(next(newest, present))
    }

    fn full(&self, series: u64) -> anyhow::Result<u64> {
        // The remains of a killed attempt may be what fills the target.
        self.archive.delete_parts(series)?;
        let mut dump = self.ledger.dump()?;
        let index = self.index(Name { series, number: 0 }, &dump.head)?;
        self.write(index, || Ok(dump.page(PART_BYTES)?))
    }

    fn increment(&self, newest: &Index, head: &Head) -> anyhow::Result<u64> {
        let name = Name {
            number: newest.name.number + 1,
            ..newest.name
        };
        let index = Index {
            base: newest.base.or(Some(newest.attempt)),
            full_height: newest.full_height,
            full_ms: newest.full_ms,
            first: newest.first,
            ..self.index(name, head)?
        };
        let mut heights = newest.height + 1..=head.height;
        self.write(index, || {
            let (mut blocks, mut bytes) = (Vec::new(), 0);
            while bytes < PART_BYTES {
                let Some(height) = heights.next() else { break };
                let found = self.ledger.block(height)?.zip(self.ledger.certificate(height)?);
                let (stored, certificate) = found.ok_or_else(|| anyhow!("block {height} is missing"))?;
                let (block, certificate) = (stored.block.encode(), certificate.encode());
                bytes += block.len() + certificate.len();
                blocks.push(SavedBlock {
                    block: block.into(),
                    certificate: certificate.into(),
                });
            }
            Ok((!blocks.is_empty()).then(|| alloy_rlp::encode(blocks)))
        })
    }

    /// The index of a full backup that has no parts yet.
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
            full_height: head.height,
            full_ms: self.now_ms,
            first: first_block(self.ledger),
        })
    }

    fn write(
        &self,
        mut index: Index,
        mut part: impl FnMut() -> anyhow::Result<Option<Vec<u8>>>,
    ) -> anyhow::Result<u64> {
        let mut seen = self.ledger.head().height;
        let mut add_parts = || loop {
            let cpu = CpuTimer::start(thread_time);
            let Some(part) = part()? else { return anyhow::Ok(()) };
            self.archive.add_part(&mut index, &part)?;
            let before = std::mem::replace(&mut seen, self.ledger.head().height);
            if seen > before {
                let rest = Duration::from_secs_f64(cpu.seconds() * REST);
                pause(rest, || self.archive.stop.is_cancelled());
            }
        };
        // Other ledgers may need the room. Once the index is sent the parts must stay: it may arrive without an answer.
        add_parts().inspect_err(|_| drop(self.archive.abandon(&index)))?;
        self.archive.finish(&index)?;
        let (height, bytes, full) = (index.height, index.bytes, index.name.number == 0);
        info!(height, bytes, full, "the ledger is backed up");
        Ok(height)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ledger_never_replaces_a_backup_that_is_ahead_of_it() {
        let (same, other) = (Some(B256::repeat_byte(1)), Some(B256::repeat_byte(2)));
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
            full_height: 10,
            full_ms: 0,
            first: None,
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
