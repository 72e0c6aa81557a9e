//! Scripted runs in which all clocks were far ahead, and are corrected.

use althing_consensus::Protocol;
use althing_consensus::pbft::PbftProtocol;
use althing_consensus::raft::RaftProtocol;
use althing_sim::Scenario;

const MONTH_MS: i64 = 30 * 86_400_000;

/// Restarts a group of two with corrected clocks at each millisecond of a round, so that some runs leave a block half decided.
fn assert_goes_on_after_a_correction_within_a_round(protocol: &'static dyn Protocol) {
    for elapsed_ms in 0..60 {
        let mut group = Scenario::with_protocol(protocol, 2, 2);
        group.submit(0, &[100]);
        group.run(5_000);
        (0..2).for_each(|node| group.set_clock_off(node, MONTH_MS));
        group.submit(0, &[100]);
        group.run(elapsed_ms);
        (0..2).for_each(|node| group.stop(node));
        (0..2).for_each(|node| group.set_clock_off(node, 0));
        group.run(1_000);
        (0..2).for_each(|node| group.start(node));
        let before = group.heights()[0];
        group.submit(0, &[100]);
        group.run(180_000);
        assert!(group.heights()[0] > before, "stalled after {elapsed_ms} ms");
        assert_eq!(group.violation(), None);
    }
}

#[test]
fn pbft_finishes_a_block_that_was_prepared_while_the_clocks_were_ahead() {
    assert_goes_on_after_a_correction_within_a_round(&PbftProtocol);
}

#[test]
fn raft_finishes_a_block_that_was_acknowledged_while_the_clocks_were_ahead() {
    assert_goes_on_after_a_correction_within_a_round(&RaftProtocol);
}
