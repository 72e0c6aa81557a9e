//! Unknown outcomes, two owners, and stores that are restored, emptied or foreign (spec/safety.md 5, 6).

use std::sync::Arc;
use std::sync::atomic::Ordering;

use althing_ledger::storage::{Batch, Column};
use althing_types::genesis::StateKind;
use althing_types::store::StoreState;
use althing_types::{StateReader, U256};

use super::faults::Fate;
use super::machine::{Machine, Setting, of_chain, reference, vote};
use super::support::{contract, node, transaction};

const FENCED: &str = "another process has claimed";
const FATES: [Fate; 8] = [
    Fate::Lost,
    Fate::Stored,
    Fate::Late(0),
    Fate::Late(1),
    Fate::Late(2),
    Fate::Undone(0),
    Fate::Undone(1),
    Fate::Undone(2),
];

#[test]
fn write_is_durable_after_any_two_unknown_outcomes() {
    let rows = of_chain(reference(StateKind::Storage, 3).disk_rows());
    for fates in FATES.into_iter().flat_map(|first| FATES.map(|second| [first, second])) {
        let machine = Machine::stored(2);
        let process = machine.start().unwrap();
        machine.store.fates.lock().extend(fates);
        process.commit().unwrap();
        machine.store.fail_over();
        machine.store.fates.lock().extend(fates);
        process.vote().unwrap();
        machine.store.fail_over();
        assert_eq!(process.state(), StoreState::Ready);
        assert!(of_chain(machine.store_rows()) == rows, "{fates:?}");
        assert_eq!(machine.successor().start().unwrap().records, [vote(4)], "{fates:?}");
    }
}

#[test]
fn group_resumes_after_it_gave_up_a_write_of_any_fate() {
    let rows = of_chain(reference(StateKind::Storage, 5).disk_rows());
    for fate in FATES {
        let machine = Machine::stored(2);
        let process = machine.start().unwrap();
        machine.store.fates.lock().extend([Fate::Lost, Fate::Lost, fate]);
        assert!(process.commit().is_err() && process.vote().is_err());
        assert_eq!((process.state(), process.height()), (StoreState::Unreachable, 2));
        let process = machine.start().unwrap();
        assert_eq!(process.records, [vote(3)], "{fate:?}");
        process.advance(5).unwrap();
        assert!(of_chain(machine.store_rows()) == rows, "{fate:?}");
    }
}

#[test]
fn claim_of_any_fate_is_recognised_as_the_disks_own() {
    for fate in FATES {
        let machine = Machine::stored(2);
        machine.store.fates.lock().push_back(fate);
        machine.refuses("no answer");
        // A claim that arrives during the next one looks like a rival, once.
        let process = machine.start().or_else(|_| machine.start()).unwrap();
        assert_eq!(process.records, [vote(3)], "{fate:?}");
    }
}

#[test]
fn replaced_process_neither_votes_nor_commits_nor_claims() {
    for notices in ["voting", "committing", "idle", "stopped"] {
        let old = Machine::stored(4);
        let mut process = old.start().unwrap();
        let successor = old.successor().start().unwrap();
        let before = old.store.contents.lock().clone();
        match notices {
            "voting" => assert!(process.vote().is_err()),
            "committing" => assert!(process.commit().is_err()),
            "idle" => process.probe(),
            _ => old.refuses(FENCED),
        }
        assert!(notices == "stopped" || process.state() == StoreState::Fenced);
        assert!(process.vote().is_err() && process.commit().is_err());
        old.refuses(FENCED);
        assert!(*old.store.contents.lock() == before && process.height() == 4);
        assert_eq!(successor.records, [vote(5)]);
        successor.advance(6).unwrap();
        // The disk remembers, whatever becomes of the store.
        *old.store.contents.lock() = Default::default();
        old.refuses(FENCED);
    }
}

#[test]
fn clone_of_a_disk_fences_the_original() {
    let original = Machine::stored(4);
    let process = original.start().unwrap();
    let clone = original.successor();
    let mut batch = Batch::default();
    for ((column, key), value) in original.disk_rows() {
        batch.put(column, key, value);
    }
    clone.disk().write(batch).unwrap();
    process.advance(9).unwrap();
    assert_eq!(clone.start().unwrap().height(), 9);
    original.refuses(FENCED);
    assert!(process.vote().is_err());
}

#[test]
fn store_gets_its_blocks_back_and_loses_its_votes_when_restored() {
    for is_running in [false, true] {
        let machine = Machine::stored(9);
        let backup = machine.store.contents.lock().clone();
        let process = machine.start().unwrap();
        process.advance(12).unwrap();
        process.settle().unwrap();
        *machine.store.contents.lock() = backup;
        assert!(!is_running || process.vote().is_err());
        let process = machine.start().unwrap();
        assert_eq!((process.height(), process.records), (12, vec![]));
        assert!(of_chain(machine.store_rows()) == of_chain(reference(StateKind::Storage, 12).disk_rows()));
    }
}

#[test]
fn restore_that_undoes_only_a_vote_is_noticed() {
    for is_running in [false, true] {
        let machine = Machine::stored(2);
        let mut process = machine.start().unwrap();
        let backup = machine.store.contents.lock().clone();
        process.vote().unwrap();
        if !is_running {
            process.probe();
        }
        *machine.store.contents.lock() = backup;
        assert!(!is_running || process.vote().is_err());
        assert_eq!(machine.start().unwrap().records, []);
    }
}

#[test]
fn wrong_database_costs_votes_only_if_the_right_one_lost_them() {
    for is_restored in [false, true] {
        let machine = Machine::stored(2);
        let process = machine.start().unwrap();
        let backup = machine.store.contents.lock().clone();
        process.vote().unwrap();
        let intact = std::mem::take(&mut *machine.store.contents.lock());
        assert!(process.commit().is_err());
        machine.refuses("does not hold this node's ledger");
        *machine.store.contents.lock() = if is_restored { backup } else { intact };
        assert_eq!(machine.start().unwrap().records.is_empty(), is_restored);
    }
}

#[test]
fn raised_restored_voids_the_vote_log_once() {
    let mut successor = Machine::stored(4).successor();
    successor.config.restored = 1;
    let process = successor.start().unwrap();
    assert_eq!(process.records, []);
    process.vote().unwrap();
    let mut next = successor.successor();
    next.config.restored = 1;
    assert_eq!(next.start().unwrap().records, [vote(5)]);
}

#[test]
fn restore_beyond_the_horizon_is_refused_with_the_votes_void() {
    let machine = Machine::stored(2);
    let backup = machine.store.contents.lock().clone();
    let machine = machine.at(Setting::Store, 12);
    *machine.store.contents.lock() = backup;
    machine.refuses("restored to block 2, and this folder has only the blocks 10 to 12");
    let successor = machine.successor().start().unwrap();
    assert_eq!((successor.height(), successor.records), (2, vec![]));
}

#[test]
fn another_store_is_refused_until_the_former_is_declared_lost() {
    let mut pruned = Machine::stored(12);
    (pruned.store, pruned.config.restored) = (Arc::default(), 1);
    pruned.refuses("a copy without the old blocks");
    let mut whole = Machine::stored(2);
    whole.store = Arc::default();
    whole.refuses("move to type=rocksdb first");
    assert!(*pruned.store.contents.lock() == Default::default() && whole.store.contents.lock().owners.is_empty());
    whole.config.restored = 1;
    assert_eq!(whole.start().unwrap().records, []);
    assert_eq!(whole.at(Setting::Store, 2).successor().start().unwrap().height(), 2);
}

#[test]
fn foreign_or_rival_ledger_is_refused_before_any_claim() {
    let mut owner = Machine::stored(2);
    let before = owner.store.contents.lock().clone();
    let changed = |change: fn(&mut Machine)| {
        let mut other = owner.successor();
        change(&mut other);
        other
    };
    changed(|it| it.node = node(2)).refuses("the database belongs to nodeID");
    changed(|it| it.genesis.chain_id += 1).refuses("the database belongs to chain id");
    changed(|it| it.genesis.gas_limit += 1).refuses("the database belongs to genesis hash");
    let mut rival = owner.successor().at(Setting::RocksDb, 5);
    rival.setting = Setting::Store;
    rival.refuses("each hold a ledger");
    owner.setting = Setting::RocksDb;
    owner.refuses("only a copy of an external database");
    assert!(*owner.store.contents.lock() == before);
}

#[test]
fn changed_or_missing_vote_is_refused() {
    for is_deleted in [false, true] {
        let mut machine = Machine::stored(2);
        let key = (Column::Votes, vec![0; 8]);
        let mut contents = machine.store.contents.lock();
        *contents.rows.get_mut(&key).unwrap().last_mut().unwrap() ^= 1;
        contents.rows.retain(|other, _| !is_deleted || *other != key);
        drop(contents);
        machine.refuses("raise [storage] restored");
        machine.config.restored = 1;
        assert_eq!(machine.start().unwrap().records, []);
    }
}

#[test]
fn blocks_votes_and_waiting_clients_never_read_the_store() {
    let machine = Machine::stored(330).successor();
    let process = machine.start().unwrap();
    process.settle().unwrap();
    for _ in 0..15 {
        let reads = machine.store.reads.load(Ordering::Relaxed);
        process.vote().unwrap();
        process.commit().unwrap();
        let ledger = &process.ledger;
        let height = process.height();
        assert!(ledger.state_latest().block_hash(height - 256).unwrap().is_some());
        assert!(ledger.sealers_begin_at(8).unwrap() && ledger.transaction(8, 0).unwrap().is_some());
        assert!(!ledger.has_recent_transaction(&transaction(2).hash()).unwrap());
        // Every client that waits for a receipt asks this after each block.
        let height_of = |number| ledger.recent_transaction_height(&transaction(number).hash()).unwrap();
        assert_eq!(height_of(2), None);
        assert_eq!(height_of(height * 2), (!height.is_multiple_of(3)).then_some(height));
        assert_eq!(machine.store.reads.load(Ordering::Relaxed), reads);
        process.settle().unwrap();
    }
}

#[test]
fn failed_read_is_an_error_to_its_reader_only() {
    let machine = Machine::stored(30);
    let mut process = machine.start().unwrap();
    machine.store.is_away.store(true, Ordering::Relaxed);
    let state = process.ledger.state_at(3).unwrap();
    assert!(process.ledger.receipts(2).is_err() && state.storage(&contract(), &U256::from(7)).is_err());
    process.probe();
    assert_eq!(
        (process.state(), process.monitor.fault()),
        (StoreState::Unreachable, None)
    );
    machine.store.is_away.store(false, Ordering::Relaxed);
    process.probe();
    assert_eq!(state.storage(&contract(), &U256::from(7)).unwrap(), U256::from(3));
    process.advance(31).unwrap();
    machine.store.is_away.store(true, Ordering::Relaxed);
    (0..3).for_each(|_| process.probe());
    assert!(process.monitor.fault().is_some(), "an idle group halts too");
}
