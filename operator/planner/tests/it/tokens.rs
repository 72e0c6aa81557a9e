//! How an Agency's `spec.tokens` becomes a part of the file `access.json` of its nodes.

use althing_planner::health::status::ConditionType;
use althing_planner::plan::{ClusterIssuer, FileContent, NamespacePlan};
use althing_types::access::POLICY_FILE;
use serde_json::{Value, json};

use crate::support::{changed, now, running_in_cluster};

/// Plans a running consortium after these fields were added to the spec of `agency-a`.
fn plan_with(fields: &Value, cluster_issuer: Option<Result<ClusterIssuer, String>>) -> NamespacePlan {
    let (all, mut edge) = running_in_cluster();
    edge.observed.credentials.cluster_issuer = cluster_issuer;
    let edited = changed(&all, "trade", |namespace| {
        let spec = &mut namespace.agencies.get_mut("agency-a").unwrap().spec;
        let mut merged = json!(spec);
        merged
            .as_object_mut()
            .unwrap()
            .extend(fields.as_object().unwrap().clone());
        *spec = serde_json::from_value(merged).unwrap();
    });
    let plan = edge.plan(&edited, "trade", now());
    assert!(plan.disruptions.is_empty(), "{:?}", plan.disruptions);
    plan
}

fn policy(plan: &NamespacePlan) -> Value {
    let mut files = plan.desired.files.iter();
    let file = files.find(|it| it.at.node.as_str() == "node-0" && it.at.path.ends_with(POLICY_FILE));
    let FileContent::Text(text) = &file.unwrap().content else {
        panic!("the policy is a text")
    };
    serde_json::from_str::<Value>(text).unwrap()["tokens"].take()
}

fn complaint(plan: &NamespacePlan) -> &str {
    let mut statuses = plan.statuses.iter();
    let agency = statuses.find(|it| it.object.to_string() == "Agency/agency-a").unwrap();
    &agency.condition(ConditionType::Ready).unwrap().message
}

#[test]
fn no_mistake_in_the_manifest_delays_a_revocation() {
    let issuer =
        |url| json!({"url": url, "audience": "a", "grants": [{"claim": "sub", "value": "ann", "role": "Read"}]});
    let tokens =
        json!({"revoked": ["subject/thief"], "issuers": [issuer("http://a.example"), issuer("https://b.example")]});
    for (fields, field) in [
        (json!({"tokens": tokens}), r#"issuers[url="http://a.example"].url"#),
        (json!({"tokens": tokens, "certificate": "none"}), "spec.certificate"),
    ] {
        let plan = plan_with(&fields, None);
        let policy = policy(&plan);
        assert_eq!(policy["revoked"], json!(["subject/thief"]));
        assert_eq!(policy["issuers"][0]["url"], "https://b.example");
        assert!(complaint(&plan).contains(field), "{}", complaint(&plan));
    }
}

#[test]
fn misspelt_group_gives_no_rights_instead_of_all() {
    let account = json!({"namespace": "shop", "name": "indexer", "role": "Send", "groups": ["gruop-1"]});
    let cluster = ClusterIssuer {
        url: "https://kubernetes.default.svc".to_owned(),
        keys: "{}".to_owned(),
    };
    let plan = plan_with(&json!({"tokens": {"serviceAccounts": [account]}}), Some(Ok(cluster)));
    let issuer = &policy(&plan)["issuers"][0];
    assert_eq!(issuer["audience"], "althing.dev/trade/agency-a");
    let rights = json!({"role": "send", "groups": []});
    let grant = json!({"claim": "sub", "value": "system:serviceaccount:shop:indexer", "rights": rights});
    assert_eq!(issuer["grants"], json!([grant]));
    assert!(complaint(&plan).contains("gruop-1"), "{}", complaint(&plan));
}
