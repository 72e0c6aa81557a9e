//! spec/ledger.md 4: the ways in which chains were lost, each as a test.

use althing_governance::{
    BlockedReason, Change, ChangeRequest, Event, GovernanceOutcome, GovernanceRefusal, LapseReason, Proof, Role,
    VOTE_MS, WAIT_MS_MAX,
};
use althing_types::NodeId;
use althing_types::codec::SEALERS_MAX;

use crate::fixture::{Fixture, MINUTE, SECOND, account, node};

fn role(number: u8, role: Role) -> ChangeRequest {
    ChangeRequest::Role(node(number), role)
}

fn blocked(fixture: &Fixture) -> Option<BlockedReason> {
    fixture
        .group
        .pending(fixture.now)
        .first()
        .and_then(|pending| pending.blocked_by)
}

#[test]
fn a_sealer_that_is_not_there_does_not_become_one() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&role(9, Role::Sealer));
    assert_eq!(fixture.role(9), Role::Observer);
    fixture.prove(1..=4);
    assert_eq!(fixture.sealers(), [1, 2, 3, 4]);
    assert_eq!(blocked(&fixture), Some(BlockedReason::NotLive(node(9))));
    fixture.next_block(10 * SECOND);
    fixture.prove([9]);
    assert_eq!(fixture.sealers(), [1, 2, 3, 4, 9]);
    assert!(!fixture.group.needs_proofs());
}

#[test]
fn removing_a_sealer_while_others_are_down_waits() {
    // FISCO-BCOS #3876.
    let mut fixture = Fixture::new(4, 4);
    fixture.prove([1, 2]);
    fixture.agree(&role(1, Role::Free));
    assert_eq!(blocked(&fixture), Some(BlockedReason::Quorum { live: 1, needed: 3 }));
    assert_eq!(fixture.sealers(), [1, 2, 3, 4]);
    fixture.next_block(10 * SECOND);
    fixture.prove([3, 4]);
    assert_eq!(fixture.sealers(), [2, 3, 4]);
    assert_eq!(fixture.role(1), Role::Free);
}

#[test]
fn a_dead_sealer_can_be_removed() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove([1, 2, 3]);
    fixture.agree(&role(4, Role::Free));
    assert_eq!(fixture.sealers(), [1, 2, 3]);
}

#[test]
fn two_removals_take_two_blocks() {
    let mut fixture = Fixture::new(7, 4);
    fixture.prove(1..=7);
    fixture.agree(&role(6, Role::Free));
    fixture.agree(&role(7, Role::Free));
    assert_eq!(fixture.sealers(), [1, 2, 3, 4, 5, 7]);
    assert_eq!(blocked(&fixture), Some(BlockedReason::SealersAlreadyChanged));
    fixture.next_block(SECOND);
    fixture.prove([1]);
    assert_eq!(fixture.sealers(), [1, 2, 3, 4, 5]);
}

#[test]
fn the_last_sealer_stays() {
    let mut fixture = Fixture::new(1, 4);
    let refused = fixture.vote(1, role(1, Role::Observer)).unwrap_err();
    assert_eq!(
        (refused.clone(), refused.code()),
        (GovernanceRefusal::LastSealer, -51_101)
    );
    // Not by two changes that were voted on together either, nor by force.
    let mut fixture = Fixture::new(2, 4);
    fixture.prove([1, 2]);
    for number in [1, 2] {
        for seat in [1, 2, 3] {
            let request = role(number, Role::Free);
            let next = fixture.group.next_number(&request.subject());
            drop(fixture.ballot(seat, request, next, true));
        }
    }
    assert_eq!(fixture.sealers(), [2]);
    fixture.next_block(SECOND);
    fixture.prove([2]);
    assert_eq!(fixture.sealers(), [2]);
}

#[test]
fn queued_removals_leave_one_sealer() {
    let mut fixture = Fixture::new(3, 4);
    // The vote counts a new sealer, which then never becomes live.
    fixture.agree(&role(9, Role::Sealer));
    for (number, seat) in (1..=3).flat_map(|number| (1..=3).map(move |seat| (number, seat))) {
        fixture.ballot(seat, role(number, Role::Observer), 1, true).unwrap();
    }
    fixture.next_block(WAIT_MS_MAX);
    for _ in 0..3 {
        fixture.next_block(SECOND);
        fixture.prove([3]);
    }
    assert_eq!(fixture.sealers(), [3]);
    let pending = fixture.group.pending(fixture.now);
    assert_eq!(pending[1].blocked_by, Some(BlockedReason::LastSealer));
}

#[test]
fn a_proof_counts_for_a_minute_of_block_time() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    fixture.next_block(MINUTE);
    assert_eq!(fixture.group.live(fixture.now).len(), 4);
    fixture.next_block(1);
    assert_eq!(fixture.group.live(fixture.now).len(), 0);
}

#[test]
fn proof_counts_from_block_time_and_older_one_is_ignored() {
    let mut fixture = Fixture::new(4, 4);
    let proof = |fixture: &mut Fixture, ago_ms: u64| {
        let proof = Proof {
            node: node(1),
            height: fixture.now.height - 1,
            unix_ms: fixture.now.unix_ms - ago_ms,
            version: 1,
            extensions: althing_types::extension::Extensions::NONE,
        };
        fixture.group.alive(fixture.now, &proof).unwrap();
        fixture.group.live(fixture.now).len()
    };
    assert_eq!(proof(&mut fixture, MINUTE + 1), 0, "a block of more than a minute ago");
    assert_eq!(proof(&mut fixture, MINUTE), 1);
    assert_eq!(proof(&mut fixture, 0), 1);
    assert_eq!(proof(&mut fixture, MINUTE + 1), 1);
    fixture.next_block(MINUTE);
    assert_eq!(fixture.group.live(fixture.now).len(), 1);
}

#[test]
fn a_proof_is_about_a_late_block_and_by_a_member() {
    let mut fixture = Fixture::new(4, 4);
    let proof = |number, height| Proof {
        node: node(number),
        height,
        unix_ms: 1,
        version: 1,
        extensions: althing_types::extension::Extensions::NONE,
    };
    for height in [1_000 - 257, 1_000, 1_001] {
        let refused = fixture.group.alive(fixture.now, &proof(1, height)).unwrap_err();
        assert!(matches!(refused, GovernanceRefusal::ProofHeight { .. }), "{refused}");
    }
    assert_eq!(
        fixture.group.alive(fixture.now, &proof(9, 999)),
        Err(GovernanceRefusal::NotAMember(node(9)))
    );
    fixture.group.alive(fixture.now, &proof(1, 1_000 - 256)).unwrap();
}

#[test]
fn step_yields_after_ten_blocked_minutes_and_can_be_advanced() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&role(9, Role::Sealer));
    fixture.agree(&role(8, Role::Sealer));
    fixture.prove([1, 2, 3, 4, 8]);
    assert_eq!(fixture.role(8), Role::Observer, "one change of the sealers at a time");
    let id = fixture.group.pending(fixture.now)[0].id;
    fixture.group.take_events();
    fixture.next_block(WAIT_MS_MAX);
    fixture.prove([1, 2, 3, 4, 8]);
    assert_eq!(fixture.role(8), Role::Sealer);
    let lapsed = Event::Lapsed {
        id,
        why: LapseReason::Step(BlockedReason::NotLive(node(9))),
    };
    assert!(fixture.group.take_events().contains(&lapsed));
    // A join that was half done stays an observer, and nothing is tried until somebody asks.
    fixture.next_block(SECOND);
    fixture.prove([9]);
    assert_eq!(fixture.role(9), Role::Observer);
    assert_eq!(
        fixture.group.advance(fixture.now, account(1), id),
        Ok(GovernanceOutcome::Passed)
    );
    assert_eq!(fixture.role(9), Role::Sealer);
}

#[test]
fn only_a_seat_advances_and_only_what_is_approved() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&role(9, Role::Sealer));
    let id = fixture.group.pending(fixture.now)[0].id;
    let advance = |fixture: &mut Fixture, seat, id| fixture.group.advance(fixture.now, account(seat), id);
    assert_eq!(advance(&mut fixture, 9, id), Err(GovernanceRefusal::NoSeat(account(9))));
    let other = althing_types::B256::ZERO;
    assert_eq!(
        advance(&mut fixture, 1, other),
        Err(GovernanceRefusal::Unknown("approved change"))
    );
    assert_eq!(advance(&mut fixture, 1, id), Ok(GovernanceOutcome::Recorded));
}

#[test]
fn an_approval_that_is_never_carried_out_expires() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&role(9, Role::Sealer));
    fixture.next_block(VOTE_MS);
    fixture.prove([1, 2, 3, 4, 9]);
    assert_eq!(fixture.role(9), Role::Observer);
    assert!(!fixture.group.needs_proofs());
    // It can be voted on again.
    fixture.agree(&role(9, Role::Sealer));
    assert_eq!(fixture.role(9), Role::Sealer);
}

#[test]
fn an_approval_lasts_a_week_of_any_number_of_blocks() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&role(9, Role::Sealer));
    fixture.now.height += 6_000_000;
    fixture.now.unix_ms += VOTE_MS - 1;
    fixture.prove([1, 2, 3, 4, 9]);
    // It gave way meanwhile, and is approved still.
    let id = fixture.group.pending(fixture.now)[0].id;
    assert_eq!(
        fixture.group.advance(fixture.now, account(1), id),
        Ok(GovernanceOutcome::Passed)
    );
    assert_eq!(fixture.role(9), Role::Sealer);
}

fn ballot(request: ChangeRequest, number: u64, force: bool) -> Change {
    Change { request, number, force }
}

#[test]
fn lapsed_change_is_kept_until_next_decision_on_its_node() {
    let mut fixture = Fixture::new(4, 4);
    let sealer = |number| ballot(role(9, Role::Sealer), number, false);
    fixture.agree(&role(9, Role::Sealer));
    assert!(!fixture.group.has_lapsed(&sealer(1)), "it is approved");
    fixture.next_block(VOTE_MS);
    let then = fixture.group.clone().as_of(fixture.now);
    assert!(then.has_lapsed(&sealer(1)));
    for other in [
        sealer(2),
        sealer(0),
        ballot(role(9, Role::Free), 1, false),
        ballot(role(9, Role::Sealer), 1, true),
        ballot(role(8, Role::Sealer), 1, false),
    ] {
        assert!(!then.has_lapsed(&other), "{other:?}");
    }
    // Its number does not come back: what has another one is another change.
    assert_eq!(
        fixture.ballot(1, role(9, Role::Sealer), 1, false),
        Err(GovernanceRefusal::Number { found: 1, next: 2 })
    );
    // Approved anew and lapsed once more, it is known by all of its numbers.
    fixture.agree(&role(9, Role::Sealer));
    assert!(!fixture.group.has_lapsed(&sealer(1)));
    fixture.next_block(VOTE_MS);
    let then = fixture.group.clone().as_of(fixture.now);
    assert!(then.has_lapsed(&sealer(1)) && then.has_lapsed(&sealer(2)) && !then.has_lapsed(&sealer(3)));
    fixture.agree(&role(9, Role::Free));
    assert!(!fixture.group.has_lapsed(&sealer(1)));
}

#[test]
fn ballot_does_not_lapse_when_applied_or_superseded() {
    let sealer = ballot(role(9, Role::Sealer), 1, false);
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    fixture.agree(&sealer.request);
    fixture.prove([9]);
    assert_eq!(fixture.role(9), Role::Sealer);
    fixture.next_block(VOTE_MS);
    assert!(!fixture.group.clone().as_of(fixture.now).has_lapsed(&sealer));

    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&sealer.request);
    fixture.agree(&role(9, Role::Observer));
    fixture.next_block(VOTE_MS);
    assert!(!fixture.group.clone().as_of(fixture.now).has_lapsed(&sealer));
}

#[test]
fn pending_removal_of_last_sealer_can_be_voted_down() {
    let mut fixture = Fixture::new(2, 4);
    fixture.agree(&role(1, Role::Free));
    assert_eq!(fixture.vote(1, role(2, Role::Free)), Err(GovernanceRefusal::LastSealer));
    fixture.agree(&role(9, Role::Sealer));
    for seat in [1, 2, 3] {
        fixture.ballot(seat, role(2, Role::Free), 1, true).unwrap();
    }
    assert_eq!(fixture.sealers(), [1, 2], "the first that passed waits for proofs");
    fixture.next_block(WAIT_MS_MAX);
    fixture.prove([1]);
    fixture.next_block(WAIT_MS_MAX);
    fixture.prove([1]);
    assert_eq!(fixture.sealers(), [1]);
    fixture.pass(&fixture.proposal([role(1, Role::Sealer), role(9, Role::Free)]));
    assert!(!fixture.group.needs_proofs());
    assert_eq!(fixture.sealers(), [1]);
}

#[test]
fn force_needs_the_same_votes_and_no_proof() {
    let mut fixture = Fixture::new(4, 4);
    let request = role(4, Role::Free);
    assert_eq!(
        fixture.ballot(1, request.clone(), 1, true),
        Ok(GovernanceOutcome::Recorded)
    );
    assert_eq!(
        fixture.ballot(2, request.clone(), 1, true),
        Ok(GovernanceOutcome::Recorded)
    );
    // A vote for the same without force is a vote for something else.
    assert_eq!(
        fixture.ballot(3, request.clone(), 1, false),
        Ok(GovernanceOutcome::Recorded)
    );
    assert_eq!(fixture.ballot(4, request, 1, true), Ok(GovernanceOutcome::Passed));
    assert_eq!(fixture.sealers(), [1, 2, 3]);
}

#[test]
fn a_node_that_left_proves_nothing_for_its_return() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    fixture.agree(&role(4, Role::Free));
    fixture.next_block(SECOND);
    fixture.agree(&role(4, Role::Sealer));
    assert_eq!(fixture.role(4), Role::Observer);
    assert_eq!(blocked(&fixture), Some(BlockedReason::NotLive(node(4))));
}

#[test]
fn vote_is_refused_when_sealers_would_exceed_the_limit() {
    let mut fixture = Fixture::new(255, 1);
    let extra = ChangeRequest::Role(NodeId::new(std::array::from_fn(|index| index as u8)), Role::Sealer);
    let full = Err(GovernanceRefusal::Full {
        what: "current and approved sealers",
        found: SEALERS_MAX + 1,
        accepted: SEALERS_MAX,
    });
    fixture.vote(1, role(0, Role::Sealer)).unwrap();
    assert_eq!(fixture.role(0), Role::Observer);
    assert_eq!(fixture.vote(1, extra.clone()), full, "an approved addition counts");

    fixture.prove(0..=255);
    assert_eq!(fixture.sealers().len(), SEALERS_MAX);
    assert_eq!(fixture.ballot(1, extra.clone(), 1, true), full, "with force");

    // The sealers have changed in this block, so the removal stays pending.
    fixture.vote(1, role(7, Role::Observer)).unwrap();
    assert_eq!(fixture.vote(1, extra.clone()), full, "a pending removal frees no place");
    fixture.vote(1, role(7, Role::Sealer)).unwrap();

    fixture.next_block(SECOND);
    fixture.vote(1, role(7, Role::Observer)).unwrap();
    assert_eq!(fixture.vote(1, extra), Ok(GovernanceOutcome::Passed));
}
