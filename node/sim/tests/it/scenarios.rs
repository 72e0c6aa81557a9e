//! Scripted runs. Those of a fork or a stall also run under the rule that caused it.

use althing_consensus::pbft::PbftProtocol;
use althing_consensus::raft::RaftProtocol;
use althing_sim::byzantine::{LiarKind, Withholder};
use althing_sim::plan::NodeFault::{Forgetful, Honest, Liar};
use althing_sim::{Line, OldRules, Scenario};

const SMALL: usize = 100;
/// Eight of them make a block just under 4 MiB.
const DOCUMENT: usize = ((4 << 20) - 256) / 8;

const NOW: OldRules = OldRules {
    trusts_heights: false,
    ignores_relayed_signatures: false,
    begins_alone: false,
    overfills_answers: false,
    restarts_round_timer: false,
    trusts_store: false,
    trusts_ledger: false,
};

fn four_honest(old_rules: OldRules) -> Scenario {
    Scenario::new(&[Honest; 4], 4, &[], old_rules)
}

fn commit(scenario: &mut Scenario, node: usize, sizes: &[usize]) {
    scenario.submit(node, sizes);
    scenario.run(2_000);
}

const WIPED: usize = 0;
const TRUTHFUL: usize = 1;
const LATE: usize = 2;

/// Three sealers, one of them a liar, commit blocks 4 to 6. One loses its disk, and starts with the fourth while the truthful one is away.
fn wiped_sealer_among_liar_and_late_sealer(old_rules: OldRules) -> Scenario {
    let faults = [Forgetful, Honest, Honest, Liar(LiarKind::Withholder)];
    let mut scenario = Scenario::new(&faults, 4, &[], old_rules);
    scenario.set_liar(3, Withholder::new(false));
    (1..=3).for_each(|_| commit(&mut scenario, TRUTHFUL, &[SMALL]));
    scenario.stop(LATE);
    (4..=6).for_each(|_| commit(&mut scenario, TRUTHFUL, &[SMALL]));
    assert_eq!(scenario.heights(), [6, 6, 3, 6]);
    scenario.stop(TRUTHFUL);
    scenario.wipe(WIPED);
    scenario.start(WIPED);
    scenario.start(LATE);
    scenario.run(20_000);
    commit(&mut scenario, LATE, &[SMALL]);
    scenario
}

fn assert_one_chain(mut scenario: Scenario) {
    scenario.start(TRUTHFUL);
    scenario.run(60_000);
    assert_eq!(scenario.violation(), None);
    assert!(scenario.hash(WIPED, 7).is_some(), "{:?}", scenario.heights());
    assert_eq!(scenario.hash(WIPED, 7), scenario.hash(TRUTHFUL, 7));
}

#[test]
fn wiped_sealer_signs_no_second_block_when_a_liar_leads_it() {
    assert_one_chain(wiped_sealer_among_liar_and_late_sealer(NOW));

    let forked = wiped_sealer_among_liar_and_late_sealer(OldRules {
        trusts_heights: true,
        ignores_relayed_signatures: true,
        ..NOW
    });
    assert_eq!(forked.violation().unwrap().invariant, "no double vote");
    assert_ne!(forked.hash(WIPED, 6).unwrap(), forked.hash(TRUTHFUL, 6).unwrap());
}

/// A group of two under each consensus, with some blocks.
fn pairs() -> [Scenario; 3] {
    let pair = |protocol| Scenario::with_protocol(protocol, 2, 2);
    let mut pairs = [
        pair(&PbftProtocol),
        pair(&RaftProtocol),
        Scenario::aura(1_000, &[Honest; 2], &[0; 2]),
    ];
    for pair in &mut pairs {
        (1..=3).for_each(|_| slow_commit(pair));
        assert!(pair.heights().iter().all(|height| *height >= 3));
    }
    pairs
}

/// Leaves time for an election or a step.
fn slow_commit(scenario: &mut Scenario) {
    scenario.submit(1, &[SMALL]);
    scenario.run(10_000);
}

#[test]
fn sealers_sign_no_height_that_their_vote_logs_have_dropped() {
    for trusts_ledger in [false, true] {
        for mut pair in pairs() {
            pair.set_old_rules(OldRules { trusts_ledger, ..NOW });
            (0..2).for_each(|node| pair.lose_ledger(node));
            (0..2).for_each(|node| pair.start(node));
            slow_commit(&mut pair);
            assert_eq!(pair.violation().is_some(), trusts_ledger, "{:?}", pair.violation());
            assert_eq!(pair.heights() == [0, 0], !trusts_ledger);
        }
    }
}

#[test]
fn pair_goes_on_when_a_ledger_is_lost_and_its_vote_log_kept() {
    // The pauses spread the loss over the votes of a height.
    for pause_ms in [0, 10, 20, 30, 45, 60, 100, 5_000] {
        for mut pair in pairs() {
            pair.submit(1, &[SMALL]);
            pair.run(pause_ms);
            pair.lose_ledger(0);
            pair.start(0);
            pair.run(30_000);
            let before = pair.heights()[1];
            slow_commit(&mut pair);
            assert_eq!(pair.violation(), None);
            assert!(pair.heights().iter().all(|height| *height > before), "{pause_ms}");
        }
    }
}

#[test]
fn own_signature_in_a_relayed_message_prolongs_the_abstention() {
    let scenario = wiped_sealer_among_liar_and_late_sealer(OldRules {
        trusts_heights: true,
        ..NOW
    });
    assert_eq!(scenario.heights(), [5, 6, 5, 6]);
    assert!(scenario.counts().lost_votes_in_messages >= 2);
    assert_one_chain(scenario);
}

#[test]
fn barrier_prevents_the_fork_without_relayed_signatures() {
    assert_one_chain(wiped_sealer_among_liar_and_late_sealer(OldRules {
        ignores_relayed_signatures: true,
        ..NOW
    }));
}

/// Node 3 starts after two blocks with so many documents.
fn behind_documents(counts: [usize; 2], line: Line, old_rules: OldRules) -> Scenario {
    let mut scenario = four_honest(old_rules);
    scenario.stop(3);
    for (leader, count) in [1, 2].into_iter().zip(counts) {
        commit(&mut scenario, leader, &vec![DOCUMENT; count]);
    }
    assert_eq!(scenario.heights(), [2, 2, 2, 0]);
    scenario.set_line(3, line);
    scenario.start(3);
    scenario
}

#[test]
fn two_blocks_just_under_4_mib_are_fetched() {
    let outcome = |overfills_answers| {
        let old_rules = OldRules {
            overfills_answers,
            ..NOW
        };
        let mut scenario = behind_documents([8, 8], Line::FAST, old_rules);
        scenario.run(120_000);
        (scenario.heights()[3], scenario.violation().map(|it| it.invariant))
    };
    assert_eq!(outcome(false), (2, None));
    assert_eq!(outcome(true), (0, Some("frame limit")));
}

#[test]
fn sealer_6_mib_behind_catches_up_at_2_mbit_a_second() {
    let mut scenario = behind_documents([8, 4], Line::of(2, 25), NOW);
    // The bytes alone take 17 s and 8 s.
    let heights = [15_000, 9_000, 26_000].map(|ms| {
        scenario.run(ms);
        scenario.heights()[3]
    });
    assert_eq!((heights, scenario.violation()), ([0, 1, 2], None));
}

#[test]
fn dead_leader_loses_its_turn_when_transactions_are_replaced() {
    let height = |restarts_round_timer| {
        let mut scenario = four_honest(OldRules {
            restarts_round_timer,
            ..NOW
        });
        scenario.stop(1);
        scenario.submit(0, &[SMALL; 4]);
        scenario.keep_replacing(0, 121_000);
        scenario.run(120_000);
        assert_eq!(scenario.violation(), None);
        scenario.heights()[0]
    };
    assert_eq!((height(false), height(true)), (1, 0));
}

/// Observer 4 reaches sealer 0 only, and observer 5 only observer 4.
fn observers_in_a_row() -> Scenario {
    let apart = [(4, 1), (4, 2), (4, 3), (5, 0), (5, 1), (5, 2), (5, 3)];
    let mut scenario = Scenario::new(&[Honest; 6], 4, &apart, NOW);
    scenario.run(2_000);
    assert_eq!([4, 5].map(|node| scenario.uplink(node)), [Some(0), Some(4)]);
    scenario
}

#[test]
fn observer_s_transaction_crosses_each_line_once_and_at_once() {
    let mut scenario = observers_in_a_row();
    for height in 1..=8 {
        scenario.submit(4 + height as usize % 2, &[SMALL]);
        // Less than the time for which sync waits for the consensus.
        scenario.run(280);
        assert_eq!(scenario.heights(), [height; 6]);
    }
    scenario.run(30_000);
    assert_eq!((scenario.counts().gossiped, scenario.violation()), (8 * 5, None));
}

#[test]
fn observer_changes_its_uplink_once_for_a_waiting_transaction() {
    let faults = [Honest, Honest, Forgetful, Forgetful, Honest];
    let mut scenario = Scenario::new(&faults, 4, &[(4, 2), (4, 3)], NOW);
    commit(&mut scenario, 4, &[SMALL]);
    // These two stay connected and abstain, so nothing is included any more.
    for node in [2, 3] {
        scenario.wipe(node);
        scenario.start(node);
    }
    scenario.run(10_000);
    scenario.submit(4, &[SMALL]);
    let uplinks = [3_000, 2_000, 4_000, 4_000].map(|ms| {
        scenario.run(ms);
        scenario.uplink(4).unwrap()
    });
    assert_eq!(uplinks, [0, 1, 1, 1]);
}

#[test]
fn observers_do_not_vouch_for_each_other_when_cut_off() {
    for stopped in [&[0][..], &[1, 2]] {
        let mut scenario = observers_in_a_row();
        stopped.iter().for_each(|node| scenario.stop(*node));
        scenario.run(5_000);
        assert_eq!([4, 5].map(|node| scenario.uplink(node)), [None; 2], "{stopped:?}");
    }
}
