//! Everything in a namespace, so that two namespaces, or one at two moments, can be compared.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use anyhow::ensure;
use regex::{Captures, Regex};
use serde_json::{Map, Value};

use crate::cluster::{Case, MANIFESTS};

/// Every kind a namespace of ours holds, but for pods, events and what the cluster derives from them.
const KINDS: [&str; 13] = [
    "consortiums",
    "agencies",
    "ledgergroups",
    "ledgernodes",
    "bridges",
    "secrets",
    "configmaps",
    "services",
    "serviceaccounts",
    "persistentvolumeclaims",
    "statefulsets",
    "poddisruptionbudgets",
    "networkpolicies",
];
/// The objects that the cluster and the case put into every namespace, and the claim that names the case's operator.
const GIVEN: [&str; 4] = [
    "ConfigMap/althing.operator",
    "ConfigMap/kube-root-ca.crt",
    "ServiceAccount/default",
    "ServiceAccount/althing-operator",
];

/// The objects of a namespace by `Kind/name`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inventory(BTreeMap<String, Value>);

impl Inventory {
    /// Everything in the case's namespace, as the administrator reads it.
    pub async fn of(case: &Case) -> anyhow::Result<Self> {
        let key = |item: Value| {
            let kind = item["kind"].as_str()?;
            let name = item["metadata"]["name"].as_str()?;
            Some((format!("{kind}/{name}"), item))
        };
        let mut found = BTreeMap::new();
        for kind in KINDS {
            found.extend(case.list(kind).await?.into_iter().filter_map(key));
        }
        found.retain(|name, _| !GIVEN.contains(&name.as_str()));
        Ok(Self(found))
    }

    /// Every object's uid and version: what changes with any write.
    pub fn versions(&self) -> BTreeMap<&str, String> {
        let version = |object: &Value| {
            format!(
                "{} {}",
                object["metadata"]["uid"], object["metadata"]["resourceVersion"]
            )
        };
        self.0
            .iter()
            .map(|(name, object)| (name.as_str(), version(object)))
            .collect()
    }

    /// The uid of every Secret that holds a key.
    pub fn keys(&self) -> BTreeMap<&str, &str> {
        let keys = self.0.iter().filter(|(_, object)| {
            ["key.pem", "sdk.key"]
                .iter()
                .any(|file| object["data"].get(file).is_some())
        });
        keys.filter_map(|(name, object)| Some((name.as_str(), object["metadata"]["uid"].as_str()?)))
            .collect()
    }

    pub fn objects(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.0.iter().map(|(name, object)| (name.as_str(), object))
    }

    /// One object, as `Kind/name`.
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.get(name)
    }

    /// Without the objects whose `Kind/name` is so.
    #[must_use]
    pub fn without(&self, is_out: impl Fn(&str) -> bool) -> Self {
        let kept = self.0.iter().filter(|(name, _)| !is_out(name));
        Self(kept.map(|(name, object)| (name.clone(), object.clone())).collect())
    }

    /// Without what people wrote into manifests.
    #[must_use]
    pub fn without_specs(mut self) -> Self {
        for (name, object) in &mut self.0 {
            let is_manifest = name.split_once('/').is_some_and(|(kind, _)| MANIFESTS.contains(&kind));
            if is_manifest && let Some(fields) = object.as_object_mut() {
                fields.remove("spec");
            }
        }
        self
    }

    /// Keeps only the data that the manifests determine. Drops uids, versions, times, addresses, keys, certificates, hashes, namespaces and
    /// the counters of attestations and bundles, which depend on the order in which nodes reported.
    pub fn essence(&self) -> Self {
        Self(
            self.0
                .iter()
                .map(|(name, object)| (name.clone(), essence(object)))
                .collect(),
        )
    }

    /// Fails with the first differences from another one.
    pub fn same_as(&self, other: &Self) -> anyhow::Result<()> {
        let names: BTreeSet<&String> = self.0.keys().chain(other.0.keys()).collect();
        let differs = |name: &&&String| self.0.get(**name) != other.0.get(**name);
        let told: Vec<String> = names
            .iter()
            .filter(differs)
            .take(4)
            .map(|name| difference(name, self.0.get(*name), other.0.get(*name)))
            .collect();
        ensure!(told.is_empty(), "{}", told.join("\n"));
        Ok(())
    }
}

/// The first place at which two values differ, and what they have there.
fn difference(place: &str, left: Option<&Value>, right: Option<&Value>) -> String {
    match (left, right) {
        (Some(Value::Object(left)), Some(Value::Object(right))) => {
            let mut keys = left.keys().chain(right.keys());
            let key = keys.find(|key| left.get(*key) != right.get(*key));
            let key = key.map_or("", String::as_str);
            difference(&format!("{place} {key}"), left.get(key), right.get(key))
        }
        (Some(Value::Array(left)), Some(Value::Array(right))) if left.len() == right.len() => {
            let at = left
                .iter()
                .zip(right)
                .position(|(left, right)| left != right)
                .unwrap_or_default();
            difference(&format!("{place} {at}"), left.get(at), right.get(at))
        }
        (Some(Value::String(left)), Some(Value::String(right))) => {
            let only = |one: &str, other: &str| {
                let lines: Vec<&str> = one
                    .lines()
                    .filter(|line| !other.lines().any(|other| other == *line))
                    .collect();
                lines.join("\n    ")
            };
            format!("{place}:\n  - {}\n  + {}", only(left, right), only(right, left))
        }
        (Some(left), Some(right)) => format!("{place}:\n  - {left}\n  + {right}"),
        (Some(left), None) => format!("{place}: only here: {left}"),
        (None, right) => format!("{place}: only there: {}", right.unwrap_or(&Value::Null)),
    }
}

fn essence(object: &Value) -> Value {
    let metadata = &object["metadata"];
    let namespace = metadata["namespace"].as_str().unwrap_or_default();
    let owners = metadata["ownerReferences"].as_array().map(|owners| {
        let owners = owners
            .iter()
            .map(|owner| format!("{}/{}", owner["kind"], owner["name"]));
        Value::from(owners.collect::<Vec<_>>())
    });
    let mut kept = Map::from_iter([
        ("labels".to_owned(), metadata["labels"].clone()),
        ("owners".to_owned(), owners.unwrap_or_default()),
        (
            "leaving".to_owned(),
            Value::from(metadata.get("deletionTimestamp").is_some()),
        ),
    ]);
    let is_ours = object["apiVersion"]
        .as_str()
        .is_some_and(|version| version.starts_with("althing.dev"));
    let is_secret = object["kind"] == "Secret";
    for (field, value) in object.as_object().into_iter().flatten() {
        let is_kept = match field.as_str() {
            "status" => is_ours,
            "apiVersion" | "kind" | "metadata" => false,
            _ => true,
        };
        if is_kept {
            kept.insert(field.clone(), general(value, namespace, is_secret && field == "data"));
        }
    }
    if let Some(Value::Object(spec)) = kept.get_mut("spec") {
        for given in ["clusterIP", "clusterIPs", "volumeName"] {
            // Headless is a decision; an address is not.
            if spec.get(given).is_some_and(|found| !found.to_string().contains("None")) {
                spec.remove(given);
            }
        }
    }
    Value::Object(kept)
}

fn general(value: &Value, namespace: &str, is_secret: bool) -> Value {
    match value {
        Value::Object(map) => {
            let is_signed = map.contains_key("signature");
            let is_kept = |key: &str| match key {
                "lastTransitionTime" | "observedGeneration" | "nodePort" => false,
                // Gossip determines this list, not the manifests.
                "unknownAgencies" => false,
                "sequence" => !is_signed,
                "bundle" => !map[key].is_number(),
                // A checkpoint comes with a group's first block, which no condition waits for.
                _ => key != "checkpoint" && !key.contains(".checkpoint"),
            };
            map.iter()
                .filter(|(key, _)| is_kept(key))
                .map(|(key, value)| (key.clone(), general(value, namespace, is_secret)))
                .collect()
        }
        Value::Array(list) => list.iter().map(|value| general(value, namespace, is_secret)).collect(),
        Value::String(_) if is_secret => Value::from("secret"),
        Value::String(text) => Value::from(general_text(text, namespace)),
        other => other.clone(),
    }
}

static PARTICULAR: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let certificate = "-----BEGIN [^-]*-----[^-]*-----END [^-]*-----";
    let time = "[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+Z?";
    // In the record of an agency, which is JSON in a text.
    let sequence = "\"sequence\": *[0-9]+";
    // Whole ones, and the first sixteen digits by which texts for people name them.
    let hash = "(0x)?[0-9a-fA-F]{16,}";
    // Signed data, which includes its sequence number.
    let opaque = "v1[.][A-Za-z0-9+/=]{64,}";
    // Of a ServiceAccount, in the template of a pod.
    let uid = "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}";
    Regex::new(&format!("{opaque}|{uid}|{certificate}|{time}|{sequence}|{hash}")).ok()
});

/// Said of a node until it is restarted, for whatever reason.
static ENDED: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new("(; )?it runs Group [^ ]+, which has ended here, until its next restart").ok());

/// A text without what is another in every run. Its parts are sorted, because lists of nodes are sorted by their nodeIDs.
fn general_text(text: &str, namespace: &str) -> String {
    let text = match namespace {
        "" => text.to_owned(),
        name => text.replace(name, "(namespace)"),
    };
    let rest = ENDED.as_ref().map(|ended| ended.replace_all(&text, "").into_owned());
    // A ready node's first note replaces its usual message and reason. Any other note still differs by the message.
    let text = match rest.as_deref().unwrap_or(&text) {
        "" if !text.is_empty() => "your part is done".to_owned(),
        "PartlyApplied" => "Done".to_owned(),
        rest => rest.to_owned(),
    };
    let text = match PARTICULAR.as_ref() {
        Some(particular) => particular
            .replace_all(&text, |_: &Captures<'_>| "(particular)")
            .into_owned(),
        None => text,
    };
    let mut parts: Vec<&str> = text.split(['\n', ',', '{', '}', '[', ']']).collect();
    parts.sort_unstable();
    parts.join("\n")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn namespace(name: &str, node_id: &str, image: &str) -> Inventory {
        let object = json!({
            "apiVersion": "v1", "kind": "ConfigMap",
            "metadata": {"name": "a", "namespace": name, "uid": name, "resourceVersion": node_id},
            "data": {"x": format!("{node_id} at a.{name}.svc since 2026-01-01T00:00:00Z, {image}")},
        });
        Inventory(BTreeMap::from([("ConfigMap/a".to_owned(), object)]))
    }

    #[test]
    fn inventory_compares_signed_facts_but_not_sequence() {
        let signed = |object: &str, sequence: u32| {
            let record =
                json!({object: {"sequence": sequence, "facts": "a1".repeat(32), "signature": "b2".repeat(64)}});
            let agency = json!({
                "apiVersion": "althing.dev/v1alpha1", "kind": "Agency", "metadata": {"name": "a", "namespace": "x"},
                "status": {"attestation": format!("v1.{sequence}{}", "Zz".repeat(64))},
            });
            let record = json!({
                "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a", "namespace": "x"},
                "data": {"attestations.json": serde_json::to_string_pretty(&record).unwrap()},
            });
            let objects = [("Agency/a".to_owned(), agency), ("ConfigMap/a".to_owned(), record)];
            Inventory(BTreeMap::from(objects)).essence()
        };
        signed("Node/a", 1).same_as(&signed("Node/a", 22)).unwrap();
        assert!(signed("Node/a", 1).same_as(&signed("Node/b", 1)).is_err());
    }

    #[test]
    fn two_runs_differ_in_what_they_are_and_not_in_what_they_say() {
        let one = namespace("first", &"a1".repeat(64), "image");
        let other = namespace("second", &"b2".repeat(64), "image");
        assert!(one.same_as(&other).is_err());
        one.essence().same_as(&other.essence()).unwrap();
        let third = namespace("second", &"b2".repeat(64), "another").essence();
        let said = one.essence().same_as(&third).unwrap_err().to_string();
        assert!(said.contains("ConfigMap/a data"), "{said}");
    }
}
