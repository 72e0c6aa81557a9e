//! A new image runs on one node, the canary, stops where it ends, and is taken back without a wait.

use althing_planner::edge::{Observe, PlaceNodes};
use althing_planner::health::status::{ConditionType, ObjectRef, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::plan::{NamespacePlan, Run, Step};
use althing_planner::plan_namespace;
use althing_planner::restarts::CANARY_SECONDS;
use jiff::{SignedDuration, Timestamp};

use crate::cluster::{status, with_image};
use crate::support::{MemoryEdge, changed, namespace_of, node, now, running_in_cluster};

fn after(seconds: u32) -> Timestamp {
    now() + SignedDuration::from_secs(seconds.into())
}

fn run(edge: &mut MemoryEdge, name: &str, since: Timestamp, ended: Option<&str>) {
    let run = Run {
        since: Some(since),
        ended: ended.map(str::to_owned),
        is_looping: false,
    };
    edge.observed.nodes.runs.insert(node(name), run);
}

/// Node-5 has just started with node:2, which all are to get.
fn with_canary() -> (Manifests, Manifests, MemoryEdge) {
    let (all, mut edge) = running_in_cluster();
    edge.observed.nodes.canary_period = SignedDuration::from_secs(CANARY_SECONDS.into());
    let next = with_image(&all, "node:2");
    assert_eq!(edge.converge(&next, "trade", now()).0, ["restart node-5", "--"]);
    run(&mut edge, "node-5", now(), None);
    (all, next, edge)
}

fn restarted(steps: &[String]) -> Vec<&str> {
    steps.iter().filter_map(|step| step.strip_prefix("restart ")).collect()
}

fn images<'a>(plan: &'a NamespacePlan, name: &str) -> (Option<&'a str>, Option<&'a str>) {
    let details = &status(plan, name).details;
    (details.image.as_deref(), details.previous_image.as_deref())
}

#[test]
fn second_node_follows_when_the_canary_period_is_over() {
    let (_, next, mut edge) = with_canary();
    let (steps, plan) = edge.converge(&next, "trade", after(CANARY_SECONDS - 1));
    assert!(steps.is_empty(), "{steps:?}");
    let waits = status(&plan, "node-1")
        .condition(ConditionType::RestartPending)
        .unwrap();
    assert!(
        waits
            .message
            .contains("on the canary node-5 until 2026-06-01T12:02:00Z"),
        "{waits:?}"
    );
    assert_eq!(images(&plan, "node-5"), (Some("node:2"), Some("node:1")));
    assert_eq!(images(&plan, "node-1"), (Some("node:1"), None));
    let (steps, _) = edge.converge(&next, "trade", after(CANARY_SECONDS));
    assert_eq!(restarted(&steps), ["node-1", "node-2", "node-0"]);
}

#[test]
fn image_that_dies_after_a_minute_stays_on_one_node() {
    let (all, next, mut edge) = with_canary();
    for minute in 1..90 {
        run(&mut edge, "node-5", after(minute * 60), Some("Error, exit code 1"));
        assert!(edge.plan(&next, "trade", after(minute * 60 + 59)).is_at_rest());
    }
    let (_, plan) = edge.converge(&next, "trade", after(6000));
    let waits = status(&plan, "node-1")
        .condition(ConditionType::RestartPending)
        .unwrap();
    assert_eq!(waits.reason, Reason::UpgradeStopped);
    for words in ["node:2 has crashed on node-5", "exit code 1"] {
        assert!(waits.message.contains(words), "{waits:?}");
    }
    assert_eq!(edge.converge(&all, "trade", after(6000)).0, ["restart node-5", "--"]);
}

#[test]
fn end_after_the_canary_period_stops_the_upgrade_for_an_hour() {
    let (_, next, mut edge) = with_canary();
    run(&mut edge, "node-5", after(600), Some("OOMKilled"));
    assert!(edge.plan(&next, "trade", after(4199)).is_at_rest());
    assert!(!edge.plan(&next, "trade", after(4200)).is_at_rest());
}

#[test]
fn suspending_the_first_node_keeps_the_upgrade_stopped() {
    let (_, next, mut edge) = with_canary();
    run(&mut edge, "node-5", after(60), Some("Error, exit code 1"));
    let suspended = changed(&next, "trade", |it| {
        it.nodes.get_mut("node-5").unwrap().spec.suspend = true;
    });
    assert_eq!(edge.converge(&suspended, "trade", after(90)).0, ["stop node-5", "--"]);
    let plan = edge.plan(&suspended, "trade", after(9000));
    let waits = status(&plan, "node-1")
        .condition(ConditionType::RestartPending)
        .unwrap();
    assert_eq!(waits.reason, Reason::UpgradeStopped);
    assert!(waits.message.contains("node-5 was suspended with node:2"), "{waits:?}");
}

#[test]
fn suspended_node_warns_of_an_image_without_a_canary_period() {
    let (all, mut edge) = running_in_cluster();
    let suspended = changed(&all, "trade", |it| {
        it.consortiums.get_mut("trade").unwrap().spec.suspend = true;
    });
    edge.converge(&suspended, "trade", now());
    edge.expects_reports = true;
    let plan = edge.plan(&with_image(&suspended, "node:2"), "trade", now());
    let found = status(&plan, "node-1").condition(ConditionType::Suspended).unwrap();
    assert!(
        found
            .message
            .ends_with("node:2 instead of node:1, without a canary period"),
        "{found:?}"
    );
}

#[test]
fn revert_needs_no_canary_period_and_a_second_attempt_does() {
    let (all, next, mut edge) = with_canary();
    let later = after(CANARY_SECONDS);
    edge.converge(&next, "trade", later);
    // Nodes without runs count as just started, so the former image has not been proved again.
    edge.observed.nodes.runs.clear();
    let (steps, _) = edge.converge(&all, "trade", later);
    assert_eq!(restarted(&steps), ["node-5", "node-1", "node-2", "node-0"]);
    assert_eq!(restarted(&edge.converge(&next, "trade", later).0), ["node-5"]);
}

#[test]
fn node_has_the_nearest_image_that_a_manifest_names() {
    let (all, mut edge) = running_in_cluster();
    let named = changed(&all, "trade", |it| {
        it.consortiums.get_mut("trade").unwrap().spec.image = Some("of:consortium".into());
        it.agencies.get_mut("agency-a").unwrap().spec.image = Some("of:agency".into());
        it.nodes.get_mut("node-0").unwrap().spec.image = Some("of:node".into());
    });
    let processes = edge.plan(&named, "trade", now()).desired.processes;
    let images: Vec<_> = processes.iter().map(|it| it.image().unwrap().as_str()).collect();
    assert_eq!(
        [images[0], images[1], images[5]],
        ["of:node", "of:agency", "of:consortium"]
    );
}

#[test]
fn forbidden_image_stalls_its_agency_and_none_of_the_nodes() {
    let (all, mut edge) = running_in_cluster();
    let all = changed(&all, "trade", |it| {
        it.agencies.get_mut("agency-a").unwrap().spec.image = Some("reader:1".into());
    });
    let manifests = namespace_of(&all, "trade");
    let mut placement = edge.place(&all, &manifests.namespace).unwrap();
    for endpoint in placement.values_mut() {
        endpoint.allowed_images = vec!["node:*".into()];
    }
    let plan = plan_namespace(
        &manifests,
        &edge.observe(&manifests.namespace).unwrap(),
        &placement,
        now(),
    );
    let stalled = plan.statuses.iter().filter(|it| it.is(ConditionType::Stalled));
    let stalled: Vec<_> = stalled.map(|it| it.object.clone()).collect();
    assert_eq!(stalled, [ObjectRef::new("Agency", "agency-a").unwrap()]);
    assert_eq!(plan.desired.processes.len(), 6);
    assert!(!plan.steps.iter().any(|step| matches!(step, Step::RestartProcess(_))));
}
