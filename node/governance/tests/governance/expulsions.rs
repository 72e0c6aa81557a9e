//! A member cannot delay or outlast its own removal (spec/ledger.md 4, spec/governance.md 2).

use althing_governance::{ChangeRequest, LEASE_MS_MAX, LeaseRequest, Proposal, Role, VOTE_MS, WAIT_MS_MAX};

use crate::fixture::{Fixture, SECOND, account, node};

/// Returns the proposal that removes these nodes and seat 4, and freezes that account.
fn expulsion(fixture: &Fixture, nodes: &[u8]) -> Proposal {
    let removals = nodes
        .iter()
        .map(|number| ChangeRequest::Role(node(*number), Role::Free));
    let rights = [
        ChangeRequest::Weight(account(4), 0),
        ChangeRequest::Frozen(account(4), true),
    ];
    fixture.proposal(removals.chain(rights))
}

fn ask_lease(fixture: &mut Fixture, seat: u8, number: u8) {
    let request = LeaseRequest {
        node: node(number),
        reason: "upgrade".to_owned(),
        until_ms: fixture.now.unix_ms + LEASE_MS_MAX,
        pause: false,
        asked_in: 0,
    };
    fixture.group.ask_lease(fixture.now, account(seat), &request).unwrap();
}

#[test]
fn seat_and_observers_go_at_once_and_sealers_one_in_each_block() {
    let mut fixture = Fixture::new(7, 4);
    fixture.agree(&ChangeRequest::Role(node(9), Role::Observer));
    fixture.pass(&expulsion(&fixture, &[6, 7, 9]));
    assert!(!fixture.group.may_decide(&account(4)) && fixture.group.frozen().contains(&account(4)));
    assert_eq!(fixture.role(9), Role::Free);
    // The expelled nodes send no attestations.
    for sealers in [6, 5] {
        fixture.next_block(SECOND);
        fixture.prove(1..=5);
        assert_eq!(fixture.group.members().len(), sealers);
    }
}

#[test]
fn failed_sealer_goes_before_a_live_one_of_the_same_proposal() {
    for live in [3, 4] {
        let mut fixture = Fixture::new(4, 4);
        fixture.pass(&expulsion(&fixture, &[3, 4]));
        fixture.next_block(SECOND);
        fixture.prove([1, 2, live]);
        fixture.next_block(SECOND);
        fixture.prove([1]);
        assert_eq!(fixture.sealers(), [1, 2], "node {live} is live");
    }
}

#[test]
fn lease_on_a_partners_node_ends_with_the_seat() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    ask_lease(&mut fixture, 4, 1);
    assert!(fixture.group.lease().unwrap().granted);
    fixture.pass(&expulsion(&fixture, &[4]));
    assert_eq!(fixture.group.lease(), None);
    assert_eq!(
        fixture.role(4),
        Role::Sealer,
        "node 1 may be down until it attests again"
    );
    fixture.next_block(SECOND);
    fixture.prove([1]);
    assert_eq!(fixture.role(4), Role::Free);
}

#[test]
fn place_in_line_ends_with_the_seat_and_the_lease_of_another_stays() {
    let mut fixture = Fixture::new(4, 4);
    for seat in [1, 4, 2] {
        ask_lease(&mut fixture, seat, seat);
    }
    fixture.pass(&expulsion(&fixture, &[4]));
    assert_eq!(fixture.group.lease().unwrap().holder, account(1));
    assert!(fixture.group.line().eq([account(2)]));
}

#[test]
fn expulsion_overtakes_a_blocked_promotion() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Role(node(9), Role::Sealer));
    fixture.prove(1..=3);
    fixture.pass(&expulsion(&fixture, &[4]));
    assert_eq!(fixture.role(4), Role::Free);
    assert_eq!(fixture.group.pending(fixture.now)[0].node, node(9));
}

#[test]
fn removal_never_expires_and_resumes_by_itself() {
    let mut fixture = Fixture::new(4, 4);
    fixture.pass(&expulsion(&fixture, &[4]));
    for ms in [WAIT_MS_MAX, 10 * VOTE_MS] {
        fixture.next_block(ms);
        fixture.prove([1, 2, 4]);
        assert!(fixture.group.pending(fixture.now)[0].is_deferred);
    }
    fixture.prove([3]);
    assert_eq!(fixture.role(4), Role::Free);
}
