//! Compares the desired body of an object with the live object, field by field, and builds merge patches that remove
//! unwanted fields.

use althing_planner::quantity;
use serde_json::{Map, Value, json};

use super::LiveChild;
use super::shape::{self, Extras};
use crate::child::{Child, ChildKind};
use crate::names::annotation::INHERITED;

/// Returns the sorted paths of the fields in which `live` differs from the desired `child`. The result is empty if no
/// write is needed.
pub(super) fn differences(child: &Child, live: &Value) -> Vec<String> {
    let mut found = compare(child, live).differs;
    found.sort();
    found.dedup();
    found
}

pub(super) fn compare<'a>(child: &Child, live: &'a Value) -> Comparison<'a> {
    let mut found = Comparison {
        kind: child.kind,
        differs: vec![],
        values: vec![],
    };
    found.compare("", &child.body, Some(live));
    if is_wrongly_owned(child, live) {
        found.differs.push("metadata.ownerReferences".to_owned());
    }
    let stale = stale_metadata(&child.body, live).into_iter();
    found
        .differs
        .extend(stale.map(|(map, key)| format!("metadata.{map}.{key}")));
    found
}

/// Builds a JSON merge patch that removes the unwanted fields that server-side apply would leave in place. Returns
/// `None` if there are none.
pub(super) fn removal(child: &Child, live: &LiveChild) -> Option<Value> {
    let mut patch = removed(child.kind, "", &child.body, live.body());
    if is_wrongly_owned(child, live.body()) {
        let kept = references(live.body()).filter(|reference| !is_to(reference, &child.owner.uid));
        let kept: Vec<&Value> = kept.collect();
        insert(&mut patch, "metadata", json!({ "ownerReferences": kept }));
    }
    for (map, key) in stale_metadata(&child.body, live.body()) {
        patch.get_or_insert_default()["metadata"][map][key] = Value::Null;
    }
    let mut patch = patch?;
    patch["metadata"]["uid"] = json!(live.uid());
    patch["metadata"]["resourceVersion"] = json!(live.resource_version());
    Some(patch)
}

/// Builds a merge patch that gives `live` the labels and annotations of `wanted`, or returns `None` if it has them
/// already. This is for objects that are not written with server-side apply, such as key Secrets.
pub fn metadata_patch(wanted: &Value, live: &Value) -> Option<Value> {
    let mut patch: Option<Value> = None;
    for map in ["labels", "annotations"] {
        let entries = wanted["metadata"][map].as_object().into_iter().flatten();
        for (key, value) in entries.filter(|(key, value)| live["metadata"][map][key] != **value) {
            patch.get_or_insert_default()["metadata"][map][key] = value.clone();
        }
    }
    for (map, key) in stale_metadata(wanted, live) {
        patch.get_or_insert_default()["metadata"][map][key] = Value::Null;
    }
    patch
}

/// Returns the labels and annotations that `live` inherited from `spec.template` and that are no longer wanted. Each
/// item is `"labels"` or `"annotations"`, with a key.
fn stale_metadata(wanted: &Value, live: &Value) -> Vec<(&'static str, String)> {
    let Some(note) = live["metadata"]["annotations"][INHERITED].as_str() else {
        return vec![];
    };
    let note: Value = serde_json::from_str(note).unwrap_or_default();
    let noted = ["labels", "annotations"].into_iter().flat_map(|map| {
        let keys = note[map].as_array().into_iter().flatten();
        keys.filter_map(move |key| Some((map, key.as_str()?)))
    });
    let all = noted.chain([("annotations", INHERITED)]);
    let stale = all.filter(|(map, key)| wanted["metadata"][map][key].is_null());
    stale.map(|(map, key)| (map, key.to_owned())).collect()
}

/// Returns whether an object that should outlive its manifest has an owner reference to it, and would therefore be
/// garbage-collected.
fn is_wrongly_owned(child: &Child, live: &Value) -> bool {
    let outlives = child.body.pointer("/metadata/ownerReferences").is_none();
    outlives && references(live).any(|reference| is_to(reference, &child.owner.uid))
}

fn references(live: &Value) -> impl Iterator<Item = &Value> {
    live.pointer("/metadata/ownerReferences")
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
}

fn is_to(reference: &Value, uid: &str) -> bool {
    reference.get("uid").and_then(Value::as_str) == Some(uid)
}

/// The differences that were found between a desired object and the live one.
pub(super) struct Comparison<'a> {
    kind: ChildKind,
    /// The dotted paths of the fields that differ.
    pub(super) differs: Vec<String>,
    /// The live values of the fields that differ, omitting absent fields.
    pub(super) values: Vec<&'a Value>,
}

impl<'a> Comparison<'a> {
    fn note(&mut self, path: String, values: impl IntoIterator<Item = &'a Value>) {
        self.differs.push(path);
        self.values.extend(values);
    }

    fn compare(&mut self, path: &str, desired: &Value, live: Option<&'a Value>) {
        if shape::is_identity(path) {
            return;
        }
        let is_right = match (desired, live) {
            (Value::Object(wanted), Some(Value::Object(found))) => return self.maps(path, wanted, found),
            (Value::Array(wanted), Some(Value::Array(found))) => return self.lists(path, wanted, found),
            // An empty value equals an absent one, except in `data`, where an empty file is still a file.
            (_, None | Some(Value::Null)) => is_empty(desired) && !path.starts_with("data."),
            (Value::String(wanted), Some(Value::String(found))) => {
                wanted == found || shape::is_quantity(path) && quantity::is_same(wanted, found)
            }
            (wanted, Some(found)) => wanted == found,
        };
        if !is_right {
            self.note(path.to_owned(), live);
        }
    }

    fn maps(&mut self, path: &str, wanted: &Map<String, Value>, found: &'a Map<String, Value>) {
        for (key, value) in wanted {
            self.compare(&below(path, key), value, found.get(key));
        }
        for key in extra_keys(self.kind, path, wanted, found) {
            self.note(below(path, key), found.get(key));
        }
    }

    fn lists(&mut self, path: &str, wanted: &[Value], found: &'a [Value]) {
        let element = format!("{path}[]");
        let Some(keys) = shape::list_keys(self.kind, path) else {
            if wanted.len() != found.len() {
                self.note(path.to_owned(), found);
                return;
            }
            for (wanted, found) in wanted.iter().zip(found) {
                self.compare(&element, wanted, Some(found));
            }
            return;
        };
        for value in wanted {
            match matching(keys, value, found) {
                Some(found) => self.compare(&element, value, Some(found)),
                None => self.note(element.clone(), found),
            }
        }
        if has_extra_elements(self.kind, path, keys, wanted, found) {
            self.note(element, found);
        }
    }
}

fn below(path: &str, key: &str) -> String {
    match path {
        "" => key.to_owned(),
        path => format!("{path}.{key}"),
    }
}

/// Returns whether a JSON value is equivalent to an absent field: it is null or empty. `false` and `0` are not, because
/// an absent field takes the API server's default.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Object(fields) => fields.values().all(is_empty),
        Value::Array(elements) => elements.is_empty(),
        Value::String(text) => text.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

fn extra_keys<'a>(
    kind: ChildKind,
    path: &str,
    wanted: &Map<String, Value>,
    found: &'a Map<String, Value>,
) -> Vec<&'a String> {
    let Extras::Drift(known) = shape::extras(kind, path) else {
        return vec![];
    };
    let is_extra = |(key, value): &(&String, &Value)| {
        !wanted.contains_key(*key) && !known.contains(&key.as_str()) && (path == "data" || !is_empty(value))
    };
    found.iter().filter(is_extra).map(|(key, _)| key).collect()
}

fn matching<'a>(keys: &[&str], wanted: &Value, found: &'a [Value]) -> Option<&'a Value> {
    found
        .iter()
        .find(|candidate| keys.iter().all(|key| wanted.get(key) == candidate.get(key)))
}

fn has_extra_elements(kind: ChildKind, path: &str, keys: &[&str], wanted: &[Value], found: &[Value]) -> bool {
    shape::extras(kind, &format!("{path}[]")) != Extras::Tolerated
        && found
            .iter()
            .any(|candidate| matching(keys, candidate, wanted).is_none())
}

const fn is_scalar(value: &Value) -> bool {
    matches!(value, Value::Bool(_) | Value::Number(_) | Value::String(_))
}

/// Builds the part of a merge patch that removes the unwanted fields below `path`. Returns `None` if there are none.
fn removed(kind: ChildKind, path: &str, desired: &Value, live: &Value) -> Option<Value> {
    match (desired, live) {
        (Value::Object(wanted), Value::Object(found)) => {
            let mut patch = Map::new();
            for (key, value) in wanted {
                let part = found
                    .get(key)
                    .and_then(|live| removed(kind, &below(path, key), value, live));
                patch.extend(part.map(|part| (key.clone(), part)));
            }
            let extras = extra_keys(kind, path, wanted, found);
            if !extras.is_empty() {
                // Patch sibling fields too: their live values may make the API server require or default the removed field, such as
                // `rollingUpdate` of a StatefulSet whose type is not `OnDelete`.
                let beside = wanted
                    .iter()
                    .filter(|(key, value)| is_scalar(value) && found.get(*key) != Some(value));
                patch.extend(beside.map(|(key, value)| (key.clone(), value.clone())));
            }
            patch.extend(extras.into_iter().map(|key| (key.clone(), Value::Null)));
            (!patch.is_empty()).then_some(Value::Object(patch))
        }
        (Value::Array(wanted), Value::Array(found)) => {
            // A list without keys is written whole by server-side apply.
            let keys = shape::list_keys(kind, path)?;
            let element = format!("{path}[]");
            let nested = wanted.iter().any(|value| {
                matching(keys, value, found).is_some_and(|found| removed(kind, &element, value, found).is_some())
            });
            let is_needed = nested || has_extra_elements(kind, path, keys, wanted, found);
            is_needed.then(|| cleaned(kind, path, desired, live))
        }
        _ => None,
    }
}

/// Returns `live` with the unwanted fields removed and the desired ones set. A merge patch needs this complete value,
/// because it can only replace a list as a whole.
fn cleaned(kind: ChildKind, path: &str, desired: &Value, live: &Value) -> Value {
    match (desired, live) {
        (Value::Object(wanted), Value::Object(found)) => {
            let extras = extra_keys(kind, path, wanted, found);
            let mut fields = found.clone();
            fields.retain(|key, _| !extras.contains(&key));
            for (key, value) in wanted {
                let value = found
                    .get(key)
                    .map_or_else(|| value.clone(), |live| cleaned(kind, &below(path, key), value, live));
                fields.insert(key.clone(), value);
            }
            Value::Object(fields)
        }
        (Value::Array(wanted), Value::Array(found)) => {
            let keys = shape::list_keys(kind, path);
            let element = format!("{path}[]");
            let one = |value: &Value| match keys.and_then(|keys| matching(keys, value, found)) {
                Some(live) => cleaned(kind, &element, value, live),
                None => value.clone(),
            };
            wanted.iter().map(one).collect()
        }
        _ => desired.clone(),
    }
}

fn insert(patch: &mut Option<Value>, key: &str, value: Value) {
    let patch = patch.get_or_insert_with(|| json!({}));
    if let Some(fields) = patch.as_object_mut() {
        fields.insert(key.to_owned(), value);
    }
}
