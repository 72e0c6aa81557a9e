//! spec/governance.md 2.

use althing_governance::{
    BlockedReason, ChangeRequest, GovernanceOutcome, GovernanceRefusal, LEASE_MS_MAX, LeaseRequest, Role, WAIT_MS_MAX,
};

use crate::fixture::{Fixture, MINUTE, SECOND, account, node};

fn request_lease(fixture: &mut Fixture, seat: u8, number: u8) -> Result<GovernanceOutcome, GovernanceRefusal> {
    let request = request(fixture, number, 5 * MINUTE);
    fixture.group.ask_lease(fixture.now, account(seat), &request)
}

/// A wish for so long, over whatever lease there is.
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
fn a_lease_ends_by_itself_and_so_does_a_wish() {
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
