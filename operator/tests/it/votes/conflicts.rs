//! Local settings against the values that a group has voted.

use althing_operator::plan::NamespacePlan;
use althing_operator::status::{Condition, ConditionStatus, ConditionType};
use serde_json::json;

use super::{Fixture, group};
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
    let acts = fixture.plan().acts;
    fixture.block(&acts);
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
