//! Scripted runs in which an honest node must halt or refuse to start, which would fail a random run.

use althing_consensus::Slot;
use althing_consensus::pbft::{Committed, Message, Phase, VoteCertificate, encode_message};
use althing_sim::byzantine::{Liar, LiarContext, Outbox, Recipient};
use althing_sim::{Crypto, Setup};
use althing_types::config::StorageEngine;
use althing_types::genesis::ConsensusKind::Pbft;
use althing_types::{B256, BLOCK_LIMIT_BLOCKS, Block, Bytes, HaltCause};

/// A leader that has the keys of all sealers but the first, and certifies a block with a false state root.
#[derive(Debug)]
struct FalseQuorum;

impl Liar for FalseQuorum {
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, _: Bytes) -> Outbox {
        let Message::Proposal(proposal) = message else {
            return Vec::new();
        };
        let mut block = Block::decode(&proposal.candidate.bytes, context.hash).unwrap();
        block.header.state_root = B256::repeat_byte(7);
        let candidate = context.reseal(block);
        let slot = Slot {
            height: candidate.height,
            view: proposal.view,
        };
        let keys = Crypto::default().keys;
        let commit = |sealer: usize| context.sign_with(&*keys[sealer], slot, Phase::Commit, candidate.hash);
        let certificate = VoteCertificate {
            slot,
            phase: Phase::Commit,
            block: candidate.hash,
            votes: (1..4).map(commit).collect(),
        };
        let committed = Message::Committed(Committed {
            certificate: certificate.into(),
        });
        vec![
            (to, context.proposal(slot.view, candidate, Vec::new(), None)),
            (to, encode_message(&committed)),
        ]
    }
}

#[test]
fn sealer_halts_when_a_quorum_certifies_a_result_that_it_does_not_compute() {
    let mut scenario = Setup::new(Pbft, 4).start();
    scenario.set_liar(1, FalseQuorum);
    scenario.submit(1, &[10]);
    scenario.run(2_000);
    let reason = scenario.replica(0).halted().unwrap();
    assert_eq!(reason.cause, HaltCause::Divergence);
    assert!(
        reason.message.contains("computes a different result: stateRoot"),
        "{reason}"
    );
    assert_eq!(scenario.heights()[0], 0);
}

#[test]
fn ledger_leaves_the_database_only_with_the_block_that_certifies_its_snapshot() {
    let setup = Setup {
        observers: 1,
        snapshot_interval: 10,
        has_stores: true,
        ..Setup::new(Pbft, 1)
    };
    let mut scenario = setup.start();
    scenario.wipe(1);
    // A shorter chain comes whole with its snapshot, and can be executed from the genesis.
    for _ in 0..BLOCK_LIMIT_BLOCKS + 30 {
        scenario.submit(0, &[10]);
        scenario.run(1_000);
    }
    scenario.start(1);
    let has_joined = (0..60_000).any(|_| {
        scenario.run(1);
        scenario.counts().snapshot_joins == 1
    });
    assert!(has_joined);
    assert_eq!(scenario.violation(), None);

    scenario.set_engine(1, StorageEngine::RocksDb);
    let refusal = format!("{:?}", scenario.violation());
    assert!(
        refusal.contains("the ledger cannot leave the database yet"),
        "{refusal}"
    );

    // The administrator does what the error says.
    scenario.set_engine(1, StorageEngine::PostgreSql);
    scenario.run(10_000);
    scenario.set_engine(1, StorageEngine::RocksDb);
    assert_eq!(scenario.replica(1).ledger().head().height, scenario.heights()[0]);
}
