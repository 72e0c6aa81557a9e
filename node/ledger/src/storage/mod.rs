//! The key-value layer below the ledger: ordered columns of bytes, which are read concurrently and written in atomic
//! batches.
//!
//! An `Engine` opens one `Storage` for each group. Nodes use RocksDB, optionally with encryption, and tests can use
//! `InMemory`. `Store` is the interface to an external database.
//!
//! Invariant: a batch is stored completely or not at all, and is durable when [`Storage::write`] succeeds.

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

/// The process's storage engine and its optional encryption. This is the only code that selects an engine from the
/// configuration.
#[derive(Clone, Debug)]
pub struct Engines {
    local: Arc<dyn Engine>,
    cipher: Option<Cipher>,
}

impl Default for Engines {
    /// Returns RocksDB without encryption.
    fn default() -> Self {
        Self::new(Arc::new(RocksDb::default()), None)
    }
}

impl Engines {
    /// Uses `local` for the node's disk, and encrypts all values if a cipher is given.
    pub const fn new(local: Arc<dyn Engine>, cipher: Option<Cipher>) -> Self {
        Self { local, cipher }
    }

    /// Returns the cipher, which also encrypts ledger data outside the database, such as the consensus vote log.
    /// Returns `None` if encryption is off.
    pub const fn cipher(&self) -> Option<&Cipher> {
        self.cipher.as_ref()
    }

    /// Applies a group's `[storage]` cache size, and returns the engine for the local disk. With an external database,
    /// this engine holds the local copy.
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
