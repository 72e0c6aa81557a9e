//! Lagging nodes, peers that are ahead, removed sealers and observers.

use alloy_primitives::B256;
use althing_consensus::pbft::*;
use althing_consensus::*;
use althing_types::SealerSet;

use super::harness::*;
use super::suite;

fn commit_height_1(harness: &mut Harness) -> (Candidate, Vec<Output>) {
    let candidate = harness.child(1);
    let mut out = harness.up_to_commit(&candidate);
    for other in harness.others() {
        let vote = harness.vote(other, Slot { height: 1, view: 0 }, Phase::Commit, candidate.hash);
        out.extend(harness.message(vote));
    }
    assert!(committed(&out).is_some());
    (candidate, out)
}

#[test]
fn commit_certificates_hold_a_quorum_of_that_heights_sealers() {
    let mut harness = Harness::follower(4, 0);
    let (_, out) = commit_height_1(&mut harness);
    let (_, certificate) = committed(&out).unwrap();
    let sealers = harness.sealers();
    assert_eq!(verify_certificate(&certificate, suite(), GENESIS, &sealers), Ok(()));
}

#[test]
fn the_sealers_of_the_next_height_are_known_from_this_one_alone() {
    let mut harness = Harness::follower(4, 0);
    let candidate = harness.child(1);
    let proposal = harness.proposal(0, &candidate, vec![], None);
    harness.message(proposal);
    let next_sealers = SealerSet::new(harness.ids[..3].to_vec());
    let outcome = Outcome::Valid {
        next_sealers: next_sealers.clone(),
    };
    harness.step(Input::Executed {
        hash: candidate.hash,
        outcome,
    });
    for other in harness.others() {
        let vote = harness.vote(other, Slot { height: 1, view: 0 }, Phase::Commit, candidate.hash);
        harness.message(vote);
    }
    let status = harness.core.status();
    assert_eq!((status.height, status.view, status.sealers), (2, 0, next_sealers));
}

#[test]
fn an_observer_follows_by_the_same_messages_and_never_votes() {
    let mut harness = Harness::unstarted(4, 4);
    harness.start(vec![], None);
    let candidate = harness.child(1);
    let out = harness.up_to_commit(&candidate);
    assert!(sent(&out).is_empty() && records(&out).is_empty());
    let mut out = Vec::new();
    for sealer in 0..3 {
        let vote = harness.vote(sealer, Slot { height: 1, view: 0 }, Phase::Commit, candidate.hash);
        out.extend(harness.message(vote));
    }
    assert_eq!(committed(&out).unwrap().0, candidate.hash);
}

#[test]
fn messages_up_to_two_heights_ahead_are_kept_unpenalised() {
    let mut harness = Harness::follower(4, 0);
    let [a, ..] = harness.others()[..] else { unreachable!() };
    for (height, refused) in [(2, false), (3, false), (4, true)] {
        let vote = harness.vote(a, Slot { height, view: 0 }, Phase::Prepare, B256::ZERO);
        let out = harness.message(vote);
        assert_eq!(
            out.iter().any(|o| matches!(o, Output::Refused { .. })),
            refused,
            "height {height}"
        );
    }
    assert!(!Refusal::TooFarAhead.is_malice());
    // Buffered messages count once their height is reached.
    let (first, _) = {
        let others = harness.others();
        let parent = harness.child(1);
        let second = block(2, parent.hash, UNIX_MS, 2);
        for other in others {
            let vote = harness.vote(other, Slot { height: 2, view: 0 }, Phase::Commit, second.hash);
            harness.message(vote);
        }
        (second, ())
    };
    let (_, out) = commit_height_1(&mut harness);
    assert!(
        out.iter()
            .any(|o| matches!(o, Output::Fetch { height: 2, hash: Some(hash), .. } if *hash == first.hash)),
        "height 2 is decided already, only its block is missing"
    );
}

#[test]
fn a_node_that_sees_others_ahead_asks_sync() {
    let mut harness = Harness::follower(4, 0);
    let [a, ..] = harness.others()[..] else { unreachable!() };
    let vote = harness.vote(a, Slot { height: 9, view: 0 }, Phase::Prepare, B256::ZERO);
    let out = harness.message(vote);
    assert_eq!(
        timer(&out, Timer::Behind),
        Some(200),
        "not at once: mostly the commits are under way"
    );
    let out = harness.wake(Timer::Behind, 200);
    assert!(out.contains(&Output::Fetch {
        height: 1,
        hash: None,
        from: vec![harness.ids[a]]
    }));
    assert_eq!(timer(&out, Timer::Behind), Some(1_000), "again, until it has caught up");
}

#[test]
fn a_peer_that_missed_the_decision_is_served_its_certificate() {
    let mut harness = Harness::follower(4, 0);
    let (candidate, _) = commit_height_1(&mut harness);
    let [a, ..] = harness.others()[..] else { unreachable!() };
    let late = harness.vote(a, Slot { height: 1, view: 0 }, Phase::Prepare, candidate.hash);
    assert!(sent(&harness.message(late)).is_empty(), "a late vote is normal");
    let stuck = harness.round_change(a, Slot { height: 1, view: 1 });
    let out = harness.message(stuck.clone());
    let [(To::One(peer), Message::Committed(help), None)] = &sent(&out)[..] else {
        panic!("{out:?}")
    };
    assert_eq!(*peer, harness.ids[a]);
    assert!(sent(&harness.message(stuck)).is_empty(), "not more often than needed");

    // The lagging node, which this block may have removed, accepts the certificate.
    let mut stuck = Harness::follower(4, 0);
    stuck.up_to_commit(&candidate);
    let out = stuck.message(Message::Committed(help.clone()));
    assert_eq!(committed(&out).unwrap().0, candidate.hash);
}

#[test]
fn a_relayed_certificate_below_quorum_decides_nothing() {
    let mut harness = Harness::follower(4, 0);
    let candidate = harness.child(1);
    harness.up_to_commit(&candidate);
    let certificate = harness.certificate(&[0, 1], Slot { height: 1, view: 0 }, Phase::Commit, candidate.hash);
    let out = harness.message(Message::Committed(Committed {
        certificate: certificate.into(),
    }));
    assert!(out.is_empty());
}

#[test]
fn an_imported_block_moves_the_node_on_and_an_old_one_does_not() {
    let mut harness = Harness::follower(4, 0);
    let sealers = harness.sealers();
    let import = |harness: &Harness, height: u64, hash: B256| {
        let sealers = harness.sealers();
        let slot = Slot { height, view: 0 };
        let certificate = harness
            .certificate(&[0, 1, 2], slot, Phase::Commit, hash)
            .to_commit_certificate(&sealers);
        let head = Head {
            height,
            hash,
            unix_ms: 1,
        };
        Input::Imported {
            head,
            certificate,
            sealers: sealers.clone(),
            next_sealers: sealers,
            recovery: None,
        }
    };
    let input = import(&harness, 5, B256::repeat_byte(5));
    harness.step(input);
    assert_eq!(harness.core.status().height, 6);
    let input = import(&harness, 4, B256::repeat_byte(4));
    harness.step(input);
    assert_eq!(
        (harness.core.status().height, harness.core.status().sealers),
        (6, sealers)
    );
    let input = import(&harness, 5, B256::repeat_byte(9));
    assert!(
        matches!(harness.step(input)[..], [Output::Halt { height: 5, .. }]),
        "two certified blocks of one height"
    );
}

#[test]
fn message_is_refused_when_its_sender_is_not_a_sealer() {
    let mut harness = Harness::follower(4, 0);
    let vote = harness.vote(4, Slot { height: 1, view: 0 }, Phase::Commit, B256::ZERO);
    let stranger = harness.ids[4];
    assert_eq!(
        harness.message(vote),
        [Output::Refused {
            sender: stranger,
            reason: Refusal::NotASealer
        }]
    );
    assert!(
        !Refusal::NotASealer.is_malice(),
        "around a membership change it happens to honest nodes"
    );
}

#[test]
fn a_node_keeps_fetching_until_it_reaches_the_height_of_its_peers() {
    for (height, is_behind) in [(2, false), (3, true)] {
        let mut harness = Harness::follower(4, 0);
        let peer = harness.others()[0];
        harness.message(harness.vote(peer, Slot { height, view: 0 }, Phase::Prepare, B256::ZERO));
        let (_, out) = commit_height_1(&mut harness);
        assert_eq!(
            timer(&out, Timer::Behind).is_some(),
            is_behind,
            "a peer at height {height}"
        );
    }
}
