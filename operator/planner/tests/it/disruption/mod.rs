//! The disruption rules (spec/safety.md 4) in single cases and over whole histories.

mod histories;
mod world;

use std::collections::BTreeSet;

use althing_planner::plan::{ProcessState, RestartBlocker, RestartBlockerKind};
use althing_planner::restarts::{Budget, LeaseDecision, Leases, NamespaceSnapshot, Rule};
use althing_planner::restarts::{Disruption, DisruptionReason, Verdict};
use jiff::SignedDuration;

use self::world::{Ledger, World, index, name};
use crate::support::now;

fn blocked_by(decided: &[Disruption], i: usize) -> Option<(Rule, &str)> {
    let found = decided.iter().find(|it| it.node == name(i)).unwrap();
    match &found.verdict {
        Verdict::Allowed => None,
        Verdict::Blocked { rule, why } => Some((*rule, why)),
    }
}

#[test]
fn rollout_replaces_one_node_at_a_time_and_leader_last() {
    let mut world = World::rolling(4);
    let mut order = vec![];
    while let Some(i) = world.chosen(&world.decide()) {
        order.push(i);
        world.carry_out(&world.decide());
        let waiting = world.decide();
        assert_eq!(world.chosen(&waiting), None, "{i} is not back yet: {waiting:#?}");
        assert!(waiting.iter().all(|it| matches!(
            it.verdict,
            Verdict::Blocked {
                rule: Rule::InSyncFirst,
                ..
            }
        )));
        world.members[i].in_sync = true;
    }
    assert_eq!(order, [1, 2, 3, 0]);
}

#[test]
fn voting_node_blocks_the_next_until_it_is_ready() {
    let mut world = World::rolling(4);
    world.carry_out(&world.decide());
    world.members[1].in_sync = true;
    let waiting = world.decide_seeing(|snapshot| running(snapshot, 1));
    assert_eq!(world.chosen(&waiting), None, "{waiting:#?}");
    let (rule, why) = blocked_by(&waiting, 2).unwrap();
    assert!(
        rule == Rule::InSyncFirst && why.contains("node-1 is not ready"),
        "{why}"
    );
    assert_eq!(world.chosen(&world.decide()), Some(2));
}

#[test]
fn node_trouble_in_one_group_blocks_no_other_group() {
    let mut world = World::rolling(4);
    world.members[1].wanted = 1;
    let other = world.groups[0].clone();
    world.groups.push(Ledger {
        sealers: vec![1],
        ..other
    });
    let decided = world.decide_seeing(|snapshot| {
        running(snapshot, 1);
        for group in snapshot.groups.values_mut().filter(|group| group.sealers.len() == 1) {
            group.in_sync.remove(&name(1));
        }
    });
    assert_eq!(world.chosen(&decided), Some(2), "{decided:#?}");
}

/// The node runs, and nobody has seen it ready.
fn running(snapshot: &mut NamespaceSnapshot, i: usize) {
    if let Some(node) = snapshot.nodes.get_mut(&name(i)) {
        node.state = ProcessState::Running;
    }
}

#[test]
fn non_sealer_goes_first() {
    let mut world = World::rolling(4);
    world.members.push(world.members[0].clone());
    world.members.push(world.members[0].clone());
    world.groups[0].observers = vec![5];
    let order: Vec<_> = world.decide().iter().map(|it| index(&it.node)).collect();
    assert_eq!(order, [4, 5, 1, 2, 3, 0]);
}

#[test]
fn broken_image_stops_after_one_pod_at_any_fault_tolerance() {
    for sealers in [4, 7] {
        for stays_stopped in [false, true] {
            let mut world = World::rolling(sealers);
            world.members.push(world.members[0].clone()); // a free node
            assert_eq!(
                world.chosen(&world.decide()),
                Some(sealers),
                "the free node is the first"
            );
            world.carry_out(&world.decide());
            world.members[sealers].up = !stays_stopped;
            let decided = world.decide();
            assert_eq!(world.chosen(&decided), None, "{decided:#?}");
            assert_eq!(blocked_by(&decided, 1).unwrap().0, Rule::NewImageProvenFirst);
            assert!(blocked_by(&decided, 1).unwrap().1.contains("node:2"));
            // Reverted: it alone is replaced once more, and nobody else is touched.
            for member in &mut world.members {
                member.wanted = 1;
            }
            let decided = world.decide();
            let allowed: Vec<_> = decided.iter().filter(|it| it.verdict == Verdict::Allowed).collect();
            assert!(allowed.len() <= 1 && decided.len() <= 1, "{decided:#?}");
            world.carry_out(&decided);
            world.members[sealers].in_sync = true;
            assert!(world.decide().is_empty());
        }
    }
}

#[test]
fn in_an_announced_pause_one_node_proves_a_new_image_too() {
    let mut world = World::rolling(2);
    world.groups[0].paused = true;
    // The first crashes with the new image, and the second has lost its quorum by that.
    let first = &mut world.members[0];
    (first.image, first.up, first.in_sync) = (first.wanted, false, false);
    world.members[1].in_sync = false;
    assert_eq!(blocked_by(&world.decide(), 1).unwrap().0, Rule::NewImageProvenFirst);
    // It runs, and only lacks the second.
    world.members[0].up = true;
    assert_eq!(world.chosen(&world.decide()), Some(1));
}

#[test]
fn a_broken_change_within_a_group_stops_after_one_node() {
    let mut world = World::rolling(7);
    world.carry_out(&world.decide());
    for stopped in [false, true] {
        world.members[1].up = !stopped;
        let decided = world.decide();
        assert_eq!(blocked_by(&decided, 2).unwrap().0, Rule::InSyncFirst, "{decided:#?}");
    }
}

#[test]
fn hung_outdated_node_is_replaced_first() {
    let mut world = World::rolling(4);
    world.members[3].in_sync = false;
    assert_eq!(world.chosen(&world.decide()), Some(3), "{:#?}", world.decide());
    world.members[2].in_sync = false;
    let decided = world.decide();
    assert_eq!(world.chosen(&decided), None, "two of four are missing: {decided:#?}");
    assert_eq!(blocked_by(&decided, 3).unwrap().0, Rule::QuorumFirst);
    assert!(blocked_by(&decided, 3).unwrap().1.contains("node-2"));
}

#[test]
fn hung_nodes_do_not_wait_for_each_other_when_paused() {
    let mut world = World::rolling(4);
    world.groups[0].paused = true;
    for member in &mut world.members {
        member.in_sync = false;
    }
    for _ in 0..4 {
        assert!(world.chosen(&world.decide()).is_some(), "{:#?}", world.decide());
        world.carry_out(&world.decide());
    }
    assert!(world.decide().is_empty());
}

#[test]
fn group_rolls_only_in_pause_when_it_tolerates_no_fault() {
    for sealers in [1, 2, 3] {
        let mut world = World::rolling(sealers);
        let decided = world.decide();
        assert_eq!(blocked_by(&decided, 0).unwrap().0, Rule::AnnouncedPauseOnly);
        assert!(blocked_by(&decided, 0).unwrap().1.contains("spec.local.pauseUntil"));
        world.groups[0].paused = true;
        let mut rounds = 0;
        while let Some(i) = world.chosen(&world.decide()) {
            world.carry_out(&world.decide());
            assert_eq!(world.chosen(&world.decide()), None, "still one at a time");
            world.members[i].in_sync = true;
            rounds += 1;
        }
        assert_eq!(rounds, sealers, "{:#?}", world.decide());
        let over = World {
            groups: world.groups.clone(),
            ..World::rolling(sealers)
        };
        let decided = over.decide_at(now() + SignedDuration::from_mins(5));
        let (rule, why) = blocked_by(&decided, 0).unwrap();
        assert_eq!(rule, Rule::AnnouncedPauseOnly);
        assert!(why.contains("ended at 2026-06-01T12:05:00Z"), "{why}");
    }
}

#[test]
fn group_pauses_for_a_restart_only_while_its_other_sealers_are_live() {
    let mut world = World::rolling(3);
    world.groups[0].pause_for_restarts = true;
    world.members[1].own = false;
    world.members[2].own = false;
    assert_eq!(world.chosen(&world.decide()), Some(0));
    world.members[2].up = false;
    let decided = world.decide();
    let (rule, why) = blocked_by(&decided, 0).unwrap();
    assert_eq!(rule, Rule::QuorumFirst);
    assert!(why.contains("only while all its other sealers are live"), "{why}");
}

#[test]
fn external_sealer_is_down_unless_synced_node_reports_it() {
    let mut world = World::rolling(4);
    world.members[2].own = false;
    world.members[3].own = false;
    assert_eq!(world.chosen(&world.decide()), Some(1));
    world.members[0].answers = false;
    world.members[1].answers = false;
    let decided = world.decide();
    assert_eq!(
        blocked_by(&decided, 1).unwrap().0,
        Rule::QuorumFirst,
        "nobody was asked: {decided:#?}"
    );
}

#[test]
fn stopped_node_is_replaced_concurrently_without_quorum() {
    let mut world = World::rolling(4);
    for i in [0, 1, 2] {
        world.members[i].up = false;
        world.members[i].drained = true;
    }
    let decided = world.decide();
    for i in [0, 1, 2] {
        assert_eq!(blocked_by(&decided, i), None, "{decided:#?}");
    }
    assert!(blocked_by(&decided, 3).is_some());
}

#[test]
fn a_drain_that_was_let_go_keeps_its_turn_until_it_is_over() {
    let mut world = World::rolling(7);
    for member in &mut world.members {
        (member.wanted, member.drained) = (1, true);
    }
    assert_eq!(world.chosen(&world.decide()), Some(1));
    world.evictable.insert(1);
    world.groups[0].leader = 1;
    let decided = world.decide();
    assert_eq!(
        world.chosen(&decided),
        Some(1),
        "as the leader it would be last, but its turn is open"
    );
    assert_eq!(blocked_by(&decided, 2).unwrap().0, Rule::OneAtATime);
}

#[test]
fn restart_for_halted_group_skips_checks_of_that_group() {
    let mut world = World::rolling(4);
    for member in &mut world.members {
        member.in_sync = false;
    }
    let mut snapshot = NamespaceSnapshot::default();
    world.decide_seeing(|seen| snapshot = seen.clone());
    let mut budget = Budget::new(&snapshot);
    let mut request = |reason| budget.request(&name(0), reason, now());
    assert!(matches!(request(DisruptionReason::GroupHalted), LeaseDecision::Granted));
    assert!(matches!(
        request(DisruptionReason::RestartRequested),
        LeaseDecision::Refused { .. }
    ));
}

#[test]
fn every_rule_has_a_name_of_its_own() {
    let names: BTreeSet<_> = Rule::ALL.iter().map(|rule| rule.to_string()).collect();
    assert_eq!(names.len(), Rule::ALL.len());
}

#[test]
fn a_machine_that_stays_cordoned_holds_up_no_change_of_others() {
    let mut world = World::rolling(4);
    world.members[0].wanted = 1;
    world.members[0].drained = true;
    world.evictable.insert(0);
    let decided = world.decide();
    assert_eq!(
        world.chosen(&decided),
        None,
        "its pod may be evicted at this very moment"
    );
    let (rule, why) = blocked_by(&decided, 1).unwrap();
    assert!(rule == Rule::OneAtATime && why.contains("cordoned"), "{why}");
    assert_eq!(
        blocked_by(&decided, 0).unwrap().0,
        Rule::OneAtATime,
        "so that it may be evicted no more"
    );
    world.members[0].up = false;
    assert_eq!(
        blocked_by(&world.decide(), 1).map(|(rule, _)| rule),
        Some(Rule::InSyncFirst),
        "nobody waits for the eviction of a node that does not run"
    );
    world.members[0].up = true;
    world.evictable.clear();
    assert_eq!(world.chosen(&world.decide()), Some(1));
    for member in &mut world.members {
        member.image = member.wanted;
    }
    assert_eq!(world.chosen(&world.decide()), Some(0), "then it is its turn again");
}

#[test]
fn obstructed_node_is_not_disrupted_and_takes_no_turn() {
    let world = World::rolling(4);
    for (kind, drain_is_allowed) in [
        (RestartBlockerKind::NotAccepted, true),
        (RestartBlockerKind::MachineClosed, true),
        (RestartBlockerKind::VolumeDeleted, false),
        (RestartBlockerKind::PodRefused, false),
        (RestartBlockerKind::ReportedByNode, false),
    ] {
        let block_restart = |snapshot: &mut NamespaceSnapshot| {
            let message = "the cause".to_owned();
            snapshot.nodes.get_mut(&name(1)).unwrap().restart_blocker = Some(RestartBlocker { kind, message });
        };
        let decided = world.decide_seeing(block_restart);
        assert_eq!(blocked_by(&decided, 1), Some((Rule::SuccessorFirst, "the cause")));
        assert_eq!(world.chosen(&decided), Some(2), "{decided:#?}");
        let mut drained = World::rolling(4);
        for member in &mut drained.members {
            member.wanted = member.image;
        }
        drained.members[1].drained = true;
        let decided = drained.decide_seeing(block_restart);
        assert_eq!(drained.chosen(&decided) == Some(1), drain_is_allowed, "{kind:?}");
    }
}
