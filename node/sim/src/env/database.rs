//! A simulated database server that holds one node's store.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_ledger::storage::{Batch, Column, Entry, InMemory, Lane, Owner, Server, Storage, Store, StoreError};
use althing_ledger::store::Meter;
use althing_replica::Connector;
use parking_lot::Mutex;

use super::disk::{Disk, copy_rows};

/// The contents of a store.
#[derive(Debug, Default)]
pub(crate) struct Database {
    rows: InMemory,
    owners: Mutex<BTreeMap<Lane, Owner>>,
}

impl Database {
    /// Returns another database with the same contents.
    pub(crate) fn copy(&self) -> Self {
        Self {
            rows: copy_rows(&self.rows),
            owners: Mutex::new(self.owners.lock().clone()),
        }
    }
}

/// A process's connection. The machine can lose power just before or after each write, as with those to its disk.
#[derive(Clone, Debug)]
pub(crate) struct Connection {
    pub(crate) database: Arc<Database>,
    pub(crate) machine: Disk,
}

fn unavailable(error: impl ToString) -> StoreError {
    StoreError::Unavailable(error.to_string())
}

impl Connector for Connection {
    fn connect(&self) -> Result<Arc<dyn Store>, StoreError> {
        Ok(Arc::new(self.clone()))
    }
}

impl Meter for Connection {
    fn wrote(&self, _: Lane, _: f64) {}

    fn failed(&self) {}
}

impl Store for Connection {
    fn address(&self) -> String {
        "database".to_owned()
    }

    fn check(&self) -> Result<Server, StoreError> {
        Ok(Server { id: self.address() })
    }

    fn create(&self) -> Result<(), StoreError> {
        Ok(())
    }

    fn owner(&self, lane: Lane) -> Result<Option<Owner>, StoreError> {
        Ok(self.database.owners.lock().get(&lane).cloned())
    }

    fn write(&self, lane: Lane, from: Option<&Owner>, to: &Owner, batch: &Batch) -> Result<(), StoreError> {
        let mut owners = self.database.owners.lock();
        if owners.get(&lane) != from {
            return Err(StoreError::OwnerChanged);
        }
        let written = self.machine.write(|_| {
            owners.insert(lane, to.clone());
            self.database.rows.write(batch.clone()).map_err(std::io::Error::other)
        });
        written.map_err(unavailable)
    }

    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.database.rows.get(column, key).map_err(unavailable)
    }

    fn scan(&self, column: Column, from: &[u8], prefix: &[u8], limit: usize) -> Result<Vec<Entry>, StoreError> {
        let seek = |from: &[u8]| self.database.rows.seek(column, from, prefix).ok().flatten();
        let entries = std::iter::successors(seek(from.max(prefix)), |(key, _)| seek(&[key, &[0][..]].concat()));
        Ok(entries.take(limit).collect())
    }
}
