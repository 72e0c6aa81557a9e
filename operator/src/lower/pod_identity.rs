//! Adds to a pod's spec what [`althing_types::pod_identity`] needs to keep a copy of the pod from starting.

use std::collections::BTreeMap;

use althing_types::pod_identity::{TOKEN_AUDIENCE, TOKEN_FILE, TOKEN_FOLDER, UID_VARIABLE};
use serde_json::{Value, json};

use super::user_secrets::token_projection;
use crate::child::{Child, ChildKind};

const VOLUME: &str = "pod-identity";
const POD_OF_SET: &str = "/spec/template/spec";

/// Binds the `spec` of a pod with one container to the ServiceAccount with this `uid`.
pub(crate) fn bind(spec: &mut Value, uid: &str) {
    let sources = [token_projection(TOKEN_AUDIENCE, TOKEN_FILE)];
    append(
        &mut spec["volumes"],
        json!({"name": VOLUME, "projected": {"defaultMode": 0o444, "sources": sources}}),
    );
    if let Some(container) = spec.pointer_mut("/containers/0") {
        append(&mut container["env"], json!({"name": UID_VARIABLE, "value": uid}));
        append(
            &mut container["volumeMounts"],
            json!({"name": VOLUME, "mountPath": TOKEN_FOLDER, "readOnly": true}),
        );
    }
}

fn append(list: &mut Value, item: Value) {
    match list {
        Value::Array(items) => items.push(item),
        absent => *absent = json!([item]),
    }
}

/// Binds the pod template of `child`, if it is a StatefulSet. `accounts` has the UID of each ServiceAccount by name.
pub(super) fn bind_template(child: &mut Child, accounts: &BTreeMap<String, String>) {
    if let Some(spec) = child.body.pointer_mut(POD_OF_SET)
        && let Some(uid) = spec["serviceAccountName"].as_str().and_then(|name| accounts.get(name))
    {
        bind(spec, uid);
    }
}

/// Returns the name and the UID of the ServiceAccount to which the pod template of a StatefulSet is bound.
pub(crate) fn bound_account(set: &Value) -> Option<(&str, &str)> {
    let spec = set.pointer(POD_OF_SET)?;
    let containers = spec["containers"].as_array()?.iter();
    let mut variables = containers.filter_map(|it| it["env"].as_array()).flatten();
    let variable = variables.find(|it| it["name"] == UID_VARIABLE)?;
    Some((spec["serviceAccountName"].as_str()?, variable["value"].as_str()?))
}

/// Returns whether `child` is a StatefulSet that must not be written yet, because the UID of its ServiceAccount is unknown.
pub(crate) fn awaits_account(child: &Child) -> bool {
    child.kind == ChildKind::StatefulSet && bound_account(&child.body).is_none()
}
