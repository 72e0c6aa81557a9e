//! Scripted runs of Raft.

use althing_consensus::raft::{Body, Message};
use althing_governance::Role;
use althing_replica::task::TaskKind;
use althing_sim::{Scenario, Setup};
use althing_types::genesis::ConsensusKind::Raft;

/// Five minutes: the drift of a machine without a time service after some weeks.
const CLOCK_OFF_MS: i64 = 300_000;

/// Three sealers and an observer at block 1; the leader, and its two followers.
fn group() -> (Scenario, [usize; 3]) {
    let mut group = Setup {
        observers: 1,
        ..Setup::new(Raft, 3)
    }
    .start();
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
    group.run(1);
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
    let mut group = Setup::new(Raft, 4).start();
    group.run(1_000);
    group.submit(0, &[100]);
    group.run(1_000);
    group.stop(2);
    let sender = group.id(3);
    group.vote(3, Role::Observer);
    group.run(3_000);
    assert_eq!((group.heights(), group.status(0).sealers.len()), (vec![2, 2, 1, 2], 3));
    group.stop(3);

    group.start(2);
    group.split(&[2]);
    let height = 2;
    let parent = group.hash(2, 1).unwrap();
    let terms = (0..64).flat_map(|bits| [1 << bits, (1 << bits) + 1]).chain([u64::MAX]);
    for term in terms {
        let body = Body::Heartbeat;
        group.tell_from(
            3,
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
    group.run(100);
    group.mend_links();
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
    group.stall(old, TaskKind::Executor, 60_000);
    // Nodes whose transactions wait for 10 s add blocks of their own, to probe the group.
    for _ in 0..4 {
        let before = group.heights()[follower];
        group.submit(follower, &[100]);
        group.run(12_000);
        assert!(group.heights()[old] == 1 && group.heights()[follower] > before);
    }
    group.run(20_000);
    assert_eq!(
        (group.heights()[old], group.violation()),
        (group.heights()[follower], None)
    );
}

#[test]
fn slow_executor_keeps_the_lead_or_gets_it_back() {
    let (mut group, [leader, follower, other]) = group();
    let term = group.status(leader).view;
    group.stall(leader, TaskKind::Executor, 5_000);
    group.submit(leader, &[100]);
    group.run(20_000);
    assert_eq!((group.heights(), group.status(leader).view), (vec![2; 4], term));

    // Without the third sealer, no block is made before the executor answers.
    group.stop(other);
    group.stall(leader, TaskKind::Executor, 30_000);
    group.submit(leader, &[100]);
    group.run(40_000);
    assert!(group.heights()[follower] >= 3);
    assert_eq!(group.violation(), None);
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
