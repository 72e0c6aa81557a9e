//! Extracts from the cache the generated objects that exist, for comparison with the desired ones, and the images that
//! nodes have run successfully.

use std::collections::BTreeMap;

use althing_planner::name::NodeName;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Map, Value, json};

use crate::cache::{Entry, Item, NamespaceObjects, SecretMetadata};
use crate::child::ChildKind;
use crate::diff::{LiveChild, LiveChildren};
use crate::lower::PodProcess;
use crate::names;
use crate::secrets::SecretContents;

/// Returns the generated objects in the cache. Each Secret is assembled from its cached metadata and its public
/// `contents`, so key Secrets have no data.
pub fn live_children(objects: &NamespaceObjects, contents: &SecretContents) -> LiveChildren {
    let live = objects.values().filter_map(|entry| match &entry.item {
        Item::Child(kind, text, _) => LiveChild::parse(*kind, &entry.name, text).ok(),
        Item::Secret(secret_metadata) => Some(secret(entry, secret_metadata, contents)),
        _ => None,
    });
    live.map(|child| ((child.kind, child.name.clone()), child)).collect()
}

/// How long a node must be ready with a new image before that image is recorded as its last working one.
const PROVEN_AFTER: SignedDuration = SignedDuration::from_mins(5);

/// Returns the image of each node whose pod has shown that the image works. A node with an earlier image in `kept` must
/// have been ready for `PROVEN_AFTER`; any other only has to be running.
///
/// The image is the one that the operator recorded in the pod's `althing.dev/process` annotation, because somebody else
/// may have edited the container's image.
pub fn proven_images(
    objects: &NamespaceObjects,
    kept: &BTreeMap<NodeName, String>,
    now: Timestamp,
) -> BTreeMap<NodeName, String> {
    let ready = objects.values().filter_map(|entry| match &entry.item {
        Item::Pod(pod) => {
            let node = names::node_of_pod(&entry.name)?;
            let process = PodProcess::read(pod.process.as_deref()?).ok()?;
            let is_proven = if kept.contains_key(&node) {
                now.duration_since(pod.ready_since?) >= PROVEN_AFTER
            } else {
                // A node's first image only has to start.
                pod.is_running
            };
            is_proven.then_some((node, process.container?.image?))
        }
        _ => None,
    });
    ready.collect()
}

fn secret(entry: &Entry, secret_metadata: &SecretMetadata, contents: &SecretContents) -> LiveChild {
    let owners = secret_metadata.owners.iter().map(|owner| {
        json!({
            "apiVersion": owner.api_version,
            "kind": owner.kind,
            "name": owner.name,
            "uid": owner.uid,
            "controller": owner.controller.unwrap_or_default(),
            "blockOwnerDeletion": owner.block_owner_deletion.unwrap_or_default(),
        })
    });
    let files = contents.public.get(&entry.name);
    let data: Map<String, Value> = files
        .into_iter()
        .flat_map(|files| files.iter())
        .map(|(file, text)| (file.clone(), json!(STANDARD.encode(text))))
        .collect();
    let object = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {
            "name": entry.name,
            "uid": entry.uid,
            "resourceVersion": entry.resource_version,
            "labels": secret_metadata.labels,
            "annotations": secret_metadata.annotations,
            "ownerReferences": owners.collect::<Vec<_>>(),
            "deletionTimestamp": secret_metadata.is_terminating.then_some("now"),
        },
        "type": "Opaque",
        "data": data,
    });
    LiveChild::new(ChildKind::Secret, &entry.name, object)
}
