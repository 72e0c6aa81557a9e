//! The files and the status of a node after a vote has removed it.

use std::collections::BTreeMap;

use althing_governance::{Governance, Role};
use althing_planner::genesis::GenesisDocument;
use althing_planner::health::status::ConditionType;
use althing_planner::name::GroupName;
use althing_planner::plan::NamespacePlan;
use althing_types::status::{GroupRole, GroupStatus, NodeStatus};
use althing_types::{GroupId, NodeId, SealerSet};
use serde_json::json;

use super::{Fixture, group, member, status};
use crate::support::node;

#[test]
fn voted_out_founder_stays_out_when_chain_is_unreported() {
    let mut fixture = Fixture::new();
    fixture.declare(member("node-2", "Free", 1));
    let plan = fixture.plan();
    assert!(has_files_of_group_1(&plan, "node-2"), "leaving happens on the chain");
    fixture.block(&plan.transactions);
    fixture.prove_all_live();
    assert_eq!(fixture.role("node-2"), Role::Free);
    let plan = fixture.plan();
    assert!(!has_files_of_group_1(&plan, "node-2") && has_files_of_group_1(&plan, "node-1"));
    assert_eq!(groups_of(&plan, "node-2"), [], "so that its manifest can be deleted");
    fixture
        .edge
        .observed
        .folders
        .files
        .retain(|at, _| at.node != node("node-2"));
    fixture.declare(json!({}));
    let plan = fixture.plan();
    assert_eq!(groups_of(&plan, "node-2"), [], "without its entry it stays out");
    assert!(crate::cluster::status(&plan, "node-2").is(ConditionType::Ready) && plan.disruptions.is_empty());
    fixture.edge.observed.answers.chains.clear();
    let plan = fixture.plan();
    assert!(!has_files_of_group_1(&plan, "node-2"), "the status remembers it");
    assert!(has_files_of_group_1(&plan, "node-1"));
}

#[test]
fn node_report_of_membership_wins_when_newer_than_chain_view() {
    let mut fixture = Fixture::new();
    fixture.declare(member("node-2", "Free", 1));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    fixture.prove_all_live();
    let mut says = |height: u64| {
        let own = GroupStatus {
            genesis_hash: Some(fixture.chain.genesis()),
            role: Some(GroupRole::Sealer),
            height,
            ..GroupStatus::default()
        };
        let groups = BTreeMap::from([(GroupId::try_from(1_u32).unwrap(), own)]);
        let report = NodeStatus {
            groups,
            ..NodeStatus::default()
        };
        fixture.edge.observed.answers.reports.insert(node("node-2"), report);
        has_files_of_group_1(&fixture.plan(), "node-2")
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
    status.unwrap().details.groups.clone()
}

#[test]
fn group_reports_a_removal_unless_it_is_declared() {
    let mut fixture = Fixture::new();
    let is_reported = |fixture: &mut Fixture| status(&fixture.plan()).is(ConditionType::VotedOut);
    fixture.declare(member("node-5", "Sealer", 1));
    assert!(!is_reported(&mut fixture), "it has yet to join");
    // The votes are cast by others: this namespace sees only their result.
    let untrusting = fixture.edge.observed.records.statuses.clone();
    fixture.declare(member("node-2", "Free", 1));
    for _ in 0..6 {
        let transactions = fixture.plan().transactions;
        fixture.block(&transactions);
        fixture.prove_all_live();
    }
    assert_eq!(fixture.role("node-2"), Role::Free);
    fixture.edge.observed.records.statuses = untrusting;
    for (agreed, wanted) in [
        (json!({}), true),
        (member("node-2", "Sealer", 2), true),
        (member("node-2", "Free", 1), false),
        (json!({}), false),
    ] {
        fixture.declare(agreed.clone());
        assert_eq!(is_reported(&mut fixture), wanted, "{agreed}");
    }
}

/// Only the nodes in a group are asked about its chain. If a report took the last of them out, the next plan would have no
/// report and put it back.
#[test]
fn applicant_without_its_entry_is_planned_alike_with_and_without_a_report() {
    let mut fixture = Fixture::new();
    let mut genesis = GenesisDocument::recorded(&fixture.edge.observed.groups.genesis[&group()]).unwrap();
    genesis.genesis.sealers = SealerSet::new(vec![NodeId::new([0xdd; 64])]);
    fixture.chain = Governance::new(&genesis.genesis, genesis.hash);
    fixture.publish_reports();
    fixture.declare(member("node-5", "Observer", 1));
    assert!(has_files_of_group_1(&fixture.plan(), "node-5"));
    fixture.declare(json!({}));
    let with_report = groups_of(&fixture.plan(), "node-5");
    fixture.edge.observed.answers.chains.clear();
    assert_eq!(groups_of(&fixture.plan(), "node-5"), with_report);
}
