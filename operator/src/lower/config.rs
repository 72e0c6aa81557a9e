//! Builds a node's ConfigMap, which holds all its public files except certificates. Joining a group only adds files
//! here, and needs no new pod.

use althing_planner::health::status::ObjectRef;
use althing_planner::name::NodeName;
use serde_json::{Map, Value, json};

use super::context::LoweringContext;
use super::node::{NodeContext, Texts};
use crate::cache::{Item, NamespaceObjects};
use crate::child::{Child, ChildKind, Retention};
use crate::names::{self, MountedIdentity, annotation};

/// Builds the ConfigMap with a node's `config.ini`, `nodes.json`, `access.json` and `node.nodeid`. For each group it also holds
/// `group.N.genesis`, `group.N.ini` and, if they exist, `group.N.checkpoint` and `group.N.recovery`.
pub(super) fn config_map(node: &NodeContext<'_>) -> Child {
    let mut texts = node.texts.clone();
    let elsewhere: Vec<_> = node.mounted.iter().flat_map(|mounted| mounted.public()).collect();
    texts.retain(|path, _| elsewhere.iter().all(|(_, file)| file != path));
    let content = Map::from_iter([("data".to_owned(), json!(texts))]);
    let object = ObjectRef::Node(node.process.node.clone());
    let accepted = node.lowering.desired.accepted.get(&object);
    let accepted = accepted.map(|spec| (annotation::ACCEPTED.to_owned(), spec.clone()));
    // Record the last working image here too. Deleting the StatefulSet removes both its annotation and the pod, which
    // is the only other record.
    let proven_image = node.lowering.live.images.get(&node.process.node);
    let proven_image = proven_image.map(|image| (annotation::IMAGE.to_owned(), image.clone()));
    let size = node
        .grown_size()
        .map(|size| (annotation::VOLUME_SIZE.to_owned(), size.to_owned()));
    node.builder.annotated(
        ChildKind::ConfigMap,
        names::config(&node.process.node),
        Retention::Owned,
        &accepted.into_iter().chain(proven_image).chain(size).collect(),
        content,
    )
}

/// Builds the ConfigMap of a node that could not be planned: the existing one, with the files in `texts` replaced.
/// Returns `None` if the node has no ConfigMap or no manifest.
pub(super) fn amended_config_map(
    lowering: &LoweringContext<'_>,
    cached: &NamespaceObjects,
    node: &NodeName,
    texts: &Texts<'_>,
) -> Option<Child> {
    let name = names::config(node);
    let Item::Child(_, text, _) = &cached.get(&(ChildKind::ConfigMap.into(), name.clone()))?.item else {
        return None;
    };
    let live: Value = serde_json::from_str(text).ok()?;
    let mut data = live.get("data")?.as_object()?.clone();
    let mounted = MountedIdentity::of_node(lowering.manifests, node);
    let is_in_secret = |path: &str| {
        mounted
            .iter()
            .flat_map(MountedIdentity::public)
            .any(|(_, file)| file == path)
    };
    for (path, text) in texts.iter().filter(|(path, _)| !is_in_secret(path)) {
        data.insert((*path).to_owned(), json!(text));
    }
    let records = [annotation::ACCEPTED, annotation::IMAGE, annotation::VOLUME_SIZE];
    let annotations = records.into_iter().filter_map(|key| {
        let value = live.pointer("/metadata/annotations")?.get(key)?.as_str()?;
        Some((key.to_owned(), value.to_owned()))
    });
    Some(lowering.builder(&ObjectRef::Node(node.clone()))?.annotated(
        ChildKind::ConfigMap,
        name,
        Retention::Owned,
        &annotations.collect(),
        Map::from_iter([("data".to_owned(), Value::Object(data))]),
    ))
}
