//! The vote on an extension.

use althing_governance::{
    BlockedReason, ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal, Proof, Proposal, ProposalError,
    Role,
};
use althing_types::extension::{ExtensionError, Extensions};

use crate::fixture::{Fixture, SECOND, account, node};

const COUNTER: &str = "counter 1 0x5001";
const OTHER: &str = "other 1 0x6000";

fn request(setting: &str) -> ChangeRequest {
    ChangeRequest::Extension(setting.parse().unwrap())
}

/// Casts three of four votes, in a block of their own.
fn vote(fixture: &mut Fixture, setting: &str) {
    fixture.next_block(SECOND);
    for seat in 1..=3 {
        assert_eq!(fixture.vote(seat, request(setting)), Ok(GovernanceOutcome::Recorded));
    }
}

/// These nodes attest in the next block that they hold the present one, and have these extensions.
fn attest(fixture: &mut Fixture, nodes: impl IntoIterator<Item = u8>, has: &[&str]) -> Result<(), GovernanceRefusal> {
    let held = fixture.now;
    fixture.next_block(SECOND);
    for number in nodes {
        let proof = Proof {
            node: node(number),
            height: held.height,
            unix_ms: held.unix_ms,
            version: 1,
            extensions: Extensions::parse(has).unwrap(),
        };
        fixture.group.alive(fixture.now, &proof)?;
    }
    fixture.group.take_events();
    assert_eq!(Governance::decode(&fixture.group.encode()).unwrap(), fixture.group);
    Ok(())
}

/// Returns the sealers that lack the awaited extension, and those that are silent.
fn awaited(fixture: &Fixture) -> [Vec<u8>; 2] {
    let awaited = fixture.group.awaited_extension(fixture.now).unwrap();
    [awaited.lacking, awaited.silent].map(|nodes| nodes.iter().map(|node| node.as_bytes()[0]).collect())
}

/// Returns a group of four sealers and the observer 9, in which the counter has passed although 9 lacks it.
fn with_counter() -> Fixture {
    let mut fixture = Fixture::new(4, 4);
    fixture.agree(&ChangeRequest::Role(node(9), Role::Observer));
    vote(&mut fixture, COUNTER);
    attest(&mut fixture, [9], &[]).unwrap();
    attest(&mut fixture, 1..=4, &[COUNTER]).unwrap();
    assert_eq!(fixture.group.extensions().texts(), [COUNTER]);
    fixture
}

#[test]
fn extension_passes_with_the_last_sealer_and_names_the_others() {
    let mut fixture = Fixture::new(4, 4);
    vote(&mut fixture, COUNTER);
    assert!(fixture.group.needs_proofs());
    attest(&mut fixture, [1, 2], &[COUNTER]).unwrap();
    attest(&mut fixture, [3], &[]).unwrap();
    assert_eq!(awaited(&fixture), [[3], [4]]);
    attest(&mut fixture, [3], &[COUNTER]).unwrap();
    attest(&mut fixture, [1], &[]).unwrap();
    attest(&mut fixture, [4], &[COUNTER]).unwrap();
    assert!(fixture.group.extensions().is_empty(), "sealer 1 was rolled back");
    attest(&mut fixture, [1], &[COUNTER]).unwrap();
    assert_eq!(fixture.group.extensions().texts(), [COUNTER]);
    assert!(!fixture.group.needs_proofs() && fixture.group.proposals().next().is_none());
}

#[test]
fn answers_about_a_withdrawn_extension_do_not_count_for_the_next_one() {
    let mut fixture = Fixture::new(4, 4);
    vote(&mut fixture, COUNTER);
    let voted_in = fixture.now.height;
    vote(&mut fixture, OTHER);
    attest(&mut fixture, 1..=3, &[COUNTER]).unwrap();
    let id = fixture.id(request(COUNTER));
    fixture.group.withdraw(fixture.now, account(1), id, voted_in).unwrap();
    assert_eq!(awaited(&fixture), [vec![], vec![1, 2, 3, 4]]);
    attest(&mut fixture, [4], &[OTHER]).unwrap();
    assert_eq!(awaited(&fixture), [vec![], vec![1, 2, 3]]);
    assert!(!fixture.group.has_current_proof(&node(1), 1, fixture.now));
}

#[test]
fn attestation_of_an_expired_extension_is_accepted_and_ends_the_wait() {
    let mut fixture = Fixture::new(4, 4);
    vote(&mut fixture, COUNTER);
    fixture.next_block(althing_governance::VOTE_MS);
    attest(&mut fixture, [1], &[COUNTER]).unwrap();
    assert!(!fixture.group.needs_proofs());
}

#[test]
fn extensions_pass_in_the_order_of_their_votes_and_void_a_rival_for_the_address() {
    let mut fixture = Fixture::new(4, 4);
    for setting in [COUNTER, "rival 1 0x5001", OTHER] {
        vote(&mut fixture, setting);
    }
    attest(&mut fixture, 1..=4, &[COUNTER]).unwrap();
    attest(&mut fixture, 1..=4, &[COUNTER, OTHER]).unwrap();
    assert_eq!(fixture.group.extensions().texts(), [COUNTER, OTHER]);
    assert_eq!(fixture.group.proposals().count(), 0);
}

#[test]
fn node_without_the_extension_does_not_become_a_sealer_even_by_force() {
    for force in [false, true] {
        let mut fixture = with_counter();
        for seat in 1..=3 {
            let promotion = ChangeRequest::Role(node(9), Role::Sealer);
            fixture.ballot(seat, promotion, 2, force).unwrap();
        }
        assert_eq!(attest(&mut fixture, [9], &[]), Err(GovernanceRefusal::OtherExtensions));
        let blocked = fixture.group.pending(fixture.now)[0].blocked_by;
        assert_eq!(blocked, Some(BlockedReason::NotLive(node(9))));
        attest(&mut fixture, [9], &[COUNTER]).unwrap();
        assert_eq!(fixture.role(9), Role::Sealer);
    }
}

#[test]
fn another_version_waits_for_the_sealers_and_switching_off_does_not() {
    let mut fixture = with_counter();
    vote(&mut fixture, "counter 2 0x5001");
    attest(&mut fixture, 1..=4, &[COUNTER]).unwrap();
    assert_eq!(awaited(&fixture), [vec![1, 2, 3, 4], vec![]]);
    attest(&mut fixture, 1..=4, &["counter 2 0x5001"]).unwrap();
    assert_eq!(fixture.group.extensions().texts(), ["counter 2 0x5001"]);
    fixture.agree(&request("counter 0 0x5001"));
    assert_eq!(fixture.group.extensions().texts(), ["counter 0 0x5001"]);
    attest(&mut fixture, [9], &[]).unwrap();
}

#[test]
fn vote_that_could_never_pass_is_refused() {
    let mut fixture = with_counter();
    for (setting, refusal) in [
        (COUNTER, GovernanceRefusal::NoChange),
        ("other 0 0x6000", GovernanceRefusal::NoChange),
        ("counter 2 0x6000", ExtensionError::Moved.into()),
        ("other 1 0x5001", ExtensionError::AddressTaken.into()),
    ] {
        assert_eq!(fixture.vote(1, request(setting)), Err(refusal), "{setting}");
    }
    let without_committee = Fixture::new(4, 0).vote(1, request(COUNTER));
    assert_eq!(without_committee, Err(GovernanceRefusal::NoCommittee));
    let listed = Proposal::parse("", "1 extension counter 1 0x5001; 1 threshold 60");
    assert_eq!(listed, Err(ProposalError::Extension));
    let alone = Proposal::parse("", "1 extension counter 1 0x5001").unwrap();
    assert_eq!(alone.changes_text(), "1 extension counter 1 0x5001");
}
