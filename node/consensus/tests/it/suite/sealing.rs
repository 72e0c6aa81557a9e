//! The conditions under which the leader builds a block.

use alloy_primitives::B256;
use althing_consensus::pbft::*;
use althing_consensus::*;
use althing_types::Steps;

use super::harness::*;
use super::suite;

const POOL: Input = Input::Work {
    reason: WorkReason::Pool,
    on: true,
};

#[test]
fn the_leader_builds_at_once_after_idleness() {
    let mut harness = Harness::led_in(4, 0);
    assert!(builds(&harness.step(POOL)));
    assert!(!builds(&Harness::follower(4, 0).step(POOL)), "the others do not");
}

#[test]
fn heartbeat_makes_the_leader_build_and_the_others_wait_for_it() {
    let due = Input::Work {
        reason: WorkReason::Heartbeat,
        on: true,
    };
    assert!(builds(&Harness::led_in(4, 0).step(due.clone())));
    assert!(timer(&Harness::follower(4, 0).step(due), Timer::Round).is_some());
}

#[test]
fn view_0_proposes_nothing_when_no_block_was_built() {
    let mut harness = Harness::led_in(4, 0);
    harness.step(POOL);
    let slot = Slot { height: 1, view: 0 };
    let out = harness.step(Input::Built { slot, built: None });
    assert!(out.is_empty(), "nothing to do, and not asked again");
    assert!(builds(&harness.step(POOL)), "until new work comes");
}

#[test]
fn leader_asks_for_no_second_block_while_one_is_built() {
    let mut harness = Harness::led_in(4, 0);
    assert!(builds(&harness.step(POOL)));
    assert!(!builds(&harness.step(POOL)));
    let slot = Slot { height: 1, view: 0 };
    assert!(
        builds(&harness.step(Input::Built { slot, built: None })),
        "work came meanwhile"
    );
}

/// One sealer that has just committed block 1, `round_ms` after it began to build it.
fn just_committed(round_ms: u64) -> (Harness, Vec<Output>) {
    let mut harness = Harness::new(1, 0);
    harness.step(POOL);
    harness.now_ms += round_ms;
    let candidate = harness.child(1);
    let built = BuiltBlock {
        candidate,
        next_sealers: harness.sealers(),
    };
    let built = harness.step(Input::Built {
        slot: Slot { height: 1, view: 0 },
        built: Some(built),
    });
    let proposed = harness.persist(&built);
    let prepared = harness.persist(&proposed);
    let done = harness.persist(&prepared);
    assert!(committed(&done).is_some());
    (harness, done)
}

#[test]
fn next_block_waits_100_ms_from_the_parents_proposal() {
    let (mut harness, done) = just_committed(30);
    assert!(!builds(&done));
    assert_eq!(timer(&done, Timer::Seal), Some(70));
    assert!(!builds(&harness.wake(Timer::Seal, 69)));
    assert!(builds(&harness.wake(Timer::Seal, 1)));
}

#[test]
fn next_block_does_not_wait_when_the_round_took_the_pause() {
    assert!(builds(&just_committed(100).1));
}

#[test]
fn next_leader_counts_the_pause_from_the_proposal_it_accepted() {
    let mut harness = Harness::new(4, Harness::new(4, 0).leader(Slot { height: 2, view: 0 }));
    let slot = Slot { height: 1, view: 0 };
    let candidate = harness.child(1);
    harness.step(POOL);
    harness.up_to_commit(&candidate);
    harness.now_ms += 30;
    let others = harness.others().into_iter();
    let done: Vec<_> = others
        .flat_map(|who| harness.message(harness.vote(who, slot, Phase::Commit, candidate.hash)))
        .collect();
    assert_eq!(timer(&done, Timer::Seal), Some(70));
}

#[test]
fn a_full_block_does_not_wait() {
    let (mut harness, _) = just_committed(0);
    assert!(builds(&harness.step(Input::Work {
        reason: WorkReason::Full,
        on: true
    })));
}

#[test]
fn a_block_built_for_a_round_that_is_over_is_discarded() {
    let mut harness = Harness::led_in(4, 0);
    harness.step(POOL);
    let candidate = harness.child(1);
    let built = Some(BuiltBlock {
        candidate: candidate.clone(),
        next_sealers: harness.sealers(),
    });
    let out = harness.step(Input::Built {
        slot: Slot { height: 1, view: 7 },
        built,
    });
    assert_eq!(out, [Output::Discard(candidate.hash)]);
}

#[test]
fn leader_sends_its_proposal_before_it_signs_its_vote() {
    let mut harness = Harness::led_in(4, 0);
    harness.step(POOL);
    let built = Some(BuiltBlock {
        candidate: harness.child(1),
        next_sealers: harness.sealers(),
    });
    let out = harness.step(Input::Built {
        slot: Slot { height: 1, view: 0 },
        built,
    });
    assert_eq!((proposals(&out).len(), votes(&out, Phase::Prepare).len()), (1, 0));
    let voted = harness.persist(&out);
    assert_eq!(votes(&voted, Phase::Prepare).len(), 1);
    for out in [out, voted] {
        assert_eq!(records(&out).len(), 1);
        assert!(
            sent(&out).iter().all(|(_, _, after)| after.is_some()),
            "only durable messages leave"
        );
    }
}

#[test]
fn a_reason_that_ends_does_not_repeat_a_build_that_found_nothing() {
    let mut harness = Harness::led_in(4, 0);
    harness.step(POOL);
    let slot = Slot { height: 1, view: 0 };
    harness.step(Input::Built { slot, built: None });
    let reason = WorkReason::Heartbeat;
    assert!(!builds(&harness.step(Input::Work { reason, on: false })));
}

#[test]
fn a_built_block_that_does_not_extend_the_head_is_discarded() {
    for candidate in [block(1, B256::ZERO, UNIX_MS, 1), block(2, GENESIS, UNIX_MS, 1)] {
        let mut harness = Harness::led_in(4, 0);
        harness.step(POOL);
        let hash = candidate.hash;
        let built = Some(BuiltBlock {
            candidate,
            next_sealers: harness.sealers(),
        });
        let slot = Slot { height: 1, view: 0 };
        assert_eq!(harness.step(Input::Built { slot, built }), [Output::Discard(hash)]);
    }
}

/// The vote log lacks the proposal, as it does on an old copy of the disk.
#[test]
fn a_leader_that_is_sent_its_own_proposal_builds_no_other() {
    let mut harness = Harness::led_in(4, 0);
    harness.message(harness.proposal(0, &harness.child(1), vec![], None));
    assert!(!builds(&harness.step(POOL)));
}

/// Returns whether the block that `outputs` request may be empty, or `None` if they request no block.
fn may_be_empty(outputs: &[Output]) -> Option<bool> {
    outputs.iter().find_map(|output| match output {
        Output::Build { may_be_empty, .. } => Some(*may_be_empty),
        _ => None,
    })
}

#[test]
fn pbft_allows_an_empty_block_only_after_a_view_change() {
    assert_eq!(may_be_empty(&Harness::led_in(4, 0).step(POOL)), Some(false));

    let mut harness = Harness::led_in(4, 1);
    let mut out = Vec::new();
    for other in harness.others() {
        out.extend(harness.message(harness.round_change(other, Slot { height: 1, view: 1 })));
    }
    assert_eq!(may_be_empty(&out), Some(true));
}

#[test]
fn aura_builds_a_block_in_its_step_although_the_pool_is_empty() {
    let mut harness = Harness::unstarted(1, 0);
    let settings = Settings {
        steps: Steps::new(1_000),
        ..Settings::default()
    };
    harness.core = Pbft::new(harness.keys[0].clone(), suite().hash_fn(), GENESIS, settings);
    assert!(
        !builds(&harness.start(vec![], None)),
        "the host has not reported on its pool"
    );
    let reason = WorkReason::Pool;
    assert_eq!(
        may_be_empty(&harness.step(Input::Work { reason, on: false })),
        Some(true)
    );
}
