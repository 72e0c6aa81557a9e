//! An API server whose admission changes every write.

use serde_json::{Value, json};

use super::{Case, Edit, merge_patch, server_side_apply};
use crate::child::ChildKind::StatefulSet;
use crate::diff::{Admitted, Deviation, Effect};

fn node_container(set: &mut Value) -> &mut Value {
    let mut all = set["spec"]["template"]["spec"]["containers"]
        .as_array_mut()
        .unwrap()
        .iter_mut();
    all.find(|it| it["name"] == "node").unwrap()
}

fn mirror(set: &mut Value) {
    let image = &mut node_container(set)["image"];
    *image = image.as_str().unwrap().replace("localhost/", "mirror.example/").into();
}

fn sidecar(set: &mut Value) {
    let all = set["spec"]["template"]["spec"]["containers"].as_array_mut().unwrap();
    if all.len() == 1 {
        all.insert(0, json!({"name": "proxy", "image": "proxy:1"}));
    }
}

/// Writes node-0's StatefulSet until it is at rest, as the driver does. Returns the number of writes, or none after three.
fn settle(case: &mut Case, admitted: &mut Admitted, policy: Edit) -> Option<usize> {
    (0..=3).find(|_| {
        let mut writes = case.writes();
        admitted.excuse(&mut writes, &case.children, &case.live);
        let Some(apply) = writes.apply.first() else { return true };
        let before = case.live[&(StatefulSet, "node-0".to_owned())].clone();
        let mut results = vec![];
        case.edit(StatefulSet, "node-0", |body| {
            if let Some(patch) = &apply.removal {
                merge_patch(body, patch);
                policy(body);
                results.push(Deviation::of(&apply.child, body));
            }
            server_side_apply(StatefulSet, "", body, &apply.child.body);
            policy(body);
            results.push(Deviation::of(&apply.child, body));
        });
        if let Effect::Admitted(deviation) = Effect::of(&apply.child, Some(&before), &results) {
            admitted.insert(&apply.child, deviation);
        }
        false
    })
}

fn text(case: &Case) -> String {
    case.live[&(StatefulSet, "node-0".to_owned())].body()["spec"].to_string()
}

#[test]
fn changes_of_admission_stay_and_edits_of_people_go() {
    let policies: [Edit; 3] = [mirror, sidecar, |set| {
        node_container(set)["imagePullPolicy"] = json!("Always")
    }];
    let edits: [Edit; 3] = [
        |set| node_container(set)["image"] = json!("mirror.example/evil:1"),
        |set| node_container(set)["command"] = json!(["evil"]),
        |set| {
            set["spec"]["template"]["spec"]["containers"]
                .as_array_mut()
                .unwrap()
                .push(json!({"name": "evil"}))
        },
    ];
    for policy in policies {
        let mut case = Case::new();
        let mut admitted = Admitted::default();
        case.edit(StatefulSet, "node-0", policy);
        assert_eq!(settle(&mut case, &mut admitted, policy), Some(1));
        assert_eq!(settle(&mut case, &mut admitted, policy), Some(0));
        for edit in edits {
            case.edit(StatefulSet, "node-0", edit);
            assert_eq!(settle(&mut case, &mut admitted, policy), Some(2));
            assert!(!text(&case).contains("evil"), "{}", text(&case));
        }
        let wanted = case.children.iter_mut().find(|it| it.at() == (StatefulSet, "node-0"));
        node_container(&mut wanted.unwrap().body)["image"] = json!("localhost/althing/node:next");
        assert!(settle(&mut case, &mut admitted, policy).is_some());
        assert!(text(&case).contains("node:next"));
    }
}

#[test]
fn admission_may_not_change_when_pods_are_replaced() {
    let policies: [Edit; 2] = [
        |set| set["spec"]["updateStrategy"]["type"] = json!("RollingUpdate"),
        |set| set["spec"]["replicas"] = json!(2),
    ];
    for policy in policies {
        let mut case = Case::new();
        case.edit(StatefulSet, "node-0", policy);
        assert_eq!(settle(&mut case, &mut Admitted::default(), policy), None);
    }
}
