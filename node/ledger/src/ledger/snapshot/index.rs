//! Reads the chunks of a snapshot from the latest values and the history. No copy of the state is kept for it.

use std::sync::atomic::{AtomicBool, Ordering};

use althing_types::{B256, Part};

use crate::state::{chunk_entries, each_chunk, read_chunk};
use crate::{Ledger, LedgerError};

/// The hash and the first key of each chunk of one snapshot: about 100 bytes for every 64 KiB.
#[derive(Debug)]
pub struct SnapshotIndex {
    height: u64,
    hashes: Vec<B256>,
    /// No bytes for an empty chunk.
    first_keys: Vec<Box<[u8]>>,
}

impl SnapshotIndex {
    pub fn hashes(&self) -> &[B256] {
        &self.hashes
    }
}

impl Ledger {
    /// Walks the whole state of a marked snapshot, and compares it with the mark. None if it was cancelled.
    pub fn index_snapshot(&self, height: u64, cancelled: &AtomicBool) -> Result<Option<SnapshotIndex>, LedgerError> {
        let (inner, mut hashes, mut first_keys) = (&self.inner, Vec::new(), Vec::new());
        inner.require(Part::State, height)?;
        each_chunk(&*inner.storage, height, cancelled, &mut |chunk| {
            hashes.push((inner.hash)(chunk));
            first_keys.push(chunk_entries(chunk).next().unwrap_or_default().0.into());
        })?;
        if cancelled.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let marking = self.header(height.saturating_add(self.genesis().snapshots().delay()))?;
        let mark = marking.and_then(|marking| marking.section.snapshot);
        let joined: Vec<u8> = hashes.iter().flat_map(|hash| hash.0).collect();
        if mark.is_none_or(|mark| mark.state != (inner.hash)(&joined)) {
            return Err(self.changed(height));
        }
        Ok(Some(SnapshotIndex {
            height,
            hashes,
            first_keys,
        }))
    }

    /// One chunk; none beyond the last. It is hashed again, because a peer would blame this node for a wrong one.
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
        let why = "this disk lacks its history, or has other values than the chain has marked";
        let corrupt = || LedgerError::corrupt(format!("state of block {height}"), why);
        self.inner.require(Part::State, height).err().unwrap_or_else(corrupt)
    }
}
