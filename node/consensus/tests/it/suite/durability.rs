//! Records are durable before their messages are sent.

use alloy_primitives::B256;
use althing_consensus::pbft::*;
use althing_consensus::*;
use althing_types::{GroupId, Recovery};

use super::harness::*;
use super::suite;

#[test]
fn before_prepare_leaves_the_vote_is_durable() {
    let mut harness = Harness::follower(4, 0);
    let candidate = harness.child(1);
    let proposal = harness.proposal(0, &candidate, vec![], None);
    let asked = harness.message(proposal);
    assert!(
        asked
            .iter()
            .any(|o| matches!(o, Output::Execute { candidate: c, .. } if *c == candidate))
    );
    assert!(votes(&asked, Phase::Prepare).is_empty(), "not executed yet");
    let out = harness.executed(candidate.hash);
    let (vote, after) = votes(&out, Phase::Prepare)[0];
    let (id, record) = records(&out)[0].clone();
    assert_eq!((record, after), (SignedRecord::Prepare(vote).into(), Some(id)));
}

#[test]
fn block_and_prepared_certificate_are_durable_before_commit() {
    let mut harness = Harness::follower(4, 0);
    let candidate = harness.child(1);
    let out = harness.up_to_commit(&candidate);
    let (vote, after) = votes(&out, Phase::Commit)[0];
    let (id, record) = records(&out).pop().unwrap();
    let SignedRecord::Commit {
        vote: logged,
        certificate,
        candidate: block,
    } = SignedRecord::decode(&record.encode()).unwrap()
    else {
        panic!("{record:?}")
    };
    assert_eq!((logged, after, block), (vote, Some(id), Some(candidate.clone())));
    assert_eq!((certificate.block, certificate.phase), (candidate.hash, Phase::Prepare));
    assert!(certificate.signers_in(&harness.sealers()) >= 3);
}

#[test]
fn before_round_change_leaves_the_new_view_is_durable() {
    let mut harness = Harness::follower(4, 1);
    let candidate = harness.child(1);
    let proposal = harness.proposal(0, &candidate, vec![], None);
    harness.message(proposal);
    let out = harness.wake(Timer::Round, 3_000);
    let (id, record) = records(&out)[0].clone();
    let SignedRecord::RoundChange(change) = SignedRecord::decode(&record.encode()).unwrap() else {
        panic!("{record:?}")
    };
    assert_eq!(change.slot, Slot { height: 1, view: 1 });
    assert!(sent(&out).iter().all(|(_, _, after)| *after == Some(id)));
    assert_eq!(round_changes(&out)[0].change, change);
}

#[test]
fn own_votes_count_only_once_they_are_durable() {
    let mut harness = Harness::new(1, 0);
    harness.step(Input::Work {
        reason: WorkReason::Pool,
        on: true,
    });
    let candidate = harness.child(1);
    let built = BuiltBlock {
        candidate: candidate.clone(),
        next_sealers: harness.sealers(),
    };
    let built = harness.step(Input::Built {
        slot: Slot { height: 1, view: 0 },
        built: Some(built),
    });
    assert!(committed(&built).is_none());
    let proposed = harness.persist(&built);
    assert!(committed(&proposed).is_none(), "the PREPARE is not on the disk");
    let prepared = harness.persist(&proposed);
    assert!(committed(&prepared).is_none(), "the COMMIT is not on the disk");
    let done = harness.persist(&prepared);
    assert_eq!(
        committed(&done).unwrap().0,
        candidate.hash,
        "one sealer alone makes a ledger"
    );
}

#[test]
fn persisted_records_are_resent_verbatim_after_a_restart() {
    let mut harness = Harness::follower(4, 0);
    let candidate = harness.child(1);
    let before = harness.up_to_commit(&candidate);
    let log: Vec<Record> = records(&before).into_iter().map(|(_, record)| record).collect();
    let bytes = |outputs: &[Output], phase| {
        let mine = |message: &Message| matches!(message, Message::Vote(vote) if vote.phase == phase);
        sent(outputs)
            .into_iter()
            .find(|(_, m, _)| mine(m))
            .map(|(_, m, _)| encode_message(&m))
            .unwrap()
    };
    let me = harness.me;
    harness = Harness::unstarted(4, me);
    let after = harness.start(log, None);
    for phase in [Phase::Prepare, Phase::Commit] {
        assert_eq!(bytes(&before, phase), bytes(&after, phase));
    }
    assert!(records(&after).is_empty(), "nothing is signed anew");
    assert!(
        after
            .iter()
            .any(|o| matches!(o, Output::Execute { candidate: c, .. } if *c == candidate))
    );
}

#[test]
fn a_node_signs_once_per_height_view_and_phase_across_a_restart() {
    let mut harness = Harness::follower(4, 0);
    let [first, second] = [harness.child(1), harness.child(2)];
    let proposal = harness.proposal(0, &first, vec![], None);
    harness.message(proposal);
    let voted = harness.executed(first.hash);
    let log = records(&voted).into_iter().map(|(_, record)| record).collect();
    let me = harness.me;
    harness = Harness::unstarted(4, me);
    harness.start(log, None);
    let proposal = harness.proposal(0, &second, vec![], None);
    harness.message(proposal);
    let out = harness.executed(second.hash);
    assert!(votes(&out, Phase::Prepare).is_empty());
}

#[test]
fn a_restarted_leader_repeats_its_proposal_and_makes_no_other() {
    let mut harness = Harness::led_in(4, 0);
    let candidate = harness.child(1);
    harness.step(Input::Work {
        reason: WorkReason::Pool,
        on: true,
    });
    let built = BuiltBlock {
        candidate,
        next_sealers: harness.sealers(),
    };
    let out = harness.step(Input::Built {
        slot: Slot { height: 1, view: 0 },
        built: Some(built),
    });
    let log = records(&out).into_iter().map(|(_, record)| record).collect();
    let me = harness.me;
    harness = Harness::unstarted(4, me);
    let again = harness.start(log, None);
    assert_eq!(proposals(&again)[0], proposals(&out)[0]);
    assert!(!builds(&harness.step(Input::Work {
        reason: WorkReason::Pool,
        on: true
    })));
}

#[test]
fn node_still_claims_its_lock_after_restart() {
    let mut harness = Harness::follower(4, 1);
    let candidate = harness.child(1);
    let before = harness.up_to_commit(&candidate);
    let log = records(&before).into_iter().map(|(_, record)| record).collect();
    let me = harness.me;
    harness = Harness::unstarted(4, me);
    harness.start(log, None);
    harness.executed(candidate.hash);
    let out = harness.wake(Timer::Round, 3_000);
    let changes = round_changes(&out);
    assert!(changes.iter().all(|c| c.change.claim
        == Some(PreparedClaim {
            view: 0,
            block: candidate.hash
        })));
    let full = changes
        .iter()
        .find(|change| change.candidate.is_some())
        .expect("the next leader gets the block");
    assert_eq!(full.candidate.as_ref(), Some(&candidate));
    assert!(full.certificate.is_some());
}

#[test]
fn node_abstains_through_given_height_without_vote_log() {
    let mut harness = Harness::follower(4, 0);
    let started = harness.start(vec![], Some(1));
    assert_eq!(records(&started)[0].1, Record::Abstain { through: 1 });
    assert_eq!(harness.core.status().abstaining_through, Some(1));
    let candidate = harness.child(1);
    let out = harness.up_to_commit(&candidate);
    assert!(sent(&out).is_empty(), "no vote leaves");
    let slot = Slot { height: 1, view: 0 };
    let decided: Vec<Output> = harness
        .others()
        .into_iter()
        .flat_map(|other| {
            let vote = harness.vote(other, slot, Phase::Commit, candidate.hash);
            harness.message(vote)
        })
        .collect();
    assert_eq!(committed(&decided).unwrap().0, candidate.hash, "it follows");
    assert_eq!(
        harness.core.status().abstaining_through,
        None,
        "and votes again at height 2"
    );
}

#[test]
fn a_node_that_crashes_while_it_abstains_goes_on_abstaining() {
    let mut harness = Harness::follower(4, 0);
    harness.start(
        vec![Record::Abstain { through: u64::MAX }, Record::Abstain { through: 5 }],
        None,
    );
    assert_eq!(
        harness.core.status().abstaining_through,
        Some(5),
        "the last record applies"
    );
}

#[test]
fn every_record_is_read_back_as_it_was_written() {
    let harness = Harness::new(4, 0);
    let slot = Slot { height: 1, view: 2 };
    let candidate = harness.child(3);
    let Message::Vote(vote) = harness.vote(1, slot, Phase::Commit, candidate.hash) else {
        unreachable!()
    };
    let certificate: std::sync::Arc<_> = harness
        .certificate(&[0, 1, 2], slot, Phase::Prepare, candidate.hash)
        .into();
    let change = harness.change(
        1,
        slot,
        Some(PreparedClaim {
            view: 0,
            block: candidate.hash,
        }),
    );
    let by = harness.by(1, slot, Phase::Propose, candidate.hash);
    let proposal = Proposal {
        view: 2,
        candidate: candidate.clone(),
        by,
        round_changes: vec![change],
        certificate: Some(certificate.clone()),
    };
    for record in [
        SignedRecord::Proposed(Box::new(proposal)),
        SignedRecord::Prepare(Vote {
            phase: Phase::Prepare,
            ..vote
        }),
        SignedRecord::Commit {
            vote,
            certificate: certificate.clone(),
            candidate: Some(candidate),
        },
        SignedRecord::Commit {
            vote,
            certificate,
            candidate: None,
        },
        SignedRecord::RoundChange(change),
        SignedRecord::RoundChange(RoundChange { claim: None, ..change }),
    ] {
        assert_eq!(SignedRecord::decode(&record.encode()), Ok(record.clone()));
        assert_eq!(PbftProtocol.decode_record(&record.encode()), Ok(record.into()));
    }
    let abstention = Record::Abstain { through: u64::MAX };
    assert_eq!(PbftProtocol.decode_record(&abstention.encode()), Ok(abstention));
    assert!(PbftProtocol.decode_record(&[2, 0xC0]).is_err());
    assert_eq!(SignedRecord::decode(&[]), Err(RecordError::Kind(None)));
    assert_eq!(SignedRecord::decode(&[9, 1]), Err(RecordError::Kind(Some(9))));
    assert!(matches!(SignedRecord::decode(&[2, 0xC0]), Err(RecordError::Decode(_))));
}

/// A recovery from block 0.
fn recovery(harness: &Harness) -> Recovery {
    Recovery {
        genesis: GENESIS,
        group: GroupId::try_from(1).unwrap(),
        height: 0,
        block: GENESIS,
        replaces: None,
        incarnations: vec![],
        earlier: vec![],
        sealers: harness.sealers(),
        signatures: vec![],
    }
}

fn prepare(harness: &Harness, height: u64, block: B256) -> Record {
    let slot = Slot { height, view: 0 };
    let Message::Vote(vote) = harness.vote(harness.me, slot, Phase::Prepare, block) else {
        panic!("a vote is a vote")
    };
    SignedRecord::Prepare(vote).into()
}

#[test]
fn recovery_voids_earlier_votes_from_its_height_on() {
    let harness = Harness::unstarted(4, 0);
    let before = prepare(&harness, 1, B256::repeat_byte(1));
    let since = prepare(&harness, 1, B256::repeat_byte(2));
    let above = prepare(&harness, 2, B256::repeat_byte(3));
    let taken = Record::Recovered(Box::new(recovery(&harness)));
    assert_eq!(PbftProtocol.decode_record(&taken.encode()), Ok(taken.clone()));
    let log = vec![before.clone(), above, taken.clone(), since.clone()];
    assert_eq!(Record::recovery(&log, 1), Some(&recovery(&harness)));
    assert_eq!(Record::recovery(&log, 2), None);
    assert_eq!(Record::in_force(log), [since]);
    assert!(Record::in_force(vec![before, taken]).is_empty());
}

#[test]
fn old_sealer_votes_again_under_the_recovery_domain() {
    let slot = Slot { height: 1, view: 0 };
    let leader = Harness::unstarted(4, 0).leader(slot);
    let mut harness = Harness::unstarted(4, (leader + 1) % 4);
    let digest = recovery(&harness).digest(suite().hash_fn());
    let recovered = Some(RecoveredHeight { height: 1, digest });
    let old = prepare(&harness, 1, B256::repeat_byte(1));
    let start = Start {
        head_view: 0,
        head: harness.head,
        sealers: harness.sealers(),
        log: vec![old, Record::Recovered(Box::new(recovery(&harness)))],
        abstain_through: None,
        recovered,
    };
    harness.step(Input::Start(start));
    let candidate = harness.child(2);
    let proposal = harness.proposal(0, &candidate, vec![], None);
    harness.message(proposal);
    let out = harness.executed(candidate.hash);
    let sent = out.iter().find_map(|output| match output {
        Output::Send { message, .. } => Some(open_envelope(message)),
        _ => None,
    });
    let (named, bytes) = sent.unwrap();
    let message = decoded(&bytes);
    assert_eq!(named, Some(digest));
    assert!(matches!(&message, Message::Vote(vote) if (vote.slot, vote.block) == (slot, candidate.hash)));
    let domains = Domains::new(GENESIS, recovered);
    assert!(
        verify_message(message.clone(), suite(), GENESIS).is_err(),
        "the vote is invalid in the old domain"
    );
    assert!(verify_message(message, suite(), domains).is_ok());
}

fn log_of(outputs: &[Output]) -> Vec<Record> {
    records(outputs).into_iter().map(|(_, record)| record).collect()
}

fn executes(outputs: &[Output]) -> bool {
    outputs.iter().any(|output| matches!(output, Output::Execute { .. }))
}

#[test]
fn a_restarted_node_does_not_take_up_another_block_in_the_view_of_its_lock() {
    let mut harness = Harness::follower(4, 0);
    let log = log_of(&harness.up_to_commit(&harness.child(1)));
    assert!(executes(&harness.start(log, None)));
    let other = harness.proposal(0, &harness.child(2), vec![], None);
    assert!(!executes(&harness.message(other)));
}

#[test]
fn a_restarted_leader_commits_the_block_that_it_had_proposed() {
    let mut harness = Harness::led_in(4, 0);
    let slot = Slot { height: 1, view: 0 };
    let block = harness.child(1).hash;
    let reason = WorkReason::Pool;
    harness.step(Input::Work { reason, on: true });
    let built = Some(BuiltBlock {
        candidate: harness.child(1),
        next_sealers: harness.sealers(),
    });
    let log = log_of(&harness.step(Input::Built { slot, built }));

    assert!(executes(&harness.start(log, None)));
    let mut out = harness.executed(block);
    for other in harness.others() {
        out.extend(harness.message(harness.vote(other, slot, Phase::Prepare, block)));
    }
    assert_eq!(votes(&out, Phase::Commit)[0].0.block, block);
}

/// Peers take a certificate that does not match the claim for a lie.
#[test]
fn a_restored_round_change_carries_the_logged_lock_only_if_it_claims_that_lock() {
    let mut harness = Harness::follower(4, 2);
    let locked = harness.child(1);
    let until_lock = log_of(&harness.up_to_commit(&locked));
    for (view, block, is_proven) in [(0, locked.hash, true), (1, locked.hash, false), (0, B256::ZERO, false)] {
        let claim = PreparedClaim { view, block };
        let change = harness.change(harness.me, Slot { height: 1, view: 2 }, Some(claim));
        let mut log = until_lock.clone();
        log.push(SignedRecord::RoundChange(change).into());
        let resent = round_changes(&harness.start(log, None));
        assert!(!resent.is_empty());
        assert_eq!(resent.iter().any(|it| it.certificate.is_some()), is_proven, "{claim:?}");
    }
}

fn recovered_from(harness: &Harness, height: u64) -> Record {
    Record::Recovered(Box::new(Recovery {
        height,
        ..recovery(harness)
    }))
}

#[test]
fn recovery_keeps_the_votes_up_to_its_base_and_the_term_of_raft() {
    let harness = Harness::unstarted(4, 0);
    let [at_base, above, term] = [5, 6, Record::LASTING].map(|height| Record::Signed {
        height,
        bytes: vec![].into(),
    });
    let log = vec![at_base.clone(), above, term.clone(), recovered_from(&harness, 5)];
    assert_eq!(Record::in_force(log), [at_base, term]);
}

#[test]
fn recovery_abandons_the_logged_recoveries_from_its_base_on() {
    let harness = Harness::unstarted(4, 0);
    for (last, expected) in [(12, &[6, 9, 12][..]), (9, &[6, 9]), (7, &[6, 7]), (4, &[4])] {
        let log = [6, 9, last].map(|height| recovered_from(&harness, height));
        assert_eq!(Record::recovery_bases(&log), expected);
    }
}

#[test]
fn the_last_record_of_pruned_votes_applies_and_is_not_a_vote() {
    let vote = prepare(&Harness::unstarted(4, 0), 8, B256::ZERO);
    let log = [Record::Forgotten { through: 9 }, Record::Forgotten { through: 7 }, vote];
    assert_eq!(Record::forgotten(&log), 7);
    assert_eq!(Record::forgotten(&log[2..]), 0);
    assert_eq!(log.map(|record| record.is_signed()), [false, false, true]);
}

/// The vote log stores these numbers with the records, so other values would be a new format.
#[test]
fn pseudo_heights_are_those_that_earlier_builds_have_written() {
    let heights = [
        Record::Abstain { through: 0 }.height(),
        Record::LASTING,
        Record::Sequence(VoteSequence::default()).height(),
        Record::Forgotten { through: 0 }.height(),
    ];
    assert_eq!(heights.map(|height| u64::MAX - height), [0, 1, 2, 3]);
}
