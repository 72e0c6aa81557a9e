//! The one owner of the disk: ordered columns of bytes, read concurrently, written in atomic synced batches.
//!
//! Invariant: a batch is on disk as a whole when [`Storage::write`] returns, or not at all.

mod column_family;
mod encrypted;
mod in_memory;
mod interface;
mod rocks_db;
mod store;

pub use column_family::Column;
pub use in_memory::InMemory;
pub(crate) use interface::Batches;
pub use interface::{Batch, Engine, Entries, Entry, Operation, Storage, StorageError};
pub use rocks_db::RocksDb;
pub use store::{Lane, Owner, Server, Store, StoreError};

use std::path::Path;
use std::sync::Arc;

use althing_types::config::{GroupConfig, StorageEngine};

use crate::Cipher;
use crate::files::FileSystem;

/// The engines of a process. No other place turns a setting into an engine.
#[derive(Clone, Debug)]
pub struct Engines {
    local: Arc<dyn Engine>,
    cipher: Option<Cipher>,
}

impl Default for Engines {
    /// RocksDB without encryption.
    fn default() -> Self {
        Self::new(Arc::new(RocksDb::default()), None)
    }
}

impl Engines {
    /// Uses `local` for the node's disk, and encrypts all values if a cipher is given.
    pub const fn new(local: Arc<dyn Engine>, cipher: Option<Cipher>) -> Self {
        Self { local, cipher }
    }

    /// Engines whose storages encrypt their values.
    pub fn encrypted(cipher: Cipher) -> Self {
        Self::new(Arc::new(RocksDb::default()), Some(cipher))
    }

    /// The cipher for the node's other files that hold parts of a ledger. None if the node does not encrypt.
    pub const fn cipher(&self) -> Option<&Cipher> {
        self.cipher.as_ref()
    }

    /// The engine of the local disk, which with a store holds the copy. Also applies the group's `[storage]` settings to the engine.
    pub fn select(&self, config: &GroupConfig) -> &dyn Engine {
        match config.storage {
            StorageEngine::RocksDb | StorageEngine::PostgreSql | StorageEngine::MongoDb => {
                self.local.grow_cache((config.storage_cache_mb as usize) << 20);
                self
            }
        }
    }
}

impl Engine for Engines {
    fn open(&self, folder: &Path) -> Result<Arc<dyn Storage>, StorageError> {
        encrypted::through(self.cipher(), self.local.open(folder)?)
    }

    fn files(&self) -> Arc<dyn FileSystem> {
        self.local.files()
    }

    fn grow_cache(&self, bytes: usize) {
        self.local.grow_cache(bytes);
    }

    fn cache_bytes(&self) -> usize {
        self.local.cache_bytes()
    }
}
