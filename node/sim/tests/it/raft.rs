//! Raft under seeded faults, and in scripts.

use althing_consensus::raft::{Body, Message, RaftProtocol};
use althing_sim::{Counts, Options, PlantedBug, Scenario, run};
use althing_types::genesis::ConsensusKind;

use crate::{CLOCK_OFF_MS, SEEDS, SEEDS_OF_CLOCKS, SEEDS_TO_FIND, first_violation};

fn options() -> Options {
    Options {
        protocol: &RaftProtocol,
        ..Options::toy()
    }
}

#[test]
fn no_seed_of_raft_breaks_an_invariant() {
    let mut counts = Counts::default();
    for seed in 0..SEEDS / 2 {
        let report = run(seed, &options());
        assert_eq!(
            report.violation, None,
            "to see it: althing-sim --protocol raft --replay {seed}"
        );
        counts.add(&report.counts);
    }
    let happened = [
        counts.torn_logs,
        counts.lost_ledgers,
        counts.splits,
        counts.membership_changes,
        counts.compact_hits,
    ];
    assert!(happened.iter().all(|count| *count >= 10), "{counts:?}");
    assert!(counts.failed_beginnings < 25, "few runs are excused: {counts:?}");
}

#[test]
fn raft_goes_on_when_one_clock_is_five_minutes_off() {
    for clock_off_ms in [CLOCK_OFF_MS, -CLOCK_OFF_MS] {
        let options = Options {
            clock_off_ms: Some(clock_off_ms),
            ..options()
        };
        let violated = first_violation(0..SEEDS_OF_CLOCKS, &options).map(|report| (report.seed, report.violation));
        assert_eq!(violated, None, "{clock_off_ms} ms");
    }
}

#[test]
fn every_bug_that_fits_raft_is_found() {
    let fitting: Vec<_> = PlantedBug::ALL
        .into_iter()
        .filter(|bug| bug.fits(ConsensusKind::Raft))
        .collect();
    assert_eq!(fitting, [PlantedBug::LockNotPersisted, PlantedBug::SecondVoteInTerm]);
    for bug in fitting {
        let planted = Options {
            planted: Some(bug),
            ..options()
        };
        // A node may notice its forgotten acknowledgement first, which is a violation of another kind.
        let is_found = |seed: &u64| {
            let violation = run(*seed, &planted).violation;
            violation.is_some_and(|it| ["agreement", "no double vote"].contains(&it.invariant))
        };
        let seed = (0..SEEDS_TO_FIND)
            .find(is_found)
            .unwrap_or_else(|| panic!("{bug:?} was not found"));
        assert_eq!(run(seed, &options()).violation, None);
    }
}

/// Three sealers and an observer at block 1; the leader, and its two followers.
fn group() -> (Scenario, [usize; 3]) {
    let mut group = Scenario::with_protocol(&RaftProtocol, 4, 3);
    group.run(1_000);
    group.submit(3, &[100]);
    group.run(1_000);
    assert_eq!(group.heights(), [1; 4]);
    let leader = group.leader(3).unwrap();
    (group, [0, 1, 2].map(|step| (leader + step) % 3))
}

fn cut_off(group: &mut Scenario, node: usize) {
    (0..4)
        .filter(|other| *other != node)
        .for_each(|other| group.cut(node, other));
}

#[test]
fn leader_that_is_cut_off_resigns_and_returns_as_follower() {
    let (mut group, [old, follower, _]) = group();
    cut_off(&mut group, old);
    // The old leader acknowledges a block that the others never see.
    group.submit(old, &[100]);
    group.submit(follower, &[100]);
    group.run(2_000);
    assert_eq!(
        (group.heights()[old], group.heights()[follower]),
        (1, 2),
        "a new leader within 2 s"
    );
    let new = (group.leader(follower), group.status(follower).view);

    group.run(20_000);
    assert_eq!(group.leader(old), None, "check-quorum");
    assert!(group.status(old).view < new.1, "pre-vote");

    group.mend_links();
    group.run(10_000);
    assert_eq!((group.leader(old), group.status(old).view), new);
    assert_eq!(group.heights(), [3; 4], "its transaction comes in a later block");
    assert_eq!(group.violation(), None);
}

#[test]
fn follower_that_is_cut_from_the_leader_deposes_nobody() {
    let (mut group, [leader, follower, _]) = group();
    let term = group.status(leader).view;
    group.cut(leader, follower);
    group.run(20_000);
    group.mend_links();
    group.run(1_000);
    assert_eq!(
        (group.leader(follower), group.status(follower).view),
        (Some(leader), term)
    );
}

#[test]
fn restarts_of_leaders_make_no_blocks_and_slow_no_election() {
    let (mut group, _) = group();
    for _ in 0..10 {
        let old = group.leader(3).unwrap();
        group.stop(old);
        group.run(500);
        assert!(group.leader(3).is_some_and(|new| new != old));
        group.start(old);
        group.run(1_000);
    }
    assert_eq!((group.heights(), group.violation()), (vec![1; 4], None));
}

#[test]
fn term_outlives_a_restart() {
    let (mut group, [leader, follower, _]) = group();
    group.stop(leader);
    group.run(1_000);
    let term = group.status(follower).view;
    group.stop(follower);
    group.start(follower);
    assert!(term > 1 && group.status(follower).view == term);
}

#[test]
fn lost_disk_cannot_help_to_replace_a_decided_block() {
    let (mut group, [leader, wiped, stale]) = group();
    group.stop(3);
    cut_off(&mut group, stale);
    group.submit(leader, &[100]);
    group.run(500);
    assert_eq!([leader, wiped, stale].map(|node| group.heights()[node]), [2, 2, 1]);
    group.stop(leader);
    group.wipe(wiped);
    group.start(wiped);
    group.mend_links();
    group.submit(stale, &[100]);
    group.run(20_000);
    assert_eq!((group.heights()[stale], group.leader(stale)), (1, None));

    // With the leader back its abstention ends, and it then stands in for the leader.
    group.start(leader);
    for _ in 0..5 {
        group.run(5_000);
        group.submit(stale, &[100]);
    }
    group.run(1_000);
    let height = group.heights()[stale];
    group.stop(leader);
    group.submit(stale, &[100]);
    group.run(3_000);
    assert_eq!((group.heights()[wiped], group.violation()), (height + 1, None));
}

#[test]
fn former_sealer_cannot_use_up_the_terms_of_a_lagging_node() {
    let mut group = Scenario::with_protocol(&RaftProtocol, 4, 4);
    group.run(1_000);
    group.submit(0, &[100]);
    group.run(1_000);
    group.stop(2);
    let sender = group.vote_out(3);
    group.submit(0, &[100, 100]);
    group.run(3_000);
    assert_eq!((group.heights(), group.status(0).sealers.len()), (vec![2, 2, 1, 2], 3));
    group.stop(3);

    group.start(2);
    let (height, parent) = (2, group.hash(2, 1).unwrap());
    let terms = (0..64).flat_map(|bits| [1 << bits, (1 << bits) + 1]).chain([u64::MAX]);
    for term in terms {
        let body = Body::Heartbeat;
        group.tell(
            2,
            &Message {
                sender,
                height,
                parent,
                term,
                body,
            }
            .encode(),
        );
    }
    assert!(
        group.status(2).view > group.status(0).view,
        "it is believed up to the bound"
    );
    group.run(10_000);
    // The second election needs both that remain.
    group.stop(group.leader(0).unwrap());
    (0..3).for_each(|node| group.submit(node, &[100]));
    group.run(20_000);
    let ahead = group.heights().into_iter().filter(|height| *height > 2).count();
    assert_eq!((ahead, group.violation()), (2, None));
}

#[test]
fn leader_whose_executor_hangs_is_replaced() {
    let (mut group, [old, follower, _]) = group();
    group.stall(old, 60_000);
    for height in 2..6 {
        group.submit(follower, &[100]);
        group.run(12_000);
        assert_eq!((group.heights()[old], group.heights()[follower]), (1, height));
    }
    group.run(20_000);
    assert_eq!((group.heights(), group.violation()), (vec![5; 4], None));
}

#[test]
fn slow_executor_keeps_the_lead_or_gets_it_back() {
    let (mut group, [leader, follower, other]) = group();
    let term = group.status(leader).view;
    group.stall(leader, 5_000);
    group.submit(leader, &[100]);
    group.run(20_000);
    assert_eq!((group.heights(), group.status(leader).view), (vec![2; 4], term));

    // Without the third sealer, no block is made before the executor answers.
    group.stop(other);
    group.stall(leader, 30_000);
    group.submit(leader, &[100]);
    group.run(40_000);
    assert_eq!((group.heights()[follower], group.violation()), (3, None));
}

#[test]
fn block_time_stays_true_when_the_leaders_clock_is_off() {
    for off_ms in [-CLOCK_OFF_MS, CLOCK_OFF_MS] {
        let (mut group, [leader, follower, _]) = group();
        group.set_clock_off(leader, off_ms);
        // A block is under way at nearly all times.
        for round in 0..2_000 {
            if round % 2 == 0 {
                group.submit(follower, &[100]);
            }
            group.run(10);
            let age_ms = group.head_age_ms(follower);
            assert!(
                round < 700 || (0..1_000).contains(&age_ms),
                "{off_ms}: {age_ms} ms in round {round}"
            );
        }
        assert_eq!(group.violation(), None);
    }
}

#[test]
fn leader_with_a_slow_clock_stays_while_it_is_needed() {
    let (mut group, [leader, follower, other]) = group();
    let term = group.status(leader).view;
    group.stop(other);
    group.run(3_000);
    group.set_clock_off(leader, -CLOCK_OFF_MS);
    group.run(10_000);
    group.submit(follower, &[100]);
    group.run(1_000);
    assert_eq!((group.heights()[follower], group.status(follower).view), (2, term));
}
