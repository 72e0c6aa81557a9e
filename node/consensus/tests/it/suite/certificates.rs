//! Certificates and votes.

use alloy_primitives::B256;
use althing_consensus::pbft::*;
use althing_consensus::*;
use althing_types::SealerSet;

use super::harness::*;
use super::suite;

const SLOT: Slot = Slot { height: 1, view: 0 };
const BLOCK: B256 = B256::repeat_byte(1);

#[test]
fn certificate_requires_a_quorum_of_its_heights_sealers() {
    let harness = Harness::new(4, 0);
    let check =
        |c: &althing_types::CommitCertificate, sealers: &SealerSet| verify_certificate(c, suite(), GENESIS, sealers);
    let sealers = harness.sealers();
    let good = harness
        .certificate(&[0, 1, 2], SLOT, Phase::Commit, BLOCK)
        .to_commit_certificate(&sealers);
    assert_eq!(check(&good, &sealers), Ok(()));

    let too_few = harness
        .certificate(&[0, 1], SLOT, Phase::Commit, BLOCK)
        .to_commit_certificate(&sealers);
    assert_eq!(
        check(&too_few, &sealers),
        Err(CertificateError::TooFew {
            height: 1,
            found: 2,
            quorum: 3
        })
    );

    let mut twice = good.clone();
    twice.signatures[1] = twice.signatures[0].clone();
    assert_eq!(
        check(&twice, &sealers),
        Err(CertificateError::Unordered { height: 1, sealer: 0 })
    );

    let mut unsorted = good.clone();
    unsorted.signatures.swap(0, 2);
    assert!(matches!(
        check(&unsorted, &sealers),
        Err(CertificateError::Unordered { .. })
    ));

    let mut unknown_sealer = good;
    unknown_sealer.signatures[2].sealer = 4;
    assert_eq!(
        check(&unknown_sealer, &sealers),
        Err(CertificateError::NoSuchSealer {
            height: 1,
            sealer: 4,
            sealers: 4
        })
    );

    let prepares = harness
        .certificate(&[0, 1, 2], SLOT, Phase::Prepare, BLOCK)
        .to_commit_certificate(&sealers);
    assert!(
        matches!(check(&prepares, &sealers), Err(CertificateError::Signature { .. })),
        "PREPAREs commit nothing"
    );
}

#[test]
fn certificate_validity_uses_only_sealers_of_its_height() {
    let harness = Harness::new(4, 0);
    let certificate = harness.certificate(&[0, 1, 2], SLOT, Phase::Commit, BLOCK);
    let stored = certificate.to_commit_certificate(&harness.sealers());
    let other = SealerSet::new(harness.ids[1..].to_vec());
    assert!(verify_certificate(&stored, suite(), GENESIS, &harness.sealers()).is_ok());
    assert!(
        verify_certificate(&stored, suite(), GENESIS, &other).is_err(),
        "another height's set refuses it"
    );
    assert!(
        verify_certificate(&stored, suite(), B256::ZERO, &harness.sealers()).is_err(),
        "and another ledger"
    );
    let empty = SealerSet::new(vec![]);
    assert!(
        verify_certificate(&stored, suite(), GENESIS, &empty).is_err(),
        "nobody certifies nothing"
    );
}

#[test]
fn a_vote_is_over_genesis_height_view_phase_and_block() {
    let harness = Harness::new(4, 0);
    let good = Vote {
        slot: SLOT,
        phase: Phase::Prepare,
        block: BLOCK,
        by: harness.by(1, SLOT, Phase::Prepare, BLOCK),
    };
    let check = |vote: Vote, genesis| verify_message(Message::Vote(vote), suite(), genesis).map(|_| ());
    assert_eq!(check(good, GENESIS), Ok(()));
    let changed = [
        Vote {
            slot: Slot { height: 2, view: 0 },
            ..good
        },
        Vote {
            slot: Slot { height: 1, view: 1 },
            ..good
        },
        Vote {
            phase: Phase::Commit,
            ..good
        },
        Vote {
            block: B256::ZERO,
            ..good
        },
        Vote {
            by: SignedBy {
                sealer: harness.ids[2],
                ..good.by
            },
            ..good
        },
    ];
    for vote in changed {
        assert!(
            matches!(check(vote, GENESIS), Err(VerifyError::Signature { .. })),
            "{vote:?}"
        );
    }
    assert!(check(good, B256::ZERO).is_err(), "a vote of another ledger");
}

#[test]
fn a_certificate_inside_a_message_names_each_sealer_once() {
    let harness = Harness::new(4, 0);
    let mut certificate = harness.certificate(&[0, 1, 2], SLOT, Phase::Commit, BLOCK);
    certificate.votes[1] = certificate.votes[0];
    let message = Message::Committed(Committed {
        certificate: certificate.into(),
    });
    assert!(matches!(
        verify_message(message, suite(), GENESIS),
        Err(VerifyError::Unordered { .. })
    ));
}

#[test]
fn a_proof_belongs_to_the_message_around_it() {
    let harness = Harness::new(4, 0);
    let at = Slot { height: 1, view: 2 };
    let claim = PreparedClaim { view: 0, block: BLOCK };
    let proof = |slot, block| Some(harness.certificate(&[0, 1, 2], slot, Phase::Prepare, block).into());
    let message = |certificate| {
        let change = harness.change(1, at, Some(claim));
        Message::RoundChange(Box::new(RoundChangeMessage {
            change,
            certificate,
            candidate: None,
        }))
    };
    let check = |message| verify_message(message, suite(), GENESIS).map(|_| ());
    assert_eq!(check(message(proof(SLOT, BLOCK))), Ok(()));
    for foreign in [
        proof(Slot { height: 1, view: 1 }, BLOCK),
        proof(SLOT, B256::ZERO),
        proof(Slot { height: 2, view: 0 }, BLOCK),
    ] {
        assert!(matches!(check(message(foreign)), Err(VerifyError::Foreign { .. })));
    }
}

/// Returns the metric label of the reason why `message` fails verification, or `None` if it passes.
fn refusal(message: Message) -> Option<&'static str> {
    verify_message(message, suite(), GENESIS)
        .err()
        .map(|error| error.name())
}

#[test]
fn a_proposals_certificate_is_for_its_block_in_an_earlier_view_of_its_height() {
    let harness = Harness::new(4, 0);
    let candidate = harness.child(1);
    for (height, view, block, expected) in [
        (1, 1, candidate.hash, None),
        (2, 1, candidate.hash, Some("foreign")),
        (1, 2, candidate.hash, Some("foreign")),
        (1, 1, BLOCK, Some("foreign")),
    ] {
        let proof = harness.certificate(&[0, 1, 2], Slot { height, view }, Phase::Prepare, block);
        let proposal = harness.proposal(2, &candidate, vec![], Some(proof));
        assert_eq!(
            refusal(proposal),
            expected,
            "height {height}, view {view}, block {block}"
        );
    }
}

#[test]
fn a_round_change_carries_only_a_block_of_its_height() {
    let harness = Harness::new(4, 0);
    for (height, expected) in [(1, None), (2, Some("foreign"))] {
        let candidate = block(height, GENESIS, UNIX_MS, 1);
        let claim = PreparedClaim {
            view: 0,
            block: candidate.hash,
        };
        let message = RoundChangeMessage {
            change: harness.change(1, Slot { height: 1, view: 1 }, Some(claim)),
            certificate: None,
            candidate: Some(candidate),
        };
        assert_eq!(refusal(Message::RoundChange(Box::new(message))), expected);
    }
}
