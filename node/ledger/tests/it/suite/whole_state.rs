//! The hash of the whole state, which is computed beside the chain (ADR 0039).

use std::sync::{Arc, RwLock};
use std::time::{Duration, Instant};

use althing_ledger::storage::{Batch, Column, Entries, Entry, InMemory, Storage, StorageError};
use althing_ledger::{Ledger, OpenOptions};
use althing_types::genesis::StateKind;
use althing_types::{B256, ChangeSet, U256};

use super::support::{Content, account, address, assemble, commit, contract, genesis, genesis_changes, node, suite};

/// The state after block 200 is hashed into the root of block 240.
const INTERVAL: u64 = 200;

/// An engine whose walks over the accounts wait while `gate` is locked.
#[derive(Debug, Default)]
struct GatedStorage {
    stored: InMemory,
    gate: RwLock<()>,
}

impl Storage for GatedStorage {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.stored.get(column, key)
    }

    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        if column == Column::Accounts {
            assert_eq!(
                std::thread::current().name(),
                Some("state-hash"),
                "a block walks the state"
            );
            drop(self.gate.read());
        }
        self.stored.iterate(column, from)
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        self.stored.seek(column, from, prefix)
    }

    fn write(&self, batch: Batch) -> Result<(), StorageError> {
        self.stored.write(batch)
    }
}

fn open(storage: &Arc<GatedStorage>) -> Ledger {
    let options = OpenOptions::default();
    let mut genesis = genesis(StateKind::Storage);
    let changes = genesis_changes();
    genesis.snapshot_interval = INTERVAL;
    let opened = Ledger::open_storage(
        storage.clone(),
        "m".as_ref(),
        &genesis,
        &changes,
        node(1),
        suite(),
        options,
    );
    opened.unwrap().ledger
}

/// Commits blocks up to `last` and returns its state root. Each makes, changes and deletes accounts and slots; one slot changes in every block.
fn advance(ledger: &Ledger, last: u64) -> B256 {
    for number in ledger.head().height + 1..=last {
        let mut changes = ChangeSet::default();
        changes
            .accounts
            .insert(address(1000 + number), Some(account(1, number)));
        changes.accounts.insert(address(1000 + number / 2), None);
        changes
            .accounts
            .insert(address(5000 + number % 7), Some(account(number, 1)));
        for (slot, value) in [(7, number), (100 + number % 3, number % 2), (1000 + number, 1)] {
            changes
                .storage
                .insert((contract(), U256::from(slot)), U256::from(value));
        }
        commit(
            ledger,
            Content {
                changes,
                ..Content::default()
            },
        );
    }
    ledger.head().state_root()
}

/// A value that no block reads goes bad.
fn corrupt(storage: &GatedStorage) {
    let mut batch = Batch::default();
    let key = [contract().as_slice(), &U256::from(1).to_be_bytes::<32>()].concat();
    batch.put(Column::Slots, key, vec![43]);
    storage.write(batch).unwrap();
}

/// Computes the hash of block 200's state before block 201 exists.
fn root_with_early_walk() -> B256 {
    let ledger = open(&Arc::default());
    advance(&ledger, 200);
    let began = Instant::now();
    while ledger.state_hash_duration().is_zero() {
        assert!(began.elapsed() < Duration::from_secs(60), "the state is not hashed");
        std::thread::yield_now();
    }
    advance(&ledger, 240)
}

#[test]
fn blocks_go_on_and_the_hash_is_the_same_when_the_walk_is_late() {
    let storage = Arc::<GatedStorage>::default();
    let ledger = open(&storage);
    let closed = storage.gate.write().unwrap();
    advance(&ledger, 239);
    drop(closed);
    assert_eq!(advance(&ledger, 240), root_with_early_walk());
}

#[test]
fn hash_is_the_same_when_the_ledger_is_opened_again_in_between() {
    let expected = root_with_early_walk();
    for height in [200, 201, 239] {
        let storage = Arc::default();
        advance(&open(&storage), height);
        assert_eq!(advance(&open(&storage), 240), expected, "opened again at {height}");
    }
}

#[test]
fn roots_differ_from_the_due_block_on_when_cold_data_differ() {
    let spoiled = Arc::default();
    let one = open(&spoiled);
    let other = open(&Arc::default());
    corrupt(&spoiled);
    assert_eq!(advance(&one, 239), advance(&other, 239));
    assert_ne!(advance(&one, 240), advance(&other, 240));
}

#[test]
fn block_with_a_commitment_cannot_be_executed_before_its_parent_is_written() {
    let ledger = open(&Arc::default());
    let has_tip = [237, 238, 239].map(|height| {
        advance(&ledger, height);
        let prepared = ledger.tip().prepare(1, &ChangeSet::default()).unwrap();
        let next = assemble(&ledger, &ledger.head(), prepared, Content::default());
        ledger.tip_after(&next).unwrap().is_some()
    });
    assert_eq!(has_tip, [true, false, true]);
}
