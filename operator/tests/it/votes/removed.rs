//! The files and the status of a node after a vote has removed it.

use std::collections::BTreeMap;

use althing_governance::Role;
use althing_operator::name::GroupName;
use althing_operator::plan::{GroupReport, GroupRole, NamespacePlan, NodeReport};
use althing_operator::status::ConditionType;
use althing_types::GroupId;
use serde_json::json;

use super::{Scene, member, status};
use crate::support::node;

#[test]
fn voted_out_founder_stays_out_when_chain_is_unreported() {
    let mut scene = Scene::new();
    scene.declare(member("node-2", "Free", 1));
    let plan = scene.plan();
    assert!(has_files_of_group_1(&plan, "node-2"), "leaving happens on the chain");
    scene.block(&plan.acts);
    scene.everybody_lives();
    assert_eq!(scene.role("node-2"), Role::Free);
    let plan = scene.plan();
    assert!(!has_files_of_group_1(&plan, "node-2") && has_files_of_group_1(&plan, "node-1"));
    assert_eq!(groups_of(&plan, "node-2"), [], "so that its manifest can be deleted");
    scene.edge.observed.files.retain(|at, _| at.node != node("node-2"));
    scene.declare(json!({}));
    let plan = scene.plan();
    assert_eq!(groups_of(&plan, "node-2"), [], "without its entry it stays out");
    assert!(crate::cluster::status(&plan, "node-2").is(ConditionType::Ready) && plan.disruptions.is_empty());
    scene.edge.observed.chains.clear();
    let plan = scene.plan();
    assert!(!has_files_of_group_1(&plan, "node-2"), "the status remembers it");
    assert!(has_files_of_group_1(&plan, "node-1"));
}

#[test]
fn node_report_of_membership_wins_when_newer_than_chain_view() {
    let mut scene = Scene::new();
    scene.declare(member("node-2", "Free", 1));
    let plan = scene.plan();
    scene.block(&plan.acts);
    scene.everybody_lives();
    let mut says = |height: u64| {
        let own = GroupReport {
            genesis_hash: Some(scene.chain.genesis()),
            role: Some(GroupRole::Sealer),
            height,
            ..GroupReport::default()
        };
        let groups = BTreeMap::from([(GroupId::try_from(1_u32).unwrap(), own)]);
        let report = NodeReport {
            groups,
            ..NodeReport::default()
        };
        scene.edge.observed.reports.insert(node("node-2"), report);
        has_files_of_group_1(&scene.plan(), "node-2")
    };
    assert!(says(1_000_000), "it has been voted in again since");
    assert!(!says(0));
}

fn has_files_of_group_1(plan: &NamespacePlan, name: &str) -> bool {
    let mut files = plan.desired.files.iter();
    files.any(|file| file.at.node == node(name) && file.at.path.ends_with("group.1.genesis"))
}

fn groups_of(plan: &NamespacePlan, name: &str) -> Vec<GroupName> {
    let object = format!("Node/{name}");
    let status = plan.statuses.iter().find(|status| status.object.to_string() == object);
    status.unwrap().facts.groups.clone()
}

#[test]
fn group_reports_a_removal_unless_it_is_declared() {
    let mut scene = Scene::new();
    let is_reported = |scene: &mut Scene| status(&scene.plan()).is(ConditionType::VotedOut);
    scene.declare(member("node-5", "Sealer", 1));
    assert!(!is_reported(&mut scene), "it has yet to join");
    // The votes are cast by others: this namespace sees only their result.
    let unaware = scene.edge.observed.statuses.clone();
    scene.declare(member("node-2", "Free", 1));
    for _ in 0..6 {
        let acts = scene.plan().acts;
        scene.block(&acts);
        scene.everybody_lives();
    }
    assert_eq!(scene.role("node-2"), Role::Free);
    scene.edge.observed.statuses = unaware;
    for (agreed, wanted) in [
        (json!({}), true),
        (member("node-2", "Sealer", 2), true),
        (member("node-2", "Free", 1), false),
        (json!({}), false),
    ] {
        scene.declare(agreed.clone());
        assert_eq!(is_reported(&mut scene), wanted, "{agreed}");
    }
}
