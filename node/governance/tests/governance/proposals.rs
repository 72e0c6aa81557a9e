//! Proposals with several changes (spec/governance.md 1).

use althing_governance::GovernanceOutcome::{Passed, Recorded};
use althing_governance::{
    AccessRule, Change, ChangeRequest, ChangeSyntaxError, Event, Governance, GovernanceLimits, GovernanceRefusal,
    LapseReason, Proposal, ProposalError, Role, Subject,
};
use althing_types::permissions::{Grantees, Permission};

use crate::fixture::{Fixture, account, node};

fn observer(number: u8) -> ChangeRequest {
    ChangeRequest::Role(node(number), Role::Observer)
}

fn seat(number: u8, weight: u32) -> ChangeRequest {
    ChangeRequest::Weight(account(number), weight)
}

fn setting(key: &str, value: &str) -> ChangeRequest {
    ChangeRequest::Config(key.to_owned(), value.to_owned())
}

fn in_change(index: usize, refusal: GovernanceRefusal) -> GovernanceRefusal {
    let refusal = Box::new(refusal);
    GovernanceRefusal::InChange { index, refusal }
}

#[test]
fn list_takes_effect_with_its_last_vote_and_not_before() {
    let mut fixture = Fixture::new(4, 4);
    let proposal = fixture.proposal([observer(8), observer(9), seat(9, 1), setting("heartbeat", "5")]);
    let in_force = |fixture: &Fixture| proposal.requests().filter(|it| fixture.group.is_in_force(it)).count();
    for number in [4, 2] {
        assert_eq!(fixture.vote_for(number, &proposal), Ok(Recorded));
        assert_eq!(in_force(&fixture), 0);
    }
    assert_eq!(fixture.vote_for(1, &proposal), Ok(Passed));
    assert_eq!(in_force(&fixture), 4);
    assert_eq!(fixture.group.observers(), [node(8), node(9)]);
    let events = fixture.group.take_events();
    assert_eq!(events.iter().filter(|it| matches!(it, Event::Done { .. })).count(), 1);
}

#[test]
fn one_invalid_change_refuses_the_list_and_is_named() {
    let mut fixture = Fixture::new(4, 1);
    let before = fixture.group.clone();
    let proposal = fixture.proposal([seat(1, 1), observer(9)]);
    assert_eq!(
        fixture.vote_for(1, &proposal),
        Err(in_change(1, GovernanceRefusal::NoChange))
    );
    assert_eq!(fixture.group, before);
}

#[test]
fn votes_for_the_parts_of_a_list_do_not_count_for_it() {
    let mut fixture = Fixture::new(4, 4);
    let proposal = fixture.proposal([observer(8), observer(9)]);
    for number in [1, 2] {
        fixture.vote(number, observer(8)).unwrap();
        fixture.vote(number, observer(9)).unwrap();
    }
    assert_eq!(fixture.vote_for(3, &proposal), Ok(Recorded));
    assert_eq!(fixture.group.single_votes(&Subject::Node(node(8))).len(), 2);
}

#[test]
fn overlapping_proposals_stay_open_until_one_passes_and_voids_the_others() {
    let mut fixture = Fixture::new(4, 4);
    let [first, rival, apart] = [[7, 8], [8, 9], [5, 6]].map(|it| fixture.proposal(it.map(observer)));
    for proposal in [&first, &rival, &apart] {
        for number in [1, 2] {
            assert_eq!(fixture.vote_for(number, proposal), Ok(Recorded));
        }
    }
    assert_eq!(fixture.group.proposals().count(), 3);
    assert_eq!(fixture.vote_for(3, &first), Ok(Passed));
    let voided = Event::Lapsed {
        id: fixture.group.id_of(&rival),
        why: LapseReason::Outdated,
    };
    assert!(fixture.group.take_events().contains(&voided));
    let outdated = GovernanceRefusal::Number { found: 1, next: 2 };
    assert_eq!(fixture.vote_for(3, &rival), Err(in_change(0, outdated)));
    assert_eq!(fixture.role(9), Role::Free);
    assert_eq!(fixture.vote_for(3, &apart), Ok(Passed));
}

#[test]
fn last_vote_is_refused_when_another_subject_has_made_the_list_invalid() {
    let mut fixture = Fixture::new(4, 4);
    let proposal = fixture.proposal([observer(9), seat(9, 1)]);
    fixture.vote_for(1, &proposal).unwrap();
    fixture.vote_for(2, &proposal).unwrap();
    fixture.agree(&ChangeRequest::Frozen(account(9), true));
    let is_frozen = GovernanceRefusal::FrozenCannotHaveSeat(account(9));
    assert_eq!(fixture.vote_for(3, &proposal), Err(in_change(1, is_frozen)));
    assert_eq!(fixture.role(9), Role::Free);
}

#[test]
fn seat_that_fills_its_allowance_with_rivals_hinders_nobody_else() {
    let mut fixture = Fixture::new(4, 4);
    let wanted = fixture.proposal([ChangeRequest::Role(node(4), Role::Free), seat(4, 0)]);
    let rivals = (100..200).map(|number| fixture.proposal([observer(4), seat(4, 9), observer(number)]));
    let rivals = Vec::from_iter(rivals);
    let opened = rivals.iter().filter(|rival| fixture.vote_for(4, rival).is_ok());
    assert_eq!(opened.count(), GovernanceLimits::VOTES_OF_AN_ACCOUNT);
    for number in 1..GovernanceLimits::VOTES_OF_AN_ACCOUNT as u8 {
        fixture.vote(1, observer(20 + number)).unwrap();
    }
    fixture.pass(&wanted);
    assert_eq!(fixture.group.proposals().count(), 0);
}

#[test]
fn list_of_sixteen_observers_takes_one_vote_of_each_seat() {
    let mut fixture = Fixture::new(4, 4);
    fixture
        .vote_for(1, &fixture.proposal((100..116).map(observer)))
        .unwrap();
    fixture.agree(&setting("heartbeat", "5"));
}

#[test]
fn bytes_of_a_seats_open_proposals_are_limited_but_a_deciding_vote_needs_none() {
    let mut fixture = Fixture::new(4, 4);
    let [first, second] = [5..133, 120..248].map(|numbers| fixture.proposal(numbers.map(observer)));
    fixture.vote_for(1, &first).unwrap();
    assert!(matches!(
        fixture.vote_for(1, &second),
        Err(GovernanceRefusal::Full { accepted: 16_384, .. })
    ));
    fixture.vote_for(2, &second).unwrap();
    fixture.vote_for(3, &second).unwrap();
    assert_eq!(fixture.vote_for(1, &second), Ok(Passed));
}

#[test]
fn malformed_lists_and_titles_are_refused() {
    let new = |title: &str, changes: &str| Proposal::parse(title, changes).unwrap_err();
    let valid = "1 threshold 60";
    assert_eq!(new("", ""), ProposalError::Empty);
    assert_eq!(new("", &[valid; 10_000].join(";")), ProposalError::TooLong);
    assert_eq!(
        new("", "1 threshold 60; 2 threshold 70"),
        ProposalError::Repeated(Subject::Threshold)
    );
    assert_eq!(new("", "1 threshold 60 force"), ProposalError::Force);
    assert_eq!(
        new("", "1 threshold 60; 1 configuration protocol_version 2"),
        ProposalError::Version
    );
    for title in [
        &"x".repeat(GovernanceLimits::TITLE_BYTES + 1),
        "a\nb",
        "\u{1b}[2J",
        "\u{202e}",
    ] {
        assert_eq!(new(title, valid), ProposalError::Title);
    }
    for text in [
        "",
        "1",
        "threshold 60",
        "1 threshold 60 force force",
        "-1 threshold 60",
        "1 colour red",
    ] {
        let error = ChangeSyntaxError::Form;
        assert_eq!(
            new("", &format!("{valid};{text}")),
            ProposalError::Malformed { position: 2, error }
        );
    }
    let fixture = Fixture::new(4, 4);
    let changes = (0..=128).map(|number| fixture.group.next_change(observer(number)));
    assert_eq!(Proposal::new("", changes.collect()), Err(ProposalError::TooLong));
}

#[test]
fn every_kind_of_change_reads_back_from_its_text_and_from_the_state() {
    let mut fixture = Fixture::new(4, 4);
    let user = account(9);
    let readers = Grantees::parse(Permission::Read, &format!("agency/{user},certificate/{user}/a.b@c")).unwrap();
    let requests = [
        observer(9),
        seat(9, 3),
        ChangeRequest::Threshold(60),
        setting("heartbeat", "5"),
        ChangeRequest::Operator(account(8), true),
        ChangeRequest::Frozen(account(7), true),
        ChangeRequest::Permission(Permission::Read, readers),
        ChangeRequest::Permission(Permission::Deploy, Grantees::new([]).unwrap()),
        ChangeRequest::Access(AccessRule::manager(user, user), false),
        ChangeRequest::Access(AccessRule::writer("t", user).unwrap(), true),
    ];
    let mut changes = Vec::from(requests.map(|request| fixture.group.next_change(request)));
    changes[0].force = true;
    let proposal = Proposal::new("a title; with a semicolon", changes.clone()).unwrap();
    assert_eq!(
        Proposal::parse(proposal.title(), &proposal.changes_text()).as_ref(),
        Ok(&proposal)
    );
    changes.reverse();
    assert_eq!(Proposal::new(proposal.title(), changes).as_ref(), Ok(&proposal));
    fixture.vote_for(1, &proposal).unwrap();
    let stored = Governance::decode(&fixture.group.encode()).unwrap();
    assert_eq!(stored.proposals().next().unwrap().proposal, proposal);
}

#[test]
fn value_of_a_setting_cannot_add_a_change_to_the_text() {
    let proposal = Proposal::single(Change {
        request: setting("heartbeat", "5; 1 threshold 99"),
        number: 1,
        force: false,
    });
    let received = Proposal::parse("", &proposal.changes_text()).unwrap();
    assert_eq!(received.changes().len(), 1);
    assert_eq!(Fixture::new(4, 4).vote_for(1, &received).unwrap_err().code(), -51_300);
}

#[test]
fn list_that_leaves_no_sealer_or_no_seat_is_refused() {
    let mut fixture = Fixture::new(2, 2);
    let no_sealer = fixture.proposal([observer(1), ChangeRequest::Role(node(2), Role::Free)]);
    assert_eq!(
        fixture.vote_for(1, &no_sealer),
        Err(in_change(0, GovernanceRefusal::LastSealer))
    );
    let no_seat = fixture.proposal([seat(1, 0), seat(2, 0)]);
    assert_eq!(
        fixture.vote_for(1, &no_seat),
        Err(in_change(0, GovernanceRefusal::LastSeat))
    );
}

#[test]
fn only_seat_moves_to_another_account_and_the_old_one_is_frozen() {
    let mut fixture = Fixture::new(4, 1);
    let proposal = fixture.proposal([seat(1, 0), seat(9, 1), ChangeRequest::Frozen(account(1), true)]);
    assert_eq!(fixture.vote_for(1, &proposal), Ok(Passed));
    assert_eq!(fixture.group.seats(), &[(account(9), 1)].into());
    assert_eq!(fixture.group.frozen(), &[account(1)].into());
    let both = fixture.proposal([seat(8, 1), ChangeRequest::Frozen(account(8), true)]);
    assert!(fixture.vote_for(9, &both).is_err());
}

#[test]
fn latest_titled_proposals_are_remembered() {
    let mut fixture = Fixture::new(4, 1);
    for number in 100..120 {
        let proposal = Proposal::new(number.to_string(), vec![fixture.group.next_change(observer(number))]);
        fixture.vote_for(1, &proposal.unwrap()).unwrap();
    }
    fixture.vote(1, observer(9)).unwrap();
    let titles = fixture.group.passed_proposals().map(|passed| passed.title.clone());
    assert!(titles.eq((104..120).map(|number| number.to_string())));
}
