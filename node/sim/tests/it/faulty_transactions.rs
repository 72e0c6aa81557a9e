//! Scripted runs in which transactions trigger planted bugs in execution (ADR 0120).

use althing_replica::task::TaskKind;
use althing_replica::txpool::{Origin, PoolError};
use althing_sim::byzantine::BadBlocks;
use althing_sim::{Fault, Options, Scenario, Setup, run};
use althing_test_faults::Bug;
use althing_types::genesis::ConsensusKind::{self, Aura, Pbft, Raft};

/// Groups by protocol, sealers and observers.
const GROUPS: [(ConsensusKind, usize, usize); 7] = [
    (Pbft, 1, 1),
    (Raft, 1, 1),
    (Pbft, 4, 0),
    (Aura, 4, 0),
    (Raft, 3, 1),
    (Raft, 2, 0),
    (Pbft, 2, 1),
];

fn start(protocol: ConsensusKind, sealers: usize, observers: usize) -> Scenario {
    let setup = Setup {
        observers,
        ..Setup::new(protocol, sealers)
    };
    let mut scenario = setup.start();
    scenario.submit(0, &[10]);
    scenario.run(5_000);
    assert_eq!(scenario.counts().transactions, 1);
    scenario
}

/// Submits a faulty transaction and then a sound one, and checks that the latter is committed within `ms`.
fn goes_on_after(scenario: &mut Scenario, bug: Bug, ms: u64) {
    let committed = scenario.counts().transactions;
    let mut transactions = vec![scenario.invent_faulty(0, bug)];
    transactions.extend(scenario.invent(0, &[10]));
    scenario.submit_signed(0, &transactions);
    scenario.run(ms);
    assert_eq!(scenario.violation(), None, "{bug:?}");
    assert!(scenario.counts().transactions > committed, "{bug:?}");
}

#[test]
fn group_commits_other_transactions_after_each_bug() {
    for (protocol, sealers, observers) in GROUPS {
        for bug in Bug::ALL {
            let mut scenario = start(protocol, sealers, observers);
            goes_on_after(&mut scenario, bug, 15_000);
            assert!(scenario.counts().faulty_transactions > 0, "{protocol:?} {bug:?}");
        }
    }
}

/// Had the leader acknowledged its wrong block, it would elect no other sealer, and the only other one is down.
#[test]
fn raft_leader_is_not_bound_to_its_wrong_block() {
    let mut scenario = start(Raft, 3, 0);
    let follower = (1..3).find(|node| scenario.leader(0) != Some(*node)).unwrap();
    scenario.stop(follower);
    goes_on_after(&mut scenario, Bug::Residue, 30_000);
}

#[test]
fn stream_of_faulty_transactions_costs_no_round_each() {
    let mut scenario = start(Pbft, 4, 0);
    for _ in 0..8 {
        goes_on_after(&mut scenario, Bug::Residue, 1_000);
    }
    let failed_rounds = scenario.counts().later_views;
    assert!(failed_rounds > 0);
    for _ in 0..100 {
        goes_on_after(&mut scenario, Bug::Residue, 1_000);
    }
    assert_eq!(scenario.counts().later_views, failed_rounds);
}

#[test]
fn leader_drops_the_cause_of_its_failed_round_and_does_not_take_it_again() {
    let mut scenario = start(Pbft, 4, 0);
    let leader = scenario.leader(0).unwrap();
    let faulty = scenario.invent_faulty(leader, Bug::Residue);
    // No other node has the transaction in its pool, so only the leader's own check can find it.
    scenario.gossip(0, leader, std::slice::from_ref(&faulty));
    scenario.run(1_000);
    assert_eq!(scenario.counts().later_views, 1);
    let replica = scenario.replica(leader);
    let peer = Origin::of_peer(scenario.id(0), 2);
    let answers = replica.pool().submit(vec![faulty], peer, replica.ledger());
    assert_eq!(answers, [Err(PoolError::Faulty)]);
}

#[test]
fn slow_network_and_liar_get_no_transaction_dropped() {
    for (protocol, sealers) in [(Pbft, 4), (Aura, 4), (Raft, 3)] {
        let mut scenario = start(protocol, sealers, 0);
        if protocol != Raft {
            scenario.set_liar(3, BadBlocks);
        }
        scenario.set_delay(2_500);
        for round in 0..12 {
            scenario.submit(0, &[10, 10]);
            scenario.stall(round % sealers, TaskKind::Executor, 4_000);
            scenario.stall((round + 1) % sealers, TaskKind::Consensus, 4_000);
            scenario.run(5_000);
        }
        scenario.set_delay(10);
        scenario.run(120_000);
        let counts = scenario.counts();
        let has_failed_rounds = counts.later_views > 0 || scenario.status(0).view > 1;
        assert!(has_failed_rounds, "{protocol:?}");
        assert_eq!(counts.faulty_transactions, 0);
        assert!(counts.transactions >= 25, "{protocol:?}: {counts:?}");
        assert_eq!(scenario.violation(), None);
    }
}

#[test]
fn random_groups_contain_planted_bugs() {
    let options = Options {
        faults: vec![Fault::ExecutionBug, Fault::Liar, Fault::Restart, Fault::LossyLinks],
        ..Options::default()
    };
    let mut found = 0;
    for seed in 0..20 {
        let report = run(seed, &options);
        assert_eq!(report.violation, None, "seed {seed}");
        found += report.counts.faulty_transactions;
    }
    assert!(found > 0);
}
