//! A pod is taken away on present answers only, and a stopped node says why it is not replaced.

use std::collections::{BTreeMap, BTreeSet};

use althing_operator::name::GroupName;
use althing_operator::plan::disruption::{DeclaredGroup, Rule, survey};
use althing_operator::plan::{DisruptionReason, Obstruction, ObstructionKind, ProcessState, Verdict};
use althing_operator::status::{ConditionType, Reason};

use crate::cluster::{status, with_image};
use crate::support::{MemoryEdge, node, now, running_in_cluster};

#[test]
fn drain_waits_when_another_sealer_has_no_present_answer() {
    let verdict = |change: fn(&mut MemoryEdge)| {
        let (all, mut edge) = running_in_cluster();
        edge.observed.asks = true;
        edge.observed
            .wishes
            .insert(node("node-1"), DisruptionReason::MachineDrained);
        change(&mut edge);
        edge.plan(&all, "trade", now()).disruptions.remove(0).verdict
    };
    assert_eq!(verdict(|_| {}), Verdict::Allowed);
    let unanswered = verdict(|edge| drop(edge.observed.reports.remove(&node("node-2"))));
    let replaced = verdict(|edge| edge.observed.unconfirmed.extend([node("node-2")]));
    for verdict in [unanswered, replaced] {
        assert!(
            matches!(&verdict, Verdict::Blocked { why, .. } if why.starts_with("node-2 is not answering")),
            "{verdict:?}"
        );
    }
}

#[test]
fn stopped_node_names_the_obstruction_when_it_is_outdated() {
    for (kind, reason) in [
        (ObstructionKind::MachineClosed, Reason::Unschedulable),
        (ObstructionKind::PodRefused, Reason::PodRefused),
    ] {
        let (all, mut edge) = running_in_cluster();
        edge.observed.processes.get_mut(&node("node-1")).unwrap().state = ProcessState::Stopped;
        let message = "the cause".to_owned();
        edge.observed
            .obstructed
            .insert(node("node-1"), Obstruction { kind, message });
        let plan = edge.plan(&with_image(&all, "node:2"), "trade", now());
        let ready = status(&plan, "node-1").condition(ConditionType::Ready).unwrap();
        assert_eq!((ready.reason, ready.message.as_str()), (reason, "the cause"));
    }
}

#[test]
fn later_sealer_still_counts_when_no_own_node_answers() {
    for state in [ProcessState::Ready, ProcessState::Running] {
        let (all, mut edge) = running_in_cluster();
        edge.observed.statuses = edge.plan(&all, "trade", now()).statuses;
        edge.observed.asks = true;
        edge.observed.reports.clear();
        edge.observed.silent.insert(node("node-1"));
        edge.observed.processes.get_mut(&node("node-1")).unwrap().state = state;
        let (name, own) = (GroupName::new("group-1").unwrap(), BTreeSet::from([node("node-1")]));
        let group = DeclaredGroup {
            name: name.clone(),
            id: 1_u32.try_into().unwrap(),
            sealers: vec![node("node-0")],
            members: own.clone(),
            genesis_hash: None,
            pause_until: None,
        };
        let scene = survey(&edge.observed, &own, &BTreeMap::new(), &[group], BTreeMap::new());
        let mut sealers = scene.groups[&name].sealers.iter();
        let sealer = sealers.find(|it| it.node == Some(node("node-1"))).unwrap();
        // A sealer that may be live needs the partners' lease.
        assert_eq!(
            (sealer.is_live, sealer.may_be_live),
            (false, state == ProcessState::Ready)
        );
    }
}

#[test]
fn halted_node_waits_when_its_new_image_does_not_start() {
    let (all, mut edge) = running_in_cluster();
    let changed = with_image(&all, "node:2");
    let mut wanted = edge.plan(&changed, "trade", now()).desired.processes.into_iter();
    let first = edge.observed.processes.get_mut(&node("node-2")).unwrap();
    first.process = wanted.find(|it| it.node == node("node-2")).unwrap();
    first.state = ProcessState::Stopped;
    for group in edge
        .observed
        .reports
        .get_mut(&node("node-1"))
        .unwrap()
        .groups
        .values_mut()
    {
        group.halted = Some("the disk is full".to_owned());
    }
    edge.observed
        .restarts
        .insert(node("node-1"), DisruptionReason::GroupHalted);
    let plan = edge.plan(&changed, "trade", now());
    let halted = plan.disruptions.iter().find(|it| it.node == node("node-1")).unwrap();
    assert!(
        matches!(
            halted.verdict,
            Verdict::Blocked {
                rule: Rule::NewImageProvenFirst,
                ..
            }
        ),
        "{halted:?}"
    );
}
