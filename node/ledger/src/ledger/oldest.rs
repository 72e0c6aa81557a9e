//! Records the heights from which the ledger has all headers, bodies, receipts and states.
//!
//! Invariant: every row at or above the recorded heights exists. The heights are raised before rows are deleted, and
//! lowered after rows are written. A reader that misses a row therefore checks them afterwards, to distinguish pruning
//! from corruption. Older rows may still exist and can be read normally.

use althing_types::{Oldest, Part};

use super::{Inner, Ledger};
use crate::error::StorageResultExt;
use crate::storage::{Batch, Column, Storage};
use crate::{LedgerError, keys, records};

/// Reads the heights below which a storage lacks data. They are all 0 if none are recorded, which means that the
/// history is complete.
pub fn read_oldest(storage: &dyn Storage) -> Result<Oldest, LedgerError> {
    let stored = storage.get(Column::Meta, keys::OLDEST);
    let stored = stored.during("read the oldest heights")?;
    let decoded = stored.map(|bytes| records::decode(|| "record of the oldest heights".into(), &bytes));
    Ok(decoded.transpose()?.unwrap_or_default())
}

/// Adds a write of the oldest available heights to `batch`. Use it only for a storage that no `Ledger` has open,
/// because a ledger caches these heights.
pub fn put_oldest(batch: &mut Batch, oldest: Oldest) {
    batch.put(Column::Meta, keys::OLDEST, alloy_rlp::encode(oldest));
}

impl Ledger {
    /// Returns the heights from which this ledger has all headers, bodies, receipts and states.
    pub fn oldest(&self) -> Oldest {
        self.inner.oldest()
    }

    /// Returns the height of the oldest block above the genesis block from which this ledger has `part`.
    pub fn oldest_sealed(&self, part: Part) -> u64 {
        self.oldest().of(part).max(self.genesis().first_sealed())
    }
}

impl Inner {
    pub(crate) fn oldest(&self) -> Oldest {
        *self.oldest.read()
    }

    /// Returns the value that [`Oldest`] records for block data that begins at `first`.
    pub(super) const fn recorded_oldest(&self, first: u64) -> u64 {
        if first > self.genesis.first_sealed() { first } else { 1 }
    }

    pub(super) fn load_oldest(&self) -> Result<(), LedgerError> {
        *self.oldest.write() = read_oldest(&*self.storage)?;
        Ok(())
    }

    /// Updates the oldest available heights with `change`, writes them atomically with `batch`, and returns them.
    pub(crate) fn write_oldest(
        &self,
        mut batch: Batch,
        change: impl FnOnce(&mut Oldest),
    ) -> Result<Oldest, LedgerError> {
        let _changing = self.changing_oldest.lock();
        let mut oldest = self.oldest();
        change(&mut oldest);
        if oldest != self.oldest() || !batch.is_empty() {
            put_oldest(&mut batch, oldest);
            self.storage.write(batch).during("write the oldest heights")?;
            *self.oldest.write() = oldest;
        }
        Ok(oldest)
    }

    /// Fails with `Pruned` if `height` is below the oldest height for which the ledger has this kind of data.
    pub(crate) fn require(&self, part: Part, height: u64) -> Result<(), LedgerError> {
        match self.oldest().of(part).max(self.genesis.height()) {
            oldest if height < oldest => Err(LedgerError::Pruned { part, height, oldest }),
            _ => Ok(()),
        }
    }

    /// Returns the error for a missing row of a committed block: `Pruned` if the block is old enough, and otherwise
    /// `Corrupt`.
    pub(crate) fn missing(&self, part: Part, height: u64, row: &str) -> LedgerError {
        let corrupt = || LedgerError::corrupt(format!("{row} of block {height}"), "it is missing");
        self.require(part, height).err().unwrap_or_else(corrupt)
    }
}
