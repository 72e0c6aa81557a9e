//! A pod is taken away on present answers only, and a stopped node says why it is not replaced.

use std::collections::{BTreeMap, BTreeSet};

use althing_planner::health::status::{ConditionType, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::name::GroupName;
use althing_planner::plan::{ProcessState, RestartBlocker, RestartBlockerKind};
use althing_planner::restarts::{DeclaredGroup, Rule, take_snapshot};
use althing_planner::restarts::{DisruptionReason, Verdict};
use althing_types::FaultModel;

use crate::cluster::{group_1, status, with_image};
use crate::support::{MemoryEdge, changed, node, now, running_in_cluster};

/// Asserts that a drain and a new image of node-1 are each allowed under these manifests.
pub(crate) fn assert_disruptions_go_on(all: &Manifests, edge: &mut MemoryEdge) {
    let upgraded = changed(all, "trade", |namespace| {
        namespace.nodes.get_mut("node-1").unwrap().spec.image = Some("node:2".to_owned());
    });
    let upgrade = edge.plan(&upgraded, "trade", now()).disruptions;
    let eviction = (node("node-1"), DisruptionReason::MachineDrained);
    edge.observed.nodes.evictions.extend([eviction]);
    let drain = edge.plan(all, "trade", now()).disruptions;
    edge.observed.nodes.evictions.clear();
    for found in [upgrade, drain] {
        assert!(
            matches!(found.as_slice(), [one] if one.verdict == Verdict::Allowed),
            "{found:#?}"
        );
    }
}

/// Gives the node the process that these manifests want, as one that does not start.
fn stop_as_wanted(all: &Manifests, edge: &mut MemoryEdge, name: &str) {
    let mut wanted = edge.plan(all, "trade", now()).desired.processes.into_iter();
    let found = edge.observed.nodes.processes.get_mut(&node(name)).unwrap();
    found.process = wanted.find(|it| it.node == node(name)).unwrap();
    found.state = ProcessState::Stopped;
}

#[test]
fn disruptions_go_on_when_a_new_group_is_wrong() {
    for (id, sealers) in [
        (8, &["node-0", "node-1", "node-2", "nod-3"][..]),
        (8, &["node-1", "nod-3"]),
        (1, &["node-1", "node-5"]),
    ] {
        let (all, mut edge) = running_in_cluster();
        edge.expects_reports = true;
        let wrong = changed(&all, "trade", |namespace| {
            let mut group = namespace.groups["group-1"].clone();
            group.metadata.name = Some("group-8".to_owned());
            group.spec.group_id = id;
            group.spec.genesis.sealers = sealers.iter().map(ToString::to_string).collect();
            namespace.groups.insert(GroupName::new("group-8").unwrap(), group);
        });
        assert_disruptions_go_on(&wrong, &mut edge);
    }
}

#[test]
fn drain_goes_on_when_a_refused_group_has_a_running_number() {
    for has_ended in [true, false] {
        let (all, mut edge) = running_in_cluster();
        edge.expects_reports = true;
        let wrong = changed(&all, "trade", |namespace| {
            let mut copy = namespace.groups["group-2"].clone();
            copy.metadata.name = Some("group-8".to_owned());
            if has_ended {
                namespace.groups.remove("group-2");
                edge.observed.groups.ended.insert(GroupName::new("group-2").unwrap());
            } else {
                copy.spec.consortium = "trad".to_owned();
                let pause = serde_json::json!({"pauseUntil": "2026-06-01T13:00:00Z"});
                namespace.groups.get_mut("group-2").unwrap().spec.local = Some(serde_json::from_value(pause).unwrap());
            }
            namespace.groups.insert(GroupName::new("group-8").unwrap(), copy);
        });
        let eviction = (node("node-4"), DisruptionReason::MachineDrained);
        edge.observed.nodes.evictions.extend([eviction]);
        let plan = edge.plan(&wrong, "trade", now());
        assert!(plan.desired.processes.iter().any(|it| it.node == node("node-4")));
        let drain = plan.disruptions.iter().find(|it| it.node == node("node-4"));
        assert_eq!(drain.unwrap().verdict, Verdict::Allowed, "ended: {has_ended}");
    }
}

#[test]
fn pause_holds_when_a_refused_group_has_the_same_number() {
    let (all, mut edge) = running_in_cluster();
    let copied = changed(&all, "trade", |namespace| {
        let mut copy = namespace.groups["group-2"].clone();
        copy.metadata.name = Some("group-8".to_owned());
        namespace.groups.insert(GroupName::new("group-8").unwrap(), copy);
        let pause = serde_json::json!({"pauseUntil": "2026-06-01T13:00:00Z"});
        namespace.groups.get_mut("group-2").unwrap().spec.local = Some(serde_json::from_value(pause).unwrap());
    });
    let eviction = (node("node-4"), DisruptionReason::MachineDrained);
    edge.observed.nodes.evictions.extend([eviction]);
    let drain = edge.plan(&copied, "trade", now()).disruptions.remove(0);
    assert_eq!(drain.verdict, Verdict::Allowed);
}

#[test]
fn drain_waits_when_the_next_image_does_not_start_elsewhere() {
    let (all, mut edge) = running_in_cluster();
    let broken = with_image(&all, "node:broken");
    stop_as_wanted(&broken, &mut edge, "node-5");
    let eviction = (node("node-1"), DisruptionReason::MachineDrained);
    edge.observed.nodes.evictions.extend([eviction]);
    let mut disruptions = edge.plan(&broken, "trade", now()).disruptions.into_iter();
    let drain = disruptions.find(|it| it.reason == DisruptionReason::MachineDrained);
    let verdict = drain.unwrap().verdict;
    assert!(
        matches!(verdict, Verdict::Blocked { rule, .. } if rule == Rule::NewImageProvenFirst),
        "{verdict:?}"
    );
}

#[test]
fn node_stays_ready_when_its_restart_waits_for_a_pause() {
    let (all, mut edge) = running_in_cluster();
    let plan = edge.plan(&with_image(&all, "node:2"), "trade", now());
    let waiting = status(&plan, "node-4");
    let kinds = [
        ConditionType::Ready,
        ConditionType::Reconciling,
        ConditionType::RestartPending,
    ];
    assert_eq!(kinds.map(|kind| waiting.is(kind)), [true, false, true]);
}

#[test]
fn group_is_not_called_stopped_when_no_node_can_be_asked() {
    let (all, mut edge) = running_in_cluster();
    edge.expects_reports = true;
    edge.observed.answers.unresponsive = std::mem::take(&mut edge.observed.answers.reports).into_keys().collect();
    let ready = group_1(&edge.plan(&all, "trade", now()), ConditionType::Ready);
    assert_eq!(ready.reason, Reason::NotObserved, "{}", ready.message);
    for name in ["node-0", "node-1"] {
        edge.observed.nodes.processes.get_mut(&node(name)).unwrap().state = ProcessState::Running;
    }
    let ready = group_1(&edge.plan(&all, "trade", now()), ConditionType::Ready);
    assert_eq!(ready.reason, Reason::NoQuorum, "two pods are not ready either");
}

#[test]
fn drain_waits_when_another_sealer_has_no_present_answer() {
    let verdict = |change: fn(&mut MemoryEdge)| {
        let (all, mut edge) = running_in_cluster();
        edge.expects_reports = true;
        edge.observed
            .nodes
            .evictions
            .insert(node("node-1"), DisruptionReason::MachineDrained);
        change(&mut edge);
        edge.plan(&all, "trade", now()).disruptions.remove(0).verdict
    };
    assert_eq!(verdict(|_| {}), Verdict::Allowed);
    let unanswered = verdict(|edge| drop(edge.observed.answers.reports.remove(&node("node-2"))));
    let replaced = verdict(|edge| edge.observed.answers.unconfirmed.extend([node("node-2")]));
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
        (RestartBlockerKind::MachineClosed, Reason::Unschedulable),
        (RestartBlockerKind::PodRefused, Reason::PodRefused),
    ] {
        let (all, mut edge) = running_in_cluster();
        edge.observed.nodes.processes.get_mut(&node("node-1")).unwrap().state = ProcessState::Stopped;
        let message = "the cause".to_owned();
        edge.observed
            .nodes
            .restart_blockers
            .insert(node("node-1"), RestartBlocker { kind, message });
        let plan = edge.plan(&with_image(&all, "node:2"), "trade", now());
        let ready = status(&plan, "node-1").condition(ConditionType::Ready).unwrap();
        assert_eq!((ready.reason, ready.message.as_str()), (reason, "the cause"));
    }
}

#[test]
fn later_sealer_still_counts_when_no_own_node_answers() {
    for state in [ProcessState::Ready, ProcessState::Running] {
        let (all, mut edge) = running_in_cluster();
        edge.observed.records.statuses = edge.plan(&all, "trade", now()).statuses;
        edge.expects_reports = true;
        edge.observed.answers.reports.clear();
        edge.observed.answers.unresponsive.insert(node("node-1"));
        edge.observed.nodes.processes.get_mut(&node("node-1")).unwrap().state = state;
        let name = GroupName::new("group-1").unwrap();
        let own = BTreeSet::from([node("node-1")]);
        let group = DeclaredGroup {
            name: name.clone(),
            id: 1_u32.try_into().unwrap(),
            sealers: vec![node("node-0")],
            members: own.clone(),
            genesis_hash: None,
            fault_model: FaultModel::Byzantine,
            pause_until: None,
            pause_for_restarts: false,
            witnesses: althing_planner::governance::Witnesses::default(),
        };
        let fixture = take_snapshot(&edge.observed, &own, &BTreeMap::new(), &[group], BTreeMap::new());
        let mut sealers = fixture.groups[&name].sealers.iter();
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
    stop_as_wanted(&changed, &mut edge, "node-2");
    for group in edge
        .observed
        .answers
        .reports
        .get_mut(&node("node-1"))
        .unwrap()
        .groups
        .values_mut()
    {
        group.halted = Some("the disk is full".to_owned());
    }
    edge.observed
        .nodes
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
