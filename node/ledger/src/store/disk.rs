//! The local disk, and its memory of the store.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use alloy_rlp::{RlpDecodable, RlpEncodable};
use parking_lot::Mutex;

use super::reader::record;
use crate::OpenError;
use crate::storage::{Batch, Batches, Column, Storage, StorageError};

const KEY: &[u8] = b"own/tie";

/// How a disk is tied to a store. The default is a disk that has never had one.
#[derive(Clone, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(super) struct Binding {
    /// The vote log is in the store, and the disk is only a copy.
    pub(super) is_bound: bool,
    /// A takeover has not passed its checks, so the rows count for nothing.
    pub(super) is_copying: bool,
    pub(super) is_fenced: bool,
    /// An opening has found the store restored, and its vote log is not void yet.
    pub(super) has_lost_votes: bool,
    /// The last claim that is known to have succeeded: its epoch, and the random number in its holder.
    pub(super) epoch: u64,
    pub(super) claim: u64,
    /// The number of a claim whose outcome is unknown; 0 for none. It is written before the claim.
    pub(super) next_claim: u64,
    /// A sequence that the lane of votes has reached under `claim`.
    pub(super) sequence: u64,
    /// `[storage] restored` at the last claim.
    pub(super) restored: u64,
    /// The disk has every row of the heights from this one on.
    pub(super) floor: u64,
    /// The lowest height that may still have rows to drop.
    pub(super) oldest: u64,
    /// The disk has a whole ledger that is to replace the store's.
    pub(super) needs_upload: bool,
}

#[derive(Debug)]
pub(super) struct Disk {
    pub(super) storage: Arc<dyn Storage>,
    binding: Mutex<Binding>,
    floor: AtomicU64,
}

impl Disk {
    pub(super) fn open(storage: Arc<dyn Storage>) -> Result<Self, StorageError> {
        let binding: Binding = record(&*storage, KEY)?.unwrap_or_default();
        Ok(Self {
            storage,
            floor: binding.floor.into(),
            binding: binding.into(),
        })
    }

    pub(super) fn binding(&self) -> Binding {
        self.binding.lock().clone()
    }

    /// It rises before rows are dropped, so a reader asks for it after its read.
    pub(super) fn floor(&self) -> u64 {
        self.floor.load(Ordering::SeqCst)
    }

    pub(super) fn remember(&self, change: impl FnOnce(&mut Binding)) -> Result<(), StorageError> {
        self.write(Batch::default(), change)
    }

    /// Writes rows together with a change of the binding.
    pub(super) fn write(&self, mut batch: Batch, change: impl FnOnce(&mut Binding)) -> Result<(), StorageError> {
        let mut binding = self.binding.lock();
        let mut changed = binding.clone();
        change(&mut changed);
        if changed == *binding && batch.is_empty() {
            return Ok(());
        }
        batch.put(Column::Meta, KEY, alloy_rlp::encode(&changed));
        self.floor.fetch_max(changed.floor, Ordering::SeqCst);
        self.storage.write(batch)?;
        self.floor.store(changed.floor, Ordering::SeqCst);
        *binding = changed;
        Ok(())
    }

    /// Deletes the rows of a column whose keys `is_obsolete` accepts, but never the binding.
    pub(super) fn clear(&self, column: Column, is_obsolete: impl Fn(&[u8]) -> bool) -> Result<(), StorageError> {
        let mut batches = Batches::new(|batch| self.write(batch, |_| {}));
        for entry in self.storage.iterate(column, &[]) {
            let (key, _) = entry?;
            if is_obsolete(&key) {
                batches.add(column, &key, None)?;
            }
        }
        batches.flush()
    }
}

/// For a group without a store: a copy lacks the vote log, and old blocks too.
pub fn refuse_copy(local: &dyn Storage, folder: &Path) -> Result<(), OpenError> {
    let binding = record::<Binding>(local, KEY).map_err(|source| OpenError::Storage {
        folder: folder.into(),
        source,
    })?;
    if binding.is_some_and(|binding| binding.is_bound) {
        return Err(OpenError::Copy { folder: folder.into() });
    }
    Ok(())
}

/// Passes the claim of a store from a group's ledger to the one from a snapshot that replaces it. The next opening uploads the new ledger.
/// Nothing changes if the old one has no store, or the new one has left it.
pub fn inherit_claim(old: &dyn Storage, new: &dyn Storage) -> Result<(), StorageError> {
    match record::<Binding>(old, KEY)? {
        Some(binding) if binding.is_bound && record::<Binding>(new, KEY)?.is_none() => Binding {
            needs_upload: true,
            floor: 0,
            oldest: 0,
            ..binding
        }
        .write(new),
        _ => Ok(()),
    }
}

impl Binding {
    /// Writes the record to a storage that no [`Disk`] has open.
    pub(super) fn write(&self, storage: &dyn Storage) -> Result<(), StorageError> {
        let mut batch = Batch::default();
        batch.put(Column::Meta, KEY, alloy_rlp::encode(self));
        storage.write(batch)
    }
}
