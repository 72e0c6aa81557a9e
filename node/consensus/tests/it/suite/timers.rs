//! The conditions and duration of the round timer.

use alloy_primitives::B256;
use althing_consensus::pbft::*;
use althing_consensus::*;

use super::harness::*;

fn at(view: u64) -> Slot {
    Slot { height: 1, view }
}

#[test]
fn an_idle_group_runs_no_round_timer() {
    let mut harness = Harness::follower(4, 0);
    let started = harness.start(vec![], None);
    let pool = harness.step(Input::Work {
        reason: WorkReason::Pool,
        on: true,
    });
    for outputs in [started, pool] {
        assert_eq!(
            timer(&outputs, Timer::Round),
            None,
            "a pool that was not forwarded to the leader is no reason"
        );
    }
}

#[test]
fn the_round_timer_runs_when_a_valid_proposal_was_seen() {
    let mut harness = Harness::follower(4, 0);
    let candidate = harness.child(1);
    let proposal = harness.proposal(0, &candidate, vec![], None);
    let out = harness.message(proposal);
    assert_eq!(timer(&out, Timer::Round), Some(3_000));
}

#[test]
fn the_round_timer_runs_while_a_forwarded_transaction_waits() {
    let mut harness = Harness::follower(4, 0);
    let reason = WorkReason::Waiting(B256::repeat_byte(1));
    let out = harness.step(Input::Work { reason, on: true });
    assert_eq!(timer(&out, Timer::Round), Some(3_000));
    let out = harness.step(Input::Work { reason, on: false });
    assert!(out.contains(&Output::Cancel { timer: Timer::Round }));
}

#[test]
fn round_ends_in_time_when_waiting_transactions_are_replaced() {
    let mut harness = Harness::follower(4, 0);
    harness.step(waiting(0));
    for replaced in 0..2 {
        // A stale wake-up only lets a second pass.
        harness.wake(Timer::Seal, 1_000);
        let reason = WorkReason::Waiting(B256::repeat_byte(replaced));
        harness.step(Input::Work { reason, on: false });
        harness.step(waiting(replaced + 1));
    }
    harness.wake(Timer::Round, 1_000);
    assert_eq!(harness.core.status().view, 1);
}

#[test]
fn round_timer_does_not_count_the_time_without_work() {
    let mut harness = Harness::follower(4, 0);
    harness.step(waiting(1));
    harness.wake(Timer::Seal, 10);
    let reason = WorkReason::Waiting(B256::repeat_byte(1));
    harness.step(Input::Work { reason, on: false });
    harness.wake(Timer::Seal, 60_000);
    assert_eq!(timer(&harness.step(waiting(2)), Timer::Round), Some(2_990));
}

#[test]
fn the_round_timer_runs_when_f_plus_one_round_changes_arrived() {
    let mut harness = Harness::follower(4, 1);
    let mut out = Vec::new();
    for other in harness.others() {
        let message = harness.round_change(other, at(1));
        out.extend(harness.message(message));
    }
    assert_eq!(timer(&out, Timer::Round), Some(4_500), "3 s × 1.5 in view 1");
}

#[test]
fn another_timeout_counts_from_now_for_a_round_under_way_too() {
    let mut harness = Harness::follower(4, 0);
    let reason = WorkReason::Waiting(B256::repeat_byte(1));
    harness.step(Input::Work { reason, on: true });
    let out = harness.step(Input::Timeout { timeout_ms: 9_000 });
    assert_eq!(timer(&out, Timer::Round), Some(9_000));
    assert_eq!(harness.step(Input::Timeout { timeout_ms: 9_000 }), []);
    // The timeout survives a `Start`, which does not carry it.
    harness.start(vec![], None);
    let out = harness.step(Input::Work { reason, on: true });
    assert_eq!(timer(&out, Timer::Round), Some(9_000));
}

#[test]
fn another_timeout_starts_no_round_timer_in_an_idle_group() {
    let mut harness = Harness::follower(4, 0);
    assert_eq!(harness.step(Input::Timeout { timeout_ms: 9_000 }), []);
}

#[test]
fn a_node_that_cannot_reach_a_quorum_does_not_run_away_in_views() {
    let mut harness = Harness::follower(4, 2);
    harness.step(Input::Work {
        reason: WorkReason::Waiting(B256::repeat_byte(1)),
        on: true,
    });
    let out = harness.wake(Timer::Round, 3_000);
    assert_eq!(harness.core.status().view, 1);
    assert_eq!(timer(&out, Timer::Round), None, "alone in view 1");
    assert_eq!(timer(&out, Timer::Resend), Some(1_000), "it repeats itself instead");
    let again = harness.wake(Timer::Resend, 1_000);
    assert_eq!(
        round_changes(&again)[0].change,
        round_changes(&out)[0].change,
        "verbatim"
    );
}

#[test]
fn a_disconnected_leader_is_given_300_ms() {
    let mut harness = Harness::follower(4, 0);
    let leader = harness.ids[harness.leader(at(0))];
    harness.step(Input::Peer { id: leader, up: false });
    let out = harness.step(Input::Work {
        reason: WorkReason::Waiting(B256::repeat_byte(1)),
        on: true,
    });
    assert_eq!(timer(&out, Timer::Round), Some(300));
}

#[test]
fn leader_gets_300_ms_to_propose_after_a_missed_turn() {
    let mut harness = Harness::follower(4, 1);
    let reason = WorkReason::Waiting(B256::repeat_byte(1));
    harness.step(Input::Work { reason, on: true });
    harness.wake(Timer::Round, 3_000);
    // The others commit blocks 1 to 4 without it, and the same leader's turn comes again.
    let mut head = harness.head;
    let mut out = Vec::new();
    for height in 1..=4 {
        let candidate = block(height, head.hash, UNIX_MS + height, 1);
        head = Head {
            height,
            hash: candidate.hash,
            unix_ms: candidate.unix_ms,
        };
        let slot = Slot { height, view: 0 };
        let sealers = harness.sealers();
        let certificate = harness
            .certificate(&[0, 1, 2], slot, Phase::Commit, head.hash)
            .to_commit_certificate(&sealers);
        out = harness.step(Input::Imported {
            head,
            certificate,
            sealers: sealers.clone(),
            next_sealers: sealers,
            recovery: None,
        });
    }
    assert_eq!(harness.leader(at(0)), harness.leader(Slot { height: 5, view: 0 }));
    assert_eq!(timer(&out, Timer::Round), Some(300));
    let candidate = block(5, head.hash, UNIX_MS + 5, 1);
    let proposal = harness.proposal(0, &candidate, vec![], None);
    assert_eq!(
        timer(&harness.message(proposal), Timer::Round),
        Some(3_000),
        "a proposal gets its full time"
    );
}

#[test]
fn leader_has_time_for_its_pause_after_a_missed_turn() {
    let mut harness = Harness::follower(4, 1);
    let settings = Settings {
        seal_pause_ms: 1_000,
        ..Settings::default()
    };
    harness.core = Pbft::new(
        harness.keys[harness.me].clone(),
        super::suite().hash_fn(),
        GENESIS,
        settings,
    );
    harness.start(vec![], None);
    harness.step(waiting(1));
    harness.wake(Timer::Round, 3_000);
    let out = (1..=4).map(|height| import(&mut harness, height)).collect::<Vec<_>>();
    assert_eq!(timer(&out[3], Timer::Round), Some(2_000));
}

/// Imports a height that the other sealers decided.
fn import(harness: &mut Harness, height: u64) -> Vec<Output> {
    let head = Head {
        height,
        hash: B256::repeat_byte(7),
        unix_ms: UNIX_MS,
    };
    let sealers = harness.sealers();
    let certificate = harness
        .certificate(&harness.others(), Slot { height, view: 1 }, Phase::Commit, head.hash)
        .to_commit_certificate(&sealers);
    harness.step(Input::Imported {
        head,
        certificate,
        sealers: sealers.clone(),
        next_sealers: sealers,
        recovery: None,
    })
}

fn waiting(transaction: u8) -> Input {
    Input::Work {
        reason: WorkReason::Waiting(B256::repeat_byte(transaction)),
        on: true,
    }
}

#[test]
fn three_fruitless_rounds_retire_a_transaction_as_a_reason() {
    let mut harness = Harness::new(7, 0);
    harness.step(waiting(1));
    for height in 1..=3 {
        harness.wake(Timer::Round, 60_000);
        assert_eq!(harness.core.status().view, 1, "the timer of height {height} ran");
        let out = import(&mut harness, height);
        assert_eq!(timer(&out, Timer::Round).is_some(), height < 3, "after height {height}");
    }
    let out = harness.step(waiting(2));
    assert!(timer(&out, Timer::Round).is_some(), "another transaction is a reason");
}

#[test]
fn rounds_that_decide_nothing_retire_no_transaction() {
    let mut harness = Harness::follower(7, 4);
    harness.step(waiting(1));
    for view in 1..=4 {
        harness.wake(Timer::Round, 60_000);
        assert_eq!(harness.core.status().view, view);
        for other in harness.others() {
            let message = harness.round_change(other, at(view));
            harness.message(message);
        }
    }
    let out = import(&mut harness, 1);
    assert!(
        timer(&out, Timer::Round).is_some(),
        "the next leader may be silent, and the transaction still waits"
    );
}

#[test]
fn sealer_counts_as_in_view_after_following_its_proposal() {
    let mut harness = Harness::follower(4, 1);
    harness.step(waiting(1));
    harness.wake(Timer::Round, 60_000);
    let [a, b, _] = harness.others()[..] else {
        unreachable!()
    };
    let message = harness.round_change(a, at(1));
    let out = harness.message(message);
    assert_eq!(timer(&out, Timer::Round), None, "two of four are no quorum");
    let message = harness.vote(b, at(1), Phase::Prepare, B256::repeat_byte(3));
    let out = harness.message(message);
    assert!(timer(&out, Timer::Round).is_some(), "a vote shows where its sender is");
}

#[test]
fn votes_of_a_later_view_are_repeated_until_it_ends() {
    let mut harness = Harness::follower(4, 2);
    let candidate = harness.child(1);
    let changes: Vec<_> = harness
        .others()
        .iter()
        .map(|other| harness.change(*other, at(1), None))
        .collect();
    let proposal = harness.proposal(1, &candidate, changes, None);
    harness.message(proposal);
    let out = harness.executed(candidate.hash);
    let (vote, after) = votes(&out, Phase::Prepare)[0];
    let again = harness.wake(Timer::Resend, 1_000);
    assert_eq!(
        votes(&again, Phase::Prepare),
        [(vote, after)],
        "verbatim, and durable first"
    );
    harness.wake(Timer::Round, 60_000);
    let later = harness.wake(Timer::Resend, 1_000);
    assert!(votes(&later, Phase::Prepare).is_empty(), "that view is left");
}

#[test]
fn timer_is_reset_when_early_and_harmless_when_late() {
    let mut harness = Harness::follower(4, 0);
    harness.step(Input::Work {
        reason: WorkReason::Waiting(B256::repeat_byte(1)),
        on: true,
    });
    let early = harness.wake(Timer::Round, 2_999);
    assert_eq!(
        early,
        [Output::Timer {
            timer: Timer::Round,
            after_ms: 1
        }]
    );
    assert_eq!(harness.wake(Timer::Seal, 0), []);
    assert_eq!(harness.wake(Timer::Resend, 0), []);
}
