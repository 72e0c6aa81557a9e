//! Scripted runs of sealers that have no vote log yet.

use althing_sim::byzantine::Deserter;
use althing_sim::{Scenario, Setup};
use althing_types::genesis::ConsensusKind::{self, Aura, Pbft, Raft};

/// A time after which a group that is going to begin has long done so.
const LONG_MS: u64 = 180_000;

fn new_group(protocol: ConsensusKind, sealers: usize) -> Scenario {
    Setup {
        is_new: true,
        ..Setup::new(protocol, sealers)
    }
    .start()
}

/// A liar that tells only the nodes 0 and 1 that the group is new.
fn deserter(last_height: u64) -> Deserter {
    Deserter {
        helped: vec![true, true],
        ignores_others: false,
        last_height,
    }
}

#[test]
fn new_group_names_a_silent_sealer_and_waits_for_it() {
    for (protocol, sealers) in [(Pbft, 4), (Pbft, 7), (Aura, 5), (Raft, 5)] {
        let mut scenario = new_group(protocol, sealers);
        scenario.stop(3);
        scenario.submit(0, &[100]);
        scenario.run(LONG_MS);
        assert_eq!((scenario.heights()[0], scenario.silent_sealers(0)), (0, vec![3]));
        scenario.start(3);
        scenario.run(10_000);
        assert!(scenario.heights()[3] > 0 && scenario.silent_sealers(0).is_empty());
        assert_eq!(scenario.violation(), None);
    }
}

#[test]
fn committee_starts_a_new_group_without_a_founder_but_not_a_second_time() {
    for protocol in [Pbft, Aura, Raft] {
        let mut scenario = new_group(protocol, 4);
        scenario.stop(3);
        scenario.run(5_000);
        let recovery = scenario.sign_recovery().unwrap();
        (0..4).for_each(|node| scenario.install(node, &recovery));
        scenario.run(10_000);
        scenario.start(3);
        scenario.run(10_000);
        assert!(scenario.heights().iter().all(|height| *height > 0), "{protocol:?}");

        scenario.stop(3);
        (0..3).for_each(|node| scenario.wipe(node));
        (0..3).for_each(|node| scenario.start(node));
        scenario.run(LONG_MS);
        assert_eq!(scenario.heights()[..3], [0; 3], "{protocol:?}");
        assert_eq!(scenario.violation(), None);
    }
}

#[test]
fn liar_cannot_leave_a_connected_sealer_out_of_the_beginning() {
    let mut scenario = new_group(Pbft, 4);
    scenario.set_liar(3, deserter(1));
    for height in 1..=2 {
        scenario.submit(0, &[100]);
        scenario.run(10_000);
        assert_eq!(scenario.heights()[..3], [height; 3]);
    }
    assert_eq!(scenario.violation(), None);
}

#[test]
fn quorum_without_disks_begins_no_second_chain() {
    for has_files in [true, false] {
        let mut scenario = new_group(Pbft, 4);
        scenario.submit(0, &[100]);
        scenario.run(2_000);
        if has_files {
            scenario.write_checkpoint_files();
        }
        scenario.stop(3);
        (0..3).for_each(|node| scenario.wipe(node));
        (0..3).for_each(|node| scenario.start(node));
        scenario.submit(0, &[200]);
        scenario.run(LONG_MS);
        scenario.start(3);
        scenario.run(60_000);
        assert_eq!(scenario.violation(), None);
        assert_eq!(scenario.heights(), [1; 4]);
        assert_eq!(scenario.silent_sealers(3), [0, 1, 2]);
    }
}

#[test]
fn new_group_begins_after_a_blocked_link_and_a_restart() {
    // Only 0 and 1 hear all the others. They are f + 1 sealers, so 2 and 3 begin with them.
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
    scenario.run(30_000);
    assert_eq!(scenario.violation(), None);
    assert_eq!(scenario.heights(), [2; 4]);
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
    // Without a block, node 2 would rightly conclude that the group is new.
    scenario.submit(0, &[100]);
    scenario.run(2_000);
    scenario.stop(3);
    scenario.wipe(2);
    scenario.start(2);
    scenario.run(2_000);
    assert_eq!(scenario.live_peers(0), [1]);
    scenario.start(3);
    scenario.run(30_000);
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

#[test]
fn sealer_signs_nothing_before_a_quorum_is_free_to_vote() {
    // Only node 0 hears all the others. Its signature would make them abstain for ever after their restart.
    let mut scenario = Setup {
        is_new: true,
        apart: vec![(1, 2)],
        ..Setup::new(Pbft, 3)
    }
    .start();
    scenario.submit(0, &[100]);
    scenario.run(12_000);
    (0..3).for_each(|node| scenario.stop(node));
    scenario.mend_links();
    (0..3).for_each(|node| scenario.start(node));
    scenario.submit(0, &[100]);
    scenario.run(10_000);
    assert_eq!(scenario.heights(), [1; 3]);
}
