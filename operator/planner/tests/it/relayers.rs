//! The relayers of links: their keys, their endpoints, and what keeps one from running.

use althing_planner::health::status::{ConditionType, ObjectStatus};
use althing_planner::plan::relayer::Access;
use althing_planner::plan::{Identity, KeyKind, NamespacePlan};
use serde_json::{Value, json};

use crate::support::{MemoryEdge, changed, now, sample};

/// The chain id of the sample's `group-2`, in which `agency-b` has a node and `agency-a` has none.
const PEER: u64 = 663_879_682;

fn converge(edge: &mut MemoryEdge, relayers: &Value) -> NamespacePlan {
    let all = changed(&sample(), "trade", |it| {
        let local = it.groups.get_mut("group-1").unwrap().spec.local.get_or_insert_default();
        local.relayers = serde_json::from_value(relayers.clone()).unwrap();
    });
    edge.converge(&all, "trade", now()).1
}

fn status(plan: &NamespacePlan) -> &ObjectStatus {
    plan.statuses.iter().find(|it| it.object.name() == "group-1").unwrap()
}

#[test]
fn relayers_use_their_agencys_nodes_and_keys_that_have_no_other_role() {
    let mut edge = MemoryEdge::default();
    let outside = json!({"chainId": 9, "agency": "agency-b", "endpointsSecretName": "peer"});
    let plan = converge(&mut edge, &json!([{"chainId": PEER, "agency": "agency-b"}, outside]));
    let relayers = &plan.desired.relayers["group-1"];
    for (access, group) in relayers[&PEER].sides.iter().zip(["/group/1", "/group/2"]) {
        let is_own = matches!(access, Access::Nodes(nodes) if nodes.len() == 1 && nodes[0].0.as_str() == "node-3" && nodes[0].1.ends_with(group));
        assert!(is_own, "{access:?}");
    }
    assert!(matches!(&relayers[&9].sides[1], Access::Secret(it) if it.name == "peer"));
    let keys = relayers[&9].keys().map(|(identity, _)| edge.keys[&identity].public());
    assert_eq!(keys.map(|it| it.kind()), [KeyKind::Secp256k1, KeyKind::Sm2Account]);
    assert_eq!(keys.map(|it| it.account().unwrap()), relayers[&9].accounts);
    assert_eq!(
        status(&plan).details.relayers[0].account,
        format!("{:#x}", relayers[&9].accounts[0])
    );
    assert!(!edge.keys.contains_key(&Identity::parse("relayer/agency-a").unwrap()));
}

#[test]
fn relayer_that_cannot_run_is_reported_and_affects_nothing_else() {
    let mut edge = MemoryEdge::default();
    let before = converge(&mut edge, &json!([]));
    for (chain_id, agency, words) in [
        (PEER, "agency-a", "agency-a has no node in Group group-2"),
        (PEER, "nobody", "an Agency whose keys are in this namespace"),
        (PEER - 1, "agency-b", "the chain id of the other group"),
        (9, "agency-b", "no ready Group here has the chain id 9 (group-1 has "),
    ] {
        let plan = converge(&mut edge, &json!([{"chainId": chain_id, "agency": agency}]));
        let ready = status(&plan).condition(ConditionType::Ready).unwrap();
        assert!(ready.message.contains(words), "{ready:?}");
        assert!(plan.desired.relayers["group-1"].is_empty());
        assert_eq!(plan.desired.processes, before.desired.processes);
    }
}
