//! Suspended nodes stop in their turn, keep everything, and are not called broken.

use althing_planner::health::status::{ConditionStatus, ConditionType, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::plan::NamespacePlan;

use crate::cluster::status;
use crate::support::{changed, node, now, running_in_cluster};

fn suspending(all: &Manifests, nodes: &[&str]) -> Manifests {
    changed(all, "trade", |it| {
        for name in nodes {
            it.nodes.get_mut(*name).unwrap().spec.suspend = true;
        }
    })
}

fn assert_nothing_is_broken(plan: &NamespacePlan) {
    for status in &plan.statuses {
        let in_sync = status.condition(ConditionType::InSync).map(|it| it.status);
        assert!(
            status.is(ConditionType::Ready) && in_sync != Some(ConditionStatus::False),
            "{status:#?}"
        );
    }
}

#[test]
fn sealer_is_suspended_only_while_its_groups_keep_a_quorum() {
    let (all, mut edge) = running_in_cluster();
    let (steps, plan) = edge.converge(&suspending(&all, &["node-1", "node-2", "node-4"]), "trade", now());
    assert_eq!(steps, ["stop node-1", "--"]);
    assert_eq!(plan.desired.suspended, [node("node-1")].into());
    assert!(status(&plan, "node-1").is(ConditionType::Suspended));
    assert_nothing_is_broken(&plan);
    for (name, words) in [
        ("node-2", "bring back node-1 (suspended)"),
        ("node-4", "spec.local.pauseUntil"),
    ] {
        let waits = status(&plan, name).condition(ConditionType::RestartPending).unwrap();
        assert!(
            waits.message.starts_with("its suspension waits") && waits.message.contains(words),
            "{waits:?}"
        );
        assert!(!status(&plan, name).is(ConditionType::Suspended));
    }
    assert_eq!(edge.converge(&all, "trade", now()).0, ["start node-1", "--"]);
}

#[test]
fn consortium_stops_at_once_and_resumes_as_it_was() {
    let (all, mut edge) = running_in_cluster();
    edge.expects_reports = true;
    let (_, before) = edge.converge(&all, "trade", now());
    let suspended = changed(&all, "trade", |it| {
        it.consortiums.get_mut("trade").unwrap().spec.suspend = true
    });
    let (steps, plan) = edge.converge(&suspended, "trade", now());
    assert_eq!(
        steps.iter().take_while(|it| it.starts_with("stop ")).count(),
        6,
        "{steps:?}"
    );
    assert_eq!(
        (&plan.desired.files, &plan.desired.processes),
        (&before.desired.files, &before.desired.processes)
    );
    assert_nothing_is_broken(&plan);
    for status in &plan.statuses {
        assert!(
            status.is(ConditionType::Suspended) && !status.is(ConditionType::QuorumAtRisk),
            "{status:#?}"
        );
        assert_eq!(
            status.condition(ConditionType::Ready).unwrap().reason,
            Reason::Suspended
        );
    }
    let (_, after) = edge.converge(&all, "trade", now());
    assert_eq!(after.desired, before.desired);
    assert!(
        after
            .statuses
            .iter()
            .all(|it| it.condition(ConditionType::Suspended).is_none())
    );
}

#[test]
fn agency_says_which_of_its_nodes_have_yet_to_stop() {
    let (all, mut edge) = running_in_cluster();
    let suspended = changed(&all, "trade", |it| {
        it.agencies.get_mut("agency-a").unwrap().spec.suspend = true
    });
    let (_, plan) = edge.converge(&suspended, "trade", now());
    let agency = plan.statuses.iter().find(|it| it.object.name() == "agency-a").unwrap();
    let found = agency.condition(ConditionType::Suspended).unwrap();
    assert_eq!(
        (found.status, found.message.as_str()),
        (ConditionStatus::False, "not stopped yet: node-0, node-2")
    );
}

#[test]
fn suspension_that_has_started_is_not_taken_back_for_a_fault() {
    let (all, mut edge) = running_in_cluster();
    let suspended = suspending(&all, &["node-1"]);
    edge.observed.nodes.processes.remove("node-2");
    assert!(edge.plan(&suspended, "trade", now()).desired.suspended.is_empty());
    edge.observed.nodes.stopping.insert(node("node-1"));
    assert_eq!(
        edge.plan(&suspended, "trade", now()).desired.suspended,
        [node("node-1")].into()
    );
}
