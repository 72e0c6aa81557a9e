//! Defines the ClusterRoles `althing-view`, `althing-edit` and `althing-governance` for users, and `althing-console` for
//! shared web consoles. They are installed with the CRDs, because a cluster may have many operators.

use serde_json::{Value, json};

use crate::{GROUP, Kind};

const READ: [&str; 3] = ["get", "list", "watch"];
const WRITE: [&str; 5] = ["create", "delete", "deletecollection", "patch", "update"];

pub(crate) fn roles() -> [Value; 4] {
    let all: Vec<_> = Kind::ALL.iter().collect();
    let edited: Vec<_> = Kind::ALL.iter().filter(|kind| kind.role() == "edit").collect();
    [
        aggregated("view", &all, &READ),
        aggregated("edit", &edited, &WRITE),
        // Writing a Group or a Bridge casts the agency's vote, so this role is not aggregated and must be bound
        // explicitly.
        role("governance", &all, &[READ.as_slice(), &WRITE].concat()),
        console(&all),
    ]
}

/// Returns the role that the operator binds to a shared web console. The operator has all of these rights itself, so it
/// needs no right to create roles or to escalate.
fn console(kinds: &[&Kind]) -> Value {
    let verbs = ["get", "list"];
    let mut role = role("console", kinds, &verbs);
    if let Some(Value::Array(rules)) = role.get_mut("rules") {
        rules.push(json!({"apiGroups": [""], "resources": ["configmaps", "pods"], "verbs": verbs}));
    }
    role
}

fn aggregated(name: &str, kinds: &[&Kind], verbs: &[&str]) -> Value {
    let mut role = role(name, kinds, verbs);
    if let Some(Value::Object(metadata)) = role.get_mut("metadata") {
        let label = format!("rbac.authorization.k8s.io/aggregate-to-{name}");
        metadata.insert("labels".to_owned(), json!({label: "true"}));
    }
    role
}

fn role(name: &str, kinds: &[&Kind], verbs: &[&str]) -> Value {
    let mut resources: Vec<_> = kinds.iter().map(|kind| kind.plural()).collect();
    resources.sort();
    json!({
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": "ClusterRole",
        "metadata": {"name": format!("althing-{name}")},
        "rules": [{"apiGroups": [GROUP], "resources": resources, "verbs": verbs}],
    })
}
