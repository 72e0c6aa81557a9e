//! Flattens a manifest's `spec` into a map from field paths to readable values, and compares two such maps.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::opaque_content;
use althing_planner::genesis::GenesisDocument;
use althing_planner::pki::{inspect, request};
use serde_json::Value;

use super::FieldChange;
use crate::bundle::public_data::describe_checkpoint;

/// The names of the fields whose value identifies a list entry in a field path, as in `seats[agency-a]`. An entry that
/// has none of them is identified by its index.
const KEYS: [&str; 5] = ["group", "agency", "node", "key", "address"];

/// The value of one field of a manifest, in full and in its display form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Field {
    /// The field's full value, with surrounding white space removed.
    raw: String,
    /// The value as displayed. Long values are abbreviated: a certificate, for example, is shown by its fingerprint.
    shown: String,
}

/// Flattens a manifest's `spec` into its leaf fields, keyed by paths such as `spec.external.address`. Null values and
/// empty lists are omitted.
pub(crate) fn fields(spec: &Value) -> BTreeMap<String, Field> {
    let mut found = BTreeMap::new();
    flatten(&decoded("spec", spec), "spec", &mut found);
    found
}

/// Returns the `value` of `field` with each opaque string replaced by its content.
fn decoded(field: &str, value: &Value) -> Value {
    match value {
        Value::Object(fields) => fields
            .iter()
            .map(|(name, it)| (name.clone(), decoded(name, it)))
            .collect(),
        Value::Array(items) => items.iter().map(|it| decoded(field, it)).collect(),
        Value::String(text) => opaque_content(field, text).map_or_else(|| value.clone(), |it| decoded(field, &it)),
        _ => value.clone(),
    }
}

fn flatten(value: &Value, at: &str, found: &mut BTreeMap<String, Field>) {
    match value {
        Value::Null => {}
        Value::Object(fields) => fields
            .iter()
            .for_each(|(name, field)| flatten(field, &format!("{at}.{name}"), found)),
        Value::Array(items) if items.iter().all(Value::is_object) => {
            for (number, item) in items.iter().enumerate() {
                let key = KEYS.iter().find_map(|key| item.get(key)?.as_str());
                let key = key.map_or_else(|| number.to_string(), str::to_owned);
                flatten(item, &format!("{at}[{key}]"), found);
            }
        }
        Value::Array(items) => {
            let texts: Vec<_> = items.iter().map(text).collect();
            let raw = texts.join(", ");
            found.insert(
                at.to_owned(),
                Field {
                    shown: raw.clone(),
                    raw,
                },
            );
        }
        other => {
            let raw = text(other);
            let name = at.rsplit('.').next().unwrap_or(at);
            let shown = shown(name, &raw);
            found.insert(at.to_owned(), Field { raw, shown });
        }
    }
}

fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), |text| text.trim().to_owned())
}

/// Formats a value for display; long values such as certificates become fingerprints.
fn shown(name: &str, raw: &str) -> String {
    let certificate = || {
        inspect::first(raw)
            .ok()
            .map(|found| format!("{} until {}", found.fingerprint, found.not_after))
    };
    let request = || request::verify(raw).ok().map(|found| found.fingerprint);
    let short = match name {
        "certificate" => certificate(),
        "certificateSigningRequest" => request(),
        "document" => GenesisDocument::recorded(raw).ok().map(|found| found.hash.to_string()),
        "checkpoint" => describe_checkpoint(raw),
        "code" => Some(format!(
            "{} characters, hash {}",
            raw.len(),
            alloy_primitives::keccak256(raw)
        )),
        "signature" => raw.get(..16).map(|start| format!("{start}…")),
        _ => None,
    };
    short.unwrap_or_else(|| raw.to_owned())
}

/// Returns the fields that were added, changed or removed between two flattened specs, sorted by path.
pub(crate) fn differences(before: &BTreeMap<String, Field>, after: &BTreeMap<String, Field>) -> Vec<FieldChange> {
    let mut names: Vec<_> = before.keys().chain(after.keys()).collect();
    names.sort();
    names.dedup();
    let differ = names.into_iter().filter(|name| before.get(*name) != after.get(*name));
    let shown = |fields: &BTreeMap<String, Field>, name: &str| fields.get(name).map(|field| field.shown.clone());
    differ
        .map(|name| FieldChange {
            field: name.clone(),
            before: shown(before, name),
            after: shown(after, name),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn fields_are_compared_by_path_ignoring_white_space() {
        let before = fields(&json!({"external": {
            "certificate": "pem\n", "nodeId": null,
            "genesis": [{"group": "group-1", "hash": "0x01"}, {"group": "group-2", "hash": "0x02"}],
        }}));
        let after = fields(&json!({"external": {
            "certificate": "pem", "address": "b:30300",
            "genesis": [{"group": "group-2", "hash": "0x03"}],
        }}));
        let found = differences(&before, &after);
        let reported = found.iter().map(|change| {
            let text = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
            format!("{} {} {}", change.field, text(&change.before), text(&change.after))
        });
        assert_eq!(
            reported.collect::<Vec<_>>(),
            [
                "spec.external.address - b:30300",
                "spec.external.genesis[group-1].group group-1 -",
                "spec.external.genesis[group-1].hash 0x01 -",
                "spec.external.genesis[group-2].hash 0x02 0x03",
            ]
        );
        assert_eq!(differences(&after, &after), []);
    }

    #[test]
    fn a_certificate_is_shown_by_its_fingerprint() {
        let agency: Value =
            serde_yaml::from_str(include_str!("../../../../crds/examples/agency-external.yaml")).unwrap();
        let found = fields(&agency["spec"]);
        let shown = &found["spec.external.certificate"].shown;
        assert!(shown.len() < 100 && shown.contains(" until 20"), "{shown}");
    }
}
