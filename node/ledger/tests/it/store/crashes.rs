//! Changes of the engine, takeovers and joins from a snapshot, cut short before and after each write (spec/safety.md 5, 6).

use std::sync::Arc;

use althing_ledger::storage::Column;
use althing_types::genesis::StateKind;
use althing_types::store::StoreState;

use super::machine::{Machine, Outcome, Setting, of_chain, reference, vote};
use crate::suite::snapshots::old_blocks;

/// The height of the first snapshot.
const FIRST: u64 = 20;
const LAST: u64 = 26;

/// The last height that a process has voted for, and the last that it has acknowledged.
#[derive(Default)]
struct Promises {
    voted: Option<u64>,
    committed: u64,
}

/// Keeps the earlier promises, and makes new ones between maintenance steps.
fn run(machine: &Machine, promises: &mut Promises) -> Outcome {
    let process = machine.start()?;
    assert!(process.height() >= promises.committed, "a block is lost");
    if let Some(voted) = promises.voted.filter(|voted| *voted > process.height()) {
        assert!(process.records.contains(&vote(voted)), "a vote is lost");
    }
    while process.height() < LAST {
        process.vote()?;
        promises.voted = Some(process.height() + 1);
        process.settle()?;
        process.commit()?;
        promises.committed = process.height();
    }
    process.vote()?;
    promises.voted = Some(LAST + 1);
    process.settle()
}

fn crash_at_each_write(prepare: impl Fn() -> Machine, end: StoreState) {
    crash_and_compare(prepare, end, &reference(StateKind::Storage, LAST));
}

/// Requires that the machine ends with the ledger of `reference`, wherever it crashes.
fn crash_and_compare(prepare: impl Fn() -> Machine, end: StoreState, reference: &Machine) {
    let rows = of_chain(reference.disk_rows());
    let answers = reference.start().unwrap().answers();
    for point in 0.. {
        let machine = prepare();
        let has_begun = !machine.store_rows().is_empty() || !machine.disk_rows().is_empty();
        let mut promises = Promises {
            voted: has_begun.then_some(FIRST + 1),
            committed: if has_begun { FIRST } else { 0 },
        };
        machine.store.fuse.set(point);
        let outcome = run(&machine, &mut promises);
        let has_crashed = machine.store.fuse.reset();
        assert_eq!(outcome.is_err(), has_crashed, "point {point}: {outcome:?}");
        run(&machine, &mut promises).unwrap_or_else(|error| panic!("point {point}: {error}"));
        let process = machine.start().unwrap();
        assert!(process.records.contains(&vote(LAST + 1)), "point {point}");
        assert_eq!(
            (process.state(), process.answers()),
            (end, answers.clone()),
            "point {point}"
        );
        if end == StoreState::MovedOut {
            assert!(of_chain(machine.disk_rows()) == rows, "point {point}");
            machine.successor().refuses("has moved out of this database");
        } else {
            assert!(of_chain(machine.store_rows()) == rows, "point {point}");
            assert_eq!(machine.successor().start().unwrap().height(), LAST);
        }
        if !has_crashed {
            return assert!(point > 20, "the fuse sees no writes");
        }
    }
}

fn with(mut machine: Machine, setting: Setting) -> Machine {
    machine.setting = setting;
    machine
}

#[test]
fn new_ledger_survives_a_crash_at_each_write() {
    crash_at_each_write(|| Machine::new(&Arc::default(), StateKind::Storage), StoreState::Ready);
}

#[test]
fn takeover_survives_a_crash_at_each_write() {
    crash_at_each_write(|| Machine::stored(FIRST).successor(), StoreState::Ready);
}

#[test]
fn move_in_survives_a_crash_at_each_write() {
    crash_at_each_write(
        || with(reference(StateKind::Storage, FIRST), Setting::Store),
        StoreState::Ready,
    );
}

#[test]
fn move_out_survives_a_crash_at_each_write() {
    crash_at_each_write(|| with(Machine::stored(FIRST), Setting::Leaving), StoreState::MovedOut);
}

#[test]
fn move_out_to_an_empty_disk_survives_a_crash_at_each_write() {
    let prepare = || with(Machine::stored(FIRST).successor(), Setting::Leaving);
    crash_at_each_write(prepare, StoreState::MovedOut);
}

#[test]
fn second_move_in_replaces_the_stale_rows() {
    for state in [StateKind::Storage, StateKind::Mpt] {
        let machine = reference(state, 5).at(Setting::Store, 10).at(Setting::Leaving, 12);
        let machine = machine.at(Setting::RocksDb, 30).at(Setting::Store, 33);
        assert!(of_chain(machine.store_rows()) == of_chain(reference(state, 33).disk_rows()));
        assert!(!machine.votes_file().exists());
        let successor = machine.successor().start().unwrap();
        assert_eq!(successor.records.last(), Some(&vote(34)));
    }
}

/// Returns a machine whose store has block 0 and a vote, and that has just fetched a snapshot.
fn joining() -> Machine {
    let machine = Machine::stored(0);
    let process = machine.start().unwrap();
    let vote = vote(FIRST + 1);
    process.votes.append(vote.height, &vote.payload).unwrap();
    process.votes.sync().unwrap();
    machine.with_snapshot(1)
}

fn joined_on_disk(height: u64) -> Machine {
    reference(StateKind::Storage, 0)
        .with_snapshot(1)
        .at(Setting::RocksDb, height)
}

#[test]
fn ledger_from_a_snapshot_inherits_the_claim_despite_a_crash_at_each_write() {
    crash_and_compare(joining, StoreState::Ready, &joined_on_disk(LAST));
}

#[test]
fn ledger_from_a_snapshot_moves_in_despite_a_crash_at_each_write() {
    crash_and_compare(
        || with(joined_on_disk(FIRST), Setting::Store),
        StoreState::Ready,
        &joined_on_disk(LAST),
    );
}

/// Passes a machine to `check` for each write at which its start can crash, and finally one that has started.
fn after_each_crash_of_a_start(prepare: impl Fn() -> Machine, mut check: impl FnMut(Machine)) {
    for point in 0.. {
        let machine = prepare();
        machine.store.fuse.set(point);
        let has_failed = machine.start().is_err();
        assert_eq!(machine.store.fuse.reset(), has_failed);
        check(machine);
        if !has_failed {
            return assert!(point > 10, "the fuse sees no writes");
        }
    }
}

#[test]
fn successor_has_the_votes_if_the_disk_is_lost_while_a_snapshot_is_uploaded() {
    for setting in [Setting::Store, Setting::Leaving] {
        after_each_crash_of_a_start(joining, |machine| {
            let successor = with(machine.successor(), setting).start().unwrap();
            // No block in the store certifies the snapshot yet.
            assert_eq!(successor.height(), 0);
            assert_eq!(successor.records, [vote(1), vote(FIRST + 1)]);
            machine.refuses("another process has claimed");
        });
    }
}

#[test]
fn blocks_from_before_a_snapshot_survive_a_crash_at_each_write() {
    let peer = reference(StateKind::Storage, FIRST).start().unwrap();
    let expected = joined_on_disk(LAST).start().unwrap().answers();
    for point in 0..4 {
        let machine = Machine::stored(0).with_snapshot(11).at(Setting::Store, LAST);
        let process = machine.start().unwrap();
        machine.store.fuse.set(point);
        assert!(process.ledger.prepend(old_blocks(&peer.ledger, 1, 10)).is_err());
        machine.store.fuse.reset();
        let process = machine.start().unwrap();
        if let Some((last, _)) = process.ledger.missing_block().unwrap() {
            process.ledger.prepend(old_blocks(&peer.ledger, 1, last)).unwrap();
        }
        assert_eq!(process.answers(), expected, "point {point}");
    }
}

#[test]
fn either_move_can_be_abandoned_after_any_write() {
    let rows = of_chain(reference(StateKind::Storage, 30).disk_rows());
    let turn_back = |machine, setting| {
        let machine = with(machine, setting);
        let process = machine.start().unwrap();
        assert_eq!((process.height(), process.records), (FIRST, vec![vote(FIRST + 1)]));
        machine.at(setting, 30)
    };
    after_each_crash_of_a_start(
        || with(reference(StateKind::Storage, FIRST), Setting::Store),
        |machine| {
            let machine = turn_back(machine, Setting::Leaving);
            assert!(of_chain(machine.disk_rows()) == rows);
            assert!(of_chain(machine.at(Setting::Store, 30).store_rows()) == rows);
        },
    );
    after_each_crash_of_a_start(
        || with(Machine::stored(FIRST), Setting::Leaving),
        |machine| assert!(of_chain(turn_back(machine, Setting::Store).store_rows()) == rows),
    );
}

#[test]
fn store_is_not_taken_over_while_a_ledger_moves_in() {
    let mut outcomes = Vec::new();
    after_each_crash_of_a_start(
        || with(reference(StateKind::Storage, FIRST), Setting::Store),
        |machine| {
            let started = machine.successor().start();
            let outcome = started.map(|it| (it.height(), it.records));
            outcomes.push(outcome.map_err(|error| error.to_string().contains("has not finished moving")));
        },
    );
    outcomes.dedup();
    assert_eq!(
        outcomes,
        [Ok((0, vec![])), Err(true), Ok((FIRST, vec![vote(FIRST + 1)]))]
    );
}

#[test]
fn outdated_votes_of_a_store_that_was_left_never_count_again() {
    let prepare = || {
        let machine = Machine::stored(2).at(Setting::Leaving, 5);
        std::fs::remove_file(machine.votes_file()).unwrap();
        with(machine, Setting::Store)
    };
    after_each_crash_of_a_start(prepare, |machine| match machine.successor().start() {
        Ok(successor) => assert_eq!(successor.records, []),
        Err(error) => assert!(error.to_string().contains("has moved out of this database"), "{error}"),
    });
}

#[test]
fn disk_keeps_only_the_rows_within_its_horizon() {
    let count = |height, column| {
        let rows = Machine::stored(height).disk_rows();
        rows.keys().filter(|(of, _)| *of == column).count()
    };
    // Blocks 21 to 30, which follow the newest snapshot; and the bodies of blocks 1 and 8, at which sealer sets begin.
    for (column, expected) in [
        (Column::Bodies, 12),
        (Column::Certificates, 10),
        (Column::BlockHashes, 10),
        (Column::Changes, 10),
        (Column::Receipts, 9),
        (Column::Transactions, 9),
    ] {
        assert_eq!(count(30, column), expected, "{column:?}");
    }
    // Without a snapshot, only `local_blocks` counts.
    assert_eq!(count(15, Column::Certificates), 3);
    for column in [Column::History, Column::Meta, Column::Headers] {
        assert_eq!(count(330, column), count(390, column), "{column:?}");
    }
}
