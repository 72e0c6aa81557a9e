//! Groups of running nodes: joined without a restart, read from the chain, never left because a manifest is missing.

use althing_planner::health::status::{Condition, ConditionStatus, ConditionType, ObjectStatus, Reason};
use althing_planner::manifest::{Manifests, SourceFile};
use althing_planner::name::{GroupName, Namespace};
use althing_planner::plan::{NamespacePlan, ProcessState, Step};
use althing_types::recovery::render_recovery;
use althing_types::status::GroupRole;
use althing_types::{B256, GroupId, NodeId, Recovery, SealerSet};
use serde_json::json;

use crate::support::{MemoryEdge, changed, manifests, node, now, running, running_in_cluster, sample, sample_files};

fn status<'a>(plan: &'a NamespacePlan, object: &str) -> &'a ObjectStatus {
    plan.statuses
        .iter()
        .find(|status| status.object.to_string() == object)
        .unwrap()
}

fn condition<'a>(plan: &'a NamespacePlan, object: &str, kind: ConditionType) -> &'a Condition {
    status(plan, object).condition(kind).unwrap()
}

/// Nodes 3 and 5 form group 3.
fn with_group_3(all: &Manifests, settings: &[(&str, &str)]) -> Manifests {
    changed(all, "trade", |namespace| {
        let mut group = namespace.groups.get("group-2").unwrap().clone();
        group.metadata.name = Some("group-3".into());
        group.spec.group_id = 3;
        group.spec.genesis.sealers = vec!["node-3".into(), "node-5".into()];
        let local = group.spec.local.get_or_insert_default();
        local.settings = settings
            .iter()
            .map(|(key, value)| ((*key).into(), (*value).into()))
            .collect();
        namespace.groups.insert("group-3".to_owned().try_into().unwrap(), group);
    })
}

fn runs(plan: &NamespacePlan, name: &str) -> Vec<u32> {
    let process = plan.desired.processes.iter().find(|process| process.node == node(name));
    process
        .unwrap()
        .groups
        .iter()
        .map(|group| u32::from(group.id))
        .collect()
}

#[test]
fn a_group_is_joined_without_a_restart_and_the_record_says_so() {
    let (all, mut edge) = running();
    let (steps, plan) = edge.converge(&with_group_3(&all, &[]), "trade", now());
    assert!(!steps.iter().any(|step| step.starts_with("restart")), "{steps:#?}");
    for name in ["node-3", "node-5"] {
        assert!(steps.contains(&format!("load new groups on {name}")), "{steps:#?}");
    }
    assert_eq!(runs(&plan, "node-3"), [1, 2, 3]);
    assert_eq!(edge.observed.nodes.processes[&node("node-5")].process.groups.len(), 1);
}

#[test]
fn node_report_counts_when_the_record_cannot_change() {
    let (all, mut edge) = running_in_cluster();
    let more = with_group_3(&all, &[]);
    let before = edge.observed.nodes.processes.clone();
    edge.converge(&more, "trade", now());
    edge.report_healthy(&more);
    // The first blocks of the group are noted in a file.
    edge.converge(&more, "trade", now());
    edge.observed.nodes.processes = before;
    let plan = edge.plan(&more, "trade", now());
    assert!(plan.is_at_rest() && plan.disruptions.is_empty(), "{:#?}", plan.steps);
    let louder = with_group_3(&all, &[("tx_pool.limit", "20000")]);
    let plan = edge.plan(&louder, "trade", now());
    assert!(
        !plan.disruptions.is_empty(),
        "its settings have changed since it was joined"
    );
    let reported = plan
        .desired
        .processes
        .iter()
        .find(|process| process.node == node("node-5"))
        .unwrap();
    for name in ["node-3", "node-5"] {
        edge.group_report(name, 3).settings_digest = Some(reported.groups[0].settings_digest);
    }
    assert!(
        edge.plan(&louder, "trade", now()).disruptions.is_empty(),
        "both have read them by themselves"
    );
}

#[test]
fn rule_11_node_keeps_group_files_when_no_longer_declared() {
    let (all, mut edge) = running();
    let fewer = changed(&all, "trade", |namespace| {
        namespace.groups.remove("group-2");
        namespace.groups.get_mut("group-1").unwrap().spec.local =
            Some(serde_json::from_value(json!({"settings": {"tx_pool.limit": "20000"}})).unwrap());
    });
    let plan = edge.plan(&fewer, "trade", now());
    let touches =
        |step: &Step| matches!(step, Step::WriteFile(file) if [node("node-3"), node("node-4")].contains(&file.at.node));
    assert!(!plan.steps.iter().any(touches), "{:#?}", plan.steps);
    let held = condition(&plan, "Node/node-3", ConditionType::Reconciling);
    assert_eq!(
        (held.status, held.reason),
        (ConditionStatus::True, Reason::GroupUndeclared)
    );
    assert!(
        held.message.contains("Group group-2") && held.message.contains("put the manifest back"),
        "{}",
        held.message
    );
    // Healing is never refused: it comes back as it was.
    let before = edge.observed.nodes.processes[&node("node-4")].process.clone();
    edge.observed.nodes.processes.get_mut(&node("node-4")).unwrap().state = ProcessState::Stopped;
    let plan = edge.plan(&fewer, "trade", now());
    assert!(plan.steps.contains(&Step::StartProcess(before)), "{:#?}", plan.steps);
}

#[test]
fn rule_11_a_node_leaves_a_group_that_a_person_has_ended() {
    let (all, mut edge) = running();
    let fewer = changed(&all, "trade", |namespace| {
        namespace.groups.remove("group-2");
    });
    edge.observed.groups.ended.insert(GroupName::new("group-2").unwrap());
    let (_, plan) = edge.converge(&fewer, "trade", now());
    assert!(plan.is_at_rest(), "{:#?}", plan.steps);
    let mut left = plan.desired.processes.iter().flat_map(|process| &process.groups);
    assert!(left.all(|group| group.name.as_str() == "group-1"));
    assert!(plan.statuses.iter().all(|status| status.is(ConditionType::Ready)));
    let again = changed(&fewer, "trade", |namespace| {
        let mut group = namespace.groups["group-1"].clone();
        group.metadata.name = Some("group-3".to_owned());
        group.spec.group_id = 2;
        namespace.groups.insert(GroupName::new("group-3").unwrap(), group);
    });
    let plan = edge.plan(&again, "trade", now());
    let wrong = condition(&plan, "Group/group-3", ConditionType::Stalled);
    assert!(wrong.message.contains("which Group group-2 had"), "{}", wrong.message);
}

#[test]
fn rule_11_a_record_that_is_missing_ends_no_group() {
    let (all, mut edge) = running();
    let fewer = changed(&all, "trade", |namespace| {
        namespace.groups.remove("group-2");
    });
    edge.observed.groups.genesis.remove("group-2");
    let plan = edge.plan(&fewer, "trade", now());
    let held = condition(&plan, "Node/node-3", ConditionType::Ready);
    assert_eq!(held.reason, Reason::GroupUndeclared);
}

fn with_group_8(all: &Manifests, genesis: &serde_json::Value) -> Manifests {
    changed(all, "trade", |namespace| {
        let mut spec = json!({
            "consortium": "trade", "groupId": 8,
            "genesis": {"timestamp": "2026-01-01T00:00:00Z", "sealers": ["node-0"]},
        });
        spec["genesis"]
            .as_object_mut()
            .unwrap()
            .extend(genesis.as_object().unwrap().clone());
        let mut group = namespace.groups["group-1"].clone();
        group.metadata.name = Some("group-8".to_owned());
        group.spec = serde_json::from_value(spec).unwrap();
        namespace.groups.insert(GroupName::new("group-8").unwrap(), group);
    })
}

fn records_genesis(plan: &NamespacePlan) -> bool {
    plan.steps.iter().any(|step| matches!(step, Step::RecordGenesis(_)))
}

#[test]
fn later_protocol_version_is_recorded_when_members_report_it() {
    let mut edge = MemoryEdge::default();
    let later = with_group_8(&sample(), &json!({"protocolVersion": 2, "sealers": ["node-5"]}));
    let (_, plan) = edge.converge(&later, "trade", now());
    let waits = condition(&plan, "Group/group-8", ConditionType::Ready);
    assert_eq!(waits.reason, Reason::DependencyNotReady, "{waits:?}");
    assert!(
        edge.observed.nodes.processes.contains_key("node-5"),
        "it must run to report"
    );
    edge.protocol_versions.insert(node("node-5"), 2);
    edge.converge(&later, "trade", now());
    assert!(edge.observed.groups.genesis.remove("group-8").is_some());
    edge.protocol_versions.clear();
    assert!(records_genesis(&edge.plan(&later, "trade", now())), "a lost record");
}

#[test]
fn genesis_with_an_extension_is_recorded_when_members_report_that_version() {
    let mut edge = MemoryEdge::default();
    let extensions = json!([{"name": "counter", "version": 2, "address": "0x5001"}]);
    let all = with_group_8(&sample(), &json!({"extensions": extensions, "sealers": ["node-5"]}));
    edge.protocol_versions.insert(node("node-5"), 1);
    edge.extensions.insert("counter".to_owned(), vec![1]);
    let (_, plan) = edge.converge(&all, "trade", now());
    let waits = condition(&plan, "Group/group-8", ConditionType::Ready);
    assert!(
        waits.message.contains("that the program of Node node-5 has"),
        "{waits:?}"
    );
    assert!(!edge.observed.groups.genesis.contains_key("group-8"));
    edge.extensions.insert("counter".to_owned(), vec![1, 2]);
    edge.converge(&all, "trade", now());
    assert!(edge.observed.groups.genesis.contains_key("group-8"));
}

#[test]
fn a_group_is_not_recorded_when_no_node_could_run_it() {
    let (all, mut edge) = running();
    edge.protocol_versions.insert(node("node-0"), 1);
    for (genesis, field) in [
        (json!({"protocolVersion": 2}), "spec.genesis.protocolVersion"),
        (
            json!({"extensions": [{"name": "a", "version": 1, "address": "0x5002"}]}),
            "spec.genesis.extensions[a]",
        ),
        (
            json!({"consensus": {"type": "Aura", "stepDuration": "0s"}}),
            "spec.genesis.consensus.stepDuration",
        ),
        (
            json!({"consensus": {"heartbeat": "10ms"}}),
            "spec.genesis.consensus.heartbeat",
        ),
        (json!({"timestamp": "2062-01-01T00:00:00Z"}), "spec.genesis.timestamp"),
    ] {
        let plan = edge.plan(&with_group_8(&all, &genesis), "trade", now());
        let reported = condition(&plan, "Group/group-8", ConditionType::Stalled);
        assert!(reported.message.contains(field), "{field}: {}", reported.message);
        assert!(!records_genesis(&plan), "{field}");
    }
}

#[test]
fn rule_11_the_files_alone_are_enough_to_keep_a_group() {
    let (all, mut edge) = running_in_cluster();
    edge.observed.nodes.processes.remove(&node("node-4"));
    edge.observed.answers.reports.remove(&node("node-4"));
    let fewer = changed(&all, "trade", |namespace| {
        namespace.groups.remove("group-2");
    });
    let plan = edge.plan(&fewer, "trade", now());
    assert!(
        plan.desired
            .processes
            .iter()
            .all(|process| process.node != node("node-4"))
    );
    assert_eq!(
        condition(&plan, "Node/node-4", ConditionType::Ready).reason,
        Reason::GroupUndeclared
    );
}

#[test]
fn leaving_node_keeps_files_until_chain_removes_it() {
    let (all, mut edge) = running();
    let agreed = |role: &str| {
        changed(&all, "trade", |namespace| {
            let members = json!({"members": [{"node": "node-5", "role": role, "change": 1}]});
            namespace.groups.get_mut("group-2").unwrap().spec.agreed = Some(serde_json::from_value(members).unwrap());
        })
    };
    let (_, plan) = edge.converge(&agreed("Free"), "trade", now());
    assert!(runs(&plan, "node-5").is_empty(), "it never took part");
    edge.converge(&agreed("Observer"), "trade", now());
    let (steps, plan) = edge.converge(&agreed("Free"), "trade", now());
    assert!(steps.is_empty(), "{steps:#?}");
    assert_eq!(runs(&plan, "node-5"), [2]);
}

#[test]
fn group_stalls_undisrupted_when_chain_differs_from_record() {
    let (all, mut edge) = running_in_cluster();
    edge.group_report("node-1", 1).genesis_hash = Some(B256::repeat_byte(7));
    let plan = edge.plan(&all, "trade", now());
    let stalled = condition(&plan, "Group/group-1", ConditionType::Stalled);
    assert_eq!(
        (stalled.status, stalled.reason),
        (ConditionStatus::True, Reason::GenesisRecordDiffers)
    );
    assert!(
        stalled.message.contains("Node node-1") && stalled.message.contains("0x0707"),
        "{}",
        stalled.message
    );
    assert!(plan.is_at_rest() && plan.disruptions.is_empty(), "{:#?}", plan.steps);
    assert!(status(&plan, "Group/group-2").is(ConditionType::Ready));
    edge.observed.nodes.processes.get_mut(&node("node-1")).unwrap().state = ProcessState::Stopped;
    let plan = edge.plan(&all, "trade", now());
    assert!(
        !status(&plan, "Group/group-1").is(ConditionType::Stalled),
        "what has stopped runs no chain"
    );
}

#[test]
fn a_group_that_halted_on_a_node_is_said_with_its_reason() {
    let (all, mut edge) = running_in_cluster();
    let group_report = edge.group_report("node-0", 1);
    (group_report.in_sync, group_report.halted) = (false, Some("the ledger cannot be read".into()));
    let plan = edge.plan(&all, "trade", now());
    let in_sync = condition(&plan, "Node/node-0", ConditionType::InSync);
    assert_eq!(
        (in_sync.status, in_sync.reason),
        (ConditionStatus::False, Reason::Halted)
    );
    assert!(
        in_sync.message.contains("the ledger cannot be read"),
        "{}",
        in_sync.message
    );
    let reconciling = condition(&plan, "Node/node-0", ConditionType::Reconciling);
    assert_eq!(
        (reconciling.status, reconciling.reason),
        (ConditionStatus::True, Reason::Halted)
    );
    assert_eq!(
        condition(&plan, "Group/group-1", ConditionType::InSync).message,
        "not in sync: node-0, on which the group has halted: the ledger cannot be read"
    );
}

#[test]
fn chain_determines_sealers_and_tolerated_faults() {
    let (all, mut edge) = running_in_cluster();
    let risk = |plan: &NamespacePlan| condition(plan, "Group/group-1", ConditionType::QuorumAtRisk).status;
    let plan = edge.plan(&all, "trade", now());
    assert_eq!(
        (status(&plan, "Group/group-1").details.faults_tolerated, risk(&plan)),
        (Some(1), ConditionStatus::False)
    );
    // Three sealers have joined from elsewhere, of whom one is silent.
    let others: Vec<_> = (1..4).map(|i| NodeId::new([i; 64])).collect();
    for name in ["node-0", "node-1", "node-2", "node-3"] {
        let group_report = edge.group_report(name, 1);
        group_report.sealers.extend(&others);
        group_report.live.extend(&others[..2]);
    }
    let plan = edge.plan(&all, "trade", now());
    let details = &status(&plan, "Group/group-1").details;
    assert_eq!(
        (details.sealers.len(), details.faults_tolerated, risk(&plan)),
        (7, Some(2), ConditionStatus::False)
    );
    edge.group_report("node-2", 1).in_sync = false;
    assert_eq!(
        risk(&edge.plan(&all, "trade", now())),
        ConditionStatus::True,
        "five of seven is the quorum"
    );
}

#[test]
fn an_observer_is_shown_as_it_says_itself() {
    let (all, mut edge) = running_in_cluster();
    let observer = edge.observed.nodes.processes[&node("node-2")].process.node_id;
    for name in ["node-0", "node-1", "node-2", "node-3"] {
        edge.group_report(name, 1).sealers.retain(|id| *id != observer);
    }
    edge.group_report("node-2", 1).role = Some(GroupRole::Observer);
    let plan = edge.plan(&all, "trade", now());
    let details = &status(&plan, "Group/group-1").details;
    assert_eq!(
        (details.sealers.len(), details.observers.as_slice()),
        (3, [observer].as_slice())
    );
    assert_eq!(details.faults_tolerated, Some(0));
}

#[test]
fn fork_outranks_a_missing_quorum_and_changes_no_step() {
    let (all, mut edge) = running_in_cluster();
    let before = edge.plan(&all, "trade", now());
    edge.group_report("node-1", 1).forked_at = Some(6);
    let plan = edge.plan(&all, "trade", now());
    assert_eq!((&plan.steps, &plan.disruptions), (&before.steps, &before.disruptions));
    assert!(!status(&before, "Group/group-1").is(ConditionType::Forked));
    assert!(!status(&plan, "Group/group-2").is(ConditionType::Forked));
    let forked = condition(&plan, "Group/group-1", ConditionType::Forked);
    assert!(
        forked.message.contains("height 6;") && forked.message.contains("the evidence is on node-1."),
        "{forked:?}"
    );
    assert_eq!(
        condition(&plan, "Node/node-1", ConditionType::InSync).reason,
        Reason::Forked
    );
    for name in ["node-2", "node-3"] {
        edge.group_report(name, 1).in_sync = false;
    }
    let plan = edge.plan(&all, "trade", now());
    let ready = condition(&plan, "Group/group-1", ConditionType::Ready);
    assert_eq!((ready.status, ready.reason), (ConditionStatus::False, Reason::Forked));
}

#[test]
fn group_is_stalled_when_a_node_at_its_head_says_so() {
    let (all, mut edge) = running_in_cluster();
    let reason = |edge: &mut MemoryEdge| {
        let plan = edge.plan(&all, "trade", now());
        condition(&plan, "Group/group-1", ConditionType::Ready).reason
    };
    edge.group_report("node-1", 1).stalled = true;
    assert_eq!(reason(&mut edge), Reason::ConsensusStalled);
    edge.group_report("node-0", 1).height += 1;
    assert_eq!(reason(&mut edge), Reason::Done);
}

#[test]
fn group_is_not_ready_until_its_snapshot_is_loaded() {
    let (all, mut edge) = running_in_cluster();
    let ready = |edge: &mut MemoryEdge| {
        let plan = edge.plan(&all, "trade", now());
        let ready = condition(&plan, "Group/group-1", ConditionType::Ready);
        (ready.status, ready.reason)
    };
    edge.group_report("node-1", 1).loading = Some("it has 1 of 2 chunks".to_owned());
    assert_eq!(ready(&mut edge), (ConditionStatus::False, Reason::SnapshotNotLoaded));
    edge.group_report("node-0", 1).height += 1;
    assert_eq!(ready(&mut edge), (ConditionStatus::True, Reason::Done));
}

#[test]
fn stalled_group_names_its_silent_sealer() {
    let (all, mut edge) = running_in_cluster();
    let report = edge.group_report("node-1", 1);
    report.stalled = true;
    report.silent = [report.sealers[0]].into();
    let plan = edge.plan(&all, "trade", now());
    let ready = condition(&plan, "Group/group-1", ConditionType::Ready);
    assert!(ready.message.contains("it waits for node-"), "{ready:?}");
}

#[test]
fn joining_and_removed_nodes_are_not_shown_as_observers() {
    for (role, truth, words) in [
        (GroupRole::Joining, ConditionStatus::False, "joining group 1"),
        (GroupRole::Removed, ConditionStatus::True, "removed from group 1"),
    ] {
        let (all, mut edge) = running_in_cluster();
        edge.group_report("node-2", 1).role = Some(role);
        let plan = edge.plan(&all, "trade", now());
        assert_eq!(status(&plan, "Group/group-1").details.observers, []);
        let in_sync = condition(&plan, "Node/node-2", ConditionType::InSync);
        assert!(
            in_sync.status == truth && in_sync.message.contains(words),
            "{in_sync:?}"
        );
    }
}

#[test]
fn a_node_stops_joining_when_the_request_is_taken_back() {
    let (all, mut edge) = running_in_cluster();
    let mut joining = edge.group_report("node-2", 1).clone();
    joining.role = Some(GroupRole::Joining);
    let report = edge.observed.answers.reports.get_mut(&node("node-5")).unwrap();
    assert!(report.groups.insert(GroupId::try_from(1).unwrap(), joining).is_none());
    let plan = edge.plan(&all, "trade", now());
    let in_sync = condition(&plan, "Node/node-5", ConditionType::InSync);
    assert_eq!(in_sync.status, ConditionStatus::True, "{in_sync:?}");
}

fn recovery(group: u32) -> String {
    render_recovery(&Recovery {
        genesis: B256::repeat_byte(1),
        group: GroupId::try_from(group).unwrap(),
        height: 7,
        block: B256::repeat_byte(2),
        replaces: None,
        incarnations: vec![],
        earlier: vec![],
        sealers: SealerSet::new(vec![NodeId::new([3; 64])]),
        signatures: vec![[4; 65].into()],
    })
}

#[test]
fn recovery_file_reaches_every_group_node_without_restart() {
    let (all, mut edge) = running();
    let recovered = changed(&all, "trade", |namespace| {
        namespace.groups.get_mut("group-1").unwrap().spec.recovery = Some(recovery(1));
    });
    let plan = edge.plan(&recovered, "trade", now());
    let written = plan.steps.iter().filter_map(|step| match step {
        Step::WriteFile(file) => Some((file.at.node.as_str(), file.at.path.as_str())),
        _ => None,
    });
    let path = "conf/group.1.recovery";
    let expected = ["node-0", "node-1", "node-2", "node-3"].map(|node| (node, path));
    assert_eq!(written.collect::<Vec<_>>(), expected);
    assert!(plan.disruptions.is_empty(), "a running node takes it over");
    edge.converge(&recovered, "trade", now());
    assert!(edge.plan(&recovered, "trade", now()).is_at_rest());
}

#[test]
fn group_stalls_when_recovery_is_foreign_or_malformed() {
    let (all, mut edge) = running();
    for (text, says) in [
        (recovery(2), "one of group 1"),
        ("[recovery]\nformat=v9\n".to_owned(), "althing/recovery/v1"),
    ] {
        let wrong = changed(&all, "trade", |namespace| {
            namespace.groups.get_mut("group-1").unwrap().spec.recovery = Some(text);
        });
        let plan = edge.plan(&wrong, "trade", now());
        let stalled = condition(&plan, "Group/group-1", ConditionType::Stalled);
        assert_eq!(stalled.status, ConditionStatus::True);
        assert!(
            stalled.message.contains("spec.recovery") && stalled.message.contains(says),
            "{}",
            stalled.message
        );
    }
}

#[test]
fn genesis_ignores_order_of_documents_sealers_and_seats() {
    let (all, mut edge) = running();
    let recorded = edge.observed.groups.genesis.clone();
    edge.observed.groups.genesis.clear();
    edge.observed.records.statuses.clear();
    let mut documents: Vec<String> = sample_files()
        .iter()
        .flat_map(|file| file.text.split("\n---\n").map(str::to_owned).collect::<Vec<_>>())
        .collect();
    for round in 0..100_usize {
        let by = round % documents.len();
        documents.rotate_left(by);
        let half = documents.len() / 2;
        documents[half..].reverse();
        let file = SourceFile {
            name: format!("{round}.yaml"),
            text: documents.join("\n---\n"),
        };
        let shuffled = changed(&manifests(&[file]), "trade", |namespace| {
            for group in namespace.groups.values_mut() {
                let genesis = &mut group.spec.genesis;
                let count = genesis.sealers.len();
                genesis.sealers.rotate_left(round % count);
                if round % 2 == 1 {
                    genesis.sealers.reverse();
                }
                if let Some(committee) = &mut genesis.committee {
                    let seats = committee.seats.len();
                    committee.seats.rotate_left(round % seats);
                }
            }
        });
        assert_eq!(shuffled.namespaces.len(), all.namespaces.len());
        let plan = edge.plan(&shuffled, "trade", now());
        assert_eq!(plan.desired.genesis.len(), recorded.len());
        for record in &plan.desired.genesis {
            assert_eq!(record.document, recorded[&record.group], "round {round}");
        }
    }
}

#[test]
fn group_names_the_field_when_a_founder_is_missing() {
    let (all, mut edge) = running();
    let more = changed(&all, "trade", |namespace| {
        let mut group = namespace.groups["group-1"].clone();
        (group.metadata.name, group.spec.group_id) = (Some("group-3".to_owned()), 3);
        group.spec.genesis.sealers = vec!["nobody".to_owned()];
        namespace.groups.insert(GroupName::new("group-3").unwrap(), group);
    });
    let plan = edge.plan(&more, "trade", now());
    let found = condition(&plan, "Group/group-3", ConditionType::Ready);
    assert!(
        found.message.starts_with("spec.genesis.sealers: Node nobody"),
        "{}",
        found.message
    );
}

#[test]
fn manifest_is_refused_when_its_gas_is_too_little_for_votes() {
    let read = |gas: u64| {
        let text = json!({
            "apiVersion": "althing.dev/v1alpha1", "kind": "Group", "metadata": {"name": "small"},
            "spec": {"consortium": "trade", "groupId": 8,
                "genesis": {"timestamp": "2026-01-01T00:00:00Z", "sealers": ["node-0"], "gasLimit": gas}},
        });
        let file = SourceFile {
            name: "small.yaml".to_owned(),
            text: text.to_string(),
        };
        althing_planner::manifest::read(&[file], &Namespace::new("trade").unwrap())
    };
    read(10_000_000).unwrap();
    let error = read(9_999_999).unwrap_err()[0].to_string();
    assert!(error.contains("spec.genesis.gasLimit"), "{error}");
}

#[test]
fn misspelt_readers_get_a_note_with_the_known_names() {
    let right = ["agency/agency-a", "certificate/agency-b/agency-b-sdk"];
    let stranger = format!("agency/0x{:040}", 7);
    let wrong = [stranger.as_str(), "certificate/agency-b/sdk"];
    let all = changed(&sample(), "trade", |namespace| {
        let genesis = &mut namespace.groups.get_mut("group-1").unwrap().spec.genesis;
        genesis.permissions =
            serde_json::from_value(json!({"read": ([right, wrong].concat()), "send": [], "deploy": []})).unwrap();
    });
    let (_, plan) = MemoryEdge::default().converge(&all, "trade", now());
    let notes: Vec<_> = plan.statuses.iter().filter_map(ObjectStatus::notes).collect();
    let [note] = notes[..] else { panic!("{notes:?}") };
    assert!(note.contains(&format!("names {}, which", wrong.join(", "))), "{note}");
    assert!(note.contains("agency-a, agency-b, agency-c, agency-d"), "{note}");
}
