//! An in-memory storage for tests and the simulator, with the same ordering and atomicity as one on disk.

use std::collections::BTreeMap;

use parking_lot::RwLock;

use super::column_family::Column;
use super::interface::{Batch, Entries, Entry, Storage, StorageError};

/// A column and a key within it, which together identify a row.
type ColumnKey = (Column, Vec<u8>);

/// In-memory columns. The data is lost on drop.
#[derive(Debug, Default)]
pub struct InMemory {
    entries: RwLock<BTreeMap<ColumnKey, Vec<u8>>>,
}

impl InMemory {
    /// Creates an empty storage.
    pub fn new() -> Self {
        Self::default()
    }
}

impl Storage for InMemory {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(self.entries.read().get(&(column, key.to_vec())).cloned())
    }

    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        let copy: Vec<Entry> = self
            .entries
            .read()
            .range((column, from.to_vec())..)
            .take_while(|((of, _), _)| *of == column)
            .map(|((_, key), value)| (key.clone().into_boxed_slice(), value.clone().into_boxed_slice()))
            .collect();
        Box::new(copy.into_iter().map(Ok))
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        let entries = self.entries.read();
        let first = entries.range((column, from.to_vec())..).next();
        Ok(first
            .filter(|((of, key), _)| *of == column && key.starts_with(prefix))
            .map(|((_, key), value)| (key.clone().into_boxed_slice(), value.clone().into_boxed_slice())))
    }

    fn write(&self, batch: Batch) -> Result<(), StorageError> {
        let mut entries = self.entries.write();
        for operation in batch.operations {
            match operation.value {
                Some(value) => entries.insert((operation.column, operation.key), value),
                None => entries.remove(&(operation.column, operation.key)),
            };
        }
        Ok(())
    }
}
