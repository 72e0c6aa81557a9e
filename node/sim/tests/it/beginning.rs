//! Scripted runs of sealers that have no vote log yet.

use althing_sim::Setup;
use althing_types::genesis::ConsensusKind::Pbft;

#[test]
fn new_group_begins_after_a_blocked_link_and_a_restart() {
    // Only 0 and 1 hear all the others, and so learn that the group is new.
    let mut scenario = Setup {
        is_new: true,
        apart: vec![(2, 3)],
        ..Setup::new(Pbft, 4)
    }
    .start();
    scenario.run(2_000);
    scenario.submit(0, &[100]);
    scenario.run(12_000);
    (0..4).for_each(|node| scenario.stop(node));
    scenario.mend_links();
    (0..4).for_each(|node| scenario.start(node));
    scenario.submit(0, &[100]);
    scenario.run(60_000);
    assert_eq!(scenario.violation(), None);
    assert_eq!(scenario.heights(), [1; 4]);
}

#[test]
fn new_group_begins_at_once_when_a_quorum_knows_it_is_new() {
    let mut scenario = Setup {
        is_new: true,
        ..Setup::new(Pbft, 4)
    }
    .start();
    scenario.submit(0, &[100]);
    // Less than the interval between statuses.
    scenario.run(300);
    assert_eq!(scenario.heights(), [1; 4]);
}

#[test]
fn sealer_is_not_live_while_its_abstention_is_undetermined() {
    let mut scenario = Setup::new(Pbft, 4).start();
    scenario.stop(3);
    scenario.wipe(2);
    scenario.start(2);
    scenario.run(2_000);
    assert_eq!(scenario.live_peers(0), [1]);
    scenario.start(3);
    scenario.run(2_000);
    assert_eq!(scenario.live_peers(0), [1, 2, 3]);
}

/// The only node that has committed block 1 may lose its disk just after the operator has seen that block.
#[test]
fn sealers_with_intact_vote_logs_decide_block_1_although_it_was_seen_elsewhere() {
    let mut scenario = Setup::new(Pbft, 4).start();
    scenario.write_checkpoint_files();
    scenario.wipe(3);
    (0..3).for_each(|node| scenario.stop(node));
    (0..3).for_each(|node| scenario.start(node));
    scenario.submit(0, &[100]);
    scenario.run(10_000);
    assert_eq!(scenario.heights()[..3], [1; 3]);
}
