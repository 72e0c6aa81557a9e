//! Small manifests do not multiply into a large plan (ADR 0121).

use althing_planner::name::GroupName;
use althing_planner::plan::NamespacePlan;
use serde_json::json;

use crate::support::{changed, node, now, running_in_cluster};

fn messages(plan: &NamespacePlan) -> impl Iterator<Item = &String> {
    let conditions = plan.statuses.iter().flat_map(|status| &status.conditions);
    conditions.map(|condition| &condition.message)
}

#[test]
fn nodes_are_stalled_when_their_files_exceed_the_limit() {
    let (all, mut edge) = running_in_cluster();
    let names: Vec<_> = (0..80).map(|number| format!("many-{number}")).collect();
    let all = changed(&all, "trade", |it| {
        let model = it.nodes["node-0"].clone();
        it.nodes.extend(names.iter().map(|name| (node(name), model.clone())));
    });
    let running = edge.observed.nodes.processes.clone();
    edge.converge(&all, "trade", now());
    let all = changed(&all, "trade", |it| {
        for id in 10..70 {
            let mut group = it.groups["group-1"].clone();
            (group.spec.group_id, group.spec.genesis.sealers) = (id, names.clone());
            it.groups.insert(GroupName::new(format!("group-{id}")).unwrap(), group);
        }
    });
    edge.converge(&all, "trade", now());
    edge.observed.nodes.processes = running;
    let plan = edge.plan(&all, "trade", now());
    assert!((30..60).contains(&plan.desired.processes.len()));
    assert!(messages(&plan).any(|text| text.contains("exceed 32 MiB")));
    assert!(plan.desired.processes.iter().any(|it| it.node == node("node-0")));
}

#[test]
fn messages_are_abridged_when_they_quote_a_large_field() {
    let (all, mut edge) = running_in_cluster();
    let all = changed(&all, "trade", |it| {
        let mut group = it.groups["group-1"].clone();
        group.spec.group_id = 10;
        group.spec.local = serde_json::from_value(json!({"settings": {"é".repeat(100_000): "1"}})).unwrap();
        it.groups.insert(GroupName::new("long").unwrap(), group);
    });
    let plan = edge.plan(&all, "trade", now());
    assert!(messages(&plan).filter(|text| text.contains("é … é")).count() > 1);
    assert!(messages(&plan).all(|text| text.len() <= 2048));
}

#[test]
fn status_counts_revocations_when_many_are_waiting() {
    let (all, mut edge) = running_in_cluster();
    let hashes: Vec<_> = (0..256).map(|hash| format!("{hash:064x}")).collect();
    let all = changed(&all, "trade", |it| {
        it.nodes.remove("node-0");
        let list = serde_json::from_value(json!({"sequence": 1, "keyHashes": hashes}));
        it.consortiums.get_mut("trade").unwrap().spec.revocations = Some(list.unwrap());
    });
    let plan = edge.plan(&all, "trade", now());
    assert!(messages(&plan).any(|text| text.contains("and 248 more")));
}
