//! Local settings against the values that a group has voted.

use althing_governance::Governance;
use althing_planner::genesis::GenesisDocument;
use althing_planner::health::status::{Condition, ConditionStatus, ConditionType};
use althing_planner::plan::NamespacePlan;
use althing_types::{NodeId, SealerSet};
use serde_json::json;

use super::{Fixture, group, member};
use crate::support::changed;

fn set_expiration(fixture: &mut Fixture, seconds: &str) {
    fixture.all = changed(&fixture.all, "trade", |namespace| {
        let local = json!({"settings": {"tx_pool.txs_expiration_time": seconds}});
        namespace.groups.get_mut(&group()).unwrap().spec.local = Some(serde_json::from_value(local).unwrap());
    });
}

fn condition(plan: &NamespacePlan, object: &str, kind: ConditionType) -> Condition {
    let status = plan.statuses.iter().find(|it| it.object.to_string() == object);
    status.unwrap().condition(kind).unwrap().clone()
}

#[test]
fn vote_gives_a_note_and_only_a_conflicting_edit_is_refused() {
    let mut fixture = Fixture::new();
    set_expiration(&mut fixture, "20");
    fixture.declare(json!({"systemConfig": [{"key": "consensus_timeout", "value": "30", "change": 1}]}));
    let transactions = fixture.plan().transactions;
    fixture.block(&transactions);
    let plan = fixture.plan();
    let ready = condition(&plan, "Node/node-0", ConditionType::Ready);
    assert_eq!(ready.status, ConditionStatus::True);
    let words = "since a vote in Group group-1, tx_pool.txs_expiration_time is 20 s";
    assert!(ready.message.contains(words), "{}", ready.message);

    set_expiration(&mut fixture, "25");
    let stalled = condition(&fixture.plan(), "Group/group-1", ConditionType::Stalled);
    assert!(
        stalled
            .message
            .contains("is 25 s and the group's consensus timeout 30000 ms"),
        "{stalled:?}"
    );

    set_expiration(&mut fixture, "31");
    let ready = condition(&fixture.plan(), "Node/node-0", ConditionType::Ready);
    assert!(!ready.message.contains("since a vote"), "{}", ready.message);
}

fn set_peer_limit(fixture: &mut Fixture, node: &str, limit: &str) {
    fixture.all = changed(&fixture.all, "trade", |namespace| {
        let settings = &mut namespace.nodes.get_mut(node).unwrap().spec.settings;
        settings.insert("p2p.max_nodes_limit".to_owned(), limit.to_owned());
    });
}

#[track_caller]
fn assert_says(plan: &NamespacePlan, object: &str, kind: ConditionType, words: &str) {
    let found = condition(plan, object, kind);
    assert!(
        found.status == ConditionStatus::True && found.message.contains(words),
        "{found:?}"
    );
}

#[test]
fn peer_slots_are_counted_over_all_groups_of_a_sealer() {
    let mut fixture = Fixture::new();
    set_peer_limit(&mut fixture, "node-3", "3");
    let plan = fixture.plan();
    let words = "as a sealer of group-1, group-2 the node must reach 4 other sealers";
    assert_says(&plan, "Node/node-3", ConditionType::Stalled, words);
    assert!(plan.disruptions.is_empty());

    set_peer_limit(&mut fixture, "node-3", "4");
    let stalled = condition(&fixture.plan(), "Node/node-3", ConditionType::Stalled);
    assert_eq!(stalled.status, ConditionStatus::False);
}

#[test]
fn request_gets_no_vote_while_its_sealer_lacks_peer_slots() {
    let mut fixture = Fixture::new();
    set_peer_limit(&mut fixture, "node-4", "1");
    fixture.plan();
    fixture.declare(member("node-4", "Sealer", 1));
    let plan = fixture.plan();
    let words = "Node node-4: p2p.max_nodes_limit is 1";
    assert_says(&plan, "Group/group-1", ConditionType::Stalled, words);
    assert!(plan.transactions.is_empty());

    set_peer_limit(&mut fixture, "node-4", "4");
    assert!(!fixture.plan().transactions.is_empty());
}

#[test]
fn sealer_from_elsewhere_gives_a_note_on_peer_slots_and_no_hold() {
    let mut fixture = Fixture::new();
    set_peer_limit(&mut fixture, "node-3", "4");
    fixture.plan();
    let mut genesis = GenesisDocument::recorded(&fixture.edge.observed.groups.genesis[&group()]).unwrap();
    let sealers = [genesis.genesis.sealers.as_slice(), &[NodeId::new([9; 64])]].concat();
    genesis.genesis.sealers = SealerSet::new(sealers);
    fixture.chain = Governance::new(&genesis.genesis, genesis.hash);
    fixture.publish_reports();
    let plan = fixture.plan();
    assert_says(&plan, "Node/node-3", ConditionType::Ready, "must reach 5 other sealers");
    assert!(plan.statuses.iter().all(|it| !it.is(ConditionType::Stalled)));
}

#[test]
fn refusal_says_when_its_value_is_that_of_the_genesis() {
    let mut fixture = Fixture::new();
    set_expiration(&mut fixture, "3");
    assert_says(
        &fixture.plan(),
        "Group/group-1",
        ConditionType::Stalled,
        "of the genesis count",
    );
    set_peer_limit(&mut fixture, "node-0", "2");
    assert_says(
        &fixture.plan(),
        "Node/node-0",
        ConditionType::Stalled,
        "of the genesis count",
    );
}
