//! The shared web console.

use althing_planner::health::status::ConditionType;
use althing_planner::plan::ClusterIssuer;
use althing_planner::plan::console::{Config, NAME};
use althing_types::access::{AccessPolicy, POLICY_FILE};
use serde_json::{Value, json};

use crate::child::ChildKind;
use crate::diff::writes;
use crate::testing::{Fixture, applied};

pub(super) fn with_console(grants: Value, url: &str) -> Fixture {
    let console = json!({
        "url": url, "provider": {"url": "https://login.bank.example", "clientId": "$(HOME)"}, "grants": grants,
    });
    let mut fixture = Fixture::four_agencies();
    let consortium = fixture.manifests.consortiums.values_mut().next().unwrap();
    consortium.spec.console = Some(serde_json::from_value(console).unwrap());
    fixture.observed.credentials.cluster_issuer = Some(Ok(ClusterIssuer {
        url: "https://kubernetes.default.svc".to_owned(),
        keys: "{}".to_owned(),
    }));
    fixture.converge();
    fixture
}

pub(super) fn auditors_of(groups: &[&str]) -> Value {
    json!([{"claim": "groups", "value": "auditors", "groups": groups}])
}

/// Returns the message of the Consortium's condition `Stalled`, if that is true.
fn stall(fixture: &Fixture) -> Option<String> {
    let status = &fixture.plan.as_ref().unwrap().statuses[0];
    if !status.is(ConditionType::Stalled) {
        return None;
    }
    let stalled = status.conditions.iter().find(|it| it.kind == ConditionType::Stalled);
    stalled.map(|it| it.message.clone())
}

#[test]
fn console_gets_tokens_that_read_only_the_granted_groups_and_no_key() {
    let fixture = with_console(
        auditors_of(&["group-2", "gruop-1"]),
        "https://ledger.bank.example:8443/",
    );
    assert!(stall(&fixture).unwrap().contains("gruop-1"));
    let set = fixture.child(ChildKind::StatefulSet, NAME).body;
    let pod = &set["spec"]["template"]["spec"];
    let sources = pod["volumes"][0]["projected"]["sources"].as_array().unwrap();
    assert!(sources.len() == 4 && sources.iter().all(|it| it["serviceAccountToken"].is_object()));
    let text = pod["containers"][0]["env"][0]["value"].as_str().unwrap();
    assert!(!text.contains('$'), "{text}");
    assert_eq!(
        serde_json::from_str::<Config>(text).unwrap().provider.audience,
        "$(HOME)"
    );

    let files = fixture.child(ChildKind::ConfigMap, "node-0-config").body;
    let policy: AccessPolicy = serde_json::from_str(files["data"][POLICY_FILE].as_str().unwrap()).unwrap();
    let grant = json!({"claim": "sub", "value": "system:serviceaccount:trade:althing-console", "rights": {"role": "read", "groups": [2]}});
    assert_eq!(json!(policy.tokens.issuers[0].grants), json!([grant]));
}

#[test]
fn mistake_removes_the_console_and_nothing_else() {
    let before = with_console(auditors_of(&["group-1"]), "https://ledger.bank.example");
    let live = applied(&before.children());
    assert!(stall(&before).is_none() && writes(&before.children(), &live).is_empty());
    let after = with_console(auditors_of(&["group-1"]), "http://ledger.bank.example");
    assert!(stall(&after).unwrap().starts_with("spec.console.url"));
    let deleted = writes(&after.children(), &live).delete;
    assert!(
        deleted.len() == 5 && deleted.iter().all(|it| it.name == NAME),
        "{deleted:?}"
    );
}

#[test]
fn foreign_object_gets_no_role_and_keeps_no_old_grant_in_force() {
    let url = "https://ledger.bank.example";
    let mut live = applied(&with_console(auditors_of(&["group-1"]), url).children());
    let after = with_console(auditors_of(&["group-2"]), url);
    let mut foreign = after.child(ChildKind::Service, NAME);
    foreign.body["metadata"] = json!({"name": NAME});
    live.extend(applied(&[foreign]));
    live.retain(|(kind, _), _| *kind != ChildKind::RoleBinding);
    let written = writes(&after.children(), &live).apply;
    let written = written
        .iter()
        .filter(|it| it.child.is_of_console())
        .map(|it| it.child.kind);
    assert_eq!(Vec::from_iter(written), [ChildKind::StatefulSet]);
}
