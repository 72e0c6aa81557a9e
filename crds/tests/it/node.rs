use althing_crds::examples;
use serde_json::json;

use crate::{refused, with};

#[test]
fn the_examples_are_accepted_and_may_be_applied_again() {
    for example in [examples::node(), examples::external_node()] {
        example.validate_cel().unwrap();
        example.validate_cel_update(&example).unwrap();
    }
}

#[test]
fn a_name_longer_than_its_children_allow_is_refused() {
    with(&examples::node(), &[("/metadata/name", json!("n".repeat(40)))])
        .validate_cel()
        .unwrap();
    refused(
        with(&examples::node(), &[("/metadata/name", json!("n".repeat(41)))]).validate_cel(),
        "metadata.name",
    );
}

#[test]
fn own_backup_target_needs_its_own_key() {
    let checked = |backup| with(&examples::node(), &[("/spec/backup", backup)]).validate_cel();
    let target = json!({"folder": "/backups"});
    checked(json!({"disabled": true})).unwrap();
    checked(json!({"target": target, "encryptionKeySecretName": "key"})).unwrap();
    refused(checked(json!({"target": target})), "set both");
    refused(checked(json!({"encryptionKeySecretName": "key"})), "set both");
}

#[test]
fn the_agency_is_immutable() {
    let changed = with(&examples::node(), &[("/spec/agency", json!("agency-b"))]);
    refused(
        changed.validate_cel_update(&examples::node()),
        "spec.agency is immutable",
    );
}

#[test]
fn an_own_node_never_becomes_somebody_elses_nor_back() {
    let own = with(&examples::external_node(), &[("/spec/external", json!(null))]);
    refused(
        examples::external_node().validate_cel_update(&own),
        "cannot change between local and external",
    );
    refused(
        own.validate_cel_update(&examples::external_node()),
        "cannot change between local and external",
    );
}

#[test]
fn an_external_node_id_is_written_once_and_can_be_corrected() {
    let field = "/spec/external/nodeId";
    let written = examples::external_node();
    let id = written.spec.external.as_ref().unwrap().node_id.clone();
    let accepted = with(&written, &[("/status/nodeId", json!(id))]);
    let without = with(&accepted, &[(field, json!(null))]);
    accepted.validate_cel_update(&without).unwrap();
    refused(without.validate_cel_update(&accepted), "written once");
    let other = with(&accepted, &[(field, json!("a".repeat(128)))]);
    refused(other.validate_cel_update(&accepted), "written once");
    // A value that was never accepted was a mistake.
    other.validate_cel_update(&written).unwrap();
    accepted.validate_cel_update(&other).unwrap();
}

#[test]
fn public_facts_exclude_an_own_nodes_fields() {
    let fields = [
        ("/spec/image", json!("althing-node:1")),
        ("/spec/resources", json!({})),
        ("/spec/storage", json!({})),
        ("/spec/p2p", json!({})),
        ("/spec/rpc", json!({})),
        ("/spec/channel", json!({})),
        ("/spec/metrics", json!({})),
        ("/spec/settings", json!({"rpc.max_connections": "4096"})),
        ("/spec/deletionPolicy", json!("Retain")),
        ("/spec/allowEviction", json!(true)),
    ];
    for (field, value) in fields {
        with(&examples::node(), &[(field, value.clone())])
            .validate_cel()
            .unwrap();
        refused(
            with(&examples::external_node(), &[(field, value)]).validate_cel(),
            "spec.external excludes",
        );
    }
}

#[test]
fn a_storage_class_can_be_taken_back() {
    let class = with(&examples::node(), &[("/spec/storage/storageClassName", json!("fast"))]);
    class.validate_cel_update(&examples::node()).unwrap();
    examples::node().validate_cel_update(&class).unwrap();
}

#[test]
fn a_port_is_used_once() {
    let twice = [
        ("/spec/rpc/port", 9545),
        ("/spec/metrics/port", 30300),
        ("/spec/channel/port", 8545),
    ];
    for (field, port) in twice {
        refused(
            with(&examples::node(), &[(field, json!(port))]).validate_cel(),
            "must differ",
        );
    }
    let swapped = [("/spec/rpc/port", json!(9545)), ("/spec/metrics/port", json!(8545))];
    with(&examples::node(), &swapped).validate_cel().unwrap();
}

#[test]
fn volume_limit_is_at_least_the_first_size() {
    let checked = |storage| with(&examples::node(), &[("/spec/storage", storage)]).validate_cel();
    checked(json!({"size": "1Gi", "maxSize": "1024Mi"})).unwrap();
    checked(json!({"maxSize": "1T"})).unwrap();
    refused(checked(json!({"size": "1Gi", "maxSize": "1G"})), "must be at least");
    refused(checked(json!({"maxSize": "9Gi"})), "10Gi unless given");
    refused(checked(json!({"size": "huge", "maxSize": "9Gi"})), "as in 20Gi");
}

#[test]
fn schedule_takes_only_durations() {
    for field in ["every", "fullEvery", "verifyEvery"] {
        let checked = |text| with(&examples::node(), &[("/spec/backup/schedule", json!({field: text}))]).validate_cel();
        checked("1h30m").unwrap();
        refused(checked("banana"), "must be a duration");
    }
}

#[test]
fn node_with_an_external_database_has_no_retention() {
    let pruning = with(
        &examples::node(),
        &[("/spec/settings", json!({"retention.days": "90"}))],
    );
    pruning.validate_cel().unwrap();
    let stored = with(&pruning, &[("/spec/storage/connection/secretName", json!("database"))]);
    refused(stored.validate_cel(), "keeps all blocks");
}
