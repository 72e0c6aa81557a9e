//! The interface of a storage engine.

use std::path::Path;
use std::sync::Arc;

use super::column_family::Column;
use crate::files::FileSystem;

/// A key with its value.
pub type Entry = (Box<[u8]>, Box<[u8]>);
/// Entries of one column, ascending by key, as they were when the iterator was made.
pub type Entries<'a> = Box<dyn Iterator<Item = Result<Entry, StorageError>> + 'a>;

/// Why an engine failed. Data is never defaulted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StorageError {
    /// The engine found bytes that are not what it wrote (a checksum, a missing file).
    #[error("the data is corrupt: {0}")]
    Corrupt(String),
    /// The disk has no room.
    #[error("the disk is full: {0}; free space, and the group goes on by itself")]
    Full(String),
    /// The folder cannot be written.
    #[error("the folder cannot be written: {0}; give the node's user the right to write there, then restart the node")]
    ReadOnly(String),
    /// Another process holds the folder.
    #[error("another process holds the folder: {0}; stop it, an identity runs at most once")]
    Locked(String),
    /// The store does not answer, or is full.
    #[error("{0}")]
    Unavailable(String),
    /// The store's credentials, settings or contents are not accepted.
    #[error("{0}")]
    Refused(String),
    /// Another process has claimed the store.
    #[error("{0}")]
    Fenced(String),
    /// The data are not encrypted as this node encrypts. They are intact.
    #[error("{0}")]
    Key(String),
    /// Anything else the engine reports.
    #[error("the storage engine failed: {0}")]
    Engine(String),
}

/// Opens the storages of all groups of a process, and owns the memory that they share.
pub trait Engine: Send + Sync + std::fmt::Debug {
    /// Creates whatever is missing in an existing folder.
    fn open(&self, folder: &Path) -> Result<Arc<dyn Storage>, StorageError>;

    /// The size of the cache that its storages share.
    fn cache_bytes(&self) -> usize;

    /// Enlarges that cache to at least this size. It never shrinks, because another group may have asked for its size.
    fn grow_cache(&self, bytes: usize);

    /// The file system that holds its folders.
    fn files(&self) -> Arc<dyn FileSystem>;
}

/// The data of one group. `tests/it/engines.rs` checks every implementation.
pub trait Storage: Send + Sync + std::fmt::Debug {
    /// The value of a key.
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError>;

    /// As [`Storage::get`], but never over a network: a local copy does not find the rows beyond its horizon.
    fn get_local(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.get(column, key)
    }

    /// The entries from a key on, itself included; later writes do not show.
    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a>;

    /// The first entry at or after `from` whose key starts with `prefix`.
    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError>;

    /// Writes a batch atomically; returns when it is durable.
    fn write(&self, batch: Batch) -> Result<(), StorageError>;

    /// Returns the disk space of the rows that were deleted from `from` to `to`, both included. It may take long, and blocks no other call.
    fn reclaim(&self, _column: Column, _from: &[u8], _to: &[u8]) -> Result<(), StorageError> {
        Ok(())
    }
}

/// Writes that happen together or not at all.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    pub(super) operations: Vec<Operation>,
}

/// One write of a batch. A key without a value is deleted; of several writes to one key, the last counts.
#[derive(Clone, Debug)]
pub struct Operation {
    pub column: Column,
    pub key: Vec<u8>,
    pub value: Option<Vec<u8>>,
}

impl Batch {
    /// An empty batch with room for this many writes.
    pub fn with_capacity(writes: usize) -> Self {
        Self {
            operations: Vec::with_capacity(writes),
        }
    }

    /// Sets a key.
    pub fn put(&mut self, column: Column, key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) {
        self.operations.push(Operation {
            column,
            key: key.into(),
            value: Some(value.into()),
        });
    }

    /// Removes a key.
    pub fn delete(&mut self, column: Column, key: impl Into<Vec<u8>>) {
        self.operations.push(Operation {
            column,
            key: key.into(),
            value: None,
        });
    }

    /// Keeps only the writes that `keep` accepts.
    pub(crate) fn retain(&mut self, keep: impl FnMut(&Operation) -> bool) {
        self.operations.retain(keep);
    }

    /// Its writes, in order.
    pub fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// How many writes it holds.
    pub fn len(&self) -> usize {
        self.operations.len()
    }

    /// Whether it holds none.
    pub fn is_empty(&self) -> bool {
        self.operations.is_empty()
    }
}

/// Divides any number of writes into batches that every engine accepts. They are not atomic as a whole.
pub(crate) struct Batches<W> {
    write: W,
    batch: Batch,
    bytes: usize,
}

impl<W: FnMut(Batch) -> Result<(), StorageError>> Batches<W> {
    const ROWS: usize = 10_000;
    const BYTES: usize = 4 << 20;

    pub(crate) fn new(write: W) -> Self {
        Self {
            write,
            batch: Batch::default(),
            bytes: 0,
        }
    }

    /// Sets a key, or deletes it if there is no value.
    pub(crate) fn add(&mut self, column: Column, key: &[u8], value: Option<&[u8]>) -> Result<(), StorageError> {
        self.bytes += value.map_or(0, <[u8]>::len);
        self.batch.operations.push(Operation {
            column,
            key: key.to_vec(),
            value: value.map(<[u8]>::to_vec),
        });
        if self.batch.len() < Self::ROWS && self.bytes < Self::BYTES {
            Ok(())
        } else {
            self.flush()
        }
    }

    /// Writes what is left.
    pub(crate) fn flush(&mut self) -> Result<(), StorageError> {
        self.bytes = 0;
        if self.batch.is_empty() {
            Ok(())
        } else {
            (self.write)(std::mem::take(&mut self.batch))
        }
    }
}
