//! Four laws that hold for every change of a manifest: before it, under it, and after it was taken back.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::change::{Change, NEW};
use crate::operator::Inventory;

/// Everything of a namespace at one moment.
#[derive(Clone, Debug)]
pub struct NamespaceSnapshot {
    /// The objects.
    pub inventory: Inventory,
    /// The pods of nodes: uid, and how often their container was restarted.
    pub pods: BTreeMap<String, (String, i32)>,
}

/// The refusals of the API server, by `Kind/name`.
pub type Refusals = BTreeMap<String, String>;

/// The first law: a change that was taken back leaves everything as it was, and no pod is another one that needed no restart.
pub fn revert_restores_state(
    before: &NamespaceSnapshot,
    under: &NamespaceSnapshot,
    after: &NamespaceSnapshot,
) -> Vec<String> {
    let mut broken = vec![];
    let essence = |snapshot: &NamespaceSnapshot| snapshot.inventory.without(is_kept).essence();
    // A vote of an earlier change may be carried out meanwhile.
    if members(before) == members(after)
        && let Err(difference) = essence(after).same_as(&essence(before))
    {
        broken.push(format!("taken back, it is not as it was: {difference:#}"));
    }
    let keys = after.inventory.keys();
    let others = before
        .inventory
        .keys()
        .into_iter()
        .filter(|(name, uid)| keys.get(name) != Some(uid));
    broken.extend(others.map(|(name, _)| format!("{name} is another key")));
    for (name, object) in before.inventory.objects() {
        // The essence has no hashes, because it is compared between namespaces as well.
        for identity in ["nodeId", "governanceAccount", "genesisHash"] {
            let now = after.inventory.get(name).map(|now| &now["status"][identity]);
            if now != Some(&object["status"][identity]) && !is_kept(name) {
                broken.push(format!("{name} has another {identity}"));
            }
        }
    }
    for (node, pod) in &before.pods {
        let is_other = after.pods.get(node) != Some(pod);
        let is_asked = process(before, node) != process(under, node) || settings(before, node) != settings(under, node);
        if is_other && !is_asked {
            broken.push(format!(
                "the pod of {node} was replaced or restarted, which nothing asked for"
            ));
        }
    }
    broken
}

/// The second law: a changed namespace is as one that was made so.
pub fn equals_fresh_namespace(changed: &NamespaceSnapshot, fresh: &NamespaceSnapshot) -> Vec<String> {
    let essence = |snapshot: &NamespaceSnapshot| snapshot.inventory.without(is_kept).essence();
    match essence(changed).same_as(&essence(fresh)) {
        Ok(()) => vec![],
        Err(difference) => vec![format!(
            "it differs from one that was made so from the start: {difference:#}"
        )],
    }
}

/// The third law: neighbours keep their pods and their conditions. `InSync` and `QuorumAtRisk` are left out: they report on other nodes.
pub fn neighbours_are_left_alone(
    change: &Change,
    before: &NamespaceSnapshot,
    under: &NamespaceSnapshot,
) -> Vec<String> {
    let touched: BTreeSet<String> = change
        .0
        .iter()
        .map(|edit| format!("{}/{}", edit.kind, edit.name))
        .collect();
    let mut broken = vec![];
    for (node, pod) in &before.pods {
        // The settings of a group count when its nodes start.
        let inherits = change
            .0
            .iter()
            .any(|edit| edit.kind != "Node" && edit.path.starts_with("template"))
            && process(before, node) != process(under, node);
        let is_asked =
            inherits || touched.contains(&format!("Node/{node}")) || settings(before, node) != settings(under, node);
        if !is_asked && under.pods.get(node) != Some(pod) {
            broken.push(format!(
                "the pod of {node} was replaced or restarted for a change of others"
            ));
        }
    }
    for (name, object) in before.inventory.objects() {
        let Some(now) = under.inventory.get(name) else { continue };
        let mut kinds = ["Ready", "Stalled", "CertificatesValid"].into_iter();
        if !touched.contains(name)
            && let Some(kind) = kinds.find(|kind| condition(object, kind) != condition(now, kind))
        {
            broken.push(format!(
                "{kind} of {name} has changed for a change of others: {}",
                now["status"]["conditions"]
            ));
        }
    }
    broken
}

/// The fourth law: whatever is not well, or was refused, is told by a sentence that leads to the field; what has no effect is told too.
pub fn problems_are_reported(
    change: &Change,
    refusals: &Refusals,
    before: &NamespaceSnapshot,
    under: &NamespaceSnapshot,
    is_unseen: bool,
) -> Vec<String> {
    let mut told: Vec<String> = refusals.values().cloned().collect();
    // Every new Bridge says one of these, whatever was changed in it: a single agency runs the groups of these tests.
    let is_of_every_bridge =
        |text: &String| text.starts_with("its contracts are not deployed") || text.contains("A bridge needs PBFT");
    told.extend(troubles(under).into_values().filter(|it| !is_of_every_bridge(it)));
    if told.is_empty() {
        // A value that the API server would have put there itself.
        let spec = |snapshot: &NamespaceSnapshot, name: &str| {
            snapshot.inventory.get(name).map(|object| object["spec"].clone())
        };
        let names = change.0.iter().map(|edit| format!("{}/{}", edit.kind, edit.name));
        if names.into_iter().all(|name| spec(before, &name) == spec(under, &name)) {
            return vec![];
        }
        let before = consequences(before);
        let under = consequences(under);
        return if is_unseen || before.same_as(&under).is_err() {
            vec![]
        } else {
            vec!["it has no effect, and nothing says so".to_owned()]
        };
    }
    let leads = |text: &str| {
        change
            .0
            .iter()
            .any(|edit| edit.signs().iter().any(|sign| text.contains(sign)))
    };
    let is_led = told.iter().any(|text| leads(&text.to_lowercase()));
    if is_led {
        vec![]
    } else {
        vec![format!("no sentence leads to the field: {told:?}")]
    }
}

/// The messages of objects that are not Ready or are stalled.
pub fn troubles(snapshot: &NamespaceSnapshot) -> BTreeMap<String, String> {
    let is_troubled = |object: &Value| {
        object["status"].get("conditions").is_some()
            && object["apiVersion"] == "althing.dev/v1alpha1"
            && (condition(object, "Ready") != Some("True") || condition(object, "Stalled") == Some("True"))
    };
    let troubled = snapshot.inventory.objects().filter(|(_, object)| is_troubled(object));
    troubled
        .map(|(name, object)| {
            let conditions = object["status"]["conditions"].as_array().into_iter().flatten();
            let is_trouble = |it: &&Value| {
                it["type"] == "Ready" && it["status"] != "True" || it["type"] == "Stalled" && it["status"] == "True"
            };
            let troubles = conditions.filter(is_trouble);
            let messages: Vec<&str> = troubles.filter_map(|found| found["message"].as_str()).collect();
            (name.to_owned(), messages.join("; "))
        })
        .collect()
}

/// The objects and statuses that follow from manifests.
fn consequences(snapshot: &NamespaceSnapshot) -> Inventory {
    snapshot.inventory.essence().without_specs()
}

/// The sealers and observers of every group.
fn members(snapshot: &NamespaceSnapshot) -> Vec<(&Value, &Value)> {
    let groups = snapshot
        .inventory
        .objects()
        .filter(|(name, _)| name.starts_with("Group/"));
    groups
        .map(|(_, group)| (&group["status"]["sealers"], &group["status"]["observers"]))
        .collect()
}

/// The record of all that a pod is made with and restarted for.
fn process<'a>(snapshot: &'a NamespaceSnapshot, node: &str) -> Option<&'a Value> {
    let set = snapshot.inventory.get(&format!("StatefulSet/{node}"))?;
    set.pointer("/spec/template/metadata/annotations/althing.dev~1process")
}

/// The settings files of a node's groups, as its ConfigMap has them.
fn settings<'a>(snapshot: &'a NamespaceSnapshot, node: &str) -> Vec<(&'a String, &'a Value)> {
    let config = snapshot.inventory.get(&format!("ConfigMap/{node}-config"));
    let files = config
        .and_then(|config| config["data"].as_object())
        .into_iter()
        .flatten();
    files
        .filter(|(name, _)| name.starts_with("group.") && name.ends_with(".ini"))
        .collect()
}

/// Whether an object outlives the new one that it was made for, or holds signatures of agencies.
fn is_kept(name: &str) -> bool {
    let outlives = ["Secret/", "PersistentVolumeClaim/", "ConfigMap/"];
    // Nodes keep the bundle of a deleted Agency, and its record of revocations stays with its keys.
    let is_record = name.ends_with(".bundle") || name.ends_with(".access");
    let is_new =
        name.contains(&format!("/{NEW}-")) || (name.starts_with(&format!("ConfigMap/agency.{NEW}-")) && is_record);
    is_new && outlives.iter().any(|kind| name.starts_with(kind)) || name.ends_with("-attestations")
}

/// The status of a condition.
pub fn condition<'a>(object: &'a Value, wanted: &str) -> Option<&'a str> {
    let mut conditions = object["status"]["conditions"].as_array()?.iter();
    conditions.find(|found| found["type"] == wanted)?["status"].as_str()
}
