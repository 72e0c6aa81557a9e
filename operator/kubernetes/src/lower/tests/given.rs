//! The Secret of a node that encrypts its disk.

use althing_crds::v1alpha1::NodeEncryption;
use althing_operator::plan::GivenSecret;
use serde_json::{Value, json};

use crate::child::ChildKind;
use crate::lower::is_given;
use crate::testing::Fixture;

fn encrypted_by(secret: &str) -> (Fixture, Value) {
    let mut fixture = Fixture::four_agencies();
    let secret_name = secret.to_owned();
    fixture.manifests.nodes.get_mut("node-0").unwrap().spec.encryption = Some(NodeEncryption { secret_name });
    fixture.converge();
    let set = fixture.child(ChildKind::StatefulSet, "node-0").body;
    (fixture, set)
}

#[test]
fn pod_gets_only_the_listed_keys_of_the_named_secret() {
    let (fixture, set) = encrypted_by("disk");
    let (_, other) = encrypted_by("other");
    let secret = GivenSecret::of_node(&fixture.manifests.nodes["node-0"].spec, true).remove(0);
    assert!(is_given(&set, &secret) && !is_given(&other, &secret));
    let sources = &set["spec"]["template"]["spec"]["volumes"][0]["projected"]["sources"];
    let items = ["key", "previous", "vault", "token", "ca.crt"];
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
