//! Scripted runs in which clocks are far off.

use althing_replica::task::TaskKind;
use althing_sim::Setup;
use althing_types::genesis::ConsensusKind::{self, Pbft, Raft};

const MONTH_MS: i64 = 30 * 86_400_000;

/// Restarts a group with corrected clocks at each millisecond of a round, so that some runs leave a block half decided.
fn assert_goes_on_after_a_correction_within_a_round(protocol: ConsensusKind, sealers: usize) {
    for elapsed_ms in 0..60 {
        let mut group = Setup::new(protocol, sealers).start();
        group.submit(0, &[100]);
        group.run(5_000);
        (0..sealers).for_each(|node| group.set_clock_off(node, MONTH_MS));
        group.submit(0, &[100]);
        group.run(elapsed_ms);
        (0..sealers).for_each(|node| group.stop(node));
        (0..sealers).for_each(|node| group.set_clock_off(node, 0));
        group.run(1_000);
        (0..sealers).for_each(|node| group.start(node));
        let before = group.heights()[0];
        group.submit(0, &[100]);
        group.run(60_000);
        assert!(
            group.heights()[0] > before,
            "{sealers} sealers stalled after {elapsed_ms} ms"
        );
        assert_eq!(group.violation(), None);
    }
}

#[test]
fn pbft_finishes_a_block_that_was_prepared_while_the_clocks_were_ahead() {
    for sealers in 2..=4 {
        assert_goes_on_after_a_correction_within_a_round(Pbft, sealers);
    }
}

#[test]
fn raft_goes_on_after_a_block_was_acknowledged_while_the_clocks_were_ahead() {
    for sealers in 2..=4 {
        assert_goes_on_after_a_correction_within_a_round(Raft, sealers);
    }
}

#[test]
fn sole_sealer_goes_on_when_its_clock_is_corrected_while_it_builds_a_block() {
    for protocol in [Pbft, Raft] {
        for elapsed_ms in 0..30 {
            let mut group = Setup::new(protocol, 1).start();
            group.submit(0, &[100]);
            group.run(5_000);
            group.set_clock_off(0, MONTH_MS);
            // Some runs have the consensus ask for a block before the correction, and receive it afterwards.
            group.stall(0, TaskKind::Executor, 15);
            group.submit(0, &[100]);
            group.run(elapsed_ms);
            group.stall(0, TaskKind::Consensus, 100);
            group.run(50);
            group.set_clock_off(0, 0);
            group.run(60_000);
            assert_eq!(group.heights(), [2], "{protocol:?} stalled after {elapsed_ms} ms");
        }
    }
}

#[test]
fn one_fast_clock_does_not_move_the_time_of_a_raft_group_that_needs_its_sealer() {
    for sealers in [2, 3] {
        let mut group = Setup::new(Raft, sealers).start();
        (2..sealers).for_each(|node| group.stop(node));
        group.submit(0, &[100]);
        group.run(5_000);
        let fast = group.leader(0).unwrap();
        group.set_clock_off(fast, MONTH_MS);
        group.submit(fast, &[100]);
        group.run(600_000);
        (2..sealers).for_each(|node| group.start(node));
        group.run(200_000);
        assert_eq!(group.heights(), vec![2; sealers]);
        assert!(group.head_age_ms(1 - fast) >= 0, "{sealers} sealers");
        assert_eq!(group.violation(), None);
    }
}

/// Contracts judge deadlines by the block's time, and so does the expiry of a link.
#[test]
fn leader_of_an_idle_group_cannot_backdate_its_block() {
    let mut group = Setup::new(Pbft, 4).start();
    group.submit(0, &[100]);
    group.run(5_000);
    let leader = group.leader(0).unwrap();
    let others = Vec::from_iter((0..4).filter(|node| *node != leader));
    // A month passes for everybody but the next leader.
    others.iter().for_each(|node| group.set_clock_off(*node, MONTH_MS));
    let before = group.heights()[others[0]];
    group.submit(leader, &[100]);
    group.run(20_000);
    let header = group.replica(others[0]).ledger().header(before + 1).unwrap().unwrap();
    assert!(group.clock(others[0]).unix_ms() - header.section.unix_ms <= 20_000);
    assert_eq!(group.violation(), None);
}
