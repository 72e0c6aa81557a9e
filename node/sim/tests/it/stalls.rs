//! Scripted runs in which a stalled group must name the sealers that it waits for.

use althing_consensus::pbft::Message;
use althing_replica::task::TaskKind;
use althing_sim::Setup;
use althing_sim::byzantine::{Liar, LiarContext, Outbox, Recipient};
use althing_types::Bytes;
use althing_types::genesis::ConsensusKind::{Pbft, Raft};

/// Withholds its PREPAREs and COMMITs, and takes part in everything else.
#[derive(Debug)]
struct NeverVotes;

impl Liar for NeverVotes {
    fn outgoing(&mut self, _: &mut LiarContext<'_>, to: Recipient, message: &Message, bytes: Bytes) -> Outbox {
        match message {
            Message::Vote(_) => Vec::new(),
            _ => vec![(to, bytes)],
        }
    }
}

#[test]
fn sealer_that_announces_its_height_and_does_not_vote_is_named() {
    for (protocol, sealers) in [(Pbft, 4), (Raft, 3)] {
        let mut scenario = Setup::new(protocol, sealers).start();
        scenario.submit(0, &[100]);
        scenario.run(10_000);
        scenario.stop(1);
        scenario.stall(2, TaskKind::Consensus, 100_000);
        scenario.submit(0, &[100]);
        scenario.run(10_000);
        assert!(scenario.silent_sealers(0).is_empty());
        scenario.run(35_000);
        assert!(scenario.live_peers(0).contains(&2));
        assert_eq!(scenario.silent_sealers(0), [1, 2], "{protocol:?}");
    }
}

#[test]
fn sealer_that_changes_rounds_and_prepares_no_block_is_named() {
    let mut scenario = Setup::new(Pbft, 4).start();
    scenario.stop(2);
    scenario.set_liar(3, NeverVotes);
    scenario.submit(0, &[100]);
    scenario.run(45_000);
    assert!(scenario.status(0).view > 1);
    assert_eq!(scenario.silent_sealers(0), [2, 3]);
}

#[test]
fn sealer_with_a_long_block_interval_is_named_until_it_is_corrected() {
    let mut scenario = Setup::new(Pbft, 4).start();
    for (interval_ms, expected) in [(100, vec![]), (2_500, vec![scenario.id(2)]), (100, vec![])] {
        scenario.set_block_interval(2, interval_ms);
        for _ in 0..150 {
            scenario.submit(0, &[100]);
            scenario.run(200);
        }
        let slow = scenario.replica(0).slow_sealers();
        assert_eq!(Vec::from_iter(slow.iter().map(|it| it.sealer)), expected, "{slow:?}");
        scenario.restart(2);
        scenario.run(1_000);
        assert_eq!(scenario.replica(0).slow_sealers(), slow, "a restart clears no record");
    }
}

#[test]
fn member_that_withholds_transactions_from_a_leader_gets_nobody_named() {
    let mut scenario = Setup::new(Pbft, 4).start();
    for _ in 0..40 {
        let transactions = scenario.invent(3, &[100]);
        scenario.gossip(3, 0, &transactions);
        scenario.gossip(3, 2, &transactions);
        if scenario.leader(0) == Some(1) {
            scenario.run(900);
        }
        scenario.gossip(3, 1, &transactions);
        scenario.submit_signed(3, &transactions);
        scenario.run(300);
    }
    assert!(scenario.heights()[0] >= 40);
    assert_eq!(scenario.replica(0).slow_sealers(), []);
}
