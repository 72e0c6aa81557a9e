//! One wrong manifest costs its neighbours nothing: what was accepted stays in force, and what is new waits alone.

use althing_crds::v1alpha1::DeletionPolicy;
use althing_planner::edge::PlaceNodes;
use althing_planner::health::status::{ConditionType, ObjectRef, ObjectStatus, Reason};
use althing_planner::in_force;
use althing_planner::manifest::{Manifests, NamespaceManifests};
use althing_planner::name::{ConsortiumName, GroupName, NodeName};
use althing_planner::plan::{File, FileContent, Identity, KeyState, NamespacePlan, Step};

use crate::gate::assert_disruptions_go_on;
use crate::support::{MemoryEdge, USUAL_RESOURCES, changed, node, now, running, running_in_cluster};

/// The files and processes of every node: what would be made again if it were lost.
fn kept(plan: &NamespacePlan) -> (Vec<File>, Vec<NodeName>) {
    let nodes = plan.desired.processes.iter().map(|process| process.node.clone());
    (plan.desired.files.clone(), nodes.collect())
}

fn status<'a>(plan: &'a NamespacePlan, object: &str) -> &'a ObjectStatus {
    let mut statuses = plan.statuses.iter();
    statuses.find(|status| status.object.to_string() == object).unwrap()
}

/// Plans with a change that does not work: everything of every node stays, and `object` says what is wrong.
fn assert_stays_in_force(
    all: &Manifests,
    edge: &mut MemoryEdge,
    object: &str,
    change: impl FnOnce(&mut NamespaceManifests),
) {
    let before = edge.plan(all, "trade", now());
    let wrong_manifests = changed(all, "trade", change);
    let plan = edge.plan(&wrong_manifests, "trade", now());
    assert_eq!(kept(&plan), kept(&before), "{object}");
    assert!(plan.is_at_rest(), "{object}: {:#?}", plan.steps);
    let wrong = status(&plan, object).condition(ConditionType::Stalled).unwrap();
    assert!(wrong.message.contains("stays in force"), "{object}: {}", wrong.message);
    for status in plan
        .statuses
        .iter()
        .filter(|status| status.object.to_string() != object)
    {
        assert!(status.is(ConditionType::Ready), "{:#?}", status.conditions);
    }
    assert_disruptions_go_on(&wrong_manifests, edge);
}

#[test]
fn last_good_spec_stays_in_force_when_manifest_turns_invalid() {
    let (all, mut edge) = running_in_cluster();
    assert_stays_in_force(&all, &mut edge, "Consortium/trade", |namespace| {
        let registrar = &mut namespace.consortiums.get_mut("trade").unwrap().spec.registrar;
        registrar.as_mut().unwrap().managed.as_mut().unwrap().validity = "0h".to_owned();
    });
    assert_stays_in_force(&all, &mut edge, "Group/group-1", |namespace| {
        let local = &mut namespace.groups.get_mut("group-1").unwrap().spec.local;
        let settings = &mut local.get_or_insert_default().settings;
        settings.insert("tx_pool.limit".to_owned(), "many".to_owned());
    });
    assert_stays_in_force(&all, &mut edge, "Group/group-1", |namespace| {
        let genesis = &mut namespace.groups.get_mut("group-1").unwrap().spec.genesis;
        genesis.hash = Some(format!("0x{}", "7".repeat(64)));
    });
    assert_stays_in_force(&all, &mut edge, "Agency/agency-a", |namespace| {
        let agency = namespace.agencies.get_mut("agency-a").unwrap();
        agency.spec.certificate = Some("none".to_owned());
    });
    assert_stays_in_force(&all, &mut edge, "Node/node-0", |namespace| {
        let p2p = &mut namespace.nodes.get_mut("node-0").unwrap().spec.p2p;
        p2p.get_or_insert_default().advertise = Some("node-0.example.com:99999".to_owned());
    });
    assert_stays_in_force(&all, &mut edge, "Node/node-0", |namespace| {
        let half_a_byte = serde_json::json!({"limits": {"memory": "512m"}});
        let resources = &mut namespace.nodes.get_mut("node-0").unwrap().spec.resources;
        *resources = Some(serde_json::from_value(half_a_byte).unwrap());
    });
}

#[test]
fn chain_id_can_change_only_until_a_genesis_has_it() {
    let edit = |namespace: &mut NamespaceManifests| namespace.consortiums.get_mut("trade").unwrap().spec.chain_id = 7;
    let (all, mut edge) = running_in_cluster();
    assert_stays_in_force(&all, &mut edge, "Consortium/trade", edit);

    let bare = changed(&all, "trade", |it| it.groups.clear());
    let mut edge = MemoryEdge::default();
    edge.converge(&bare, "trade", now());
    let plan = edge.plan(&changed(&bare, "trade", edit), "trade", now());
    assert!(status(&plan, "Consortium/trade").is(ConditionType::Ready));
}

fn set_limit(namespace: &mut NamespaceManifests, key: &str, value: &str) {
    let settings = &mut namespace.nodes.get_mut("node-0").unwrap().spec.settings;
    settings.insert(key.to_owned(), value.to_owned());
}

#[test]
fn nothing_restarts_when_settings_are_foreign_or_in_conflict() {
    let (all, mut edge) = running_in_cluster();
    for (key, value) in [
        ("p2p.listen_port", "1"),
        ("p2p.max_nodes_limit", "2"),
        ("rpc.max_response_bytes", "8388608"),
    ] {
        assert_stays_in_force(&all, &mut edge, "Node/node-0", |namespace| {
            set_limit(namespace, key, value)
        });
    }
    assert_stays_in_force(&all, &mut edge, "Group/group-1", |namespace| {
        let local = &mut namespace.groups.get_mut("group-1").unwrap().spec.local;
        let settings = &mut local.get_or_insert_default().settings;
        settings.insert("consensus.min_block_generation_time".to_owned(), "3000".to_owned());
    });
}

#[test]
fn limit_reaches_the_file_and_restarts_only_its_node() {
    let (all, mut edge) = running_in_cluster();
    let raised = changed(&all, "trade", |namespace| {
        set_limit(namespace, "rpc.max_connections", "4096")
    });
    let plan = edge.plan(&raised, "trade", now());
    let has_it =
        |file: &&File| matches!(&file.content, FileContent::Text(text) if text.contains("max_connections=4096"));
    let files: Vec<_> = plan
        .desired
        .files
        .iter()
        .filter(has_it)
        .map(|file| file.at.node.clone())
        .collect();
    assert_eq!(files, [node("node-0")]);
    let restarted: Vec<_> = plan.disruptions.iter().map(|it| it.node.clone()).collect();
    assert_eq!(restarted, [node("node-0")]);
}

#[test]
fn new_group_is_refused_when_it_outgrows_a_members_limit() {
    let (all, mut edge) = running();
    let all = changed(&all, "trade", |namespace| {
        set_limit(namespace, "rpc.max_response_bytes", "10000000")
    });
    let (_, before) = edge.converge(&all, "trade", now());
    let larger = changed(&all, "trade", |namespace| {
        let mut group = namespace.groups["group-1"].clone();
        group.metadata.name = Some("group-8".to_owned());
        (group.spec.group_id, group.spec.genesis.block_bytes) = (8, 6 << 20);
        namespace.groups.insert(GroupName::new("group-8").unwrap(), group);
    });
    let plan = edge.plan(&larger, "trade", now());
    assert_eq!(kept(&plan), kept(&before));
    let stalled = status(&plan, "Group/group-8")
        .condition(ConditionType::Stalled)
        .unwrap();
    let words = "Node node-0: rpc.max_response_bytes is 10000000 and the group's blockBytes 6291456";
    assert!(stalled.message.contains(words), "{}", stalled.message);
}

#[test]
fn running_nodes_omit_new_group_when_it_is_incomplete() {
    let (all, mut edge) = running();
    let before = edge.plan(&all, "trade", now());
    let with_typo = changed(&all, "trade", |namespace| {
        let mut group = namespace.groups["group-1"].clone();
        group.metadata.name = Some("group-8".to_owned());
        group.spec.group_id = 8;
        group.spec.genesis.sealers = vec!["node-0".to_owned(), "node-9".to_owned()];
        namespace.groups.insert(GroupName::new("group-8").unwrap(), group);
    });
    // Its StatefulSet was deleted: it is made again all the same.
    edge.observed.nodes.processes.remove(&node("node-0"));
    let plan = edge.plan(&with_typo, "trade", now());
    assert_eq!(kept(&plan), kept(&before));
    assert!(
        plan.steps
            .iter()
            .any(|step| matches!(step, Step::StartProcess(process) if process.node == node("node-0")))
    );
    let ready = status(&plan, "Node/node-0").condition(ConditionType::Ready).unwrap();
    assert!(
        ready.message.contains("without Group group-8") && ready.message.contains("node-9"),
        "{}",
        ready.message
    );
    assert_eq!(
        status(&plan, "Group/group-8")
            .condition(ConditionType::Ready)
            .unwrap()
            .reason,
        Reason::ReferenceMissing
    );
}

#[test]
fn a_lost_client_key_is_made_anew_and_no_node_waits_for_it() {
    let (all, mut edge) = running();
    let before = edge.plan(&all, "trade", now());
    let sdk = Identity::Sdk("agency-a".to_owned().try_into().unwrap());
    edge.keys.remove(&sdk);
    edge.observed.keys.identities.get_mut(&sdk).unwrap().key = KeyState::Missing;
    let plan = edge.plan(&all, "trade", now());
    assert_eq!(kept(&plan), kept(&before));
    let (_, plan) = edge.converge(&all, "trade", now());
    assert!(status(&plan, "Agency/agency-a").is(ConditionType::Ready));
}

#[test]
fn plan_creates_nothing_that_conflicts_with_backup_after_loss() {
    let (all, mut edge) = running();
    edge.keys.clear();
    for found in edge.observed.keys.identities.values_mut() {
        found.key = KeyState::Missing;
    }
    let plan = edge.plan(&all, "trade", now());
    assert!(plan.steps.is_empty(), "{:#?}", plan.steps);
}

#[test]
fn deny_and_allow_lists_exempt_sealers_of_shared_groups() {
    let (all, mut edge) = running();
    let id = |name: &str| edge.observed.nodes.processes[&node(name)].process.node_id;
    let sealers = [id("node-0"), id("node-1"), id("node-2"), id("node-3")];
    let free = id("node-5");
    let listed = changed(&all, "trade", |namespace| {
        let p2p = namespace
            .nodes
            .get_mut("node-0")
            .unwrap()
            .spec
            .p2p
            .get_or_insert_default();
        p2p.allow = vec![free.to_string()];
        p2p.deny = vec![sealers[1].to_string()];
    });
    let plan = edge.plan(&listed, "trade", now());
    let at = |file: &&File| file.at.node == node("node-0") && file.at.path == "config.ini";
    let file = plan.desired.files.iter().find(at).unwrap();
    let FileContent::Text(text) = &file.content else {
        panic!("{file:?}")
    };
    let config = althing_types::config::parse_node_config("config.ini", text).unwrap();
    assert!(config.blacklist.node_ids.is_empty());
    assert!(sealers.iter().chain([&free]).all(|id| config.whitelist.contains(id)));
    let ready = status(&plan, "Node/node-0").condition(ConditionType::Ready).unwrap();
    assert!(
        ready
            .message
            .contains("spec.p2p.deny names Node node-1, which seals in Group group-1"),
        "{}",
        ready.message
    );
}

#[test]
fn adding_or_removing_explicit_defaults_needs_no_restart() {
    let (all, mut edge) = running_in_cluster();
    let written = changed(&all, "trade", |namespace| {
        let spec = &mut namespace.nodes.get_mut("node-5").unwrap().spec;
        spec.image = Some("node:1".to_owned());
        spec.resources = Some(serde_json::from_str(USUAL_RESOURCES).unwrap());
    });
    for all in [&written, &all] {
        let plan = edge.plan(all, "trade", now());
        assert!(plan.is_at_rest() && plan.disruptions.is_empty(), "{:#?}", plan.steps);
    }
}

#[test]
fn an_evm_chain_id_names_one_group() {
    let (all, mut edge) = running();
    let same = changed(&all, "trade", |namespace| {
        let mut group = namespace.groups["group-2"].clone();
        group.spec.group_id = 9;
        group.spec.genesis.evm_chain_id = Some(8_192_001);
        for (name, id) in [("group-8", 8), ("group-9", 9)] {
            group.spec.group_id = id;
            group.metadata.name = Some(name.to_owned());
            namespace.groups.insert(GroupName::new(name).unwrap(), group.clone());
        }
    });
    let plan = edge.plan(&same, "trade", now());
    let object = ObjectRef::Group(GroupName::new("group-9").unwrap()).to_string();
    let wrong = status(&plan, &object).condition(ConditionType::Stalled).unwrap();
    assert!(wrong.message.contains("which Group group-8 has"), "{}", wrong.message);
    assert!(!status(&plan, "Group/group-8").is(ConditionType::Stalled));
}

#[test]
fn a_group_number_used_twice_leaves_running_nodes_ready() {
    let (all, mut edge) = running();
    let twice = changed(&all, "trade", |namespace| {
        let mut group = namespace.groups["group-1"].clone();
        group.metadata.name = Some("group-8".to_owned());
        namespace.groups.insert(GroupName::new("group-8").unwrap(), group);
    });
    let plan = edge.plan(&twice, "trade", now());
    assert!(status(&plan, "Group/group-8").is(ConditionType::Stalled));
    for object in ["Group/group-1", "Node/node-0", "Node/node-3"] {
        assert!(status(&plan, object).is(ConditionType::Ready), "{object}");
    }
}

#[test]
fn group_of_another_consortium_changes_no_running_node() {
    for (id, field) in [(1, "spec.groupId"), (9, "spec.genesis.sealers")] {
        let (all, mut edge) = running();
        let before = edge.plan(&all, "trade", now());
        let copied = changed(&all, "trade", |namespace| {
            let mut other = namespace.consortiums["trade"].clone();
            other.metadata.name = Some("test".to_owned());
            other.spec.chain_id += 1;
            namespace
                .consortiums
                .insert(ConsortiumName::new("test").unwrap(), other);
            let mut group = namespace.groups["group-1"].clone();
            group.metadata.name = Some("group-9".to_owned());
            group.spec.consortium = "test".to_owned();
            group.spec.group_id = id;
            namespace.groups.insert(GroupName::new("group-9").unwrap(), group);
        });
        let plan = edge.plan(&copied, "trade", now());
        let wrong = status(&plan, "Group/group-9")
            .condition(ConditionType::Stalled)
            .unwrap();
        assert!(wrong.message.contains(field), "{}", wrong.message);
        let of_node = |plan| {
            kept(plan)
                .0
                .into_iter()
                .filter(|file| file.at.to_string().contains("node-0"))
        };
        assert!(of_node(&before).count() > 0 && of_node(&plan).eq(of_node(&before)));
    }
}

#[test]
fn two_ledgers_that_have_one_evm_chain_id_already_both_go_on() {
    let (all, mut edge) = running();
    let with = |names: &[(&str, i32)]| {
        changed(&all, "trade", |namespace| {
            for (name, id) in names {
                let mut group = namespace.groups["group-2"].clone();
                group.metadata.name = Some((*name).to_owned());
                group.spec.group_id = *id;
                group.spec.genesis.evm_chain_id = Some(8_192_001);
                namespace.groups.insert(GroupName::new(*name).unwrap(), group);
            }
        })
    };
    edge.converge(&with(&[("group-8", 8)]), "trade", now());
    edge.converge(&with(&[("group-9", 9)]), "trade", now());
    let plan = edge.plan(&with(&[("group-8", 8), ("group-9", 9)]), "trade", now());
    for group in ["Group/group-8", "Group/group-9"] {
        assert!(!status(&plan, group).is(ConditionType::Stalled), "{group}");
    }
}

#[test]
fn retain_policy_applies_when_manifest_is_invalid() {
    let (all, mut edge) = running_in_cluster();
    let policy = |all: &Manifests, wrong: bool, policy: DeletionPolicy| {
        changed(all, "trade", |namespace| {
            let spec = &mut namespace.nodes.get_mut("node-0").unwrap().spec;
            spec.deletion_policy = Some(policy);
            let memory = serde_json::json!({"limits": {"memory": if wrong { "512m" } else { "1Gi" }}});
            spec.resources = Some(serde_json::from_value(memory).unwrap());
        })
    };
    let (_, plan) = edge.converge(&policy(&all, false, DeletionPolicy::Delete), "trade", now());
    edge.observed.records.accepted = plan.desired.accepted;
    let kept = policy(&all, true, DeletionPolicy::Retain);
    let namespace = crate::support::namespace_of(&kept, "trade");
    let placement = edge.place(&kept, &namespace.namespace).unwrap();
    let found = in_force(&namespace, &edge.observed, &placement, now());
    let spec = &found.manifests.nodes["node-0"].spec;
    assert_eq!(spec.deletion_policy, Some(DeletionPolicy::Retain));
    let limits = serde_json::to_value(&spec.resources).unwrap();
    assert_eq!(limits["limits"]["memory"], "1Gi", "the rest is what was accepted");
}

#[test]
fn record_is_ignored_when_the_schema_refuses_it() {
    let (all, mut edge) = running_in_cluster();
    let all = changed(&all, "trade", |it| {
        let reserved = serde_json::json!({"labels": {"althing.dev/x": "y"}});
        it.consortiums.get_mut("trade").unwrap().spec.template = serde_json::from_value(reserved).unwrap();
    });
    let namespace = crate::support::namespace_of(&all, "trade");
    let placement = edge.place(&all, &namespace.namespace).unwrap();
    for (name, is_restored) in [("bought", true), ("?watch=true", false)] {
        let record = serde_json::json!({"chainId": 7, "registrar": {"secretName": name}});
        edge.observed
            .records
            .accepted
            .insert(ObjectRef::new("Consortium", "trade").unwrap(), record.to_string());
        let found = in_force(&namespace, &edge.observed, &placement, now());
        assert_eq!(
            found.manifests.consortiums["trade"].spec.chain_id == 7,
            is_restored,
            "{name}"
        );
    }
}

#[test]
fn record_is_refused_when_it_differs_and_no_node_has_run_it() {
    let (all, mut edge) = running_in_cluster();
    let planted = status(&edge.plan(&all, "trade", now()), "Group/group-1")
        .details
        .genesis_hash;
    edge.observed.nodes.processes.clear();
    edge.observed.records.statuses.clear();
    for pin in [None, planted] {
        let other = changed(&all, "trade", |namespace| {
            let genesis = &mut namespace.groups.get_mut("group-1").unwrap().spec.genesis;
            genesis.sealers.pop();
            genesis.hash = pin.map(|hash| hash.to_string());
        });
        let plan = edge.plan(&other, "trade", now());
        assert_eq!(status(&plan, "Group/group-1").details.genesis_hash, pin);
    }
}

#[test]
fn siblings_keep_the_inside_address_when_one_is_advertised() {
    let (all, mut edge) = running_in_cluster();
    let before = edge.plan(&all, "trade", now()).desired.network;
    let advertised = changed(&all, "trade", |namespace| {
        let p2p = &mut namespace.nodes.get_mut("node-0").unwrap().spec.p2p;
        p2p.get_or_insert_default().advertise = Some("balancer.example:30300".to_owned());
    });
    assert_eq!(edge.plan(&advertised, "trade", now()).desired.network, before);
}

#[test]
fn consortium_stalls_alone_when_a_revoked_key_is_malformed() {
    let (all, mut edge) = running_in_cluster();
    assert_stays_in_force(&all, &mut edge, "Consortium/trade", |namespace| {
        let list = serde_json::json!({"sequence": 1, "keyHashes": ["nobody\n[rpc]"]});
        namespace.consortiums.get_mut("trade").unwrap().spec.revocations = serde_json::from_value(list).unwrap();
    });
}
