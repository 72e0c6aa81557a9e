//! Reads a snapshot's chunks for peers and backups. They are reconstructed from the latest state and the history, so no
//! separate copy of the state is kept.

use std::sync::atomic::{AtomicBool, Ordering};

use althing_types::Bytes;
use althing_types::{B256, Part};

use crate::error::StorageResultExt;
use crate::state::{chunk_entries, each_chunk, obsolete, read_chunk};
use crate::storage::{Column, Entry, Storage, StorageError};
use crate::store::copy_history;
use crate::{Ledger, LedgerError};

/// The hash and first key of each chunk of a snapshot, which allow any chunk to be read on demand. It takes about 100
/// bytes per 64 KiB chunk.
#[derive(Debug)]
pub struct SnapshotIndex {
    height: u64,
    hashes: Vec<B256>,
    /// The first state key in each chunk. The key is empty for an empty chunk.
    first_keys: Vec<Box<[u8]>>,
}

impl SnapshotIndex {
    /// Returns the hashes of the snapshot's chunks, in order.
    pub fn hashes(&self) -> &[B256] {
        &self.hashes
    }
}

impl Ledger {
    /// Scans the whole state of the snapshot at `height` to build its chunk index. Returns `None` if cancelled.
    ///
    /// # Errors
    ///
    /// Fails if the state is pruned, or does not match the snapshot commitment on the chain.
    pub fn index_snapshot(&self, height: u64, cancelled: &AtomicBool) -> Result<Option<SnapshotIndex>, LedgerError> {
        let inner = &self.inner;
        let mut hashes = Vec::new();
        let mut first_keys = Vec::new();
        inner.require(Part::State, height)?;
        each_chunk(&*inner.storage, &*inner.storage, height, cancelled, &mut |chunk| {
            hashes.push((inner.hash)(chunk));
            first_keys.push(chunk_entries(chunk).next().unwrap_or_default().0.into());
        })?;
        if cancelled.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let commitment = self.commitment_to(height)?;
        let joined: Vec<u8> = hashes.iter().flat_map(|hash| hash.0).collect();
        if commitment.is_none_or(|commitment| commitment.state != (inner.hash)(&joined)) {
            return Err(self.changed(height));
        }
        Ok(Some(SnapshotIndex {
            height,
            hashes,
            first_keys,
        }))
    }

    /// Passes each chunk of the state after block `height` to `visit`, until that returns false. The chunks are not
    /// verified against the snapshot's hash on the chain.
    ///
    /// The old state is reconstructed from the history of replaced values, which is sorted by key and so must be read
    /// in full. For an external database that is not being written, pass a `scratch` storage to avoid this: only the
    /// changes of later blocks are then read and sorted there.
    pub fn visit_chunks(
        &self,
        height: u64,
        scratch: Option<&dyn Storage>,
        visit: &mut dyn FnMut(&[u8]) -> bool,
    ) -> Result<(), LedgerError> {
        let history = match scratch {
            Some(scratch) if copy_history(self.storage(), height, scratch).during("read the changes of blocks")? => {
                scratch
            }
            _ => self.storage(),
        };
        let cancelled = AtomicBool::new(false);
        each_chunk(self.storage(), history, height, &cancelled, &mut |chunk| {
            if !cancelled.load(Ordering::Relaxed) && !visit(chunk) {
                cancelled.store(true, Ordering::Relaxed);
            }
        })
    }

    /// Returns the contract code or table row with this hash, or `None` if the ledger lacks it.
    pub fn value(&self, hash: &B256) -> Result<Option<Bytes>, LedgerError> {
        let stored = self.storage().get(Column::Code, hash.as_slice());
        Ok(stored.during("read code")?.map(Bytes::from))
    }

    /// Returns the contract code and table rows of the state after block `height` and of later states, each with its hash.
    pub fn values_from(&self, height: u64) -> impl Iterator<Item = Result<(B256, Bytes), LedgerError>> {
        let if_used = move |entry: Result<Entry, StorageError>| {
            let (key, value) = entry.during("read code")?;
            let hash = B256::try_from(&key[..]).map_err(|error| LedgerError::corrupt("key of some code", error))?;
            let is_unused = obsolete::is_unused_from(self.storage(), &hash, height)?;
            Ok((!is_unused).then(|| (hash, value.into())))
        };
        let entries = self.storage().iterate(Column::Code, &[]);
        entries.map(if_used).filter_map(Result::transpose)
    }

    /// Returns chunk `number` of a snapshot, or `None` if there is no such chunk. Fails if its hash differs from the
    /// index, because a peer would blame this node for a wrong chunk.
    pub fn snapshot_chunk(&self, index: &SnapshotIndex, number: usize) -> Result<Option<Vec<u8>>, LedgerError> {
        let Some((first, hash)) = index.first_keys.get(number).zip(index.hashes.get(number)) else {
            return Ok(None);
        };
        if first.is_empty() {
            return Ok(Some(Vec::new()));
        }
        let end = index.first_keys.get(number + 1).filter(|end| end.len() == first.len());
        let chunk = read_chunk(&*self.inner.storage, index.height, first, end.map(|end| &end[..]))?;
        if (self.inner.hash)(&chunk) != *hash {
            return Err(self.changed(index.height));
        }
        Ok(Some(chunk))
    }

    fn changed(&self, height: u64) -> LedgerError {
        let why = "this disk lacks the history of that state, or holds values that do not match the snapshot hash recorded in the chain";
        let corrupt = || LedgerError::corrupt(format!("state of block {height}"), why);
        self.inner.require(Part::State, height).err().unwrap_or_else(corrupt)
    }
}
