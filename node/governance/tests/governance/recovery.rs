//! A group that lost its quorum goes on by its committee's word.

use std::collections::BTreeSet;

use althing_governance::{
    Change, ChangeRequest, Event, Governance, GovernanceOutcome, LapseReason, RecoveryRefusal, Role,
};
use althing_types::recovery::RecoveredHeight;
use althing_types::{Address, B256, GroupId, NodeId, Recovery, SealerSet};

use crate::fixture::*;

const BLOCK: B256 = B256::repeat_byte(8);
const ID: B256 = B256::repeat_byte(7);

fn recovery(fixture: &Fixture, sealers: &[u8]) -> Recovery {
    Recovery {
        genesis: fixture.group.genesis(),
        group: GroupId::try_from(1).unwrap(),
        height: fixture.now.height - 1,
        block: BLOCK,
        replaces: None,
        incarnations: vec![],
        earlier: vec![],
        sealers: SealerSet::new(sealers.iter().map(|number| node(*number)).collect()),
        signatures: vec![],
    }
}

fn check(fixture: &Fixture, recovery: &Recovery, seats: &[u8]) -> Result<(), RecoveryRefusal> {
    let signers: BTreeSet<Address> = seats.iter().map(|number| account(*number)).collect();
    fixture
        .group
        .check_recovery(recovery, (fixture.now.height - 1, BLOCK), &signers)
}

#[test]
fn recovery_needs_seat_weight_strictly_above_threshold() {
    let fixture = Fixture::new(4, 4);
    let recovery = recovery(&fixture, &[1, 2]);
    assert_eq!(check(&fixture, &recovery, &[1, 2, 3]), Ok(()));
    let lacking = Err(RecoveryRefusal::Weight { found: 2, needed: 3 });
    assert_eq!(check(&fixture, &recovery, &[1, 2]), lacking);
    assert_eq!(check(&fixture, &recovery, &[1, 2, 99]), lacking);
}

#[test]
fn recovery_is_refused_without_a_committee() {
    let fixture = Fixture::new(4, 0);
    let fault = check(&fixture, &recovery(&fixture, &[1, 2]), &[1, 2, 3]).unwrap_err();
    assert_eq!(fault, RecoveryRefusal::NoCommittee);
    assert!(fault.to_string().contains("rebuild it from its data"));
}

#[test]
fn it_is_for_one_block_of_one_ledger_and_for_members_only() {
    let fixture = Fixture::new(4, 4);
    let good = recovery(&fixture, &[1, 2]);
    let all = [1, 2, 3, 4];
    let other_ledger = Recovery {
        genesis: B256::ZERO,
        ..good.clone()
    };
    assert!(matches!(
        check(&fixture, &other_ledger, &all),
        Err(RecoveryRefusal::Genesis { .. })
    ));
    for other in [
        Recovery {
            height: good.height - 1,
            ..good.clone()
        },
        Recovery {
            block: B256::ZERO,
            ..good
        },
    ] {
        assert!(matches!(
            check(&fixture, &other, &all),
            Err(RecoveryRefusal::Block { .. })
        ));
    }
    let stranger: NodeId = node(9);
    let naming = recovery(&fixture, &[1, 9]);
    assert_eq!(
        check(&fixture, &naming, &all),
        Err(RecoveryRefusal::NotAMember(stranger))
    );
}

#[test]
fn recovery_sets_sealers_demotes_others_and_voids_pending() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Role(node(5), Role::Observer));
    fixture.agree(&ChangeRequest::Role(node(4), Role::Observer));
    assert!(fixture.vote(1, ChangeRequest::Role(node(3), Role::Observer)).is_ok());
    fixture.group.take_events();
    assert!(fixture.group.needs_proofs());
    fixture.next_block(SECOND);
    let epoch = fixture.group.epoch();
    let recovery = recovery(&fixture, &[1, 5]);
    assert_eq!(check(&fixture, &recovery, &[1, 2, 3]), Ok(()));
    assert_eq!(
        fixture.group.recover(fixture.now, &recovery, ID),
        Ok(GovernanceOutcome::Passed)
    );
    assert_eq!(fixture.sealers(), [1, 5]);
    assert_eq!([2, 3, 4].map(|number| fixture.role(number)), [Role::Observer; 3]);
    assert!(
        fixture.group.proposals().next().is_none() && !fixture.group.needs_proofs() && fixture.group.lease().is_none()
    );
    assert!(fixture.group.live(fixture.now).is_empty());
    let void = Change {
        request: ChangeRequest::Role(node(4), Role::Observer),
        number: 1,
        force: false,
    };
    assert!(!fixture.group.has_lapsed(&void), "who declared it decides anew");
    assert_eq!(fixture.group.epoch(), epoch + 1);
    let events = fixture.group.take_events();
    let id = ID;
    let height = recovery.height;
    assert!(events.contains(&Event::Recovered { id, height }), "{events:?}");
    assert!(events.iter().any(|event| matches!(
        event,
        Event::Lapsed {
            why: LapseReason::Recovered,
            ..
        }
    )));
    let stepped = Event::Stepped {
        id,
        node: node(5),
        from: Role::Observer,
        to: Role::Sealer,
    };
    assert!(events.contains(&stepped), "{events:?}");
}

#[test]
fn recovery_excludes_other_sealer_changes_in_its_block() {
    let mut fixture = Fixture::new(4, 1);
    let recovery = recovery(&fixture, &[1, 2]);
    fixture.group.recover(fixture.now, &recovery, ID).unwrap();
    let request = ChangeRequest::Role(node(3), Role::Sealer);
    assert_eq!(fixture.ballot(1, request, 1, true), Ok(GovernanceOutcome::Passed));
    assert_eq!(fixture.sealers(), [1, 2], "even by force it waits for the next block");
    fixture.next_block(SECOND);
    let id = fixture.group.pending(fixture.now)[0].id;
    assert_eq!(
        fixture.group.advance(fixture.now, account(1), id),
        Ok(GovernanceOutcome::Passed)
    );
    assert_eq!(fixture.sealers(), [1, 2, 3]);
}

#[test]
fn later_recovery_must_list_the_earlier_ones() {
    let mut fixture = Fixture::new(4, 1);
    let first = recovery(&fixture, &[1, 2]);
    let height = fixture.now.height;
    fixture.group.recover(fixture.now, &first, ID).unwrap();
    fixture.group = Governance::decode(&fixture.group.encode()).unwrap();
    fixture.next_block(SECOND);
    let mut second = recovery(&fixture, &[1]);
    assert_eq!(check(&fixture, &second, &[1]), Err(RecoveryRefusal::Earlier));
    second.earlier = vec![RecoveredHeight { height, digest: ID }];
    assert_eq!(check(&fixture, &second, &[1]), Ok(()));
}

#[test]
fn approved_removal_survives_unless_the_document_names_the_node() {
    let mut fixture = Fixture::new(4, 4);
    fixture.pass(&fixture.proposal([3, 4].map(|number| ChangeRequest::Role(node(number), Role::Free))));
    fixture.next_block(SECOND);
    fixture
        .group
        .recover(fixture.now, &recovery(&fixture, &[1, 3]), ID)
        .unwrap();
    fixture.next_block(SECOND);
    fixture.prove([1, 3]);
    assert_eq!([3, 4].map(|number| fixture.role(number)), [Role::Sealer, Role::Free]);
    assert!(!fixture.group.needs_proofs());
}
