//! The local disk of a group that uses an external database, and the record (`Binding`) in which the disk keeps track
//! of that database.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use alloy_rlp::{RlpDecodable, RlpEncodable};
use parking_lot::Mutex;

use super::reader::record;
use crate::OpenError;
use crate::storage::{Batch, Batches, Column, Storage, StorageError};

const KEY: &[u8] = b"own/tie";

/// A local disk's persistent record of its relationship to an external database. The default describes a disk that has
/// never used one.
#[derive(Clone, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(super) struct Binding {
    /// Whether the external database holds the ledger and the consensus vote log, so that this disk is only a copy.
    pub(super) is_bound: bool,
    /// Whether the local copy is still being built from the external database. Its rows are not valid until then.
    pub(super) is_copying: bool,
    pub(super) is_fenced: bool,
    /// Whether the external database was found to have lost writes, and its outdated consensus vote log has yet to be
    /// discarded.
    pub(super) has_lost_votes: bool,
    /// The fencing epoch with which this disk's node last took exclusive write access to the external database. `claim`
    /// is the random number that identifies that acquisition.
    pub(super) epoch: u64,
    pub(super) claim: u64,
    /// The random identifier of an unconfirmed attempt to take exclusive write access to the external database, or 0 if
    /// there is none. It is stored beforehand, so that the node recognises its own attempt after a crash.
    pub(super) next_claim: u64,
    /// A sequence number that writes of consensus votes have reached since the node last took write access to the
    /// external database. A lower number in the database shows that it has lost votes.
    pub(super) sequence: u64,
    /// The value of `[storage] restored` when this disk's node last took write access to the external database. An
    /// administrator raises that setting after restoring the database from a backup.
    pub(super) restored: u64,
    /// The height from which the disk has every row. Missing rows of older blocks are read from the external database.
    pub(super) floor: u64,
    /// The height at which the removal of old blocks from the local copy of the external database continues.
    pub(super) oldest: u64,
    /// Whether the disk holds a ledger that must be uploaded to replace the one in the external database.
    pub(super) needs_upload: bool,
}

/// The local storage of a group that uses an external database, with its cached record of its relationship to that
/// database (`Binding`).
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

    /// Returns the height from which the disk has every row. It is raised before rows are dropped, so a reader must
    /// check it after its read.
    pub(super) fn floor(&self) -> u64 {
        self.floor.load(Ordering::SeqCst)
    }

    pub(super) fn remember(&self, change: impl FnOnce(&mut Binding)) -> Result<(), StorageError> {
        self.write(Batch::default(), change)
    }

    /// Applies `change` to the disk's record of its external database (`Binding`), and writes the record atomically
    /// with `batch`.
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

    /// Deletes the rows of `column` whose keys satisfy `is_obsolete`. The disk's record of its external database
    /// (`Binding`) is always kept.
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

/// Fails if `local` is the copy of an external database. A group without that database must not run on it, because a
/// copy lacks the consensus vote log and old blocks.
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

/// Transfers ownership of an external database from the ledger `old` to its replacement `new`, which was built from a
/// snapshot and is uploaded when the group next opens. Does nothing if `old` uses no external database, or `new` has
/// moved out of it.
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
    /// Writes this record of the disk's external database to a storage that no [`Disk`] has open.
    pub(super) fn write(&self, storage: &dyn Storage) -> Result<(), StorageError> {
        let mut batch = Batch::default();
        batch.put(Column::Meta, KEY, alloy_rlp::encode(self));
        storage.write(batch)
    }
}
