//! Writes that are refused (immutable fields, foreign objects), and the limits of pruning.

use serde_json::json;

use super::{Case, Edit};
use crate::child::ChildKind;
use crate::diff::{LiveChild, Writes};
use crate::testing::merge;

use ChildKind::{ConfigMap, PersistentVolumeClaim, Secret, Service, StatefulSet};

#[test]
fn immutable_field_is_reported_and_not_written() {
    let cases: [(ChildKind, &str, &str, Edit); 10] = [
        (StatefulSet, "node-0", "spec.serviceName", |body| {
            body["spec"]["serviceName"] = json!("x")
        }),
        (StatefulSet, "node-0", "spec.podManagementPolicy", |body| {
            body["spec"]["podManagementPolicy"] = json!("OrderedReady");
        }),
        (StatefulSet, "node-0", "spec.selector", |body| {
            body["spec"]["selector"]["matchLabels"]["x"] = json!("y")
        }),
        (Service, "node-0-p2p", "spec.clusterIP", |body| {
            body["spec"]["clusterIP"] = json!("10.0.0.9")
        }),
        (Service, "node-0", "spec.clusterIP", |body| {
            body["spec"]["clusterIP"] = json!("None")
        }),
        (
            PersistentVolumeClaim,
            "node-0-data",
            "spec.resources.requests.storage",
            |body| {
                body["spec"]["resources"]["requests"]["storage"] = json!("11Gi");
            },
        ),
        (PersistentVolumeClaim, "node-0-data", "spec.accessModes", |body| {
            body["spec"]["accessModes"] = json!(["ReadWriteMany"]);
        }),
        (ConfigMap, "group-1-genesis", "data", |body| {
            body["data"]["genesis.json"] = json!("{}")
        }),
        (ConfigMap, "node-0-config", "immutable", |body| {
            body["immutable"] = json!(true)
        }),
        (Secret, "node-0-certificate", "type", |body| {
            body["type"] = json!("kubernetes.io/tls")
        }),
    ];
    for (kind, name, field, edit) in cases {
        let mut case = Case::new();
        case.edit(kind, name, edit);
        let writes = case.writes();
        let [conflict] = writes.conflicts.as_slice() else {
            panic!("{kind} {name} {field}: {writes:#?}");
        };
        assert_eq!(conflict.field, field);
        assert!(writes.apply.is_empty(), "{kind} {name}: {writes:?}");
        let text = conflict.to_string();
        assert!(text.starts_with(&format!("{kind} {name}: {field} differs")), "{text}");
    }
}

#[test]
fn foreign_object_is_not_overwritten_and_blocks_its_pod() {
    let strangers: [(&str, Edit); 5] = [
        ("not labelled", |body| {
            body["metadata"]
                .as_object_mut()
                .unwrap()
                .retain(|key, _| key != "ownerReferences" && key != "labels");
        }),
        ("labelled as Node/other's", |body| {
            drop(body["metadata"].as_object_mut().unwrap().remove("ownerReferences"));
            body["metadata"]["labels"]["althing.dev/owner"] = json!("other");
        }),
        ("controlled by Deployment/x", |body| {
            body["metadata"]["ownerReferences"] =
                json!([{"kind": "Deployment", "name": "x", "uid": "x", "controller": true}]);
        }),
        ("controlled by Node/other", |body| {
            body["metadata"]["ownerReferences"][0]["name"] = json!("other");
            body["metadata"]["ownerReferences"][0]["uid"] = json!("uid-of-nodes-other");
        }),
        ("from an earlier Node/node-0", |body| {
            body["metadata"]["ownerReferences"][0]["uid"] = json!("earlier")
        }),
    ];
    for (who, edit) in strangers {
        let mut case = Case::new();
        case.edit(Secret, "node-0-certificate", edit);
        case.live.remove(&(StatefulSet, "node-0".to_owned()));
        let writes = case.writes();
        let [taken] = writes.taken.as_slice() else {
            panic!("{who}: {writes:#?}");
        };
        assert!(taken.by.contains(who), "{who}: {}", taken.by);
        assert!(writes.apply.is_empty() && writes.delete.is_empty(), "{who}: {writes:?}");
    }
}

#[test]
fn foreign_owner_is_truncated_when_its_name_is_long() {
    let mut case = Case::new();
    case.edit(Secret, "node-0-certificate", |body| {
        let text = "é".repeat(100_000);
        body["metadata"]["ownerReferences"] = json!([{"kind": text, "name": text, "uid": "x", "controller": true}]);
    });
    assert!(case.writes().taken[0].by.len() < 1000);
}

#[test]
fn two_owners_that_want_one_name_get_nothing_overwritten() {
    let mut case = Case::new();
    let mut second = case.child(Secret, "agency-a-ca").clone();
    second.owner = case.child(Service, "node-0").owner.clone();
    case.children.push(second);
    let writes = case.writes();
    assert!(writes.apply.is_empty());
    assert_eq!(writes.taken.len(), 1);
    assert_eq!(writes.taken[0].by, "wanted by Agency/agency-a as well");
}

#[test]
fn a_child_that_is_being_deleted_is_waited_for() {
    let mut case = Case::new();
    case.edit(PersistentVolumeClaim, "node-0-data", |body| {
        body["metadata"]["deletionTimestamp"] = json!("2026-06-01T12:00:00Z");
        body["metadata"]["labels"] = json!({});
    });
    let writes = case.writes();
    let owner = althing_planner::health::status::ObjectRef::new("Node", "node-0").unwrap();
    assert_eq!(
        writes.terminating,
        [(PersistentVolumeClaim, "node-0-data".to_owned(), owner)]
    );
    assert!(writes.apply.is_empty() && writes.taken.is_empty());
}

#[test]
fn unwanted_child_is_pruned_as_observed() {
    let mut case = Case::new();
    let mut body = case.live[&(Service, "node-0".to_owned())].body().clone();
    merge(
        &mut body,
        json!({"metadata": {"name": "node-0-external", "uid": "u", "resourceVersion": "9"}}),
    );
    case.live.insert(
        (Service, "node-0-external".to_owned()),
        LiveChild::new(Service, "node-0-external", body),
    );
    let writes = case.writes();
    let [delete] = writes.delete.as_slice() else {
        panic!("{writes:#?}");
    };
    assert_eq!(
        (
            delete.name.as_str(),
            delete.uid.as_str(),
            delete.resource_version.as_str()
        ),
        ("node-0-external", "u", "9")
    );
    case.execute(&writes);
    assert_eq!(case.writes(), Writes::default());
}

#[test]
fn rule_2_pruning_spares_keys_data_records_pods_and_held_owners() {
    let mut case = Case::new();
    for (kind, from) in [
        (Secret, "node-0-certificate"),
        (PersistentVolumeClaim, "node-0-data"),
        (ConfigMap, "group-1-genesis"),
        (StatefulSet, "node-0"),
    ] {
        let body = case.live[&(kind, from.to_owned())].body().clone();
        case.live
            .insert((kind, "unwanted".to_owned()), LiveChild::new(kind, "unwanted", body));
    }
    assert_eq!(case.writes(), Writes::default());
    let held = case.child(Service, "node-0").owner.clone();
    case.children.retain(|child| child.owner != held);
    assert_eq!(
        case.writes(),
        Writes::default(),
        "a node without a process keeps what it has"
    );
    case.children.clear();
    assert_eq!(case.writes(), Writes::default());
}

#[test]
fn held_node_keeps_its_children_when_its_budget_closes() {
    let mut case = Case::new();
    let held = case.child(Service, "node-0").owner.clone();
    case.children
        .retain(|child| child.owner != held || child.kind == ChildKind::PodDisruptionBudget);
    assert_eq!(case.writes(), Writes::default());
}

#[test]
fn volume_may_be_larger_than_its_claim_requests() {
    let mut case = Case::new();
    case.edit(PersistentVolumeClaim, "node-0-data", |body| {
        body["status"] = json!({"phase": "Bound", "capacity": {"storage": "16Gi"}});
    });
    assert_eq!(case.writes(), Writes::default());
}

#[test]
fn restored_claim_is_adopted_when_labelled_as_advised() {
    let mut case = Case::new();
    case.edit(PersistentVolumeClaim, "node-0-data", |body| {
        body["metadata"]["labels"] = json!({});
        body["metadata"]["ownerReferences"] = json!([]);
    });
    let refusal = case.writes().taken[0].to_string();
    assert!(!refusal.contains("remove"), "{refusal}");
    let (_, labels) = refusal.split_once("kubectl -n trade label pvc node-0-data ").unwrap();
    case.edit(PersistentVolumeClaim, "node-0-data", |body| {
        for (key, value) in labels.split(' ').filter_map(|label| label.split_once('=')) {
            body["metadata"]["labels"][key] = json!(value);
        }
    });
    assert!(case.writes().taken.is_empty());
}

#[test]
fn an_object_that_only_looks_like_ours_is_not_pruned() {
    let mut case = Case::new();
    for (name, edit) in [
        ("no-label", (|body| body["metadata"]["labels"] = json!({})) as Edit),
        ("no-owner", |body| body["metadata"]["ownerReferences"] = json!([])),
        ("other-owner", |body| {
            body["metadata"]["ownerReferences"][0]["uid"] = json!("other")
        }),
    ] {
        let mut body = case.live[&(Service, "node-0".to_owned())].body().clone();
        edit(&mut body);
        case.live
            .insert((Service, name.to_owned()), LiveChild::new(Service, name, body));
    }
    assert_eq!(case.writes(), Writes::default());
}

#[test]
fn rule_3_what_is_said_of_a_secret_names_fields_and_no_values() {
    let mut case = Case::new();
    case.edit(Secret, "node-0-certificate", |body| {
        body["data"]["node.crt"] = json!("c2VjcmV0")
    });
    let writes = case.writes();
    assert_eq!(writes.apply[0].differs, ["data.node.crt"]);
    assert!(writes.apply[0].removal.is_none());
}

#[test]
fn a_newcomer_takes_no_name_from_its_owner() {
    let mut case = Case::new();
    let mut newcomer = case.child(Service, "node-3").clone();
    // Before node-3 in every order, and unable to write over its Service all the same.
    newcomer.owner = case.child(Service, "node-0").owner.clone();
    case.children.push(newcomer);
    let writes = case.writes();
    let [taken] = writes.taken.as_slice() else {
        panic!("{writes:#?}");
    };
    assert_eq!(taken.owner.object.to_string(), "Node/node-0");
    assert_eq!(taken.by, "wanted by Node/node-3 as well");
    assert!(writes.apply.is_empty());
}

#[test]
fn pending_claim_is_kept_when_it_names_the_source_of_its_data() {
    for field in ["dataSource", "dataSourceRef", "selector"] {
        let mut case = Case::new();
        case.edit(PersistentVolumeClaim, "node-0-data", |body| {
            body["status"] = json!({"phase": "Pending"});
            body["spec"].as_object_mut().unwrap().remove("volumeName");
            body["spec"]["resources"]["requests"]["storage"] = json!("77Gi");
            body["spec"][field] = json!({"name": "last-night"});
        });
        assert_eq!(case.writes().delete, [], "{field}");
    }
}

#[test]
fn a_claim_is_made_again_only_while_it_has_no_volume() {
    let wrong = |case: &mut Case, is_bound: bool| {
        case.edit(PersistentVolumeClaim, "node-0-data", |body| {
            body["spec"]["storageClassName"] = json!("standrad");
            body["metadata"]["annotations"]["althing.dev/storage-class"] = json!("standrad");
            if !is_bound {
                body["status"] = json!({"phase": "Pending"});
                body["spec"].as_object_mut().unwrap().remove("volumeName");
            }
        });
    };
    let mut case = Case::new();
    wrong(&mut case, true);
    assert!(case.writes().delete.is_empty());
    wrong(&mut case, false);
    let writes = case.writes();
    let [delete] = writes.delete.as_slice() else {
        panic!("{writes:#?}");
    };
    assert_eq!(
        (delete.kind, delete.name.as_str()),
        (PersistentVolumeClaim, "node-0-data")
    );
    assert!(writes.apply.is_empty() && writes.conflicts.is_empty());
    case.execute(&writes);
    let made_again = case.writes();
    case.execute(&made_again);
    assert_eq!(case.writes(), Writes::default());
}

#[test]
fn a_size_that_never_came_true_can_be_lowered() {
    let mut case = Case::new();
    case.edit(PersistentVolumeClaim, "node-0-data", |body| {
        body["spec"]["resources"]["requests"]["storage"] = json!("20Ti");
        body["status"]["capacity"]["storage"] = json!("5Gi");
    });
    let writes = case.writes();
    assert!(writes.conflicts.is_empty(), "{:#?}", writes.conflicts);
    assert_eq!(writes.apply.len(), 1, "{writes:#?}");
}
