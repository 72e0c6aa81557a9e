//! Sealers with stores: a takeover costs no abstention, and a rewound store causes no second vote.

use alloy_primitives::{B256, B512};
use althing_consensus::{VoteSequence, raft};
use althing_replication::rollback_check::{Message, SignedVoteSequence};
use althing_sim::byzantine::Silent;
use althing_sim::{Random, Scenario, Setup};
use althing_types::genesis::ConsensusKind::{self, Aura, Pbft, Raft};

const KINDS: [ConsensusKind; 3] = [Pbft, Aura, Raft];

/// Whether a transaction leads to a block at `node` within so long.
fn goes_on(scenario: &mut Scenario, node: usize, ms: u64) -> bool {
    let before = scenario.heights()[node];
    scenario.submit(node, &[100]);
    scenario.run(ms);
    scenario.heights()[node] > before
}

fn with_stores(kind: ConsensusKind, sealers: usize) -> Scenario {
    Setup {
        has_stores: true,
        ..Setup::new(kind, sealers)
    }
    .start()
}

fn running(kind: ConsensusKind, sealers: usize) -> Scenario {
    let mut scenario = with_stores(kind, sealers);
    assert!(goes_on(&mut scenario, 0, 5_000), "{kind:?}");
    scenario
}

#[test]
fn small_groups_go_on_after_each_clean_takeover() {
    for (kind, sealers) in KINDS.into_iter().flat_map(|kind| [(kind, 1), (kind, 2), (kind, 3)]) {
        let mut scenario = running(kind, sealers);
        // At each moment of a round.
        for ms in 0..30 {
            scenario.submit(0, &[100]);
            scenario.run(ms);
            scenario.stop(sealers - 1);
            scenario.start(sealers - 1);
            assert!(goes_on(&mut scenario, 0, 5_000), "{kind:?}, {sealers} sealers, {ms} ms");
        }
        assert_eq!((scenario.violation(), scenario.counts().lost_votes), (None, 0));
    }
}

#[test]
fn dead_sealer_does_not_block_a_takeover() {
    for (kind, sealers) in [(Pbft, 4), (Aura, 4), (Raft, 3)] {
        let mut scenario = running(kind, sealers);
        scenario.stop(1);
        scenario.stop(2);
        scenario.start(2);
        assert!(goes_on(&mut scenario, 0, 15_000), "{kind:?}");
    }
}

#[test]
fn forged_vote_sequence_stops_no_node() {
    let mut scenario = running(Pbft, 4);
    scenario.stop(3);
    scenario.stop(2);
    scenario.start(2);
    let forged = SignedVoteSequence {
        sequence: VoteSequence { height: 9, count: 99 },
        recovery: B256::ZERO,
        signature: B512::repeat_byte(1),
    };
    scenario.tell_from(3, 2, &Message::Seen(Some(forged)).encode());
    assert!(goes_on(&mut scenario, 0, 15_000));
    assert_eq!(scenario.counts().lost_votes, 0);
}

/// A leader proposes, loses that in its store, and gets other work. No certificate has its signature, and only one peer saw it.
fn rewound_leader(kind: ConsensusKind) -> Scenario {
    let mut scenario = with_stores(kind, 4);
    // In Aura, this is in the middle of a step, with no round under way.
    scenario.run(1_500);
    let leader = scenario.leader(0).unwrap();
    let backup = scenario.back_up(leader);
    let away = [1, 2].map(|step| (leader + step) % 4);
    away.into_iter().for_each(|node| scenario.stop(node));
    scenario.submit(leader, &[100]);
    scenario.run(1_200);
    scenario.restore(leader, &backup);
    away.into_iter().chain([leader]).for_each(|node| scenario.start(node));
    scenario.submit(leader, &[200]);
    scenario
}

/// A follower loses its vote, and a third sealer asks for one in the same term.
fn rewound_voter() -> Scenario {
    let mut scenario = with_stores(Raft, 3);
    let backups = [0, 1].map(|node| scenario.back_up(node));
    scenario.run(50);
    scenario.stop(2);
    scenario.submit(0, &[100]);
    while scenario.leader(0).is_none() {
        scenario.run(1);
    }
    let voter = 1 - scenario.leader(0).unwrap();
    let status = scenario.status(0);
    scenario.restore(voter, &backups[voter]);
    [voter, 2].into_iter().for_each(|node| scenario.start(node));
    let stand = raft::Message {
        sender: status.sealers.as_slice()[2],
        height: 1,
        parent: status.head.hash,
        term: status.view,
        body: raft::Body::RequestVote { acknowledged: 0 },
    };
    scenario.tell_from(2, voter, &stand.encode());
    scenario
}

#[test]
fn store_that_lost_votes_within_a_height_votes_only_once() {
    for kind in KINDS {
        let mut scenario = match kind {
            Raft => rewound_voter(),
            Pbft | Aura => rewound_leader(kind),
        };
        scenario.run(20_000);
        assert_eq!(scenario.violation(), None, "{kind:?}");
        assert_eq!(scenario.counts().lost_votes, 1, "{kind:?}");
        // The abstention ends, and is not repeated for the same mark.
        for _ in 0..5 {
            assert!(goes_on(&mut scenario, 2, 10_000), "{kind:?}");
        }
        for node in 0..scenario.heights().len() {
            scenario.stop(node);
            scenario.start(node);
            scenario.run(1_000);
            assert_eq!(scenario.status(node).abstaining_through, None, "{kind:?}");
        }
        assert_eq!((scenario.violation(), scenario.counts().lost_votes), (None, 1));
    }
}

#[test]
fn store_that_lost_only_the_later_votes_of_a_height_is_noticed() {
    let mut scenario = running(Pbft, 4);
    let leader = scenario.leader(0).unwrap();
    let away = [1, 2].map(|step| (leader + step) % 4);
    away.into_iter().for_each(|node| scenario.stop(node));
    scenario.submit(leader, &[100]);
    scenario.run(500);
    let with_proposal = scenario.back_up(leader);
    let before = scenario.heights()[leader];
    scenario.start(away[0]);
    while scenario.heights()[leader] == before {
        scenario.run(1);
    }
    scenario.restore(leader, &with_proposal);
    scenario.start(leader);
    scenario.run(5_000);
    assert_eq!((scenario.violation(), scenario.counts().lost_votes), (None, 1));
}

#[test]
fn vote_sequence_from_an_abandoned_branch_causes_no_abstention() {
    let mut scenario = running(Pbft, 2);
    let backup = scenario.back_up(0);
    (0..5).for_each(|_| assert!(goes_on(&mut scenario, 0, 1_000)));
    // Node 1 is given up. It keeps running, and remembers the last mark of node 0.
    scenario.set_liar(1, Silent::new(&mut Random::new(0), 0));
    scenario.split(&[0]);
    scenario.restore(0, &backup);
    scenario.lose_vote_log(0);
    scenario.start(0);
    let recovery = scenario.sign_recovery().unwrap();
    scenario.install(0, &recovery);
    assert!(goes_on(&mut scenario, 0, 1_000));

    scenario.stop(0);
    scenario.start(0);
    scenario.mend_links();
    scenario.run(1_000);
    assert!(goes_on(&mut scenario, 0, 5_000));
    assert_eq!((scenario.violation(), scenario.counts().lost_votes), (None, 0));
}
