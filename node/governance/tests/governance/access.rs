//! Votes on the access rules of contracts and tables.

use althing_governance::{
    AccessRule, ChangeRequest, Governance, GovernanceLimits, GovernanceOutcome, GovernanceRefusal, Proposal, VOTE_MS,
};

use crate::fixture::{Fixture, account};

fn freeze(number: u8) -> ChangeRequest {
    ChangeRequest::Access(AccessRule::frozen(account(number)), true)
}

#[test]
fn rules_survive_encoding_and_malformed_ones_are_refused() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&freeze(9));
    let user = account(8);
    for text in [
        format!("frozen/{user}"),
        format!("manager/{user}/{user}"),
        format!("writer/t_1/{user}"),
    ] {
        fixture
            .vote(1, ChangeRequest::Access(text.parse().unwrap(), false))
            .unwrap();
        assert!(format!("{text}/").parse::<AccessRule>().is_err());
    }
    fixture.group.take_events();
    assert_eq!(Governance::decode(&fixture.group.encode()).unwrap(), fixture.group);
    for table in ["a/b", "a\n", &"t".repeat(49)] {
        assert_eq!(AccessRule::writer(table, user), None);
    }
}

#[test]
fn passed_changes_leave_no_state_and_open_votes_are_limited() {
    let mut fixture = Fixture::new(4, 4);
    let before = fixture.group.encode().len();
    for number in 0..=255 {
        fixture.agree(&freeze(number));
    }
    assert!(fixture.group.encode().len() < before + 8);
    let accepted = (0..100).filter(|number| fixture.vote(4, freeze(*number)).is_ok());
    assert_eq!(accepted.count(), GovernanceLimits::VOTES_OF_AN_ACCOUNT);
    fixture.agree(&freeze(200));
}

#[test]
fn change_keeps_its_id_while_it_is_open_and_never_has_it_again() {
    let mut fixture = Fixture::new(4, 4);
    let id = |group: &Governance| group.id_of(&Proposal::single(group.next_change(freeze(7))));
    let first = id(&fixture.group);
    fixture.vote(4, freeze(7)).unwrap();
    fixture.agree(&freeze(8));
    assert_eq!(id(&fixture.group), first);
    fixture.ballot(1, freeze(7), 1, false).unwrap();
    assert_eq!(fixture.ballot(2, freeze(7), 1, false), Ok(GovernanceOutcome::Passed));
    assert_ne!(id(&fixture.group), first);
    for found in [1, 2] {
        assert_eq!(
            fixture.ballot(1, freeze(7), found, false),
            Err(GovernanceRefusal::Number { found, next: 3 })
        );
    }
}

#[test]
fn expired_vote_does_not_block_a_vote_without_a_number() {
    let mut fixture = Fixture::new(4, 4);
    fixture.vote(4, freeze(7)).unwrap();
    fixture.agree(&freeze(8));
    fixture.next_block(VOTE_MS + 1);
    assert_eq!(
        fixture.group.vote_for_next(fixture.now, account(1), freeze(7)),
        Ok(GovernanceOutcome::Recorded)
    );
}

#[test]
fn group_without_a_committee_cannot_vote_on_contracts() {
    assert_eq!(
        Fixture::new(4, 0).vote(1, freeze(7)),
        Err(GovernanceRefusal::NoCommittee)
    );
}
