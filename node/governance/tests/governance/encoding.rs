//! The state as bytes.

use althing_governance::{
    BlockTime, Change, ChangeRequest, DecodeError, Governance, GovernanceLimits, LeaseRequest, Proposal, Role, VOTE_MS,
};
use althing_types::genesis::{ConsensusKind, Seat};
use althing_types::{Address, B256, NodeId, SealerSet};

use crate::fixture::{Fixture, MINUTE, account, genesis, node};

#[test]
fn a_state_with_everything_in_it_comes_back_as_it_was() {
    let mut fixture = Fixture::new(4, 4);
    fixture.prove(1..=4);
    fixture.agree(&ChangeRequest::Weight(account(7), 1));
    fixture.agree(&ChangeRequest::Config("tx_count_limit".to_owned(), "10".to_owned()));
    fixture.agree(&ChangeRequest::Role(node(9), Role::Sealer));
    fixture.agree(&ChangeRequest::Role(node(4), Role::Free));
    fixture.agree(&ChangeRequest::Operator(account(8), true));
    fixture.agree(&ChangeRequest::Frozen(account(6), true));
    fixture.vote(2, ChangeRequest::Operator(account(8), false)).unwrap();
    fixture.vote(2, ChangeRequest::Frozen(account(5), true)).unwrap();
    fixture.vote(1, ChangeRequest::Threshold(70)).unwrap();
    fixture.vote(3, ChangeRequest::Threshold(70)).unwrap();
    let voted_in = fixture.now.height;
    let id = fixture.id(ChangeRequest::Threshold(70));
    fixture.group.withdraw(fixture.now, account(3), id, voted_in).unwrap();
    let request = LeaseRequest {
        node: node(4),
        reason: "upgrade".to_owned(),
        until_ms: fixture.now.unix_ms + MINUTE,
        pause: false,
        asked_in: 0,
    };
    fixture.group.ask_lease(fixture.now, account(2), &request).unwrap();
    fixture.next_block(10 * MINUTE);
    fixture.prove([1]);
    fixture.group.take_events();
    assert_eq!(Governance::decode(&fixture.group.encode()), Ok(fixture.group.clone()));
    // A week later what was approved has lapsed.
    fixture.next_block(VOTE_MS);
    fixture.prove([1]);
    let sealer = Change {
        request: ChangeRequest::Role(node(9), Role::Sealer),
        number: 1,
        force: false,
    };
    assert!(fixture.group.has_lapsed(&sealer));
    fixture.group.take_events();
    assert_eq!(Governance::decode(&fixture.group.encode()), Ok(fixture.group));
}

#[test]
fn everything_at_its_limit_fits() {
    let mut genesis = genesis(1, 1);
    let account = |number: u32| Address::left_padding_from(&number.to_be_bytes());
    let seat = |number| Seat {
        account: account(number),
        weight: 1_000_000,
    };
    genesis.committee.seats = (1..=256).map(seat).collect();
    let node = |number: u32| {
        let mut id = [0xff; 64];
        id[..4].copy_from_slice(&number.to_be_bytes());
        NodeId::new(id)
    };
    genesis.sealers = SealerSet::new((1..=1_024).map(node).collect());
    let mut group = Governance::new(&genesis, B256::repeat_byte(9));
    let now = BlockTime {
        height: u64::from(u32::MAX),
        unix_ms: 4_000_000_000_000,
    };
    // As many open votes as there may be, none of which passes.
    for seat in 1..=256_u32 {
        for subject in 0..16 {
            let ballot = Change {
                request: ChangeRequest::Role(node(seat % 64 * 16 + subject + 1), Role::Observer),
                number: 1,
                force: false,
            };
            drop(group.vote(now, account(seat), &Proposal::single(ballot), now.height));
        }
    }
    let open: usize = group.proposals().map(|open| open.votes.len()).sum();
    assert!(open > 4_000, "{open}");
    let bytes = group.encode().len();
    // Beside them are the accounts (`accounts.rs`).
    assert!(bytes + 128 * 1_024 < GovernanceLimits::BYTES, "{bytes}");
    assert!(group.is_plausible());
    // At least 1 KiB for each of 1,024 proposals, and within the largest response that the operator accepts.
    assert!((1 << 20..8 << 20).contains(&group.memory_bytes()));
}

#[test]
fn other_bytes_are_refused_and_nothing_panics() {
    let bytes = Fixture::new(4, 4).group.encode();
    assert_eq!(Governance::decode(&[]), Err(DecodeError::Layout { found: None }));
    for found in [0, 2] {
        let other = [&[found], &bytes[1..]].concat();
        assert_eq!(
            Governance::decode(&other),
            Err(DecodeError::Layout { found: Some(found) })
        );
    }
    for cut in 1..bytes.len() {
        assert!(Governance::decode(&bytes[..cut]).is_err(), "{cut}");
    }
    let longer = [bytes.as_slice(), &[0]].concat();
    assert!(Governance::decode(&longer).is_err());
}

#[test]
fn quorum_follows_the_consensus_of_the_genesis() {
    for (kind, quorum) in [(ConsensusKind::Pbft, 4), (ConsensusKind::Raft, 3)] {
        let mut genesis = genesis(5, 1);
        genesis.consensus.kind = kind;
        let bytes = Governance::new(&genesis, B256::ZERO).encode();
        assert_eq!(Governance::decode(&bytes).unwrap().quorum(), quorum);
    }
}
