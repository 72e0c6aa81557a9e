//! Scripted runs with lost disks, large blocks and observers. scripts/check/mutants.py shows that those of a former bug fail with that bug.

use althing_replica::task::TaskKind;
use althing_sim::byzantine::{BadBlocks, Withholder};
use althing_sim::{Line, Scenario, Setup};
use althing_types::genesis::ConsensusKind::{Aura, Pbft, Raft};

const SMALL: usize = 100;
/// Eight of them make a block just under 4 MiB.
const DOCUMENT: usize = (4 << 20) / 8 - 128;

fn four_sealers() -> Scenario {
    Setup::new(Pbft, 4).start()
}

fn commit(scenario: &mut Scenario, node: usize, sizes: &[usize]) {
    scenario.submit(node, sizes);
    scenario.run(2_000);
}

const WIPED: usize = 0;
const TRUTHFUL: usize = 1;
const LATE: usize = 2;

/// Three sealers, one of them a liar, commit blocks 4 to 6. One loses its disk, and starts with the fourth while the truthful one is away.
#[test]
fn wiped_sealer_signs_no_second_block_when_a_liar_leads_it() {
    let mut scenario = four_sealers();
    scenario.set_liar(3, Withholder::new(false));
    (1..=3).for_each(|_| commit(&mut scenario, TRUTHFUL, &[SMALL]));
    scenario.stop(LATE);
    (4..=6).for_each(|_| commit(&mut scenario, TRUTHFUL, &[SMALL]));
    assert_eq!(scenario.heights(), [6, 6, 3, 6]);
    scenario.stop(TRUTHFUL);
    scenario.wipe(WIPED);
    scenario.start(WIPED);
    scenario.start(LATE);
    scenario.run(20_000);
    commit(&mut scenario, LATE, &[SMALL]);
    scenario.start(TRUTHFUL);
    scenario.run(60_000);
    assert_eq!(scenario.violation(), None);
    assert!(scenario.hash(WIPED, 7).is_some(), "{:?}", scenario.heights());
    assert_eq!(scenario.hash(WIPED, 7), scenario.hash(TRUTHFUL, 7));
}

/// A group of two under each consensus, with some blocks.
fn pairs() -> [Scenario; 3] {
    let mut pairs = [Pbft, Raft, Aura].map(|protocol| Setup::new(protocol, 2).start());
    for pair in &mut pairs {
        (1..=3).for_each(|_| slow_commit(pair));
        assert!(pair.heights().iter().all(|height| *height >= 3));
    }
    pairs
}

/// Leaves time for an election or a step.
fn slow_commit(scenario: &mut Scenario) {
    scenario.submit(1, &[SMALL]);
    scenario.run(10_000);
}

#[test]
fn sealers_sign_no_height_that_their_vote_logs_have_dropped() {
    for mut pair in pairs() {
        (0..2).for_each(|node| pair.lose_ledger(node));
        (0..2).for_each(|node| pair.start(node));
        slow_commit(&mut pair);
        assert_eq!((pair.heights(), pair.violation()), (vec![0, 0], None));
    }
}

#[test]
fn pair_goes_on_when_a_ledger_is_lost_and_its_vote_log_kept() {
    // The pauses spread the loss over the votes of a height.
    for pause_ms in [0, 10, 20, 30, 45, 60, 100, 5_000] {
        for mut pair in pairs() {
            pair.submit(1, &[SMALL]);
            pair.run(pause_ms);
            pair.lose_ledger(0);
            pair.start(0);
            pair.run(30_000);
            let before = pair.heights()[1];
            slow_commit(&mut pair);
            assert_eq!(pair.violation(), None);
            assert!(pair.heights().iter().all(|height| *height > before), "{pause_ms}");
        }
    }
}

#[test]
fn sealer_on_an_old_disk_finds_its_signature_in_a_relayed_message() {
    let mut scenario = four_sealers();
    scenario.set_liar(3, Withholder::new(true));
    (1..=3).for_each(|_| commit(&mut scenario, TRUTHFUL, &[SMALL]));
    let backup = scenario.back_up(WIPED);
    scenario.stop(LATE);
    (4..=6).for_each(|_| commit(&mut scenario, TRUTHFUL, &[SMALL]));
    scenario.stop(TRUTHFUL);
    scenario.restore(WIPED, &backup);
    scenario.start(WIPED);
    scenario.run(20_000);
    assert!(scenario.heights()[WIPED] > 3, "the liar hands blocks over");
    assert_eq!(scenario.status(WIPED).abstaining_through, Some(u64::MAX));
}

#[test]
fn sealer_on_an_old_disk_finds_its_signature_in_any_block_of_a_batch() {
    let mut scenario = four_sealers();
    commit(&mut scenario, TRUTHFUL, &[SMALL]);
    let backup = scenario.back_up(WIPED);
    // Without this sealer, the next block needs the signature that will be forgotten.
    scenario.stop(LATE);
    commit(&mut scenario, TRUTHFUL, &[SMALL]);
    scenario.stop(WIPED);
    scenario.start(LATE);
    (0..3).for_each(|_| commit(&mut scenario, TRUTHFUL, &[SMALL]));
    scenario.restore(WIPED, &backup);
    scenario.start(WIPED);
    scenario.run(5_000);
    assert_eq!((scenario.violation(), scenario.counts().lost_votes), (None, 1));
}

/// Node 3 starts after two blocks with so many documents.
fn behind_documents(counts: [usize; 2], line: Line) -> Scenario {
    let mut scenario = four_sealers();
    scenario.stop(3);
    for (leader, count) in [1, 2].into_iter().zip(counts) {
        commit(&mut scenario, leader, &vec![DOCUMENT; count]);
    }
    assert_eq!(scenario.heights(), [2, 2, 2, 0]);
    scenario.set_line(3, line);
    scenario.start(3);
    scenario
}

#[test]
fn two_blocks_just_under_4_mib_are_fetched() {
    let mut scenario = behind_documents([8, 8], Line::FAST);
    scenario.run(120_000);
    assert_eq!((scenario.heights()[3], scenario.violation()), (2, None));
}

#[test]
fn sealer_6_mib_behind_catches_up_at_2_mbit_a_second() {
    let mut scenario = behind_documents([8, 4], Line::of(2, 25));
    // The bytes alone take 17 s and 8 s.
    let heights = [15_000, 9_000, 26_000].map(|ms| {
        scenario.run(ms);
        scenario.heights()[3]
    });
    assert_eq!((heights, scenario.violation()), ([0, 1, 2], None));
}

#[test]
fn dead_leader_loses_its_turn_when_transactions_are_replaced() {
    let mut scenario = four_sealers();
    scenario.stop(1);
    scenario.keep_replacing(0, 21_000);
    scenario.run(20_000);
    assert_eq!((scenario.heights()[0], scenario.violation()), (1, None));
}

/// Observer 4 reaches sealer 0 only, and observer 5 only observer 4.
fn observers_in_a_row() -> Scenario {
    let apart = [(4, 1), (4, 2), (4, 3), (5, 0), (5, 1), (5, 2), (5, 3)];
    let mut scenario = Setup {
        observers: 2,
        apart: apart.into(),
        ..Setup::new(Pbft, 4)
    }
    .start();
    scenario.run(2_000);
    assert_eq!([4, 5].map(|node| scenario.uplink(node)), [Some(0), Some(4)]);
    scenario
}

#[test]
fn observer_s_transaction_crosses_each_line_once_and_at_once() {
    let mut scenario = observers_in_a_row();
    for height in 1..=8 {
        scenario.submit(4 + height as usize % 2, &[SMALL]);
        // Less than the time for which sync waits for the consensus.
        scenario.run(280);
        assert_eq!(scenario.heights(), [height; 6]);
    }
    scenario.run(30_000);
    assert_eq!((scenario.counts().gossiped, scenario.violation()), (8 * 5, None));
}

#[test]
fn observer_changes_its_uplink_once_for_a_waiting_transaction() {
    let mut scenario = Setup {
        observers: 1,
        apart: vec![(4, 2), (4, 3)],
        ..Setup::new(Pbft, 4)
    }
    .start();
    commit(&mut scenario, 4, &[SMALL]);
    // These two stay connected and abstain, so nothing is included any more.
    for node in [2, 3] {
        scenario.wipe(node);
        scenario.start(node);
    }
    scenario.run(10_000);
    scenario.submit(4, &[SMALL]);
    let uplinks = [3_000, 2_000, 4_000, 4_000].map(|ms| {
        scenario.run(ms);
        scenario.uplink(4).unwrap()
    });
    assert_eq!(uplinks, [0, 1, 1, 1]);
}

#[test]
fn observers_do_not_vouch_for_each_other_when_cut_off() {
    for stopped in [&[0][..], &[1, 2]] {
        let mut scenario = observers_in_a_row();
        stopped.iter().for_each(|node| scenario.stop(*node));
        scenario.run(5_000);
        assert_eq!([4, 5].map(|node| scenario.uplink(node)), [None; 2], "{stopped:?}");
    }
}

#[test]
fn snapshot_does_not_replace_a_ledger_that_has_passed_it() {
    let mut scenario = Setup {
        snapshot_interval: 10,
        ..Setup::new(Pbft, 4)
    }
    .start();
    scenario.set_liar(3, Withholder::new(true));
    (1..=14).for_each(|_| commit(&mut scenario, TRUTHFUL, &[SMALL]));
    scenario.lose_ledger(WIPED);
    scenario.start(WIPED);
    // While the download has begun and hangs, the liar hands over all blocks through the consensus.
    scenario.split(&[WIPED, TRUTHFUL, LATE]);
    scenario.run(1_000);
    scenario.stall(WIPED, TaskKind::Join, 10_000);
    scenario.mend_links();
    scenario.run(30_000);
    assert_eq!(scenario.counts().snapshot_joins, 1);
    assert!(scenario.replica(WIPED).ledger().head().height > 10);
    assert_eq!(scenario.violation(), None);
}

#[test]
fn join_goes_on_while_one_block_takes_over_three_minutes() {
    let mut scenario = Setup {
        snapshot_interval: 10,
        observers: 1,
        ..Setup::new(Pbft, 1)
    }
    .start();
    scenario.lose_ledger(1);
    commit(&mut scenario, 0, &[DOCUMENT; 8]);
    (2..=24).for_each(|_| commit(&mut scenario, 0, &[SMALL]));
    let line = Line {
        bytes_per_ms: 20,
        delay_ms: 25,
    };
    scenario.set_line(1, line);
    scenario.start(1);
    scenario.run(900_000);
    assert_eq!(scenario.counts().snapshot_joins, 1);
    scenario.run(60_000);
    assert_eq!(
        (scenario.heights()[1], scenario.violation()),
        (scenario.heights()[0], None)
    );
}

#[test]
fn idle_group_makes_no_block_and_keeps_its_view_for_ten_minutes() {
    let mut scenario = Setup::new(Pbft, 4).start();
    scenario.run(600_000);
    assert_eq!(scenario.heights(), [0; 4]);
    assert_eq!(scenario.status(0).view, 0);
}

#[test]
fn corrupted_proposals_get_no_votes() {
    let mut scenario = Setup::new(Pbft, 4).start();
    scenario.set_liar(3, BadBlocks);
    // The liar leads every fourth round, which is often enough for each kind of corruption.
    for _ in 0..60 {
        let height = scenario.heights()[0];
        scenario.submit(0, &[100]);
        scenario.run(15_000);
        assert_eq!(scenario.violation(), None);
        assert!(scenario.heights()[0] > height);
    }
}
