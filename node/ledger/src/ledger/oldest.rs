//! The record of the oldest rows that a ledger has, and the holds that keep pruning from them.
//!
//! Invariant: the record never claims a row that is missing. It rises before rows are deleted and falls after rows are written, so a reader
//! that misses a row asks for it afterwards. Rows below it may exist, and are then read as any other.

use std::sync::{Arc, Weak};

use althing_types::{Oldest, Part};

use super::{Inner, Ledger};
use crate::error::StorageResultExt;
use crate::storage::{Batch, Column, Storage};
use crate::{LedgerError, keys, records};

/// While it or a clone lives, pruning spares the blocks from its height on, and the state before them.
#[derive(Clone, Debug)]
pub struct Hold(Arc<u64>);

impl Hold {
    pub fn height(&self) -> u64 {
        *self.0
    }
}

/// The record of a storage; a ledger without one is whole.
pub fn read_oldest(storage: &dyn Storage) -> Result<Oldest, LedgerError> {
    let stored = storage.get(Column::Meta, keys::OLDEST);
    let stored = stored.during("read the oldest heights")?;
    let decoded = stored.map(|bytes| records::decode(|| "record of the oldest heights".into(), &bytes));
    Ok(decoded.transpose()?.unwrap_or_default())
}

/// Adds the record to a batch, for a storage that no ledger has open.
pub fn put_oldest(batch: &mut Batch, oldest: Oldest) {
    batch.put(Column::Meta, keys::OLDEST, alloy_rlp::encode(oldest));
}

impl Ledger {
    /// The heights from which this ledger has everything.
    pub fn oldest(&self) -> Oldest {
        self.inner.oldest()
    }

    /// Brings back nothing: compare [`Ledger::oldest`] afterwards with what is needed.
    pub fn hold(&self, height: u64) -> Hold {
        let hold = Arc::new(height);
        let mut holds = self.inner.holds.lock();
        holds.retain(|other| other.strong_count() > 0);
        holds.push(Arc::downgrade(&hold));
        Hold(hold)
    }
}

impl Inner {
    pub(crate) fn oldest(&self) -> Oldest {
        *self.oldest.read()
    }

    pub(super) fn load_oldest(&self) -> Result<(), LedgerError> {
        *self.oldest.write() = read_oldest(&*self.storage)?;
        Ok(())
    }

    /// Writes rows together with a change of the record. `change` also gets the lowest hold, or `u64::MAX`.
    pub(crate) fn write_oldest(
        &self,
        mut batch: Batch,
        change: impl FnOnce(&mut Oldest, u64),
    ) -> Result<Oldest, LedgerError> {
        let holds = self.holds.lock();
        let held = holds.iter().filter_map(Weak::upgrade).map(|height| *height).min();
        let mut oldest = self.oldest();
        change(&mut oldest, held.unwrap_or(u64::MAX));
        if oldest != self.oldest() || !batch.is_empty() {
            put_oldest(&mut batch, oldest);
            self.storage.write(batch).during("write the oldest heights")?;
            *self.oldest.write() = oldest;
        }
        Ok(oldest)
    }

    /// Fails if rows of this height may be missing.
    pub(crate) fn require(&self, part: Part, height: u64) -> Result<(), LedgerError> {
        match self.oldest().of(part) {
            oldest if height < oldest => Err(LedgerError::Pruned { part, height, oldest }),
            _ => Ok(()),
        }
    }

    /// The error for a row of a committed block that was not found.
    pub(crate) fn missing(&self, part: Part, height: u64, row: &str) -> LedgerError {
        let corrupt = || LedgerError::corrupt(format!("{row} of block {height}"), "it is missing");
        self.require(part, height).err().unwrap_or_else(corrupt)
    }
}
