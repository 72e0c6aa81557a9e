//! The Secret of a node that encrypts its disk.

use althing_planner::plan::UserSecret;
use serde_json::{Value, json};

use crate::child::ChildKind;
use crate::lower::mounts_secret;
use crate::testing::Fixture;

fn encrypted_by(encryption: Value) -> (Fixture, Value) {
    let mut fixture = Fixture::four_agencies();
    fixture.manifests.nodes.get_mut("node-0").unwrap().spec.encryption = serde_json::from_value(encryption).unwrap();
    fixture.converge();
    let set = fixture.child(ChildKind::StatefulSet, "node-0").body;
    (fixture, set)
}

#[test]
fn token_for_vault_never_has_the_audience_of_the_api_server() {
    let vault = |address: &str| json!({"address": address, "key": "disk", "auth": {"kubernetes": {"role": "node"}}});
    let previous = json!({"vault": vault("https://old")});
    let (_, set) = encrypted_by(json!({"vault": vault("https://kubernetes.default.svc"), "previous": previous}));
    let sources = &set["spec"]["template"]["spec"]["volumes"][0]["projected"]["sources"];
    let tokens = sources
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|it| it.get("serviceAccountToken"));
    let tokens: Vec<_> = tokens.map(|it| json!([it["path"], it["audience"]])).collect();
    let expected = [
        json!(["encryption/jwt", "vault:https://kubernetes.default.svc"]),
        json!(["previous-encryption/jwt", "vault:https://old"]),
    ];
    assert_eq!(tokens, expected);
}

#[test]
fn pod_gets_only_the_listed_keys_of_the_named_secret() {
    let (fixture, set) = encrypted_by(json!({"secretName": "disk"}));
    let (_, other) = encrypted_by(json!({"secretName": "other"}));
    let secret = UserSecret::of_node(&fixture.manifests.nodes["node-0"].spec, true).remove(0);
    assert!(mounts_secret(&set, &secret) && !mounts_secret(&other, &secret));
    let sources = &set["spec"]["template"]["spec"]["volumes"][0]["projected"]["sources"];
    let items = ["key", "previous"];
    let items = items.map(|key| json!({"key": key, "path": format!("encryption/{key}")}));
    let expected = json!({"secret": {"name": "disk", "optional": true, "items": items}});
    assert_eq!(sources.as_array().unwrap().last(), Some(&expected));
    let files = fixture.child(ChildKind::ConfigMap, "node-0-config").body;
    assert!(
        files["data"]["config.ini"]
            .as_str()
            .unwrap()
            .contains("[storage_security]")
    );
    let annotations = |set: &Value| set["spec"]["template"]["metadata"]["annotations"].clone();
    assert_ne!(
        annotations(&set),
        annotations(&other),
        "another Secret needs another pod"
    );
}
