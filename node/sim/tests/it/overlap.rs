//! Scripted runs in which a sealer works on a block while it is still writing the parent (ADR 0105).

use althing_replica::task::TaskKind;
use althing_sim::{Scenario, Setup};
use althing_types::genesis::ConsensusKind::Pbft;

/// Block `h` is led by sealer `h`, so this one only votes on block 3.
const VOTER: usize = 0;
const LEADER: usize = 3;
const RUNNING: [usize; 3] = [VOTER, 2, LEADER];
/// A few more transactions than a block holds.
const TRANSACTIONS: usize = 1_010;

/// Returns a group that has decided block 2, and needs all its three running sealers for block 3. The sealer `slow` has
/// executed block 3, and its write of block 2 takes a further second.
fn waiting_for_a_write(slow: usize) -> Scenario {
    let mut group = Setup::new(Pbft, 4).start();
    group.submit(slow, &[10]);
    group.run(3_000);
    group.stop(1);
    group.stall(slow, TaskKind::Writer, 2_500);
    let transactions = group.invent(slow, &[10; TRANSACTIONS]);
    for node in RUNNING {
        group.submit_signed(node, &transactions);
    }
    group.run(1_500);
    assert!(group.counts().overlaps > 0);
    group
}

fn assert_all_committed(group: &Scenario) {
    for node in RUNNING {
        assert!(group.replica(node).ledger().head().transactions_total > TRANSACTIONS as u64);
    }
    assert_eq!(group.violation(), None);
}

#[test]
fn sealer_signs_nothing_for_a_block_until_its_parent_is_durable() {
    for (slow, heights) in [(VOTER, [1, 1, 2, 2]), (LEADER, [2, 1, 2, 1])] {
        let mut group = waiting_for_a_write(slow);
        assert_eq!(group.heights(), heights);
        let pooled = group.replica(slow).pool().size().executable;
        assert_eq!(pooled, TRANSACTIONS, "clients still find those of the unwritten block");
        group.run(1_400);
        assert_all_committed(&group);
    }
}

#[test]
fn crash_during_the_overlap_loses_nothing() {
    for slow in [VOTER, LEADER] {
        let mut group = waiting_for_a_write(slow);
        group.stop(slow);
        group.start(slow);
        group.run(20_000);
        assert_all_committed(&group);
    }
}

#[test]
fn orderly_stop_completes_the_write() {
    let mut group = waiting_for_a_write(VOTER);
    group.restart(VOTER);
    assert_eq!(group.heights()[VOTER], 2);
    group.run(20_000);
    assert_all_committed(&group);
}
