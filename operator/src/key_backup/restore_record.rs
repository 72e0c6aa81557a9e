//! The format of the ConfigMap that records a namespace's last restore (ADR 0042).
//!
//! The declaration that the original is stopped is the record's own UID. A copy of the record has another UID, so neither that
//! declaration nor any later decision applies to it.

use althing_planner::name::GroupName;
use althing_planner::plan::Restore;
use serde_json::{Value, json};

use crate::names::label;

/// The name of the ConfigMap.
pub const NAME: &str = "althing.restore";

/// Reads the record from a ConfigMap in JSON. A damaged record counts as one without a declaration.
pub fn read(config_map: &Value) -> Restore {
    let entry = |name: &str| config_map["data"][name].as_str().unwrap_or_default();
    let declared_for = entry("originalStopped");
    if declared_for.is_empty() || config_map["metadata"]["uid"] != declared_for {
        return Restore::default();
    }
    let new_groups = entry("newGroups").split(',');
    Restore {
        id: entry("id").chars().take(16).collect(),
        is_declared: true,
        is_complete: entry("complete") == "true",
        new_groups: new_groups.filter_map(|name| GroupName::new(name).ok()).collect(),
    }
}

/// Returns the entries that record `restore` in the ConfigMap with this `uid`.
pub fn data(restore: &Restore, uid: &str) -> Value {
    let new_groups: Vec<_> = restore.new_groups.iter().map(GroupName::as_str).collect();
    json!({
        "id": restore.id,
        "originalStopped": if restore.is_declared { uid } else { "" },
        "complete": restore.is_complete.to_string(),
        "newGroups": new_groups.join(","),
    })
}

/// Returns a new ConfigMap, which marks its namespace as a copy. It has no owner, so it is never part of a backup.
pub fn undeclared() -> Value {
    let metadata = json!({"name": NAME, "labels": {label::MANAGED_BY: label::ALTHING, label::KEEP: "true"}});
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decisions_apply_only_to_the_record_in_which_they_were_made() {
        let restore = Restore {
            id: "1".to_owned(),
            is_declared: true,
            is_complete: true,
            new_groups: ["a", "b"].map(|name| GroupName::new(name).unwrap()).into(),
        };
        let with_uid = |uid| json!({"metadata": {"uid": uid}, "data": data(&restore, "original")});
        assert_eq!(read(&with_uid("original")), restore);
        assert_eq!(read(&with_uid("copy")), Restore::default());
        assert!(!read(&undeclared()).is_declared);
    }
}
