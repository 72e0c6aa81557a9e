//! Prunes old blocks, receipts and states (ADR 0094).
//!
//! 1. `prune_below` raises the recorded oldest heights with one small write.
//! 2. A `Sweep` deletes the rows below those heights, page by page.
//! 3. The storage engine reclaims their disk space.
//!
//! A sweep does not store its progress. After a crash, the next sweep finds the remaining rows.

use std::collections::BTreeSet;
use std::ops::Range;

use althing_types::Oldest;

use super::Ledger;
use crate::error::StorageResultExt;
use crate::state::obsolete;
use crate::storage::{Batch, Column};
use crate::store::height_of;
use crate::{LedgerError, keys};

/// The columns to prune, in order. Indexes come first, so that they do not keep pointing at deleted rows.
const COLUMNS: [Column; 11] = [
    Column::Transactions,
    Column::BlockHashes,
    Column::Meta,
    Column::Receipts,
    Column::Bodies,
    Column::Certificates,
    Column::Headers,
    Column::History,
    Column::Code,
    Column::Trie,
    Column::Obsolete,
];
/// The number of [`COLUMNS`] whose rows name their height. The others are scanned only to return the space of obsolete rows.
const COLUMNS_WITH_HEIGHTS: usize = 8;
/// The number of headers that are kept below the oldest whole block: that of the oldest state, and the 256 whose hashes a call
/// in that state can read with `BLOCKHASH`.
const EARLIER_HEADERS: u64 = 257;
/// The maximum number of rows that one pruning step examines. Commits wait while a step's deletions are written.
const PAGE_ROWS: usize = 4_096;
const PAGE_BYTES: usize = 8 << 20;
/// The number of scanned bytes after which their key range is compacted. A compaction cannot be interrupted, and needs
/// that much free disk space.
const RECLAIM_BYTES: usize = 128 << 20;

/// An incremental pass that deletes the rows below [`Ledger::oldest`], as of the start of the pass.
#[derive(Debug)]
pub struct Sweep {
    ledger: Ledger,
    oldest: Oldest,
    /// The blocks whose obsolete code, table rows and trie nodes remain to be deleted.
    obsolete: Range<u64>,
    /// The columns in which such rows were deleted.
    thinned: BTreeSet<Column>,
    /// The column that is being pruned, as an index into [`COLUMNS`].
    column: usize,
    /// The key at which the next page begins.
    next: Vec<u8>,
    stretch: Stretch,
}

/// The key range that has been scanned since disk space was last reclaimed.
#[derive(Debug, Default)]
struct Stretch {
    from: Vec<u8>,
    bytes: usize,
    has_deleted: bool,
}

impl Ledger {
    /// Returns the height of the first block whose time is at least `unix_ms`, or the head's height if there is none.
    /// Blocks whose header is missing count as older.
    pub fn first_since(&self, unix_ms: u64) -> Result<u64, LedgerError> {
        let mut low = self.oldest().header.max(self.genesis().height());
        let mut high = self.head().height;
        while low < high {
            let middle = low.midpoint(high);
            match self.inner.header_record(middle)? {
                Some(header) if header.section.unix_ms < unix_ms => low = middle + 1,
                _ => high = middle,
            }
        }
        Ok(low)
    }

    /// Records the blocks below `height` as pruned, except those that the newest snapshot or a reader's `PruningGuard`
    /// needs, and returns the new oldest heights. A [`Sweep`] then deletes their rows.
    ///
    /// Must not be used on a ledger in an external database.
    pub fn prune_below(&self, height: u64) -> Result<Oldest, LedgerError> {
        self.with_first_needed(|needed| {
            let first = height.min(needed);
            self.inner.write_oldest(Batch::default(), |oldest| {
                if first > self.genesis().first_sealed() {
                    oldest.body = oldest.body.max(first);
                    oldest.receipt = oldest.receipt.max(first);
                    // A trace of the first block begins with the state before it.
                    oldest.state = oldest.state.max(first - 1);
                }
                if first > self.genesis().first_sealed() + EARLIER_HEADERS {
                    oldest.header = oldest.header.max(first - EARLIER_HEADERS);
                }
            })
        })
    }

    /// Starts a pass that deletes the rows of pruned blocks. The caller must not add older blocks to the ledger until
    /// it has finished.
    pub fn sweep(&self) -> Sweep {
        let oldest = self.oldest();
        Sweep {
            ledger: self.clone(),
            oldest,
            obsolete: 0..oldest.state + 1,
            thinned: BTreeSet::new(),
            column: 0,
            next: Vec::new(),
            stretch: Stretch::default(),
        }
    }
}

impl Sweep {
    /// Deletes the next page of pruned rows, and returns whether more steps are needed.
    pub fn step(&mut self) -> Result<bool, LedgerError> {
        if !self.obsolete.is_empty() {
            self.delete_obsolete()?;
            return Ok(true);
        }
        let Some(&column) = COLUMNS.get(self.column) else {
            return Ok(false);
        };
        let is_thinned = self.thinned.contains(&column);
        if self.column >= COLUMNS_WITH_HEIGHTS && !is_thinned {
            self.column += 1;
            return Ok(self.column < COLUMNS.len());
        }
        let (batch, is_finished) = self.read_page(column)?;
        let storage = &self.ledger.inner.storage;
        if !batch.is_empty() {
            storage.write(batch).during("delete pruned rows")?;
            self.stretch.has_deleted = true;
        }
        if is_finished || self.stretch.bytes >= RECLAIM_BYTES {
            let stretch = std::mem::take(&mut self.stretch);
            if is_finished && is_thinned {
                // Deleted rows may lie beyond the last one that is left.
                self.next = vec![0xff; keys::SLOT_BYTES];
            }
            if stretch.has_deleted || is_thinned {
                let reclaimed = storage.reclaim(column, &stretch.from, &self.next);
                reclaimed.during("return the space of pruned rows")?;
            }
            self.stretch.from.clone_from(&self.next);
        }
        if is_finished {
            self.column += 1;
            self.next = Vec::new();
            self.stretch = Stretch::default();
        }
        Ok(self.column < COLUMNS.len())
    }

    /// Deletes the next contract code, table rows and trie nodes that only pruned states have.
    fn delete_obsolete(&mut self) -> Result<(), LedgerError> {
        let inner = &self.ledger.inner;
        let _no_commits = inner.write_failure.lock();
        let batch = obsolete::next_deletions(&*inner.storage, &mut self.obsolete)?;
        if batch.is_empty() {
            return Ok(());
        }
        self.thinned.extend(batch.operations().iter().map(|it| it.column));
        inner.storage.write(batch).during("delete pruned rows")
    }

    /// Scans the next page of `column`. Returns the deletions for it, and whether the column is finished.
    fn read_page(&mut self, column: Column) -> Result<(Batch, bool), LedgerError> {
        let (prefix, first_kept): (&[u8], _) = match column {
            Column::Meta => (keys::LOGS, self.oldest.receipt),
            Column::Bodies => (&[], self.oldest.body),
            Column::Headers | Column::Certificates | Column::BlockHashes => (&[], self.oldest.header),
            // The row of a height has the value before that block.
            Column::History => (&[], self.oldest.state + 1),
            _ => (&[], self.oldest.receipt),
        };
        let is_by_height = matches!(
            column,
            Column::Bodies | Column::Receipts | Column::Headers | Column::Certificates
        );
        let from = self.next.as_slice().max(prefix).to_vec();
        let mut batch = Batch::default();
        let mut bytes = 0;
        for (row, entry) in self.ledger.inner.storage.iterate(column, &from).enumerate() {
            let (key, value) = entry.during("look for pruned rows")?;
            self.next = key.to_vec();
            let pruned = height_of(column, &key, &value).filter(|height| *height < first_kept);
            if !key.starts_with(prefix) || (is_by_height && pruned.is_none()) {
                break;
            }
            if row == PAGE_ROWS || bytes >= PAGE_BYTES {
                return Ok((batch, false));
            }
            bytes += key.len() + value.len();
            self.stretch.bytes += key.len() + value.len();
            if let Some(height) = pruned
                && !self.is_kept(column, height)?
            {
                batch.delete(column, key);
            }
        }
        Ok((batch, true))
    }

    /// Returns whether a row of a pruned block stays, because the proof of a set of sealers needs it.
    ///
    /// A set is named by the block before its first one. After a recovery, its first block has the document instead.
    fn is_kept(&self, column: Column, height: u64) -> Result<bool, LedgerError> {
        let ledger = &self.ledger;
        let is_first = || Ok(height == ledger.genesis().height() || ledger.sealers_begin_at(height)?);
        match column {
            Column::Bodies => is_first(),
            Column::Headers | Column::Certificates | Column::BlockHashes => {
                Ok(is_first()? || ledger.sealers_begin_at(height + 1)?)
            }
            _ => Ok(false),
        }
    }
}
