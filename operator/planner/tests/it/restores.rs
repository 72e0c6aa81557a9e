//! A namespace whose keys return from a backup (ADR 0042).

use althing_crds::v1alpha1::GenesisSnapshot;
use althing_planner::manifest::Manifests;
use althing_planner::name::GroupName;
use althing_planner::plan::{FileContent, Identity, Restore};
use althing_types::CheckpointFile;
use jiff::SignedDuration;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::checkpoints::checkpoint;
use crate::support::{MemoryEdge, changed, node, now, running};

/// The sample after the restore of a backup that has all keys, and knows no group.
fn restored() -> (Manifests, MemoryEdge) {
    let (all, lost) = running();
    let mut edge = MemoryEdge {
        keys: lost.keys,
        draws: lost.draws,
        ..MemoryEdge::default()
    };
    edge.observed.keys.identities = lost.observed.keys.identities;
    edge.observed.keys.restore = Some(Restore::default());
    (all, edge)
}

fn restore(edge: &mut MemoryEdge) -> &mut Restore {
    edge.observed.keys.restore.as_mut().unwrap()
}

/// Returns the seen height in the checkpoint file that the next plan gives node-3 for a group, if it gives one.
fn seen_height(edge: &mut MemoryEdge, all: &Manifests, group: u32) -> Option<u64> {
    let files = edge.plan(all, "trade", now()).desired.files;
    let file = |suffix: &str| {
        let name = format!("group.{group}.{suffix}");
        files
            .iter()
            .find(|it| it.at.node == node("node-3") && it.at.path.ends_with(&name))
    };
    assert!(file("genesis").is_some());
    let FileContent::Text(text) = &file("checkpoint")?.content else {
        panic!("a checkpoint is a text");
    };
    Some(CheckpointFile::parse(text).unwrap().seen_height)
}

#[test]
fn group_that_the_backup_lacks_gets_its_checkpoint_with_its_genesis() {
    let (all, mut edge) = restored();
    assert_eq!(seen_height(&mut edge, &all, 2), Some(1));
    let said = format!("{:?}", edge.converge(&all, "trade", now()).1.statuses);
    assert!(
        said.contains("complete-restore") && said.contains("start-group"),
        "{said}"
    );
}

#[test]
fn checkpoint_of_another_agency_stays_provisional_in_a_group_that_continues_a_chain() {
    let (all, mut edge) = restored();
    let all = changed(&all, "trade", |namespace| {
        namespace.groups.get_mut("group-1").unwrap().spec.genesis.snapshot = Some(GenesisSnapshot {
            hash: format!("0x{:064x}", 1),
            source_block: Some(500),
            source_block_hash: None,
            source_stopped: false,
        });
    });
    edge.converge(&all, "trade", now());
    assert_eq!(seen_height(&mut edge, &all, 1), Some(502));
    edge.report_healthy(&all);
    for number in 0..4 {
        let report = edge.group_report(&format!("node-{number}"), 1);
        // Node-3 is the only member of its agency.
        report.in_sync = number != 3;
        report.history.latest_checkpoint = Some(checkpoint(900));
    }
    let files = edge.converge(&all, "trade", now()).1.desired.files;
    let mut of_node = files.iter().filter(|it| it.at.node == node("node-3"));
    assert!(of_node.any(|it| it.at.path.ends_with("group.1.checkpoint-origin")));
}

/// The sample after the restore of a backup that lacks the keys of node-4, and the identity of that node.
fn restored_without_a_key() -> (Manifests, MemoryEdge, Identity) {
    let (all, mut edge) = restored();
    let identity = Identity::Node(node("node-4"));
    edge.observed.keys.identities.retain(|it, _| {
        !matches!(it, Identity::Node(name) | Identity::Listener(name) | Identity::Channel(name) if name.as_str() == "node-4")
    });
    edge.keys.retain(|it, _| edge.observed.keys.identities.contains_key(it));
    (all, edge, identity)
}

#[test]
fn key_that_the_backup_lacks_waits_for_the_completion_of_the_restore() {
    let (all, mut edge, identity) = restored_without_a_key();
    edge.converge(&all, "trade", now());
    assert!(!edge.keys.contains_key(&identity));
    restore(&mut edge).is_complete = true;
    edge.converge(&all, "trade", now());
    assert!(edge.keys.contains_key(&identity));
    // The genesis of group 2 could be written only after the completion.
    assert_eq!(seen_height(&mut edge, &all, 2), Some(1));
}

#[test]
fn group_that_is_applied_long_after_the_completion_starts_only_by_decision() {
    let (all, mut edge) = restored();
    restore(&mut edge).is_complete = true;
    let without_groups = changed(&all, "trade", |namespace| namespace.groups.clear());
    edge.converge(&without_groups, "trade", now());
    let all = changed(&all, "trade", |namespace| {
        let created = Time(now() + SignedDuration::from_hours(48));
        namespace.groups.get_mut("group-2").unwrap().metadata.creation_timestamp = Some(created);
    });
    assert_eq!(seen_height(&mut edge, &all, 2), Some(1));
    restore(&mut edge).new_groups.insert(GroupName::new("group-2").unwrap());
    assert_eq!(seen_height(&mut edge, &all, 2), None);
}

#[test]
fn declaration_applies_to_one_group_until_a_block_is_known() {
    let (all, mut edge) = restored();
    edge.converge(&all, "trade", now());
    assert_eq!(seen_height(&mut edge, &all, 2), Some(1));
    restore(&mut edge).new_groups.insert(GroupName::new("group-2").unwrap());
    assert_eq!(seen_height(&mut edge, &all, 1), Some(1));
    assert_eq!(seen_height(&mut edge, &all, 2), None);
    edge.report_healthy(&all);
    edge.converge(&all, "trade", now());
    edge.observed.answers.reports.clear();
    assert_eq!(seen_height(&mut edge, &all, 2), Some(1));
}
