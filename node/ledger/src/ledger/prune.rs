//! Drops old bodies, receipts and history (ADR 0094).
//!
//! ```text
//! prune_below: one small write raises the record ─▶ Sweep: deletes the rows below it, page by page ─▶ the engine returns their space
//! ```
//!
//! A sweep keeps nothing on disk. After a crash the next one finds the rows that are left.

use althing_types::Oldest;
use althing_types::snapshot::Snapshots;

use super::Ledger;
use crate::error::StorageResultExt;
use crate::storage::{Batch, Column};
use crate::store::height_of;
use crate::{LedgerError, keys};

/// The indexes come first, so that none points at a deleted row for long.
const COLUMNS: [Column; 5] = [
    Column::Transactions,
    Column::Meta,
    Column::Receipts,
    Column::Bodies,
    Column::History,
];
/// The size of one page. A block waits while its deletions are written.
const PAGE_ROWS: usize = 4_096;
const PAGE_BYTES: usize = 8 << 20;
/// Bytes whose files are rewritten at once. That cannot be interrupted, and needs as much free space.
const RECLAIM_BYTES: usize = 128 << 20;

/// One pass over the rows that [`Ledger::oldest`] no longer claimed when it began.
#[derive(Debug)]
pub struct Sweep {
    ledger: Ledger,
    oldest: Oldest,
    /// An index into [`COLUMNS`].
    column: usize,
    /// The key at which the next page begins.
    next: Vec<u8>,
    stretch: Stretch,
}

/// The keys that were read since space was last returned.
#[derive(Debug, Default)]
struct Stretch {
    from: Vec<u8>,
    bytes: usize,
    has_deleted: bool,
}

impl Ledger {
    /// The first block that comes with the newest marked snapshot. This node needs no earlier one, nor does the hash of its state.
    pub fn first_needed(&self) -> u64 {
        let newest = self.genesis().snapshots().newest(self.head().height);
        newest.map_or(1, Snapshots::first_block)
    }

    /// The first block that is not older than this time, or the head. Blocks whose header is missing count as older.
    pub fn first_since(&self, unix_ms: u64) -> Result<u64, LedgerError> {
        let mut low = self.oldest().header;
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

    /// Gives up the blocks below `height`, except those that are needed or held. A [`Sweep`] then deletes their rows. Not for a ledger in a store.
    pub fn prune_below(&self, height: u64) -> Result<Oldest, LedgerError> {
        let height = height.min(self.first_needed());
        self.inner.write_oldest(Batch::default(), |oldest, held| {
            let first = height.min(held);
            if first > 1 {
                oldest.body = oldest.body.max(first);
                oldest.receipt = oldest.receipt.max(first);
                // A trace of the first block begins with the state before it.
                oldest.state = oldest.state.max(first - 1);
            }
        })
    }

    /// No older blocks may be added to the ledger while it lasts.
    pub fn sweep(&self) -> Sweep {
        Sweep {
            ledger: self.clone(),
            oldest: self.oldest(),
            column: 0,
            next: Vec::new(),
            stretch: Stretch::default(),
        }
    }
}

impl Sweep {
    /// Does one bounded piece of work, and returns whether more is due.
    pub fn step(&mut self) -> Result<bool, LedgerError> {
        let Some(&column) = COLUMNS.get(self.column) else {
            return Ok(false);
        };
        let (batch, is_finished) = self.read_page(column)?;
        let storage = &self.ledger.inner.storage;
        if !batch.is_empty() {
            storage.write(batch).during("delete pruned rows")?;
            self.stretch.has_deleted = true;
        }
        if is_finished || self.stretch.bytes >= RECLAIM_BYTES {
            let stretch = std::mem::take(&mut self.stretch);
            if stretch.has_deleted {
                let reclaimed = storage.reclaim(column, &stretch.from, &self.next);
                reclaimed.during("return the space of pruned rows")?;
            }
            self.stretch.from.clone_from(&self.next);
        }
        if is_finished {
            (self.column, self.next, self.stretch) = (self.column + 1, Vec::new(), Stretch::default());
        }
        Ok(self.column < COLUMNS.len())
    }

    /// The deletions of the next page, and whether the column ends with it.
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
                // A recovery is in the block at which a sealer set begins.
                Some(height)
                    if column == Column::Bodies && (height == 0 || self.ledger.sealers_begin_at(height)?) => {}
                Some(_) => batch.delete(column, key),
                None => {}
            }
        }
        Ok((batch, true))
    }
}
