//! spec/governance.md 2.

use althing_governance::{
    BlockedReason, ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal, LEASE_MS_MAX, LeaseRequest, Role,
    TURN_MS, WAIT_MS_MAX,
};

use crate::fixture::{Fixture, MINUTE, SECOND, account, node};

fn request_lease(fixture: &mut Fixture, seat: u8, number: u8) -> Result<GovernanceOutcome, GovernanceRefusal> {
    let request = request(fixture, number, 5 * MINUTE);
    fixture.group.ask_lease(fixture.now, account(seat), &request)
}

/// A request for so long, over whatever lease there is.
fn request(fixture: &Fixture, number: u8, ms: u64) -> LeaseRequest {
    LeaseRequest {
        node: node(number),
        reason: "upgrade".to_owned(),
        until_ms: fixture.now.unix_ms + ms,
        pause: false,
        asked_in: asked_in(fixture),
    }
}

fn asked_in(fixture: &Fixture) -> u64 {
    let group = fixture.group.clone().as_of(fixture.now);
    group.lease().map_or(0, |lease| lease.asked.height)
}

fn is_granted(fixture: &Fixture) -> bool {
    fixture.group.lease().is_some_and(|lease| lease.granted)
}

#[test]
fn two_agencies_do_not_restart_two_of_four_sealers_at_once() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    assert_eq!(request_lease(&mut fixture, 1, 1), Ok(GovernanceOutcome::Passed));
    assert!(matches!(
        request_lease(&mut fixture, 2, 2),
        Err(GovernanceRefusal::LeaseHeld { .. })
    ));
    let asked_in = asked_in(&fixture);
    let returned = fixture.group.return_lease(fixture.now, account(1), node(1), asked_in);
    assert_eq!(returned, Ok(GovernanceOutcome::Passed));
    // The one that was disturbed counts again once it has shown that it is back.
    assert_eq!(request_lease(&mut fixture, 2, 2), Ok(GovernanceOutcome::Recorded));
    fixture.next_block(SECOND);
    fixture.prove([1]);
    assert!(is_granted(&fixture));
}

#[test]
fn a_lease_waits_for_proofs_of_life() {
    let mut fixture = Fixture::new(4, 4);
    assert_eq!(request_lease(&mut fixture, 1, 1), Ok(GovernanceOutcome::Recorded));
    assert!(fixture.group.needs_proofs());
    fixture.next_block(10 * SECOND);
    fixture.prove([1, 2, 3]);
    assert!(!is_granted(&fixture), "two of four would be left");
    fixture.prove([4]);
    assert!(is_granted(&fixture));
}

#[test]
fn an_observer_s_lease_needs_nobody() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Role(node(9), Role::Observer));
    assert_eq!(request_lease(&mut fixture, 1, 9), Ok(GovernanceOutcome::Passed));
}

#[test]
fn lease_needs_announced_pause_when_no_fault_is_tolerated() {
    let mut fixture = Fixture::new(3, 4);
    fixture.prove(1..=3);
    assert_eq!(
        request_lease(&mut fixture, 1, 1),
        Err(GovernanceRefusal::PauseRequired(node(1)))
    );
    let announced = LeaseRequest {
        pause: true,
        ..request(&fixture, 1, MINUTE)
    };
    let paused = fixture.group.ask_lease(fixture.now, account(1), &announced);
    assert_eq!(paused, Ok(GovernanceOutcome::Passed));
}

#[test]
fn pause_grants_no_lease_when_group_tolerates_a_fault() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove([1, 2, 3]);
    let announced = LeaseRequest {
        pause: true,
        ..request(&fixture, 1, MINUTE)
    };
    let asked = fixture.group.ask_lease(fixture.now, account(1), &announced);
    assert_eq!(asked, Ok(GovernanceOutcome::Recorded));
}

#[test]
fn a_lease_ends_by_itself_and_so_does_a_request() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    request_lease(&mut fixture, 1, 1).unwrap();
    fixture.next_block(5 * MINUTE);
    fixture.prove(2..=4);
    assert_eq!(fixture.group.lease(), None);

    let mut fixture = Fixture::new(4, 4);
    let longest = request(&fixture, 1, LEASE_MS_MAX);
    fixture.group.ask_lease(fixture.now, account(1), &longest).unwrap();
    fixture.next_block(WAIT_MS_MAX);
    assert_eq!(request_lease(&mut fixture, 2, 2), Ok(GovernanceOutcome::Recorded));
}

#[test]
fn leased_sealer_does_not_count_as_live_for_a_change() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    request_lease(&mut fixture, 1, 1).unwrap();
    fixture.agree(&ChangeRequest::Role(node(4), Role::Observer));
    // Of 1, 2 and 3 all are needed, and 1 may be down.
    let pending = fixture.group.pending(fixture.now);
    assert_eq!(
        pending[0].blocked_by,
        Some(BlockedReason::Quorum { live: 2, needed: 3 })
    );
    assert_eq!(fixture.sealers(), [1, 2, 3, 4]);
}

#[test]
fn only_who_asked_gives_a_lease_back_or_asks_again() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    request_lease(&mut fixture, 1, 1).unwrap();
    let asked_in = asked_in(&fixture);
    let refused = fixture.group.return_lease(fixture.now, account(2), node(1), asked_in);
    assert_eq!(refused, Err(GovernanceRefusal::Unknown("lease")));
    assert!(matches!(
        request_lease(&mut fixture, 2, 1),
        Err(GovernanceRefusal::LeaseHeld { .. })
    ));
    assert_eq!(request_lease(&mut fixture, 1, 1), Ok(GovernanceOutcome::Passed));
    assert_eq!(
        request_lease(&mut fixture, 9, 1),
        Err(GovernanceRefusal::NoSeat(account(9)))
    );
}

/// A read-only call can override the block's time with any value.
#[test]
fn a_lease_is_refused_at_the_latest_possible_time() {
    let mut fixture = Fixture::new(4, 4);
    let request = request(&fixture, 1, 1);
    let mut now = fixture.now;
    now.unix_ms = u64::MAX;
    let outcome = fixture.group.ask_lease(now, account(1), &request);
    assert!(matches!(outcome, Err(GovernanceRefusal::Range { .. })), "{outcome:?}");
}

#[test]
fn a_lease_has_an_end_within_an_hour_and_a_reason_of_a_line() {
    let mut fixture = Fixture::new(4, 4);
    let now = fixture.now;
    let plain = request(&fixture, 1, 1);
    let mut request_lease = |reason: &str, until_ms| {
        let reason = reason.to_owned();
        let request = LeaseRequest {
            reason,
            until_ms,
            ..plain.clone()
        };
        fixture.group.ask_lease(now, account(1), &request)
    };
    for until in [0, now.unix_ms, now.unix_ms + LEASE_MS_MAX + 1, u64::MAX] {
        assert!(
            matches!(request_lease("x", until), Err(GovernanceRefusal::Range { .. })),
            "{until}"
        );
    }
    assert!(matches!(
        request_lease(&"x".repeat(129), now.unix_ms + 1),
        Err(GovernanceRefusal::Full { .. })
    ));
    let stranger = request(&fixture, 77, 1);
    let stranger = fixture.group.ask_lease(now, account(1), &stranger);
    assert_eq!(stranger, Err(GovernanceRefusal::NotAMember(node(77))));
}

#[test]
fn renewed_lease_is_not_replaced_or_returned_by_stale_call() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    let first = request(&fixture, 1, 5 * MINUTE);
    fixture.group.ask_lease(fixture.now, account(1), &first).unwrap();
    let seen = fixture.now.height;
    let changed = |seen, found| {
        Err(GovernanceRefusal::VersionMismatch {
            what: "lease",
            seen,
            found,
        })
    };
    // The same call once more is no second lease.
    let again = fixture.group.ask_lease(fixture.now, account(1), &first);
    assert_eq!(again, changed(0, seen));
    fixture.next_block(SECOND);
    let anew = request(&fixture, 1, 5 * MINUTE);
    fixture.group.ask_lease(fixture.now, account(1), &anew).unwrap();
    let newest = fixture.now.height;
    let older = fixture.group.ask_lease(fixture.now, account(1), &anew);
    assert_eq!(older, changed(seen, newest));
    let older = fixture.group.return_lease(fixture.now, account(1), node(1), seen);
    assert_eq!(older, changed(seen, newest));
    let returned = fixture.group.return_lease(fixture.now, account(1), node(1), newest);
    assert_eq!(returned, Ok(GovernanceOutcome::Passed));
    let late = fixture.group.ask_lease(fixture.now, account(1), &anew);
    assert_eq!(late, changed(seen, 0));
}

/// Asks as a seat that has no lease, for as long as the chain allows.
fn ask_anew(fixture: &mut Fixture, seat: u8, number: u8) -> Result<GovernanceOutcome, GovernanceRefusal> {
    let request = LeaseRequest {
        asked_in: 0,
        ..request(fixture, number, LEASE_MS_MAX)
    };
    fixture.group.ask_lease(fixture.now, account(seat), &request)
}

fn holds(fixture: &Fixture, seat: u8) -> bool {
    is_granted(fixture) && fixture.group.lease().unwrap().holder == account(seat)
}

/// Seats that act first in every block, to keep the lease on a node among them.
#[derive(Clone, Copy, Debug)]
enum Greed {
    Renews,
    ReturnsAndAsksAgain,
    TwoSeatsAlternate,
}

impl Greed {
    const ALL: [Self; 3] = [Self::Renews, Self::ReturnsAndAsksAgain, Self::TwoSeatsAlternate];

    fn act(self, fixture: &mut Fixture, number: u8) {
        let seats: &[u8] = match self {
            Self::TwoSeatsAlternate => &[3, 4],
            Self::Renews | Self::ReturnsAndAsksAgain => &[4],
        };
        for seat in seats {
            let renewal = request(fixture, number, LEASE_MS_MAX);
            let now = fixture.now;
            let group = &mut fixture.group;
            drop(match self {
                Self::Renews => group.ask_lease(now, account(*seat), &renewal),
                _ => group.return_lease(now, account(*seat), node(number), renewal.asked_in),
            });
            drop(ask_anew(fixture, *seat, number));
        }
    }
}

#[test]
fn seat_gets_its_turn_when_others_try_to_keep_the_lease() {
    // Node 4 is the greedy seat's own, node 1 is not.
    for (greed, number) in Greed::ALL.into_iter().flat_map(|greed| [(greed, 1), (greed, 4)]) {
        let mut fixture = Fixture::new(4, 4);
        let end = fixture.now.unix_ms + LEASE_MS_MAX + MINUTE;
        while !holds(&fixture, 2) {
            assert!(fixture.now.unix_ms < end, "{greed:?} on node {number}");
            fixture.next_block(10 * SECOND);
            fixture.prove(1..=4);
            greed.act(&mut fixture, number);
            drop(ask_anew(&mut fixture, 2, 2));
        }
    }
}

#[test]
fn approved_change_is_applied_when_a_seat_keeps_asking() {
    // Removing node 4 needs node 1, and adding node 9 needs that node.
    for (changed, to, leased) in [(4, Role::Observer, 1), (9, Role::Sealer, 9)] {
        for greed in Greed::ALL {
            let mut fixture = Fixture::new(4, 4);
            fixture.agree(&ChangeRequest::Role(node(9), Role::Observer));
            fixture.prove(1..=4);
            greed.act(&mut fixture, leased);
            assert!(is_granted(&fixture));
            fixture.agree(&ChangeRequest::Role(node(changed), to));
            let end = fixture.now.unix_ms + LEASE_MS_MAX + MINUTE;
            while fixture.role(changed) != to {
                assert!(fixture.now.unix_ms < end, "{greed:?} on node {leased}");
                fixture.next_block(10 * SECOND);
                greed.act(&mut fixture, leased);
                fixture.prove([2, 3, 4, 1, 9]);
                // As an operator does.
                for pending in fixture.group.pending(fixture.now) {
                    if pending.is_deferred && pending.blocked_by.is_none() {
                        fixture.group.advance(fixture.now, account(1), pending.id).unwrap();
                    }
                }
            }
        }
    }
}

#[test]
fn waiting_request_is_not_granted_when_a_change_needs_its_node() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Role(node(4), Role::Observer));
    assert_eq!(ask_anew(&mut fixture, 4, 1), Ok(GovernanceOutcome::Recorded));
    fixture.prove([2, 3, 4]);
    assert!(!is_granted(&fixture));
    fixture.prove([1]);
    assert_eq!(fixture.sealers(), [1, 2, 3]);
}

#[test]
fn lease_is_granted_when_a_change_waits_for_another_node() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Role(node(9), Role::Sealer));
    fixture.prove(1..=4);
    assert_eq!(ask_anew(&mut fixture, 1, 1), Ok(GovernanceOutcome::Passed));
}

#[test]
fn next_in_line_waits_for_a_node_that_outlasts_its_lease() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    request_lease(&mut fixture, 1, 1).unwrap();
    assert_eq!(ask_anew(&mut fixture, 2, 2), Ok(GovernanceOutcome::Recorded));
    fixture.next_block(MINUTE);
    assert_eq!(request_lease(&mut fixture, 1, 1), Err(GovernanceRefusal::LeaseAwaited));
    assert!(holds(&fixture, 1), "the lease keeps the end that it had");
    fixture.next_block(4 * MINUTE);
    fixture.prove(2..=4);
    assert_eq!(ask_anew(&mut fixture, 2, 2), Ok(GovernanceOutcome::Recorded));
    fixture.prove([1]);
    assert!(holds(&fixture, 2));
}

#[test]
fn unused_turn_passes_to_the_next_in_line() {
    let mut fixture = Fixture::new(4, 4);
    request_lease(&mut fixture, 1, 1).unwrap();
    for seat in [2, 3, 2] {
        ask_anew(&mut fixture, seat, seat).unwrap();
    }
    // However long no block was made, the turn begins now.
    fixture.next_block(LEASE_MS_MAX);
    for (ms, line) in [(0, &[2, 3][..]), (TURN_MS - 1, &[2, 3]), (1, &[3]), (TURN_MS, &[])] {
        assert!(fixture.group.needs_proofs());
        fixture.next_block(ms);
        fixture.prove([1]);
        assert!(
            fixture.group.line().eq(line.iter().map(|seat| account(*seat))),
            "{line:?}"
        );
        fixture.group.take_events();
        assert_eq!(Governance::decode(&fixture.group.encode()).as_ref(), Ok(&fixture.group));
    }
    assert!(!fixture.group.needs_proofs());
}
