//! The conformance suite: `contract` holds for every [`Store`], and `faults` for every one with a server.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

pub(crate) mod contract;
pub(crate) mod faults;

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};

use althing_ledger::storage::{Batch, Column, Lane, Owner, Store, StoreError};
use althing_servers::{PASSWORD, Server};
use althing_types::NodeId;
use parking_lot::Mutex;
use tempfile::TempDir;

/// A test for each case of `contract`. `$open` gives a store that was never created, and something to keep until the end.
macro_rules! contract_tests {
    ($open:expr) => {
        $crate::suite::contract_tests!(
            $open;
            reads_find_nothing_before_the_first_write,
            a_write_needs_the_exact_owner_record,
            one_of_many_claims_wins,
            reads_equal_those_of_an_ordered_map,
            large_values_are_whole_and_end_a_page,
            a_large_batch_is_stored,
            calls_may_come_from_a_task
        );
    };
    ($open:expr; $($case:ident),+) => {$(
        #[test]
        fn $case() {
            let (store, _kept) = $open;
            $crate::suite::contract::$case(&store);
        }
    )+};
}

/// A test for each case of `faults`.
macro_rules! fault_tests {
    ($engine:expr) => {
        $crate::suite::fault_tests!(
            $engine;
            groups_share_a_database_and_nodes_do_not,
            a_corrected_password_needs_no_restart,
            an_absent_server_is_waited_for,
            a_kill_loses_no_write_that_returned,
            tls_verifies_both_sides
        );
    };
    ($engine:expr; $($case:ident),+) => {$(
        #[test]
        fn $case() {
            $crate::suite::faults::$case($engine);
        }
    )+};
}
pub(crate) use {contract_tests, fault_tests};

/// A new database, and the folder of its connection.
pub(crate) struct Database {
    pub(crate) server: Arc<Server>,
    pub(crate) name: String,
    pub(crate) folder: TempDir,
}

impl Database {
    pub(crate) fn new(server: impl Into<Arc<Server>>) -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let name = format!("node_{}", NEXT.fetch_add(1, Ordering::Relaxed));
        let server = server.into();
        let folder = TempDir::new().unwrap();
        server.connection(&name, folder.path()).unwrap();
        Self { server, name, folder }
    }

    /// In the server of other tests that run now. A static would never be dropped, so it holds no server itself.
    pub(crate) fn shared(slot: &Mutex<Weak<Server>>, start: impl FnOnce() -> anyhow::Result<Server>) -> Self {
        let mut slot = slot.lock();
        let server = slot.upgrade().unwrap_or_else(|| Arc::new(start().unwrap()));
        *slot = Arc::downgrade(&server);
        Self::new(server)
    }

    pub(crate) fn store_of(&self, node: u8, group: u32) -> Arc<dyn Store> {
        althing_store::connect(self.folder.path(), NodeId::new([node; 64]), group.try_into().unwrap()).unwrap()
    }

    /// Each call stands for another process of one node.
    pub(crate) fn store(&self) -> Arc<dyn Store> {
        self.store_of(1, 1)
    }

    pub(crate) fn opened(self) -> (Arc<dyn Store>, Self) {
        (self.store(), self)
    }

    pub(crate) fn created(&self) -> Arc<dyn Store> {
        let store = self.store();
        store.create().unwrap();
        store
    }

    pub(crate) fn edit_uri(&self, edit: impl FnOnce(String) -> String) {
        let uri = self.server.uri(&self.name).unwrap();
        std::fs::write(self.folder.path().join("uri"), edit(uri)).unwrap();
    }
}

pub(crate) fn owner(epoch: u64, sequence: u64, holder: &str) -> Owner {
    let holder = holder.to_owned();
    Owner {
        epoch,
        sequence,
        holder,
    }
}

pub(crate) fn put(column: Column, key: &[u8], value: &[u8]) -> Batch {
    let mut batch = Batch::default();
    batch.put(column, key, value);
    batch
}

/// Writes as the successor of the present owner record.
pub(crate) fn append(store: &Arc<dyn Store>, lane: Lane, batch: &Batch) -> Result<(), StoreError> {
    let from = store.owner(lane)?;
    let to = owner(1, from.as_ref().map_or(0, |from| from.sequence + 1), "appender");
    store.write(lane, from.as_ref(), &to, batch)
}

#[track_caller]
pub(crate) fn assert_refused<T: std::fmt::Debug>(result: Result<T, StoreError>, words: &str) {
    let is_expected = |text: &str| text.contains(words) && !text.contains(PASSWORD);
    assert!(
        matches!(&result, Err(StoreError::Refused(text)) if is_expected(text)),
        "{words}: {result:?}"
    );
}

#[track_caller]
pub(crate) fn assert_unavailable<T: std::fmt::Debug>(result: Result<T, StoreError>, words: &str) {
    let is_expected = |text: &str| text.contains(words) && !text.contains(PASSWORD);
    assert!(
        matches!(&result, Err(StoreError::Unavailable(text)) if is_expected(text)),
        "{words}: {result:?}"
    );
}
