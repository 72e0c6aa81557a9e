//! When the leader seals.

use althing_consensus::pbft::*;
use althing_consensus::*;

use super::house::*;

const POOL: Input = Input::Work {
    reason: Reason::Pool,
    on: true,
};

#[test]
fn the_leader_builds_at_once_after_idleness() {
    let mut house = House::led_in(4, 0);
    assert!(builds(&house.step(POOL)));
    assert!(!builds(&House::follower(4, 0).step(POOL)), "the others do not");
}

#[test]
fn heartbeat_makes_the_leader_build_and_the_others_wait_for_it() {
    let due = Input::Work {
        reason: Reason::Heartbeat,
        on: true,
    };
    assert!(builds(&House::led_in(4, 0).step(due.clone())));
    assert!(timer(&House::follower(4, 0).step(due), Timer::Round).is_some());
}

#[test]
fn view_0_proposes_nothing_when_no_block_was_built() {
    let mut house = House::led_in(4, 0);
    house.step(POOL);
    let slot = Slot { height: 1, view: 0 };
    let out = house.step(Input::Built { slot, fresh: None });
    assert!(out.is_empty(), "nothing to do, and not asked again");
    assert!(builds(&house.step(POOL)), "until new work comes");
}

#[test]
fn leader_asks_for_no_second_block_while_one_is_built() {
    let mut house = House::led_in(4, 0);
    assert!(builds(&house.step(POOL)));
    assert!(!builds(&house.step(POOL)));
    let slot = Slot { height: 1, view: 0 };
    assert!(
        builds(&house.step(Input::Built { slot, fresh: None })),
        "work came meanwhile"
    );
}

/// One sealer that has just committed block 1, `round_ms` after it began to build it.
fn just_committed(round_ms: u64) -> (House, Vec<Output>) {
    let mut house = House::new(1, 0);
    house.step(POOL);
    house.now_ms += round_ms;
    let candidate = house.child(1);
    let fresh = Fresh {
        candidate,
        next_sealers: house.sealers(),
    };
    let built = house.step(Input::Built {
        slot: Slot { height: 1, view: 0 },
        fresh: Some(fresh),
    });
    let prepared = house.persist(&built);
    let done = house.persist(&prepared);
    assert!(committed(&done).is_some());
    (house, done)
}

#[test]
fn next_block_waits_100_ms_from_the_parents_proposal() {
    let (mut house, done) = just_committed(30);
    assert!(!builds(&done));
    assert_eq!(timer(&done, Timer::Seal), Some(70));
    assert!(!builds(&house.wake(Timer::Seal, 69)));
    assert!(builds(&house.wake(Timer::Seal, 1)));
}

#[test]
fn next_block_does_not_wait_when_the_round_took_the_pause() {
    assert!(builds(&just_committed(100).1));
}

#[test]
fn next_leader_counts_the_pause_from_the_proposal_it_accepted() {
    let mut house = House::new(4, House::new(4, 0).leader(Slot { height: 2, view: 0 }));
    let (slot, candidate) = (Slot { height: 1, view: 0 }, house.child(1));
    house.step(POOL);
    house.up_to_commit(&candidate);
    house.now_ms += 30;
    let others = house.others().into_iter();
    let done: Vec<_> = others
        .flat_map(|who| house.message(house.vote(who, slot, Phase::Commit, candidate.hash)))
        .collect();
    assert_eq!(timer(&done, Timer::Seal), Some(70));
}

#[test]
fn a_full_block_does_not_wait() {
    let (mut house, _) = just_committed(0);
    assert!(builds(&house.step(Input::Work {
        reason: Reason::Full,
        on: true
    })));
}

#[test]
fn a_block_built_for_a_round_that_is_over_is_discarded() {
    let mut house = House::led_in(4, 0);
    house.step(POOL);
    let candidate = house.child(1);
    let fresh = Some(Fresh {
        candidate: candidate.clone(),
        next_sealers: house.sealers(),
    });
    let out = house.step(Input::Built {
        slot: Slot { height: 1, view: 7 },
        fresh,
    });
    assert_eq!(out, [Output::Discard(candidate.hash)]);
}

#[test]
fn proposal_and_leader_prepare_share_one_disk_sync() {
    let mut house = House::led_in(4, 0);
    house.step(POOL);
    let fresh = Some(Fresh {
        candidate: house.child(1),
        next_sealers: house.sealers(),
    });
    let out = house.step(Input::Built {
        slot: Slot { height: 1, view: 0 },
        fresh,
    });
    assert_eq!(records(&out).len(), 2);
    assert_eq!((proposals(&out).len(), votes(&out, Phase::Prepare).len()), (1, 1));
    assert!(
        sent(&out).iter().all(|(_, _, after)| after.is_some()),
        "and neither leaves before"
    );
}
