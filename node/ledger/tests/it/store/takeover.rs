//! What a successor answers, and what a node does with damaged rows. The joiner, which checks the blocks of a takeover, is tested with the node.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_ledger::storage::Column;
use althing_types::U256;
use althing_types::genesis::StateKind;

use super::faults::Rows;
use super::machine::{Machine, Setting, reference, vote};
use super::support::contract;

/// Before the first hash of the whole state, after it, and with a trie.
fn stores() -> [Machine; 3] {
    let stored = |state, height| Machine::new(&Arc::default(), state).at(Setting::Store, height);
    [
        stored(StateKind::Storage, 9),
        stored(StateKind::Storage, 26),
        stored(StateKind::Mpt, 9),
    ]
}

#[test]
fn successor_answers_as_a_node_that_has_everything() {
    for machine in stores() {
        let process = machine.successor().start().unwrap();
        process.advance(45).unwrap();
        process.settle().unwrap();
        let expected = reference(machine.genesis.state, 45).start().unwrap();
        assert_eq!(process.answers(), expected.answers());
    }
}

#[test]
fn store_without_its_head_is_refused_and_not_emptied() {
    let machine = Machine::stored(5);
    let key = (Column::Meta, b"head".to_vec());
    let head = machine.store.contents.lock().rows.remove(&key).unwrap();
    let successor = machine.successor();
    successor.refuses("lacks the row `head`");
    machine.store.contents.lock().rows.insert(key, head);
    let process = successor.start().unwrap();
    assert_eq!((process.height(), process.records), (5, vec![vote(6)]));
}

/// Changes a topic in the first receipt of a block, or changes it back.
fn flip_receipt(machine: &Machine, height: u64) {
    let key = (Column::Receipts, [&height.to_be_bytes()[..], &[0; 4]].concat());
    let mut contents = machine.store.contents.lock();
    let row = contents.rows.get_mut(&key).unwrap();
    let address = row.windows(20).position(|it| it == [0xcc; 20]).unwrap();
    row[address + 30] ^= 1;
}

#[test]
fn changed_old_rows_are_not_served() {
    let machine = Machine::stored(12);
    let process = machine.start().unwrap();
    flip_receipt(&machine, 4);
    assert!(process.ledger.receipts(4).is_err() && process.ledger.receipt(4, 0).is_err());
    flip_receipt(&machine, 4);
    assert!(process.ledger.receipt(4, 0).unwrap().is_some());
    let key = |height: u64| (Column::Bodies, height.to_be_bytes().to_vec());
    let other = machine.store_rows()[&key(2)].clone();
    machine.store.contents.lock().rows.insert(key(5), other);
    assert!(process.ledger.block(5).is_err());
}

#[test]
fn local_copy_does_not_grow_with_replaced_code_and_trie_nodes() {
    let machine = Machine::new(&Arc::default(), StateKind::Mpt).at(Setting::Store, 105);
    let count = |rows: &Rows, column| rows.keys().filter(|(of, _)| *of == column).count();
    let (disk, store) = (machine.disk_rows(), machine.store_rows());
    // The genesis has one contract, and the blocks after the snapshot have stored five values.
    assert_eq!((count(&disk, Column::Code), count(&store, Column::Code)), (6, 106));
    assert!(3 * count(&disk, Column::Trie) < count(&store, Column::Trie));
    assert_eq!(count(&store, Column::References) + count(&store, Column::Obsolete), 0);

    let ledger = machine.start().unwrap().ledger;
    let old_proof = || ledger.proof(&contract(), &[U256::from(7)], 3);
    assert_eq!(old_proof().unwrap().storage_proof[0].value, U256::from(3));
    for ((column, _), row) in &mut machine.store.contents.lock().rows {
        if *column == Column::Trie {
            *row.last_mut().unwrap() ^= 1;
        }
    }
    assert!(old_proof().unwrap_err().to_string().contains("does not have that hash"));
}

#[test]
fn local_copy_keeps_a_snapshot_while_it_is_protected() {
    let process = Machine::stored(26).start().unwrap();
    let guard = process.ledger.protect_snapshot(20);
    let can_serve = |height| {
        process.advance(height).unwrap();
        process.settle().unwrap();
        process.ledger.index_snapshot(20, &AtomicBool::new(false)).is_ok()
    };
    assert!(can_serve(70));
    drop(guard);
    assert!(!can_serve(71));
}
