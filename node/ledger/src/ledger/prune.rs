//! Prunes old block bodies, receipts and states (ADR 0094).
//!
//! 1. `prune_below` raises the recorded oldest heights with one small write.
//! 2. A `Sweep` deletes the rows below those heights, page by page.
//! 3. The storage engine reclaims their disk space.
//!
//! A sweep does not store its progress. After a crash, the next sweep finds the remaining rows.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use althing_types::Oldest;

use super::Ledger;
use super::needed::{Guards, Needed, PruningGuard};
use crate::error::StorageResultExt;
use crate::state::obsolete;
use crate::storage::{Batch, Column};
use crate::store::height_of;
use crate::{LedgerError, keys};

/// The columns to prune, in order. Indexes come first, so that they do not keep pointing at deleted rows.
const COLUMNS: [Column; 8] = [
    Column::Transactions,
    Column::Meta,
    Column::Receipts,
    Column::Bodies,
    Column::History,
    Column::Code,
    Column::Trie,
    Column::Obsolete,
];
/// The number of [`COLUMNS`] whose rows name their height. The others are scanned only to return the space of obsolete rows.
const COLUMNS_WITH_HEIGHTS: usize = 5;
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
    /// Protects the blocks from `height` on from pruning until the returned guard is dropped. They may already be
    /// pruned, so check [`Ledger::oldest`] afterwards.
    pub fn protect_from_pruning(&self, height: u64) -> PruningGuard {
        self.inner.guards.add(Needed {
            snapshot: u64::MAX,
            block: height,
        })
    }

    /// Keeps the snapshot at `height` readable, with the blocks that come with it and all later ones, until the returned guard
    /// is dropped. Only the newest snapshot is certain to be complete at the time of the call.
    pub fn protect_snapshot(&self, height: u64) -> PruningGuard {
        self.inner.guards.add(Needed {
            snapshot: height,
            block: u64::MAX,
        })
    }

    /// Returns the lowest height that pruning must keep, for a joining node or a [`PruningGuard`]. This node needs no earlier
    /// block either, even to hash its state.
    pub fn first_needed(&self) -> u64 {
        self.with_first_needed(|first| first)
    }

    /// Passes [`Self::first_needed`] to `act`. No guard is added until `act` returns.
    fn with_first_needed<T>(&self, act: impl FnOnce(u64) -> T) -> T {
        let head = self.head();
        let snapshots = self.genesis().snapshots_at(&head.section);
        let act = |needed: Needed| act(needed.first_block(self.genesis()));
        self.inner.guards.with_needed(snapshots, head.height, act)
    }

    pub(crate) fn guards(&self) -> Arc<Guards> {
        Arc::clone(&self.inner.guards)
    }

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
            // The row of a height has the value before that block.
            Column::History => (&[], self.oldest.state + 1),
            _ => (&[], self.oldest.receipt),
        };
        let is_by_height = matches!(column, Column::Bodies | Column::Receipts);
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
            match pruned {
                // Keep the body of a block at which a sealer set begins, because it may contain a recovery.
                Some(height)
                    if column == Column::Bodies
                        && (height == self.ledger.genesis().height() || self.ledger.sealers_begin_at(height)?) => {}
                Some(_) => batch.delete(column, key),
                None => {}
            }
        }
        Ok((batch, true))
    }
}
