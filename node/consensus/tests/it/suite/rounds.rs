//! View changes and the proposals of later views.

use alloy_primitives::B256;
use althing_consensus::pbft::*;
use althing_consensus::*;

use super::harness::*;

fn at(view: u64) -> Slot {
    Slot { height: 1, view }
}

#[test]
fn round_changes_without_vote_when_execution_differs() {
    let mut harness = Harness::follower(4, 1);
    let candidate = harness.child(1);
    let proposal = harness.proposal(0, &candidate, vec![], None);
    harness.message(proposal);
    let out = harness.step(Input::Executed {
        hash: candidate.hash,
        outcome: Outcome::Invalid {
            reason: "state root".to_owned(),
        },
    });
    assert!(votes(&out, Phase::Prepare).is_empty());
    assert_eq!(round_changes(&out)[0].change.slot, at(1));
}

#[test]
fn group_halts_when_certified_block_executes_differently() {
    let mut harness = Harness::follower(4, 0);
    let candidate = harness.child(1);
    let proposal = harness.proposal(0, &candidate, vec![], None);
    harness.message(proposal);
    let outcome = Outcome::Invalid {
        reason: "state root".to_owned(),
    };
    harness.step(Input::Executed {
        hash: candidate.hash,
        outcome,
    });
    let mut out = Vec::new();
    for other in harness.others() {
        let vote = harness.vote(other, at(0), Phase::Commit, candidate.hash);
        out.extend(harness.message(vote));
    }
    assert!(committed(&out).is_none());
    assert!(
        matches!(out.last(), Some(Output::Halt { height: 1, hash, .. }) if *hash == candidate.hash),
        "{out:?}"
    );
    assert!(harness.core.status().halted);
    assert!(
        harness.wake(Timer::Round, 60_000).is_empty(),
        "nothing is answered after it"
    );
}

#[test]
fn voter_refuses_time_over_15_s_ahead_or_an_hour_behind() {
    let now = UNIX_MS + 1_000;
    for (unix_ms, taken) in [
        (now + 15_001, false),
        (now + 15_000, true),
        (now - 3_600_000, true),
        (now - 3_600_001, false),
        (1, false),
    ] {
        let mut harness = Harness::follower(4, 1);
        let candidate = block(1, GENESIS, unix_ms, 1);
        let proposal = harness.proposal(0, &candidate, vec![], None);
        let out = harness.message(proposal);
        assert_eq!(
            out.iter().any(|o| matches!(o, Output::Execute { .. })),
            taken,
            "{unix_ms}"
        );
        assert_eq!(
            round_changes(&out).is_empty(),
            taken,
            "a refused proposal changes the round"
        );
    }
}

#[test]
fn only_the_leader_of_view_plus_height_proposes() {
    let mut harness = Harness::follower(4, 0);
    let candidate = harness.child(1);
    let Message::Proposal(proposal) = harness.proposal(0, &candidate, vec![], None) else {
        unreachable!()
    };
    let liar = harness
        .others()
        .into_iter()
        .find(|other| *other != harness.leader(at(0)))
        .unwrap();
    let by = harness.by(liar, at(0), Phase::Propose, candidate.hash);
    let out = harness.message(Message::Proposal(Box::new(Proposal { by, ..*proposal })));
    assert_eq!(
        out,
        [Output::Refused {
            sender: harness.ids[liar],
            reason: Refusal::NotTheLeader
        }]
    );
    assert_eq!(
        harness.core.status().leader,
        harness.sealers().get(1).copied(),
        "(0 + 1) mod 4"
    );
}

#[test]
fn a_jump_to_a_higher_view_needs_f_plus_one_distinct_sealers() {
    let mut harness = Harness::follower(4, 2);
    let [a, b, _] = harness.others()[..] else {
        unreachable!()
    };
    for view in [u64::MAX, u64::MAX - 1] {
        let message = harness.round_change(a, at(view));
        let out = harness.message(message);
        assert!(
            round_changes(&out).is_empty(),
            "one sealer, however often and however high"
        );
    }
    let message = harness.round_change(b, at(2));
    let out = harness.message(message);
    assert_eq!(harness.core.status().view, 2, "as far as both have got");
    assert_eq!(round_changes(&out)[0].change.slot, at(2));
}

/// Enters a view that the node leads, by a quorum of round changes. With `claimant`, one of them claims a prepared block.
fn lead(view: u64, claimant: bool) -> (Harness, Candidate, Vec<Output>) {
    let mut harness = Harness::led_in(4, view);
    let candidate = harness.child(1);
    let others = harness.others();
    let mut out = Vec::new();
    for (n, other) in others.iter().enumerate() {
        let claim = (n == 0 && claimant).then_some(PreparedClaim {
            view: 0,
            block: candidate.hash,
        });
        let proof = harness.certificate(&others, at(0), Phase::Prepare, candidate.hash);
        let change = harness.change(*other, at(view), claim);
        let message = RoundChangeMessage {
            change,
            certificate: claim.map(|_| proof.into()),
            candidate: claim.map(|_| candidate.clone()),
        };
        out.extend(harness.message(Message::RoundChange(Box::new(message))));
    }
    let persisted = harness.persist(&out.clone());
    out.extend(persisted);
    (harness, candidate, out)
}

#[test]
fn later_view_reproposes_highest_justified_prepared_block() {
    let (harness, candidate, out) = lead(2, true);
    let proposal = &proposals(&out)[0];
    assert_eq!(
        (proposal.view, &proposal.candidate),
        (2, &candidate),
        "with its old hash"
    );
    assert!(proposal.certificate.is_some());
    assert!(proposal.round_changes.len() >= althing_types::FaultModel::Byzantine.quorum(harness.sealers().len()));
}

#[test]
fn later_view_builds_even_empty_block_when_none_is_prepared() {
    let (mut harness, candidate, out) = lead(2, false);
    assert!(
        out.iter()
            .any(|o| matches!(o, Output::Build { slot, .. } if *slot == at(2))),
        "without any work"
    );
    let built = BuiltBlock {
        candidate: candidate.clone(),
        next_sealers: harness.sealers(),
    };
    let built = harness.step(Input::Built {
        slot: at(2),
        built: Some(built),
    });
    assert_eq!(proposals(&built)[0].candidate, candidate);
    assert!(proposals(&built)[0].certificate.is_none());
}

/// The justification of a proposal in a later view.
type Justification = (Vec<RoundChange>, Option<VoteCertificate>);

#[test]
fn a_proposal_of_a_later_view_is_followed_only_when_justified() {
    let me_of = |harness: &Harness| harness.me;
    let build = |changes: &dyn Fn(&Harness, &Candidate) -> Justification| {
        let mut harness = Harness::follower(4, 1);
        let candidate = harness.child(1);
        let (changes, proof) = changes(&harness, &candidate);
        let proposal = harness.proposal(1, &candidate, changes, proof);
        let out = harness.message(proposal);
        (harness, out)
    };
    let all = |harness: &Harness| (0..4).filter(|n| *n != me_of(harness)).collect::<Vec<_>>();
    let plain =
        |harness: &Harness, who: &[usize]| who.iter().map(|n| harness.change(*n, at(1), None)).collect::<Vec<_>>();
    let claiming = |harness: &Harness, block: B256| {
        let claim = Some(PreparedClaim { view: 0, block });
        let mut changes = plain(harness, &all(harness)[1..]);
        changes.push(harness.change(all(harness)[0], at(1), claim));
        changes
    };
    let refused = |out: &[Output]| {
        out.iter().any(|o| {
            matches!(
                o,
                Output::Refused {
                    reason: Refusal::Unjustified,
                    ..
                }
            )
        })
    };

    let (harness, out) = build(&|h, _| (plain(h, &all(h)), None));
    assert!(
        !refused(&out) && harness.core.status().view == 1,
        "a quorum that claims nothing"
    );
    let (_, out) = build(&|h, _| (plain(h, &all(h)[1..]), None));
    assert!(refused(&out), "one too few");
    let (_, out) = build(&|h, _| {
        let mut changes = plain(h, &all(h)[1..]);
        changes.push(h.change(4, at(1), None));
        (changes, None)
    });
    assert!(refused(&out), "a stranger among them");
    let (_, out) = build(&|h, c| (claiming(h, c.hash), None));
    assert!(refused(&out), "a claim without its certificate");
    let (_, out) = build(&|h, c| {
        (
            claiming(h, c.hash),
            Some(h.certificate(&[0, 1], at(0), Phase::Prepare, c.hash)),
        )
    });
    assert!(refused(&out), "a certificate below quorum");
    let (harness, out) = build(&|h, c| {
        (
            claiming(h, c.hash),
            Some(h.certificate(&[0, 1, 2], at(0), Phase::Prepare, c.hash)),
        )
    });
    assert!(
        !refused(&out) && harness.core.status().view == 1,
        "a proven claim for this block"
    );
    let (_, out) = build(&|h, _| (claiming(h, B256::repeat_byte(9)), None));
    assert!(refused(&out), "the claim is for another block");
}

#[test]
fn a_round_change_with_a_false_proof_counts_for_nothing() {
    let mut harness = Harness::led_in(4, 2);
    let candidate = harness.child(1);
    let [a, b, _] = harness.others()[..] else {
        unreachable!()
    };
    let claim = Some(PreparedClaim {
        view: 0,
        block: candidate.hash,
    });
    let proof = harness.certificate(&[a, b], at(0), Phase::Prepare, candidate.hash);
    let change = harness.change(a, at(2), claim);
    let message = RoundChangeMessage {
        change,
        certificate: Some(proof.into()),
        candidate: Some(candidate),
    };
    let out = harness.message(Message::RoundChange(Box::new(message)));
    assert_eq!(
        out,
        [Output::Refused {
            sender: harness.ids[a],
            reason: Refusal::Unjustified
        }]
    );
}

#[test]
fn after_leaving_a_view_nothing_is_signed_in_it() {
    let mut harness = Harness::follower(4, 1);
    let candidate = harness.child(1);
    let proposal = harness.proposal(0, &candidate, vec![], None);
    harness.message(proposal.clone());
    harness.wake(Timer::Round, 3_000);
    let mut out = harness.executed(candidate.hash);
    out.extend(harness.message(proposal));
    for other in harness.others() {
        let vote = harness.vote(other, at(0), Phase::Prepare, candidate.hash);
        out.extend(harness.message(vote));
    }
    assert!(sent(&out).is_empty(), "{out:?}");
}

#[test]
fn commits_of_a_view_left_behind_still_decide() {
    let mut harness = Harness::follower(4, 1);
    let candidate = harness.child(1);
    harness.up_to_commit(&candidate);
    harness.wake(Timer::Round, 3_000);
    assert_eq!(harness.core.status().view, 1);
    let mut out = Vec::new();
    for other in harness.others() {
        let vote = harness.vote(other, at(0), Phase::Commit, candidate.hash);
        out.extend(harness.message(vote));
    }
    let (hash, certificate) = committed(&out).unwrap();
    assert_eq!((hash, certificate.view), (candidate.hash, 0));
    assert_eq!((harness.core.status().height, harness.core.status().view), (2, 0));
}

#[test]
fn signing_two_things_of_one_round_is_evidence() {
    let mut harness = Harness::follower(4, 0);
    let [first, second] = [harness.child(1), harness.child(2)];
    let leader = harness.leader(at(0));
    let mut out = Vec::new();
    for candidate in [&first, &second] {
        let proposal = harness.proposal(0, candidate, vec![], None);
        out.extend(harness.message(proposal));
        for phase in [Phase::Prepare, Phase::Commit] {
            let vote = harness.vote(leader, at(0), phase, candidate.hash);
            out.extend(harness.message(vote));
        }
    }
    let evidence: Vec<_> = out
        .iter()
        .filter_map(|o| {
            if let Output::Evidence(e) = o {
                Some(e.as_ref())
            } else {
                None
            }
        })
        .collect();
    assert_eq!(
        evidence.iter().map(|e| e.phase).collect::<Vec<_>>(),
        ["propose", "prepare", "commit"]
    );
    for evidence in evidence {
        assert_eq!((evidence.offender, evidence.slot), (harness.ids[leader], at(0)));
        assert_eq!(
            (evidence.first.subject, evidence.second.subject),
            (first.hash, second.hash)
        );
    }
}

#[test]
fn votes_are_redundant_only_once_their_quorum_has_been_used() {
    let mut harness = Harness::follower(4, 0);
    let candidate = harness.child(1);
    let others = harness.others();
    let redundant = |harness: &Harness, slot, block| {
        [Phase::Prepare, Phase::Commit].map(|phase| {
            let bytes = encode_message(&harness.vote(others[2], slot, phase, block));
            let message = protocol_of(althing_types::genesis::ConsensusKind::Pbft)
                .read_message(&bytes, Limits { block_bytes: 1 << 20 });
            harness.core.is_redundant(&*message.unwrap())
        })
    };
    assert_eq!(redundant(&harness, at(0), candidate.hash), [false, false]);
    let out = harness.up_to_commit(&candidate);
    harness.persist(&out);
    assert_eq!(redundant(&harness, at(0), candidate.hash), [true, false]);
    assert_eq!(
        redundant(&harness, at(0), B256::ZERO),
        [false, false],
        "it may prove an equivocation"
    );
    assert_eq!(redundant(&harness, at(1), candidate.hash), [false, false]);
    for other in &others[..2] {
        let vote = harness.vote(*other, at(0), Phase::Commit, candidate.hash);
        harness.message(vote);
    }
    assert_eq!(redundant(&harness, at(0), candidate.hash), [true, true]);
    for height in [0, 2, 3] {
        assert_eq!(
            redundant(&harness, Slot { height, view: 0 }, candidate.hash),
            [false, false]
        );
    }
}

fn unjustified(harness: &Harness, sender: usize) -> [Output; 1] {
    [Output::Refused {
        sender: harness.ids[sender],
        reason: Refusal::Unjustified,
    }]
}

/// Returns a round change with a claim, as it is broadcast: without the block and its certificate.
fn bare_claim(harness: &Harness, who: usize, view: u64, claim: PreparedClaim) -> Message {
    Message::RoundChange(Box::new(RoundChangeMessage {
        change: harness.change(who, at(view), Some(claim)),
        certificate: None,
        candidate: None,
    }))
}

#[test]
fn a_proposal_of_view_0_carries_no_round_changes() {
    let mut harness = Harness::follower(4, 0);
    let leader = harness.leader(at(0));
    let changes = vec![harness.change(leader, at(0), None)];
    let out = harness.message(harness.proposal(0, &harness.child(1), changes, None));
    assert_eq!(out, unjustified(&harness, leader));
}

#[test]
fn a_round_change_is_refused_for_view_0_or_with_a_lock_of_its_own_view() {
    let mut harness = Harness::follower(4, 1);
    let sender = harness.others()[0];
    let block = harness.child(1).hash;
    for impossible in [
        harness.round_change(sender, at(0)),
        bare_claim(&harness, sender, 1, PreparedClaim { view: 1, block }),
    ] {
        assert_eq!(harness.message(impossible), unjustified(&harness, sender));
    }
    let possible = bare_claim(&harness, sender, 1, PreparedClaim { view: 0, block });
    assert_eq!(harness.message(possible), []);
}

#[test]
fn a_round_change_without_a_lock_is_not_sent_to_the_leader_a_second_time() {
    let mut harness = Harness::follower(4, 1);
    harness.message(harness.proposal(0, &harness.child(1), vec![], None));
    let out = harness.wake(Timer::Round, 3_000);
    assert!(
        matches!(sent(&out)[..], [(To::All, Message::RoundChange(_), _)]),
        "{out:?}"
    );
}

#[test]
fn a_late_round_change_does_not_displace_a_newer_one_of_its_sender() {
    let mut harness = Harness::follower(4, 2);
    let others = harness.others();
    for (sender, view) in [(others[0], 2), (others[0], 1), (others[1], 2)] {
        harness.message(harness.round_change(sender, at(view)));
    }
    assert_eq!(harness.core.status().view, 2);
}

#[test]
fn two_different_round_changes_for_one_view_are_evidence() {
    let mut harness = Harness::follower(4, 1);
    let liar = harness.others()[0];
    for _ in 0..2 {
        assert_eq!(harness.message(harness.round_change(liar, at(1))), []);
    }
    let block = harness.child(1).hash;
    let out = harness.message(bare_claim(&harness, liar, 1, PreparedClaim { view: 0, block }));
    let [Output::Evidence(evidence)] = &out[..] else {
        panic!("{out:?}")
    };
    assert_eq!((evidence.offender, evidence.slot), (harness.ids[liar], at(1)));
}

#[test]
fn the_leader_uses_a_proof_that_arrives_before_or_after_the_broadcast_claim() {
    for is_proof_first in [false, true] {
        let mut harness = Harness::led_in(4, 1);
        let candidate = harness.child(1);
        let others = harness.others();
        let block = candidate.hash;
        let claim = PreparedClaim { view: 0, block };
        let proven = Message::RoundChange(Box::new(RoundChangeMessage {
            change: harness.change(others[0], at(1), Some(claim)),
            certificate: Some(harness.certificate(&others, at(0), Phase::Prepare, block).into()),
            candidate: Some(candidate.clone()),
        }));
        let mut copies = [bare_claim(&harness, others[0], 1, claim), proven];
        if is_proof_first {
            copies.reverse();
        }
        for copy in copies {
            harness.message(copy);
        }
        let entered = harness.message(harness.round_change(others[1], at(1)));
        let proposed = proposals(&harness.persist(&entered));
        assert_eq!(proposed[0].candidate, candidate);
    }
}
