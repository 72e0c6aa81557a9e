//! The interface of a storage engine.

use std::path::Path;
use std::sync::Arc;

use super::column_family::Column;
use crate::files::FileSystem;

/// A key with its value.
pub type Entry = (Box<[u8]>, Box<[u8]>);
/// Entries of one column, ascending by key, as they were when the iterator was made.
pub type Entries<'a> = Box<dyn Iterator<Item = Result<Entry, StorageError>> + 'a>;

/// A failure of a storage engine. Unreadable data is always reported and never replaced by a default.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StorageError {
    /// The stored data is damaged, as shown for example by a wrong checksum or a missing file.
    #[error("the data is corrupt: {0}")]
    Corrupt(String),
    /// The disk has no room.
    #[error("the disk is full: {0}; free space, and the group resumes by itself")]
    Full(String),
    /// The folder cannot be written.
    #[error("the folder cannot be written: {0}; give the node's user the right to write there, then restart the node")]
    ReadOnly(String),
    /// Another process has locked the database folder.
    #[error("another process holds the folder: {0}; stop that process, because a node must not run twice")]
    Locked(String),
    /// The external database does not respond, or is full.
    #[error("{0}")]
    Unavailable(String),
    /// The external database cannot be used because of its credentials, settings or contents.
    #[error("{0}")]
    Refused(String),
    /// Another process has taken over the external database, so this one may no longer write to it.
    #[error("{0}")]
    Fenced(String),
    /// The data is intact, but does not match this node's encryption key or setting.
    #[error("{0}")]
    Key(String),
    /// Anything else the engine reports.
    #[error("the storage engine failed: {0}")]
    Engine(String),
}

/// Opens the storages of all groups of a process, and owns the memory that they share.
pub trait Engine: Send + Sync + std::fmt::Debug {
    /// Opens the database in an existing folder, and creates it there if necessary.
    fn open(&self, folder: &Path) -> Result<Arc<dyn Storage>, StorageError>;

    /// Returns the size in bytes of the read cache that all storages of this engine share.
    fn cache_bytes(&self) -> usize;

    /// Enlarges the shared read cache to at least `bytes`. It never shrinks, because another group may need the current
    /// size.
    fn grow_cache(&self, bytes: usize);

    /// Returns the file system that holds the engine's folders.
    fn files(&self) -> Arc<dyn FileSystem>;
}

/// An ordered key-value database that holds one group's data. `tests/it/engines.rs` checks every implementation.
pub trait Storage: Send + Sync + std::fmt::Debug {
    /// Returns the value of `key`, or `None` if there is no such row.
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError>;

    /// Returns the value of `key` without using the network. Unlike [`Storage::get`], it does not find old rows that
    /// only an external database still has.
    fn get_local(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.get(column, key)
    }

    /// Iterates in key order over the entries at or after `from`. The iterator does not see later writes.
    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a>;

    /// Returns the first entry at or after `from` whose key starts with `prefix`.
    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError>;

    /// Writes a batch atomically; returns when it is durable.
    fn write(&self, batch: Batch) -> Result<(), StorageError>;

    /// Frees the disk space of deleted rows with keys in `from..=to`. This may take a long time, but does not block
    /// other calls.
    fn reclaim(&self, _column: Column, _from: &[u8], _to: &[u8]) -> Result<(), StorageError> {
        Ok(())
    }
}

/// A list of writes that are applied atomically.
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
    /// Creates an empty batch with capacity for this many writes.
    pub fn with_capacity(writes: usize) -> Self {
        Self {
            operations: Vec::with_capacity(writes),
        }
    }

    /// Adds a write that sets `key` to `value`.
    pub fn put(&mut self, column: Column, key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) {
        self.operations.push(Operation {
            column,
            key: key.into(),
            value: Some(value.into()),
        });
    }

    /// Adds a write that deletes `key`.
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

    /// Removes the writes that `is_taken` accepts, and returns them as a batch of their own.
    pub(crate) fn extract(&mut self, is_taken: impl Fn(&Operation) -> bool) -> Self {
        Self {
            operations: self.operations.extract_if(.., |it| is_taken(it)).collect(),
        }
    }

    /// Adds all writes of another batch.
    pub(crate) fn append(&mut self, other: Self) {
        self.operations.extend(other.operations);
    }

    /// Returns the writes in the order in which they were added.
    pub fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// Returns the number of writes in the batch.
    pub fn len(&self) -> usize {
        self.operations.len()
    }

    /// Returns whether the batch has no writes.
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

    /// Writes the buffered operations, if there are any.
    pub(crate) fn flush(&mut self) -> Result<(), StorageError> {
        self.bytes = 0;
        if self.batch.is_empty() {
            Ok(())
        } else {
            (self.write)(std::mem::take(&mut self.batch))
        }
    }
}
