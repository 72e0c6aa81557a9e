//! A namespace whose keys return from a backup (ADR 0042).

use althing_planner::manifest::Manifests;
use althing_planner::plan::{FileContent, Identity};
use althing_types::CheckpointFile;
use jiff::SignedDuration;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::support::{MemoryEdge, changed, node, now, running};

const ID: &str = "r-2";
const EARLIER_ID: &str = "r-1";

/// The sample after the restore of a backup that has all keys, and knows no group.
fn restored() -> (Manifests, MemoryEdge) {
    let (all, lost) = running();
    let mut edge = MemoryEdge {
        keys: lost.keys,
        draws: lost.draws,
        ..MemoryEdge::default()
    };
    edge.observed.identities = lost.observed.identities;
    edge.observed.restore = Some(ID.to_owned());
    (all, edge)
}

fn completed(all: &Manifests, id: &str) -> Manifests {
    changed(all, "trade", |namespace| {
        let consortium = namespace.consortiums.values_mut().next().unwrap();
        consortium.spec.completed_restore = Some(id.to_owned());
    })
}

fn started_anew(all: &Manifests, id: &str) -> Manifests {
    changed(all, "trade", |namespace| {
        let spec = &mut namespace.groups.get_mut("group-2").unwrap().spec;
        spec.local.get_or_insert_default().start_at_block_0 = Some(id.to_owned());
    })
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
        said.contains("completedRestore: r-2") && said.contains("startAtBlock0: r-2"),
        "{said}"
    );
}

/// The sample after the restore of a backup that lacks the keys of node-4, and the identity of that node.
fn restored_without_a_key() -> (Manifests, MemoryEdge, Identity) {
    let (all, mut edge) = restored();
    let identity = Identity::Node(node("node-4"));
    edge.observed.identities.retain(|it, _| {
        !matches!(it, Identity::Node(name) | Identity::Listener(name) | Identity::Channel(name) if name.as_str() == "node-4")
    });
    edge.keys.retain(|it, _| edge.observed.identities.contains_key(it));
    (all, edge, identity)
}

#[test]
fn restore_of_all_keys_is_complete_by_itself_and_still_protects_groups() {
    let (all, mut edge, identity) = restored_without_a_key();
    edge.observed.restore_has_all_keys = true;
    edge.converge(&all, "trade", now());
    assert!(edge.keys.contains_key(&identity));
    assert_eq!(seen_height(&mut edge, &all, 2), Some(1));
}

#[test]
fn key_that_the_backup_lacks_waits_for_the_completion_of_this_restore() {
    let (all, mut edge, identity) = restored_without_a_key();
    edge.converge(&completed(&all, EARLIER_ID), "trade", now());
    assert!(!edge.keys.contains_key(&identity));
    edge.converge(&completed(&all, ID), "trade", now());
    assert!(edge.keys.contains_key(&identity));
    // The genesis of group 2 could be written only after the completion.
    assert_eq!(seen_height(&mut edge, &all, 2), Some(1));
}

#[test]
fn group_that_is_applied_long_after_the_completion_starts_only_by_decision() {
    let (all, mut edge) = restored();
    let all = completed(&all, ID);
    let without_groups = changed(&all, "trade", |namespace| namespace.groups.clear());
    edge.converge(&without_groups, "trade", now());
    let all = changed(&all, "trade", |namespace| {
        let created = Time(now() + SignedDuration::from_hours(48));
        namespace.groups.get_mut("group-2").unwrap().metadata.creation_timestamp = Some(created);
    });
    assert_eq!(seen_height(&mut edge, &all, 2), Some(1));
    assert_eq!(seen_height(&mut edge, &started_anew(&all, ID), 2), None);
}

#[test]
fn start_at_block_0_applies_to_one_group_and_one_restore_until_a_block_is_known() {
    let (all, mut edge) = restored();
    edge.converge(&all, "trade", now());
    assert_eq!(seen_height(&mut edge, &started_anew(&all, EARLIER_ID), 2), Some(1));
    let decided = started_anew(&all, ID);
    assert_eq!(seen_height(&mut edge, &decided, 1), Some(1));
    assert_eq!(seen_height(&mut edge, &decided, 2), None);
    edge.report_healthy(&all);
    edge.converge(&all, "trade", now());
    edge.observed.reports.clear();
    assert_eq!(seen_height(&mut edge, &decided, 2), Some(1));
}
