//! The check of a store across hashes of the whole state, moves and new blocks. `e2e/tests/local/store_verify.rs` has real certificates.

use std::sync::Arc;

use althing_ledger::copy::StoreReader;
use althing_ledger::storage::{Batch, Column, Entries, Entry, Storage, StorageError};
use althing_ledger::{BlockRules, Verdict, Verification};
use althing_types::genesis::StateKind;
use althing_types::{Address, Block, CommitCertificate, Receipt, SealerSet};

use super::machine::{Machine, Process, Setting, reference};
use super::support::{address, suite};

/// The chain of these tests has no signatures and none of FISCO's roots.
struct Unsigned;

impl BlockRules for Unsigned {
    fn senders(&self, block: &Block) -> Result<Vec<Address>, String> {
        Ok((0..block.transactions.len() as u64).map(address).collect())
    }

    fn recovered_sealers(&self, _: &Block) -> Result<Option<SealerSet>, String> {
        Ok(None)
    }

    fn certificate(&self, _: &Block, _: &CommitCertificate, _: &SealerSet) -> Result<(), String> {
        Ok(())
    }

    fn receipts(&self, _: &Block, _: &[Receipt]) -> Result<(), String> {
        Ok(())
    }
}

fn verify_over(machine: &Machine, store: &dyn Storage) -> Verdict {
    let verification = Verification {
        store,
        genesis: &machine.genesis,
        node: machine.node,
        hash: suite().hash_fn(),
        rules: &Unsigned,
        progress: &|_| {},
    };
    verification.run().unwrap()
}

fn verify(machine: &Machine) -> Verdict {
    verify_over(machine, &StoreReader::new(machine.store.clone()))
}

#[test]
fn store_is_intact_also_after_a_move() {
    for state in [StateKind::Storage, StateKind::Mpt] {
        let born = Machine::new(&Arc::default(), state).at(Setting::Store, 50);
        let moved = reference(state, 30).at(Setting::Store, 50);
        for (machine, unproven) in [(born, 0), (moved, u64::from(state == StateKind::Storage))] {
            let verdict = verify(&machine);
            assert_eq!(verdict.findings, [], "{state:?}");
            assert_eq!((verdict.height, verdict.unproven_roots), (50, unproven));
        }
    }
}

#[test]
fn each_row_of_state_and_history_is_named_when_wrong() {
    let machine = Machine::stored(4);
    let is_of_state = |column| matches!(column, Column::Accounts | Column::Slots | Column::History);
    let rows = machine.store_rows().into_iter();
    for (row, value) in rows.filter(|((column, _), _)| is_of_state(*column)) {
        for wrong in [Some([&value[..], &[1]].concat()), None] {
            let set = |value: Option<Vec<u8>>| {
                let rows = &mut machine.store.contents.lock().rows;
                rows.remove(&row);
                rows.extend(value.map(|value| (row.clone(), value)));
            };
            set(wrong);
            let found: Vec<_> = verify(&machine)
                .findings
                .into_iter()
                .map(|it| (it.column, it.key))
                .collect();
            assert_eq!(found, std::slice::from_ref(&row));
            set(Some(value.clone()));
        }
    }
}

/// Commits a block whenever a scan has read its first page.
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
        let mut rows = self.0.iterate(column, from);
        let first = rows.next();
        self.1.commit().unwrap();
        Box::new(first.into_iter().chain(rows))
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
    let machine = Machine::stored(25);
    let busy = Busy(StoreReader::new(machine.store.clone()), machine.start().unwrap());
    let verdict = verify_over(&machine, &busy);
    assert_eq!((verdict.height, verdict.findings), (25, Vec::new()));
    assert!(busy.1.height() > 50);
}
