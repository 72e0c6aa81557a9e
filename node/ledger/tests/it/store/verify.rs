//! The check of a store across hashes of the whole state, moves and new blocks. `e2e/tests/local/store_verify.rs` has real certificates.

use std::sync::Arc;

use althing_ledger::Ledger;
use althing_ledger::storage::{Batch, Column, Entries, Entry, InMemory, Storage, StorageError};
use althing_ledger::store::{Comparison, StoreReader, Verdict};
use althing_types::B256;
use althing_types::genesis::{GenesisSnapshot, SOURCE_BLOCKS, StateKind};

use super::machine::{Machine, Process, Setting, reference};
use super::support::suite;

fn verify_over(machine: &Machine, store: Arc<dyn Storage>) -> Verdict {
    let stored = Ledger::open_reader(store, &machine.genesis, machine.node, suite()).unwrap();
    let last = stored.head().height;
    let comparison = Arc::new(Comparison::new(stored, Arc::new(InMemory::new()), 0).unwrap());
    let built = machine.build(comparison.clone(), last).unwrap();
    comparison.finish(&built, &|_| {}).unwrap()
}

fn verify(machine: &Machine) -> Verdict {
    verify_over(machine, Arc::new(StoreReader::new(machine.store.clone())))
}

#[test]
fn store_is_intact_also_after_a_move() {
    for state in [StateKind::Storage, StateKind::Mpt] {
        let born = Machine::new(&Arc::default(), state).at(Setting::Store, 50);
        let moved = reference(state, 30).at(Setting::Store, 50);
        for machine in [born, moved] {
            let verdict = verify(&machine);
            assert_eq!(verdict.findings, [], "{state:?}");
            assert_eq!((verdict.height, verdict.is_partial), (50, false));
        }
    }
}

#[test]
fn store_of_a_ledger_that_continues_another_chain_is_intact() {
    let mut machine = Machine::new(&Arc::default(), StateKind::Storage);
    machine.genesis.snapshot = Some(GenesisSnapshot {
        hash: B256::repeat_byte(1),
        source_block: Some(*SOURCE_BLOCKS.end()),
        source_block_hash: Some(B256::repeat_byte(2)),
        source_stopped: false,
    });
    let last = machine.genesis.height() + 50;
    let verdict = verify(&machine.at(Setting::Store, last));
    assert_eq!((verdict.findings, verdict.height), (vec![], last));
}

#[test]
fn each_changed_missing_or_added_row_of_state_and_indexes_is_named() {
    let machine = Machine::stored(4);
    let intact = machine.store_rows();
    let is_derived = |(column, key): &(Column, Vec<u8>)| match column {
        Column::Accounts | Column::Slots | Column::History | Column::Code | Column::Transactions => true,
        Column::Meta => key.starts_with(b"logs/") && key.len() > 8,
        _ => false,
    };
    for (row, value) in intact.iter().filter(|(row, _)| is_derived(row)) {
        let mut other = row.clone();
        other.1[3] ^= 0x55;
        for (row, wrong, why) in [
            (
                row,
                Some([&value[..], &[1]].concat()),
                "it differs from what the chain has written",
            ),
            (row, None, "it is missing"),
            (&other, Some(value.clone()), "no block has written it"),
        ] {
            let mut rows = intact.clone();
            rows.remove(row);
            rows.extend(wrong.map(|value| (row.clone(), value)));
            machine.store.contents.lock().rows = rows;
            let findings = verify(&machine).findings.into_iter();
            let found: Vec<_> = findings.map(|it| ((it.column, it.key), it.why)).collect();
            assert_eq!(found, [(row.clone(), why)]);
        }
    }
}

#[test]
fn row_that_names_a_future_block_is_one_finding() {
    let machine = Machine::stored(4);
    let mut rows = machine.store_rows();
    let (row, height) = rows.iter_mut().find(|(row, _)| row.0 == Column::BlockHashes).unwrap();
    height[0] = 1;
    let expected = [(row.1.clone(), "it differs from what the chain has written")];
    machine.store.contents.lock().rows = rows;
    let findings = verify(&machine).findings.into_iter();
    assert_eq!(findings.map(|it| (it.key, it.why)).collect::<Vec<_>>(), expected);
}

/// Commits a block after every fiftieth row of a scan, so also between its pages.
struct Busy(StoreReader, Process);

impl std::fmt::Debug for Busy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

impl Storage for Busy {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.0.get(column, key)
    }

    fn iterate<'a>(&'a self, column: Column, from: &[u8]) -> Entries<'a> {
        Box::new(self.0.iterate(column, from).enumerate().map(|(number, row)| {
            if number % 50 == 0 {
                self.1.commit().unwrap();
            }
            row
        }))
    }

    fn seek(&self, column: Column, from: &[u8], prefix: &[u8]) -> Result<Option<Entry>, StorageError> {
        self.0.seek(column, from, prefix)
    }

    fn write(&self, batch: Batch) -> Result<(), StorageError> {
        self.0.write(batch)
    }
}

#[test]
fn blocks_during_the_check_cause_no_finding() {
    let machine = Machine::stored(150);
    let busy = Arc::new(Busy(StoreReader::new(machine.store.clone()), machine.start().unwrap()));
    let verdict = verify_over(&machine, busy.clone());
    assert_eq!((verdict.height, verdict.findings), (150, Vec::new()));
    assert!(busy.1.height() > 175);
}

#[test]
fn scan_of_the_state_shows_no_block_that_is_committed_between_its_pages() {
    for column in [Column::Accounts, Column::Slots] {
        let machine = Machine::stored(100);
        let process = machine.start().unwrap();
        let reader = StoreReader::new(machine.store);
        let before: Vec<_> = reader.iterate(column, &[]).collect();
        let rows = reader.iterate(column, &[]).take(before.len() + 1);
        let during: Vec<_> = rows.inspect(|_| process.advance(200).unwrap()).collect();
        assert_eq!(during, before);
    }
}
