//! The fields of all kinds, as their definitions have them.

use std::collections::BTreeMap;

use anyhow::Context;
use serde_json::{Value, json};

use super::catalogue::Class;
use crate::repository;

/// Texts are made too long only up to here: an API server refuses bodies of some megabytes for their size alone.
const LONGEST: u64 = 1 << 17;

/// A field, by the kind and the path below `spec`: `Group`, `agreed.members[].role`.
pub(super) type FieldPath = (String, String);

/// Every field with its schema.
pub(super) fn fields() -> anyhow::Result<BTreeMap<FieldPath, Value>> {
    let folder = repository().join("crds/manifests");
    let mut fields = BTreeMap::new();
    for entry in std::fs::read_dir(&folder).with_context(|| format!("read {}", folder.display()))? {
        let text = std::fs::read_to_string(entry?.path())?;
        let definition: Value = serde_yaml::from_str(&text)?;
        let kind = definition.pointer("/spec/names/kind").and_then(Value::as_str);
        let kind = kind.context("a definition without a kind")?;
        let spec = definition
            .pointer("/spec/versions/0/schema/openAPIV3Schema/properties/spec")
            .with_context(|| format!("{kind} has no spec"))?;
        leaves(kind, "", spec, &mut fields);
    }
    Ok(fields)
}

fn leaves(kind: &str, path: &str, schema: &Value, fields: &mut BTreeMap<FieldPath, Value>) {
    if let Some(properties) = schema["properties"].as_object() {
        for (name, schema) in properties {
            let dot = if path.is_empty() { "" } else { "." };
            leaves(kind, &format!("{path}{dot}{name}"), schema, fields);
        }
    } else if schema["items"].get("properties").is_some() {
        leaves(kind, &format!("{path}[]"), &schema["items"], fields);
    } else {
        fields.insert((kind.to_owned(), path.to_owned()), schema.clone());
    }
}

/// Values that this schema refuses.
pub(super) fn refused(schema: &Value) -> Vec<(Class, Value)> {
    let bound = |name: &str| schema[name].as_f64();
    let length = |name: &str| schema[name].as_u64().filter(|length| *length < LONGEST);
    let mut values = vec![];
    match schema["type"].as_str() {
        Some("integer") => {
            #[expect(
                clippy::cast_possible_truncation,
                reason = "bounds of integers are whole and below 2^53"
            )]
            let whole = |bound: f64| bound as i64;
            values.extend(bound("minimum").map(|least| (Class::Small, json!(whole(least) - 1))));
            values.extend(bound("maximum").map(|most| (Class::Large, json!(whole(most) + 1))));
            values.push((Class::Wrong, json!("many")));
        }
        Some("string") => {
            let is_open = schema["enum"].is_null();
            let least = length("minLength").filter(|least| *least > 0);
            values.extend(least.map(|_| (Class::Small, json!(""))));
            let most = length("maxLength").and_then(|most| usize::try_from(most).ok());
            values.extend(most.map(|most| (Class::Large, json!("x".repeat(most + 1)))));
            if !is_open || schema.get("pattern").is_some() {
                values.push((Class::Wrong, json!("?!")));
            }
        }
        _ => values.push((Class::Wrong, json!("a text"))),
    }
    values
}
