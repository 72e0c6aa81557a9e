//! The local copy over a store in memory that fails on demand, and the ledger's own suite over such a copy.

mod crashes;
mod faults;
mod machine;
mod owners;
mod takeover;
mod verify;

#[path = "../suite/account_search.rs"]
mod account_search;
#[path = "../suite/blocks.rs"]
mod blocks;
#[path = "../suite/history.rs"]
mod history;
#[path = "../suite/log_search.rs"]
mod log_search;

/// The suite's ledgers keep two blocks on their disk.
mod support {
    use std::collections::BTreeMap;
    use std::path::{Path, PathBuf};
    use std::sync::{Arc, OnceLock};

    use althing_ledger::storage::{Batch, Column, Entries, Entry, Storage, StorageError};
    use althing_ledger::store::Maintenance;
    use althing_ledger::{Ledger, RocksDb};
    use althing_types::genesis::StateKind;
    use parking_lot::Mutex;

    use super::faults::MemoryStore;
    use super::machine::Machine;
    pub(super) use crate::suite::support::*;

    pub(super) const HAS_STORE: bool = true;

    static STORES: Mutex<BTreeMap<PathBuf, Arc<MemoryStore>>> = Mutex::new(BTreeMap::new());

    #[derive(Debug)]
    struct Pruned(Arc<dyn Storage>, OnceLock<Mutex<Maintenance>>);

    impl Storage for Pruned {
        fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
            self.0.get(column, key)
        }

        fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
            self.0.iterate(column, from)
        }

        fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
            self.0.seek(column, from, prefix)
        }

        fn write(&self, batch: Batch) -> Result<(), StorageError> {
            self.0.write(batch)?;
            self.1.get().map_or(Ok(()), |it| it.lock().work().map(drop))
        }
    }

    pub(super) fn open(folder: &Path, state: StateKind) -> Ledger {
        let mut machine = Machine::new(STORES.lock().entry(folder.into()).or_default(), state);
        machine.disk = Ledger::open_folder(folder, &RocksDb::default()).unwrap().into();
        machine.config.local_blocks = 2;
        let copy = machine.open_copy(&machine.monitor()).unwrap().unwrap();
        let storage = Arc::new(Pruned(copy.storage, OnceLock::new()));
        let ledger = machine.ledger_over(storage.clone()).unwrap();
        storage.1.get_or_init(|| copy.maintenance.of(&ledger).into());
        ledger
    }
}
