//! Planning inputs specific to a cluster: containers, reports and pod problems.

use althing_planner::health::status::{Condition, ConditionStatus, ConditionType, ObjectRef, ObjectStatus, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::name::GroupName;
use althing_planner::pki::inspect;
use althing_planner::plan::{
    FileContent, Identity, NamespacePlan, PodProblem, PodProblemKind, ProcessState, RestartBlocker, RestartBlockerKind,
    Step,
};
use althing_planner::restarts::Rule;
use althing_planner::restarts::{DisruptionReason, Verdict};

use crate::support::{MemoryEdge, assert_snapshot, changed, node, now, running, running_in_cluster};

pub(crate) fn status<'a>(plan: &'a NamespacePlan, name: &str) -> &'a ObjectStatus {
    let object = ObjectRef::Node(node(name));
    plan.statuses.iter().find(|status| status.object == object).unwrap()
}

pub(crate) fn with_image(all: &Manifests, image: &str) -> Manifests {
    changed(all, "trade", |namespace| {
        for node in namespace.nodes.values_mut() {
            node.spec.image = Some(image.to_owned());
        }
    })
}

fn restarts(plan: &NamespacePlan) -> Vec<String> {
    let restarts = plan.steps.iter().filter(|step| matches!(step, Step::RestartProcess(_)));
    restarts.map(ToString::to_string).collect()
}

#[test]
fn container_files_are_flat_and_match_configuration() {
    let (all, mut edge) = running_in_cluster();
    let plan = edge.plan(&all, "trade", now());
    assert!(plan.is_at_rest() && plan.disruptions.is_empty(), "{:#?}", plan.steps);
    let files: Vec<_> = plan
        .desired
        .files
        .iter()
        .filter(|file| file.at.node == node("node-3"))
        .collect();
    let paths: Vec<_> = files.iter().map(|file| file.at.path.as_str()).collect();
    let config = files.iter().find(|file| file.at.path == "config.ini").unwrap();
    let FileContent::Text(config) = &config.content else {
        panic!("config.ini is text");
    };
    assert_snapshot("node_3_in_a_container", &format!("{}\n\n{config}", paths.join("\n")));
}

#[test]
fn a_certificate_holds_the_names_of_the_place() {
    let (_, edge) = running_in_cluster();
    let found = &edge.observed.keys.identities[&Identity::Node(node("node-3"))];
    let info = inspect::first(found.certificate.as_ref().unwrap()).unwrap();
    assert_eq!(info.dns_names, ["node-3", "node-3.trade.svc"]);
}

#[test]
fn new_image_rolls_one_node_at_a_time_and_is_ignored_locally() {
    let (all, mut edge) = running_in_cluster();
    let plan = edge.plan(&with_image(&all, "node:2"), "trade", now());
    assert_eq!(restarts(&plan), ["restart node-5"], "the free node is the first");
    assert!(
        plan.disruptions
            .iter()
            .all(|it| it.reason == DisruptionReason::ContainerChanged)
    );
    assert_eq!(plan.disruptions.len(), 6);
    let (all, mut edge) = running();
    assert!(edge.plan(&with_image(&all, "node:2"), "trade", now()).is_at_rest());
}

#[test]
fn broken_image_stops_after_one_pod_and_heals_when_reverted() {
    let (all, mut edge) = running_in_cluster();
    edge.start_as = Some(ProcessState::Running);
    let broken = with_image(&all, "node:broken");
    let (steps, _) = edge.converge(&broken, "trade", now());
    assert_eq!(steps, ["restart node-5", "--"]);
    let problem = PodProblem {
        kind: PodProblemKind::ImageCannotBePulled,
        message: "node:broken: not found".into(),
    };
    edge.observed.nodes.problems.insert(node("node-5"), problem);
    let plan = edge.plan(&broken, "trade", now());
    let ready = status(&plan, "node-5").condition(ConditionType::Ready).unwrap();
    assert_eq!(
        (ready.status, ready.reason),
        (ConditionStatus::False, Reason::ImageCannotBePulled)
    );
    assert!(
        ready.message.contains("node:broken: not found") && ready.message.contains("spec.image"),
        "{}",
        ready.message
    );
    assert!(!status(&plan, "node-5").is(ConditionType::Stalled));
    assert!(status(&plan, "node-0").is(ConditionType::Ready), "it works meanwhile");
    let waiting = status(&plan, "node-0")
        .condition(ConditionType::RestartPending)
        .unwrap();
    assert_eq!(waiting.reason, Reason::DisruptionBlocked);
    let rule = status(&plan, "node-0").details.blocked_by.as_deref();
    assert_eq!(rule, Some("NewImageProvenFirst"));
    assert!(
        waiting.message.contains("a new image runs on one node first: node-5"),
        "{}",
        waiting.message
    );
    edge.start_as = None;
    edge.observed.nodes.problems.clear();
    let (steps, plan) = edge.converge(&all, "trade", now());
    assert_eq!(steps, ["restart node-5", "--"]);
    assert!(
        plan.statuses.iter().all(|status| status.is(ConditionType::Ready)),
        "{:#?}",
        plan.statuses
    );
}

#[test]
fn a_trouble_is_named_and_stalls_no_node() {
    let (all, mut edge) = running_in_cluster();
    for (kind, reason) in [
        (PodProblemKind::VolumeOutOfReach, Reason::VolumeCannotBind),
        (PodProblemKind::ImageCannotBePulled, Reason::ImageCannotBePulled),
        (PodProblemKind::VolumeCannotBind, Reason::VolumeCannotBind),
        (PodProblemKind::PodRefused, Reason::PodRefused),
        (PodProblemKind::PodCannotStart, Reason::PodCannotStart),
        (PodProblemKind::ContainerCrashes, Reason::ContainerCrashes),
        (PodProblemKind::Unschedulable, Reason::Unschedulable),
    ] {
        let message = "as it was found".to_owned();
        edge.observed
            .nodes
            .problems
            .insert(node("node-0"), PodProblem { kind, message });
        let plan = edge.plan(&all, "trade", now());
        let status = status(&plan, "node-0");
        let ready = status.condition(ConditionType::Ready).unwrap();
        assert_eq!((ready.status, ready.reason), (ConditionStatus::False, reason));
        assert!(ready.message.contains("as it was found; "), "{}", ready.message);
        assert_eq!(
            (status.is(ConditionType::Stalled), status.is(ConditionType::Reconciling)),
            (false, true)
        );
    }
}

#[test]
fn a_drain_is_allowed_one_node_at_a_time_and_is_no_step() {
    let (all, mut edge) = running_in_cluster();
    for name in ["node-0", "node-1", "node-2"] {
        edge.observed
            .nodes
            .evictions
            .insert(node(name), DisruptionReason::MachineDrained);
    }
    let plan = edge.plan(&all, "trade", now());
    assert!(plan.is_at_rest(), "{:#?}", plan.steps);
    let allowed: Vec<_> = plan
        .disruptions
        .iter()
        .filter(|it| it.verdict == Verdict::Allowed)
        .collect();
    assert_eq!(allowed.len(), 1, "{:#?}", plan.disruptions);
    assert_eq!(allowed[0].node, node("node-1"), "node-0 leads");
    assert!(
        plan.statuses.iter().all(|status| status.is(ConditionType::Ready)),
        "a node that waits for its drain is healthy"
    );
    let waits = status(&plan, "node-2")
        .condition(ConditionType::RestartPending)
        .unwrap();
    assert!(
        waits
            .message
            .contains("the drain of its machine waits: one node at a time: node-1 may be evicted at this moment, because its machine is cordoned"),
        "{}",
        waits.message
    );
}

#[test]
fn drain_waits_for_pause_when_group_tolerates_no_fault() {
    let (all, mut edge) = running_in_cluster();
    edge.observed
        .nodes
        .evictions
        .insert(node("node-4"), DisruptionReason::MachineDrained);
    let rule = |plan: &NamespacePlan| match &plan.disruptions[0].verdict {
        Verdict::Allowed => None,
        Verdict::Blocked { rule, .. } => Some(*rule),
    };
    assert_eq!(rule(&edge.plan(&all, "trade", now())), Some(Rule::AnnouncedPauseOnly));
    let paused = changed(&all, "trade", |namespace| {
        let local = serde_json::from_value(serde_json::json!({"pauseUntil": "2026-06-01T13:00:00Z"})).unwrap();
        namespace.groups.get_mut("group-2").unwrap().spec.local = Some(local);
    });
    let plan = edge.plan(&paused, "trade", now());
    assert_eq!(rule(&plan), None, "{:#?}", plan.disruptions);
    let group = plan
        .statuses
        .iter()
        .find(|status| status.object.to_string() == "Group/group-2")
        .unwrap();
    let risk = group.condition(ConditionType::QuorumAtRisk).unwrap();
    assert!(
        risk.message.contains("a pause is announced until 2026-06-01T13:00:00Z"),
        "{}",
        risk.message
    );
}

#[test]
fn a_stopped_pod_of_an_old_revision_is_replaced_at_once() {
    let (all, mut edge) = running_in_cluster();
    edge.observed.nodes.processes.get_mut(&node("node-4")).unwrap().state = ProcessState::Stopped;
    let plan = edge.plan(&with_image(&all, "node:2"), "trade", now());
    assert!(
        plan.steps.iter().any(|step| matches!(step, Step::StartProcess(process)
            if process.node == node("node-4") && process.container.as_ref().unwrap().image.as_deref() == Some("node:2"))),
        "{:#?}",
        plan.steps
    );
}

pub(crate) fn group_1(plan: &NamespacePlan, kind: ConditionType) -> Condition {
    let object = ObjectRef::Group(GroupName::new("group-1").unwrap());
    let status = plan.statuses.iter().find(|status| status.object == object);
    status.unwrap().condition(kind).unwrap().clone()
}

#[test]
fn a_group_that_starts_first_has_no_quorum_to_lose() {
    let (all, mut edge) = running_in_cluster();
    edge.expects_reports = true;
    edge.observed.records.statuses.clear();
    let mut risk = |is_live: bool| {
        for name in ["node-0", "node-1", "node-2"] {
            edge.group_report(name, 1).in_sync = is_live;
        }
        let plan = edge.plan(&all, "trade", now());
        edge.observed.records.statuses = plan.statuses.clone();
        group_1(&plan, ConditionType::QuorumAtRisk).status
    };
    assert_eq!(
        [risk(false), risk(false), risk(true), risk(false)],
        [
            ConditionStatus::Unknown,
            ConditionStatus::Unknown,
            ConditionStatus::False,
            ConditionStatus::True
        ]
    );
}

#[test]
fn a_group_is_ready_when_a_quorum_of_it_is_live() {
    let (all, mut edge) = running_in_cluster();
    edge.expects_reports = true;
    let ready = |edge: &mut MemoryEdge| group_1(&edge.plan(&all, "trade", now()), ConditionType::Ready);
    edge.group_report("node-0", 1).in_sync = false;
    assert_eq!(ready(&mut edge).status, ConditionStatus::True, "three of four");
    edge.group_report("node-2", 1).in_sync = false;
    let stalled = ready(&mut edge);
    assert_eq!(
        (stalled.status, stalled.reason),
        (ConditionStatus::False, Reason::NoQuorum)
    );
    assert!(
        stalled.message.contains("InSync of node-0, node-2 (running"),
        "{}",
        stalled.message
    );
}

#[test]
fn group_names_the_agency_when_it_is_missing() {
    let (all, mut edge) = running_in_cluster();
    edge.expects_reports = true;
    for name in ["node-0", "node-1"] {
        edge.observed.answers.reports.remove(&node(name));
        edge.observed.answers.unresponsive.insert(node(name));
    }
    let orphaned = changed(&all, "trade", |namespace| drop(namespace.agencies.remove("agency-a")));
    let ready = group_1(&edge.plan(&orphaned, "trade", now()), ConditionType::Ready);
    assert_eq!(
        ready.message,
        "it is not known whether blocks are made: the operator cannot query node-0, node-1 without the manifest of Agency agency-a"
    );
    assert_eq!(
        (ready.status, ready.reason),
        (ConditionStatus::False, Reason::ReferenceMissing)
    );
    for name in ["node-0", "node-1"] {
        edge.observed.nodes.processes.remove(&node(name));
    }
    let ready = group_1(&edge.plan(&orphaned, "trade", now()), ConditionType::Ready);
    assert_eq!(ready.reason, Reason::NoQuorum, "without pods it is known");
}

#[test]
fn unresponsive_node_is_not_counted_as_live() {
    let (all, mut edge) = running_in_cluster();
    edge.observed.answers.reports.remove(&node("node-1"));
    let risk = |edge: &mut MemoryEdge| group_1(&edge.plan(&all, "trade", now()), ConditionType::QuorumAtRisk);
    assert_eq!(
        risk(&mut edge).status,
        ConditionStatus::False,
        "it may not have been asked yet"
    );
    edge.observed.answers.unresponsive.insert(node("node-1"));
    let found = risk(&mut edge);
    assert_eq!(found.status, ConditionStatus::True);
    assert!(found.message.contains("down: node-1"), "{}", found.message);
}

#[test]
fn a_machine_that_a_group_cannot_lose_is_named() {
    let (all, mut edge) = running_in_cluster();
    for (name, machine) in [("node-0", "m4"), ("node-1", "m1"), ("node-2", "m4"), ("node-3", "m3")] {
        edge.observed.nodes.machines.insert(node(name), machine.to_owned());
    }
    let found = group_1(&edge.plan(&all, "trade", now()), ConditionType::QuorumAtRisk);
    assert!(
        found.message.contains("machine m4 runs node-0, node-2"),
        "{}",
        found.message
    );
    assert_eq!(found.reason, Reason::SealersShareMachine);
    edge.observed.nodes.machines.insert(node("node-2"), "m2".to_owned());
    let found = group_1(&edge.plan(&all, "trade", now()), ConditionType::QuorumAtRisk);
    assert!(!found.message.contains("machine"), "{}", found.message);
}

#[test]
fn a_node_whose_new_pod_is_refused_goes_first_and_alone() {
    let (all, mut edge) = running_in_cluster();
    let with_image = with_image(&all, "node:2");
    let first = restarts(&edge.plan(&with_image, "trade", now()));
    assert_eq!(first.len(), 1, "{first:?}");
    let first = first.concat().rsplit(' ').next().unwrap().to_owned();
    edge.observed.nodes.processes.remove(&node(&first));
    let plan = edge.plan(&with_image, "trade", now());
    assert_eq!(restarts(&plan), [""; 0], "{first} has no pod: {:#?}", plan.disruptions);
}

#[test]
fn nodes_that_cannot_open_their_groups_get_a_correction() {
    let (all, mut edge) = running_in_cluster();
    for group in edge
        .observed
        .answers
        .reports
        .values_mut()
        .flat_map(|it| it.groups.values_mut())
    {
        *group = althing_types::status::GroupStatus {
            not_ready: Some("it cannot read its backups".to_owned()),
            ..Default::default()
        };
    }
    let corrected = changed(&crate::support::with_key_backups(&all), "trade", |namespace| {
        let backup = serde_json::json!({"target": {"s3": {"bucket": "ledgers"}, "credentialsSecretName": "s3"}, "encryptionKeySecretName": "key"});
        for object in namespace.nodes.values_mut() {
            object.spec.backup = Some(serde_json::from_value(backup.clone()).unwrap());
        }
    });
    let plan = edge.plan(&corrected, "trade", now());
    let allowed = plan.disruptions.iter().filter(|it| it.verdict == Verdict::Allowed);
    assert_eq!(allowed.count(), 1, "{:#?}", plan.disruptions);
}

#[test]
fn halted_group_takes_precedence_as_restart_reason() {
    let (all, mut edge) = running_in_cluster();
    for name in ["node-0", "node-1", "node-2", "node-3"] {
        edge.group_report(name, 1).halted = Some("the disk is full".to_owned());
        let restart = (node(name), DisruptionReason::GroupHalted);
        edge.observed.nodes.restarts.extend([restart]);
    }
    let more_memory = changed(&all, "trade", |namespace| {
        let resources = serde_json::json!({"limits": {"memory": "2Gi"}});
        for name in ["node-0", "node-1", "node-2", "node-3"] {
            let spec = &mut namespace.nodes.get_mut(&node(name)).unwrap().spec;
            spec.resources = Some(serde_json::from_value(resources.clone()).unwrap());
        }
    });
    let plan = edge.plan(&more_memory, "trade", now());
    let mut allowed = plan.disruptions.iter().filter(|it| it.verdict == Verdict::Allowed);
    let found = allowed.find(|it| it.reason == DisruptionReason::GroupHalted);
    assert!(found.is_some(), "{:#?}", plan.disruptions);
}

#[test]
fn group_is_not_ready_when_its_only_own_sealer_is_isolated() {
    let (all, mut edge) = running_in_cluster();
    edge.expects_reports = true;
    let own = edge.observed.nodes.processes[&node("node-0")].process.node_id;
    for name in ["node-1", "node-2", "node-3"] {
        let report = edge.observed.answers.reports.get_mut(&node(name)).unwrap();
        report.groups.retain(|id, _| u32::from(*id) != 1);
    }
    let partners = (1..4).map(|i| althing_types::NodeId::new([i; 64]));
    let sealers: Vec<_> = partners.chain([own]).collect();
    let mut statuses = edge.observed.records.statuses.iter_mut();
    let last = statuses.find(|it| it.object.name() == "group-1").unwrap();
    last.details.sealers.clone_from(&sealers);
    let group_report = edge.group_report("node-0", 1);
    group_report.sealers = sealers;
    group_report.live = [own].into();
    group_report.not_ready = Some("reaches 0 peers".to_owned());
    let plan = edge.plan(&all, "trade", now());
    let ready = group_1(&plan, ConditionType::Ready);
    assert_eq!((ready.status, ready.reason), (ConditionStatus::False, Reason::NoQuorum));
    assert!(!ready.message.contains("node-0"), "{}", ready.message);
    edge.group_report("node-0", 1).live = (1..4).map(|i| althing_types::NodeId::new([i; 64])).collect();
    let ready = group_1(&edge.plan(&all, "trade", now()), ConditionType::Ready);
    assert_eq!(ready.reason, Reason::NotInSync);
    assert!(ready.message.ends_with("node-0 reaches 0 peers"), "{}", ready.message);
}

#[test]
fn held_node_neither_gets_nor_blocks_a_turn() {
    let (all, mut edge) = running_in_cluster();
    let orphaned = changed(&all, "trade", |namespace| drop(namespace.agencies.remove("agency-a")));
    for name in ["node-0", "node-3"] {
        let drain = (node(name), DisruptionReason::MachineDrained);
        edge.observed.nodes.evictions.extend([drain]);
    }
    let plan = edge.plan(&orphaned, "trade", now());
    let drained: Vec<_> = plan.disruptions.iter().map(|it| it.node.to_string()).collect();
    assert!(!drained.contains(&"node-0".to_owned()), "{:#?}", plan.disruptions);
}

#[test]
fn a_node_that_does_not_answer_and_is_not_ready_is_not_ready() {
    let (all, mut edge) = running_in_cluster();
    edge.observed.answers.unresponsive.insert(node("node-1"));
    edge.observed.nodes.machines.insert(node("node-1"), "m7".to_owned());
    edge.observed.answers.reports.remove(&node("node-1"));
    let ready = |edge: &mut MemoryEdge| {
        let plan = edge.plan(&all, "trade", now());
        status(&plan, "node-1").condition(ConditionType::Ready).unwrap().clone()
    };
    assert_eq!(
        ready(&mut edge).status,
        ConditionStatus::True,
        "its pod is ready: others reach it"
    );
    edge.observed.nodes.processes.get_mut(&node("node-1")).unwrap().state = ProcessState::Running;
    let found = ready(&mut edge);
    assert_eq!(found.status, ConditionStatus::False);
    assert!(
        found.message.contains("it does not answer; it is on machine m7"),
        "{}",
        found.message
    );
}

#[test]
fn a_sealer_takes_part_in_a_group_without_a_manifest() {
    let (all, mut edge) = running_in_cluster();
    let without = changed(&all, "trade", |namespace| drop(namespace.groups.remove("group-2")));
    let plan = edge.plan(&without, "trade", now());
    let groups = |name: &str| {
        status(&plan, name)
            .details
            .groups
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
    };
    assert_eq!(groups("node-4"), ["group-2"]);
    assert_eq!(groups("node-3"), ["group-1", "group-2"]);
    assert_eq!(groups("node-0"), ["group-1"]);
}

#[test]
fn a_node_is_dialled_at_the_port_that_it_listens_on() {
    let (all, mut edge) = running_in_cluster();
    let is_dialled = |edge: &mut MemoryEdge| {
        let plan = edge.plan(&all, "trade", now());
        let mut files = plan.desired.files.iter().filter(|file| file.at.node == node("node-0"));
        let file = files.find(|file| file.at.path == "nodes.json").unwrap();
        let FileContent::Text(text) = &file.content else {
            panic!("nodes.json is text");
        };
        text.contains(":31000")
    };
    assert!(!is_dialled(&mut edge));
    // Its manifest says what it says in the sample, and it has not been restarted since.
    let found = edge.observed.nodes.processes.get_mut(&node("node-1")).unwrap();
    found.process.ports.p2p = 31000;
    assert!(is_dialled(&mut edge));
}

#[test]
fn drain_waits_when_a_stopped_node_would_lose_its_volume() {
    let (all, mut edge) = running_in_cluster();
    let kind = RestartBlockerKind::VolumeDeleted;
    let message = "its claim is being deleted".to_owned();
    edge.observed.nodes.processes.get_mut(&node("node-1")).unwrap().state = ProcessState::Stopped;
    edge.observed
        .nodes
        .restart_blockers
        .insert(node("node-1"), RestartBlocker { kind, message });
    edge.observed
        .nodes
        .evictions
        .insert(node("node-1"), DisruptionReason::MachineDrained);
    let disruptions = edge.plan(&all, "trade", now()).disruptions;
    let drain = disruptions
        .iter()
        .find(|it| it.reason == DisruptionReason::MachineDrained);
    assert_ne!(drain.unwrap().verdict, Verdict::Allowed);
}

#[test]
fn group_names_the_absent_sealers_when_the_quorum_is_lost() {
    let (all, mut edge) = running_in_cluster();
    edge.expects_reports = true;
    let living = ["node-0", "node-1"];
    let live = living.map(|name| edge.observed.nodes.processes[&node(name)].process.node_id);
    for name in living {
        let group_report = edge.group_report(name, 1);
        (group_report.live, group_report.not_ready) = (live.into(), Some("reaches 1 peer".to_owned()));
    }
    for name in ["node-2", "node-3"] {
        edge.observed.answers.reports.remove(&node(name));
        edge.observed.answers.unresponsive.insert(node(name));
    }
    let found = group_1(&edge.plan(&all, "trade", now()), ConditionType::InSync);
    assert_eq!(found.message, "not in sync: node-2, node-3");
}

#[test]
fn group_names_a_sealer_by_its_id_when_no_manifest_has_it() {
    let (all, mut edge) = running_in_cluster();
    let lost = althing_types::NodeId::new([9; 64]);
    for name in ["node-0", "node-1", "node-2", "node-3"] {
        edge.group_report(name, 1).sealers.extend([lost]);
    }
    let found = group_1(&edge.plan(&all, "trade", now()), ConditionType::QuorumAtRisk);
    assert!(found.message.contains(&lost.to_string()), "{}", found.message);
}

#[test]
fn node_is_in_sync_when_only_an_ended_group_lacks_its_quorum() {
    let (all, mut edge) = running_in_cluster();
    let without = changed(&all, "trade", |namespace| drop(namespace.groups.remove("group-2")));
    edge.observed.groups.ended.insert(GroupName::new("group-2").unwrap());
    edge.group_report("node-3", 2).not_ready = Some("reaches 0 peers".to_owned());
    assert!(status(&edge.plan(&without, "trade", now()), "node-3").is(ConditionType::InSync));
}

#[test]
fn node_is_not_in_sync_when_only_its_former_pod_has_answered() {
    let (all, mut edge) = running_in_cluster();
    edge.observed.answers.unconfirmed.insert(node("node-1"));
    let plan = edge.plan(&all, "trade", now());
    let is_in_sync = ["node-0", "node-1"].map(|name| status(&plan, name).is(ConditionType::InSync));
    assert_eq!(is_in_sync, [true, false]);
}
