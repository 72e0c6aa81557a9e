//! Votes on the permissions read, send and deploy.

use althing_governance::{ChangeRequest, Governance, GovernanceRefusal};
use althing_types::permissions::{Grantee, Grantees, Permission};

use crate::fixture::{Fixture, account};

fn senders(first: u8) -> ChangeRequest {
    let accounts = (first..first + 128).map(|number| Grantee::Account(account(number)));
    ChangeRequest::Permission(Permission::Send, Grantees::new(accounts).unwrap())
}

#[test]
fn a_proposal_is_stored_once_and_reads_back() {
    let mut fixture = Fixture::new(4, 4);
    let mut lengths = vec![];
    for seat in 1..=3 {
        fixture.vote(seat, senders(0)).unwrap();
        fixture.group.take_events();
        let bytes = fixture.group.encode();
        assert_eq!(Governance::decode(&bytes).unwrap(), fixture.group);
        lengths.push(bytes.len());
    }
    assert!(lengths[1] - lengths[0] < 100, "{lengths:?}");
    assert_eq!(fixture.group.permissions().get(Permission::Send).entries().len(), 128);
}

#[test]
fn every_seat_can_propose_other_entries() {
    let mut fixture = Fixture::new(4, 4);
    for seat in 1..=4 {
        fixture.vote(seat, senders(seat)).unwrap();
    }
    assert_eq!(fixture.group.proposals().count(), 4);
}

#[test]
fn open_proposal_stores_only_the_difference_and_shows_all_entries() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&senders(0));
    let before = fixture.group.encode().len();
    let proposal = fixture.proposal([
        senders(1),
        ChangeRequest::Permission(Permission::Read, Grantees::new([]).unwrap()),
    ]);
    fixture.vote_for(1, &proposal).unwrap();
    let bytes = fixture.group.encode();
    assert!(bytes.len() - before < 200, "{}", bytes.len() - before);
    let open = Governance::decode(&bytes).unwrap().proposals().next().unwrap();
    assert_eq!((open.id, open.proposal), (fixture.group.id_of(&proposal), proposal));
}

#[test]
fn a_group_without_a_committee_gets_no_permissions() {
    let refusal = Fixture::new(4, 0).vote(1, senders(0));
    assert_eq!(refusal, Err(GovernanceRefusal::NoCommittee));
}
