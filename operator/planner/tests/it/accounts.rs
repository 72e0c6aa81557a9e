//! `spec.genesis.accounts` in the plan.

use althing_planner::health::status::{ConditionType, ObjectStatus, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::name::GroupName;
use althing_planner::plan::NamespacePlan;
use serde_json::{Value, json};

use crate::support::{MemoryEdge, changed, node, now, running, running_in_cluster};

/// Adds a group like group 2 with one account.
fn with_group(all: &Manifests, id: i32, account: &Value) -> Manifests {
    changed(all, "trade", |it| {
        let mut group = it.groups["group-2"].clone();
        group.spec.group_id = id;
        group.spec.genesis.accounts = vec![serde_json::from_value(account.clone()).unwrap()];
        it.groups.insert(GroupName::new(format!("group-{id}")).unwrap(), group);
    })
}

fn status<'a>(plan: &'a NamespacePlan, name: &str) -> &'a ObjectStatus {
    plan.statuses.iter().find(|it| it.object.name() == name).unwrap()
}

#[test]
fn well_known_key_gets_a_warning_and_the_group_is_recorded() {
    let (all, mut edge) = running();
    let address = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
    let all = with_group(&all, 3, &json!({"address": address, "balance": "1"}));
    let (_, plan) = edge.converge(&all, "trade", now());
    assert!(edge.observed.groups.genesis["group-3"].contains(address));
    let warning = |group| status(&plan, group).condition(ConditionType::WellKnownKey);
    assert!(warning("group-3").unwrap().message.contains(address));
    assert_eq!(warning("group-2"), None);
}

#[test]
fn refused_account_stalls_its_group_before_any_record() {
    for (address, words) in [
        ("0x0000000000000000000000000000000000001000", "system contracts"),
        ("0xcA11bde05977b3631167028862bE2a173976CA11", "predeploys"),
    ] {
        let (all, mut edge) = running();
        let all = with_group(&all, 3, &json!({"address": address, "balance": "1"}));
        let (_, plan) = edge.converge(&all, "trade", now());
        let stalled = status(&plan, "group-3").condition(ConditionType::Stalled).unwrap();
        assert_eq!(stalled.reason, Reason::InvalidSpec);
        assert!(stalled.message.contains(words), "{}", stalled.message);
        assert!(!edge.observed.groups.genesis.contains_key("group-3"));
    }
}

fn large() -> Value {
    json!({"address": format!("0x{}", "c0de".repeat(10)), "code": format!("0x{}", "00".repeat(98_000))})
}

/// Groups 4 to 6 fill the files of group 2's nodes.
fn with_full_nodes() -> (Manifests, MemoryEdge) {
    let (all, mut edge) = running_in_cluster();
    let three = (4..7).fold(all, |all, id| with_group(&all, id, &large()));
    edge.converge(&three, "trade", now());
    edge.report_healthy(&three);
    (three, edge)
}

#[test]
fn new_group_that_would_overfill_a_node_is_not_recorded() {
    let (three, mut edge) = with_full_nodes();
    let (_, plan) = edge.converge(&with_group(&three, 3, &large()), "trade", now());
    let stalled = status(&plan, "group-3").condition(ConditionType::Stalled).unwrap();
    assert!(
        stalled.message.contains("would exceed 600 KiB; list fewer accounts"),
        "{}",
        stalled.message
    );
    assert!(!edge.observed.groups.genesis.contains_key("group-3"));

    let small = json!({"address": large()["address"], "balance": "1"});
    edge.converge(&with_group(&three, 3, &small), "trade", now());
    assert!(edge.observed.groups.genesis.contains_key("group-3"));
}

#[test]
fn lost_record_is_written_again_before_a_new_group_takes_its_space() {
    let (three, mut edge) = with_full_nodes();
    edge.observed.groups.genesis.remove("group-4");
    edge.observed.records.statuses.clear();
    edge.converge(&with_group(&three, 3, &large()), "trade", now());
    assert!(edge.observed.groups.genesis.contains_key("group-4"));
    assert!(!edge.observed.groups.genesis.contains_key("group-3"));
}

#[test]
fn node_does_not_join_a_group_that_would_overfill_it() {
    let (three, mut edge) = with_full_nodes();
    let elsewhere = changed(&with_group(&three, 3, &large()), "trade", |it| {
        it.nodes.insert(node("spare"), it.nodes["node-0"].clone());
        it.groups.get_mut("group-3").unwrap().spec.genesis.sealers = vec!["spare".to_owned()];
    });
    edge.converge(&elsewhere, "trade", now());
    let joining = changed(&elsewhere, "trade", |it| {
        let agreed = json!({"members": [{"node": "node-4", "role": "Observer", "change": 1}]});
        it.groups.get_mut("group-3").unwrap().spec.agreed = serde_json::from_value(agreed).unwrap();
    });
    let (_, plan) = edge.converge(&joining, "trade", now());
    let process = plan.desired.processes.iter().find(|it| it.node == node("node-4"));
    let groups: Vec<_> = process.unwrap().groups.iter().map(|it| it.id.get()).collect();
    assert_eq!(groups, [2, 4, 5, 6]);
    let ready = status(&plan, "node-4").condition(ConditionType::Ready).unwrap();
    assert!(
        ready.message.contains("give the group to another node"),
        "{}",
        ready.message
    );
}
