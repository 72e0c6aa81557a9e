//! The vote on the protocol version.

use althing_governance::{ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal, Proof, Role, VOTE_MS};
use althing_types::{B256, Genesis};

use crate::fixture::{Fixture, MINUTE, SECOND, account, genesis, node};

fn raise(version: u32) -> ChangeRequest {
    ChangeRequest::Config("protocol_version".to_owned(), version.to_string())
}

/// Four sealers, and three of four votes for version 2.
fn voted() -> Fixture {
    let mut fixture = Fixture::new(4, 4);
    vote(&mut fixture, 1..=3);
    fixture
}

fn vote(fixture: &mut Fixture, seats: impl IntoIterator<Item = u8>) {
    for seat in seats {
        assert_eq!(fixture.vote(seat, raise(2)), Ok(GovernanceOutcome::Recorded));
    }
}

/// These nodes prove in the next block that they hold the present one.
fn prove(fixture: &mut Fixture, nodes: impl IntoIterator<Item = u8>, version: u32) {
    let held = fixture.now;
    fixture.next_block(SECOND);
    for number in nodes {
        let proof = Proof {
            node: node(number),
            height: held.height,
            unix_ms: held.unix_ms,
            version,
            extensions: althing_types::extension::Extensions::NONE,
        };
        fixture.group.alive(fixture.now, &proof).unwrap();
    }
    fixture.group.take_events();
    assert_eq!(Governance::decode(&fixture.group.encode()).unwrap(), fixture.group);
}

fn awaited(fixture: &Fixture) -> Vec<(u8, Option<u32>)> {
    let sealers = fixture.group.awaited_version(fixture.now).unwrap().sealers;
    sealers.iter().map(|(node, it)| (node.as_bytes()[0], *it)).collect()
}

#[test]
fn version_passes_with_the_last_sealer_and_names_the_others() {
    let mut fixture = voted();
    assert!(fixture.group.needs_proofs());
    prove(&mut fixture, [1, 2], 3);
    prove(&mut fixture, [3], 1);
    assert_eq!(awaited(&fixture), [(3, Some(1)), (4, None)]);
    prove(&mut fixture, [3], 2);
    assert_eq!(fixture.group.protocol_version(), 1);
    prove(&mut fixture, [4], 2);
    assert_eq!(fixture.group.protocol_version(), 2);
    let since = fixture.group.setting("protocol_version").unwrap().since;
    assert_eq!(since, fixture.now.height + 1);
    assert!(!fixture.group.needs_proofs() && fixture.group.proposals().next().is_none());
}

#[test]
fn proofs_count_only_from_the_deciding_vote_on() {
    let mut fixture = Fixture::new(4, 4);
    vote(&mut fixture, [1, 2]);
    prove(&mut fixture, 1..=4, 2);
    assert!(fixture.group.awaited_version(fixture.now).is_none() && !fixture.group.needs_proofs());
    vote(&mut fixture, [3]);
    assert_eq!(awaited(&fixture).len(), 4);
    assert!(!fixture.group.has_current_proof(&node(1), 2, fixture.now));
    prove(&mut fixture, 1..=3, 2);
    vote(&mut fixture, [4]);
    assert_eq!(awaited(&fixture), [(4, None)]);
    assert!(fixture.group.has_current_proof(&node(1), 2, fixture.now));
    assert!(!fixture.group.has_current_proof(&node(1), 1, fixture.now));
}

#[test]
fn sealer_that_goes_back_or_falls_silent_holds_the_version() {
    let mut fixture = voted();
    let held = fixture.now;
    prove(&mut fixture, [1, 2], 2);
    prove(&mut fixture, [1], 1);
    for (number, version) in [(1, 2), (2, 1), (2, 2)] {
        let replayed = Proof {
            node: node(number),
            height: held.height,
            unix_ms: held.unix_ms,
            version,
            extensions: althing_types::extension::Extensions::NONE,
        };
        fixture.group.alive(fixture.now, &replayed).unwrap();
    }
    prove(&mut fixture, [3], 2);
    assert_eq!(awaited(&fixture), [(1, Some(1)), (2, Some(1)), (4, None)]);
    fixture.next_block(MINUTE);
    prove(&mut fixture, [1, 2, 4], 2);
    assert_eq!(awaited(&fixture), [(3, None)]);
}

#[test]
fn withdrawn_or_expired_votes_raise_nothing() {
    let mut fixture = voted();
    let now = fixture.now;
    let id = fixture.id(raise(2));
    fixture.group.withdraw(now, account(1), id, now.height).unwrap();
    prove(&mut fixture, 1..=4, 2);
    assert_eq!(fixture.group.protocol_version(), 1);

    let mut fixture = voted();
    fixture.next_block(VOTE_MS);
    prove(&mut fixture, 1..=4, 2);
    assert_eq!(fixture.group.protocol_version(), 1);
}

#[test]
fn old_observer_holds_nothing_back_and_cannot_become_sealer() {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Role(node(5), Role::Observer));
    vote(&mut fixture, 1..=3);
    prove(&mut fixture, [5], 1);
    prove(&mut fixture, 1..=4, 2);
    assert_eq!(fixture.group.protocol_version(), 2);
    fixture.agree(&ChangeRequest::Role(node(5), Role::Sealer));
    let old = Proof {
        node: node(5),
        height: fixture.now.height - 1,
        unix_ms: fixture.now.unix_ms,
        version: 1,
        extensions: althing_types::extension::Extensions::NONE,
    };
    assert!(fixture.group.alive(fixture.now, &old).is_err());
    assert_eq!(fixture.role(5), Role::Observer);
}

#[test]
fn version_never_falls_below_that_of_the_genesis() {
    let mut fixture = Fixture::new(4, 4);
    let is_invalid = |outcome| matches!(outcome, Err(GovernanceRefusal::Config { .. }));
    assert!(is_invalid(fixture.vote(1, raise(1))) && is_invalid(fixture.vote(1, raise(65_536))));
    let later = Genesis {
        protocol_version: 3,
        ..genesis(4, 4)
    };
    fixture.group = Governance::new(&later, B256::ZERO);
    assert!(is_invalid(fixture.vote(1, raise(2))));
    assert_eq!(fixture.vote(1, raise(4)), Ok(GovernanceOutcome::Recorded));
}

#[test]
fn without_a_committee_only_the_newest_vote_is_kept() {
    let mut fixture = Fixture::new(1, 0);
    fixture.vote(1, raise(9)).unwrap();
    vote(&mut fixture, 2..=50);
    assert_eq!(fixture.group.single_votes(&raise(2).subject()).len(), 1);
    prove(&mut fixture, [1], 9);
    assert_eq!(fixture.group.protocol_version(), 2);
}
