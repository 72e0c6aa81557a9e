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
fn a_fourth_proposal_waits_but_its_seat_can_join_another() {
    let mut fixture = Fixture::new(4, 4);
    for seat in 1..=3 {
        fixture.vote(seat, senders(seat)).unwrap();
    }
    let refusal = fixture.vote(4, senders(4));
    assert!(matches!(refusal, Err(GovernanceRefusal::Full { accepted: 3, .. })));
    fixture.vote(3, senders(4)).unwrap();
    fixture.vote(4, senders(4)).unwrap();
}

#[test]
fn a_group_without_a_committee_gets_no_permissions() {
    let refusal = Fixture::new(4, 0).vote(1, senders(0));
    assert_eq!(refusal, Err(GovernanceRefusal::NoCommittee));
}
