//! Malformed and hostile messages.

use althing_consensus::pbft::*;
use althing_consensus::*;
use althing_types::NodeId;
use althing_types::codec::SEALERS_MAX;

use super::harness::*;
use super::suite;

fn samples() -> Vec<Message> {
    let harness = Harness::new(4, 0);
    let candidate = harness.child(1);
    let slot = Slot { height: 1, view: 2 };
    let claim = PreparedClaim {
        view: 0,
        block: candidate.hash,
    };
    let proof = harness.certificate(&[0, 1, 2], Slot { height: 1, view: 0 }, Phase::Prepare, candidate.hash);
    let changes = vec![harness.change(1, slot, Some(claim)), harness.change(2, slot, None)];
    let full = RoundChangeMessage {
        change: changes[0],
        certificate: Some(proof.clone().into()),
        candidate: Some(candidate.clone()),
    };
    let commits = harness.certificate(&[0, 1, 2], slot, Phase::Commit, candidate.hash);
    vec![
        harness.proposal(0, &candidate, vec![], None),
        harness.proposal(2, &candidate, changes, Some(proof)),
        harness.vote(1, slot, Phase::Prepare, candidate.hash),
        harness.vote(1, slot, Phase::Commit, candidate.hash),
        harness.round_change(1, slot),
        Message::RoundChange(Box::new(full)),
        Message::Committed(Committed {
            certificate: commits.into(),
        }),
    ]
}

#[test]
fn every_message_round_trips_with_canonical_encoding() {
    for message in samples() {
        let bytes = encode_message(&message);
        assert_eq!(decoded(&bytes), message);
        assert_eq!(encode_message(&decoded(&bytes)), bytes);
        assert!(verify_message(message, suite(), GENESIS).is_ok());
    }
}

#[test]
fn mutilated_messages_never_cause_a_panic() {
    let mut harness = Harness::follower(4, 0);
    for message in samples() {
        let bytes = encode_message(&message);
        for end in 0..bytes.len() {
            assert!(
                decode_message(&bytes[..end], LIMITS, &describe).is_err(),
                "cut at {end}"
            );
        }
        for at in 0..bytes.len() {
            for bit in [1, 0x80] {
                let mut bad = bytes.to_vec();
                bad[at] ^= bit;
                let Ok(message) = decode_message(&bad, LIMITS, &describe) else {
                    continue;
                };
                let Ok(verified) = verify_message(message, suite(), GENESIS) else {
                    continue;
                };
                harness.step(Input::Message(verified));
            }
        }
    }
}

#[test]
fn a_message_is_bounded_before_anything_is_allocated() {
    let long = vec![1; message_bytes_max(LIMITS) + 1];
    assert!(matches!(
        decode_message(&long, LIMITS, &describe),
        Err(WireError::Decode(_))
    ));
    assert_eq!(decode_message(&[], LIMITS, &describe), Err(WireError::Kind(None)));
    assert_eq!(decode_message(&[9], LIMITS, &describe), Err(WireError::Kind(Some(9))));
}

#[test]
fn a_proposals_block_must_be_the_one_it_names() {
    let harness = Harness::new(4, 0);
    let [one, other] = [harness.child(1), harness.child(2)];
    let Message::Proposal(mut proposal) = harness.proposal(0, &one, vec![], None) else {
        unreachable!()
    };
    proposal.candidate.bytes = other.bytes.clone();
    let bytes = encode_message(&Message::Proposal(proposal.clone()));
    let expected = WireError::OtherBlock {
        found: other.hash,
        claimed: one.hash,
    };
    assert_eq!(decode_message(&bytes, LIMITS, &describe), Err(expected));
    proposal.candidate.bytes = vec![1, 2, 3].into();
    let bytes = encode_message(&Message::Proposal(proposal));
    assert_eq!(decode_message(&bytes, LIMITS, &describe), Err(WireError::Block));
}

#[test]
fn huge_numbers_do_no_harm() {
    let mut harness = Harness::follower(4, 0);
    let [a, ..] = harness.others()[..] else { unreachable!() };
    for height in [0, 1, 2, u64::MAX - 1, u64::MAX] {
        for view in [0, 1, u64::MAX] {
            let slot = Slot { height, view };
            for message in [
                harness.vote(a, slot, Phase::Commit, GENESIS),
                harness.round_change(a, slot),
            ] {
                harness.message(message);
            }
        }
    }
    assert_eq!(harness.core.status().height, 1);
    assert_eq!(harness.core.status().view, 0);
}

#[test]
fn message_with_more_signatures_than_a_group_has_sealers_is_refused() {
    let harness = Harness::new(4, 0);
    let candidate = harness.child(1);
    let slot = Slot { height: 1, view: 2 };
    let change = harness.change(1, slot, None);
    let proposal = |count| harness.proposal(2, &candidate, vec![change; count], None);
    let committed = |count| {
        let mut certificate = harness.certificate(&[0], slot, Phase::Commit, candidate.hash);
        certificate.votes = vec![certificate.votes[0]; count];
        Message::Committed(Committed {
            certificate: certificate.into(),
        })
    };
    // The limit on bytes must not be the reason.
    let limits = Limits { block_bytes: 1 << 20 };
    let error = |message| decode_message(&encode_message(&message), limits, &describe).err();
    assert_eq!(error(proposal(SEALERS_MAX)), None);
    assert_eq!(error(committed(SEALERS_MAX)), None);
    let found = SEALERS_MAX + 1;
    let too_many = |what| Some(WireError::TooMany { what, found });
    assert_eq!(error(proposal(found)), too_many("a proposal"));
    assert_eq!(error(committed(found)), too_many("a certificate"));
}

/// Returns the encoding of a message of Raft at height 1.
fn raft_message(body: raft::Body) -> Vec<u8> {
    let message = raft::Message {
        sender: NodeId::new([1; 64]),
        height: 1,
        parent: GENESIS,
        term: 1,
        body,
    };
    message.encode().into()
}

fn raft_refusal(bytes: &[u8]) -> String {
    format!("{:?}", raft::decode_message(bytes, LIMITS, &describe).unwrap_err())
}

#[test]
fn raft_message_without_a_known_kind_is_refused() {
    assert!(raft_refusal(&[]).contains("it is empty"));
    let mut bytes = raft_message(raft::Body::Heartbeat);
    assert!(raft::decode_message(&bytes, LIMITS, &describe).is_ok());
    for kind in [0, 9] {
        bytes[0] = kind;
        assert!(raft_refusal(&bytes).contains(&format!("its kind is {kind}")));
    }
}

#[test]
fn raft_proposal_is_refused_unless_its_block_has_the_stated_height_parent_and_hash() {
    let proposal = |candidate| raft_message(raft::Body::Propose(candidate));
    let fitting = block(1, GENESIS, UNIX_MS, 1);
    assert!(raft::decode_message(&proposal(fitting.clone()), LIMITS, &describe).is_ok());
    let other_height = block(2, GENESIS, UNIX_MS, 1);
    let other_parent = block(1, fitting.hash, UNIX_MS, 1);
    let other_hash = Candidate {
        hash: GENESIS,
        ..fitting
    };
    for candidate in [other_height, other_parent, other_hash] {
        let refusal = raft_refusal(&proposal(candidate));
        assert!(refusal.contains("its block does not have the hash"), "{refusal}");
    }
}
