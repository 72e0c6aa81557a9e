//! The pods and network policies of nodes that use the Consortium's backup target.

use serde_json::{Value, from_value, json};

use crate::child::ChildKind;
use crate::testing::Fixture;

/// Returns a namespace with narrowed egress that backs up to `target`. node-1 is exempt.
fn backed_up_to(target: &Value) -> Fixture {
    let mut fixture = Fixture::four_agencies();
    let spec = &mut fixture.manifests.consortiums.get_mut("trade").unwrap().spec;
    spec.backup =
        from_value(json!({"target": target, "recipients": ["age1a"], "serviceAccountName": "cloud"})).unwrap();
    spec.template = from_value(json!({"egress": {}})).unwrap();
    fixture.manifests.nodes.get_mut("node-1").unwrap().spec.backup = from_value(json!({"disabled": true})).unwrap();
    fixture.converge();
    fixture
}

#[test]
fn pod_gets_the_account_the_token_and_only_the_encryption_key() {
    let fixture = backed_up_to(&json!({"s3": {"bucket": "ledgers", "roleArn": "arn:aws:iam::1:role/a"}}));
    let pod = |name| fixture.child(ChildKind::StatefulSet, name).body["spec"]["template"]["spec"].clone();
    let inheriting = pod("node-0");
    assert_eq!(inheriting["serviceAccountName"], "cloud");
    let sources = inheriting["volumes"][0]["projected"]["sources"].as_array().unwrap();
    let token = json!({"audience": "sts.amazonaws.com", "expirationSeconds": 3600, "path": "consortium-backup/token"});
    assert!(sources.contains(&json!({"serviceAccountToken": token})), "{sources:?}");
    let key = sources.iter().find(|it| it["secret"]["name"] == "althing.backup");
    let items = json!([{"key": "encryption-key", "path": "consortium-backup/encryption-key"}]);
    assert_eq!(key.unwrap()["secret"]["items"], items);

    let exempt = pod("node-1");
    assert_eq!(exempt["serviceAccountName"], "node-1");
    assert!(!exempt["volumes"].to_string().contains("backup"), "{exempt}");
}

#[test]
fn narrowed_egress_reaches_every_server_that_the_target_needs() {
    let bucket = json!({"bucket": "ledgers"});
    let role = json!({"bucket": "ledgers", "roleArn": "a", "stsEndpoint": "https://sts.bank.example:8443"});
    let azure = json!({"account": "bank", "container": "ledgers", "endpoint": "http://192.0.2.7:10000/bank"});
    for (target, ports, asks_platform) in [
        (json!({"s3": role}), vec![443, 8443], false),
        (json!({"s3": role, "proxy": "http://192.0.2.8:3128"}), vec![3128], false),
        (
            json!({"azure": azure, "credentialsSecretName": "key"}),
            vec![10000],
            false,
        ),
        (json!({"gcs": bucket}), vec![443], true),
    ] {
        let policy = backed_up_to(&target).child(ChildKind::NetworkPolicy, "node-0").body;
        let rules = &policy["spec"]["egress"];
        let ports: Value = ports
            .iter()
            .map(|port| json!({"port": port, "protocol": "TCP"}))
            .collect();
        assert_eq!(rules[3]["ports"], ports, "{target}");
        assert_eq!(rules.to_string().contains("169.254.169.254"), asks_platform, "{target}");
    }
}
