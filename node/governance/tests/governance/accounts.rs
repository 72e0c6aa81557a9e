//! Operators and frozen accounts.

use althing_governance::{ChangeRequest, Governance, GovernanceLimits, GovernanceOutcome, GovernanceRefusal, Subject};
use althing_types::Address;

use crate::fixture::{Fixture, account};

fn freeze(number: u8) -> ChangeRequest {
    ChangeRequest::Frozen(account(number), true)
}

fn operator(number: u8) -> ChangeRequest {
    ChangeRequest::Operator(account(number), true)
}

#[test]
fn freezing_takes_a_majority_as_every_change_does() {
    let mut fixture = Fixture::new(4, 4);
    assert_eq!(fixture.vote(9, freeze(7)), Err(GovernanceRefusal::NoSeat(account(9))));
    fixture.agree(&freeze(7));
    assert!(fixture.group.frozen().contains(&account(7)));
    assert_eq!(fixture.vote(1, freeze(7)), Err(GovernanceRefusal::NoChange));
    fixture.agree(&ChangeRequest::Frozen(account(7), false));
    assert!(fixture.group.frozen().is_empty());
    assert_eq!(fixture.group.next_number(&Subject::Account(account(7))), 3);
}

#[test]
fn seat_and_frozen_status_exclude_each_other() {
    let mut fixture = Fixture::new(4, 4);
    let refused = fixture.vote(1, freeze(2)).unwrap_err();
    assert_eq!(
        (&refused, refused.code()),
        (&GovernanceRefusal::SeatCannotBeFrozen(account(2)), -50_000)
    );
    fixture.agree(&freeze(7));
    let refused = fixture.vote(1, ChangeRequest::Weight(account(7), 1)).unwrap_err();
    assert_eq!(
        (&refused, refused.code()),
        (&GovernanceRefusal::FrozenCannotHaveSeat(account(7)), -52_011)
    );
    // Once the seat is gone, it is an account like others.
    fixture.agree(&ChangeRequest::Weight(account(4), 0));
    assert_eq!(fixture.vote(1, freeze(4)), Ok(GovernanceOutcome::Recorded));
}

#[test]
fn votes_to_freeze_an_account_are_void_when_it_gets_a_seat() {
    let mut fixture = Fixture::new(4, 4);
    fixture.vote(1, freeze(7)).unwrap();
    fixture.vote(2, freeze(7)).unwrap();
    fixture.agree(&ChangeRequest::Weight(account(7), 1));
    assert_eq!(
        fixture.vote(3, freeze(7)),
        Err(GovernanceRefusal::SeatCannotBeFrozen(account(7)))
    );
    assert!(fixture.group.frozen().is_empty());
}

#[test]
fn seat_vote_fails_once_account_is_operator_or_frozen() {
    for request in [freeze(7), operator(7)] {
        let mut fixture = Fixture::new(4, 4);
        fixture.vote(1, ChangeRequest::Weight(account(7), 1)).unwrap();
        fixture.vote(2, ChangeRequest::Weight(account(7), 1)).unwrap();
        fixture.agree(&request);
        assert!(fixture.vote(3, ChangeRequest::Weight(account(7), 1)).is_err());
        assert_eq!(fixture.group.seats().len(), 4);
    }
}

#[test]
fn an_operator_has_no_seat_and_a_seat_is_no_operator() {
    let mut fixture = Fixture::new(4, 4);
    let refused = fixture.vote(1, operator(2)).unwrap_err();
    assert_eq!(
        (&refused, refused.code()),
        (&GovernanceRefusal::SeatCannotBeOperator(account(2)), -52_005)
    );
    fixture.agree(&operator(7));
    assert_eq!(
        fixture.group.operators().get(&account(7)),
        Some(&(fixture.now.height + 1))
    );
    let refused = fixture.vote(1, ChangeRequest::Weight(account(7), 1)).unwrap_err();
    assert_eq!(
        (&refused, refused.code()),
        (&GovernanceRefusal::OperatorCannotHaveSeat(account(7)), -52_004)
    );
    fixture.agree(&ChangeRequest::Operator(account(7), false));
    fixture.agree(&ChangeRequest::Weight(account(7), 1));
}

#[test]
fn without_a_committee_anybody_freezes_and_thaws() {
    let mut fixture = Fixture::new(4, 0);
    assert_eq!(fixture.vote(9, freeze(7)), Ok(GovernanceOutcome::Passed));
    assert_eq!(
        fixture.vote(8, ChangeRequest::Frozen(account(7), false)),
        Ok(GovernanceOutcome::Passed)
    );
}

fn nth(number: u64) -> Address {
    Address::left_padding_from(&number.to_be_bytes())
}

#[test]
fn account_change_is_refused_when_table_is_full() {
    let mut fixture = Fixture::new(1, 0);
    let before = fixture.group.encode().len();
    let is_full = |outcome| matches!(outcome, Err(GovernanceRefusal::Full { .. }));
    for number in 0..256 {
        fixture.vote(9, ChangeRequest::Operator(nth(number), true)).unwrap();
    }
    assert!(is_full(fixture.vote(9, ChangeRequest::Operator(nth(256), true))));
    for number in 0..GovernanceLimits::ACCOUNTS as u64 - 256 {
        fixture.vote(9, ChangeRequest::Frozen(nth(number), true)).unwrap();
    }
    assert!(is_full(fixture.vote(9, ChangeRequest::Frozen(nth(9_999), true))));
    // An account that already has a counter can still change.
    fixture.vote(9, ChangeRequest::Frozen(nth(1), false)).unwrap();
    fixture.vote(9, ChangeRequest::Operator(nth(1), false)).unwrap();
    let bytes = fixture.group.encode();
    assert!(bytes.len() - before < 128 * 1_024, "{}", bytes.len());
    fixture.group.take_events();
    assert_eq!(Governance::decode(&bytes), Ok(fixture.group));
}
