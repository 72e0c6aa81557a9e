//! Reconstructs the files in each node's configuration folder from its ConfigMap and its certificate and key Secrets.

use std::collections::BTreeMap;

use althing_planner::name::NodeName;
use althing_planner::plan::file::is_checkpoint_record;
use althing_planner::plan::{FileDigest, FileRef, KeyState, ObservedFile};
use althing_types::CheckpointFile;
use serde_json::Value;

use super::input::{ObservationInput, child, children};
use crate::child::ChildKind;
use crate::names::{self, MountedIdentity};

/// The files in all nodes' configuration folders.
pub(super) struct FoundFiles {
    /// The digest of each file.
    pub(super) files: BTreeMap<FileRef, ObservedFile>,
    /// The parsed contents of the checkpoint files.
    pub(super) checkpoints: BTreeMap<FileRef, CheckpointFile>,
    /// The text of each node's `config.ini`.
    pub(super) configs: BTreeMap<NodeName, String>,
}

/// Reads the files in all nodes' configuration folders.
pub(super) fn files(input: &ObservationInput<'_>) -> FoundFiles {
    let mut configs = BTreeMap::new();
    let mut checkpoints = BTreeMap::new();
    let mut files = BTreeMap::new();
    for name in children(input.objects, ChildKind::ConfigMap) {
        let node = name.strip_suffix("-config").and_then(|node| NodeName::new(node).ok());
        let (Some(node), Some(object)) = (node, child(input.objects, ChildKind::ConfigMap, name)) else {
            continue;
        };
        for (path, text) in object.pointer("/data").and_then(Value::as_object).into_iter().flatten() {
            let found = text
                .as_str()
                .map_or(ObservedFile::Other, |text| ObservedFile::Text(FileDigest::of(text)));
            files.insert(at(&node, path), found);
            if path == "config.ini" {
                configs.extend(text.as_str().map(|text| (node.clone(), text.to_owned())));
            }
            if is_checkpoint_record(path)
                && let Some(Ok(file)) = text.as_str().map(CheckpointFile::parse)
            {
                checkpoints.insert(at(&node, path), file);
            }
        }
    }
    for node in input.manifests.nodes.keys() {
        for mounted in MountedIdentity::of_node(input.manifests, node) {
            let identity = &mounted.identity;
            let public = names::certificate_secret(identity).and_then(|name| input.contents.public.get(&name));
            for (key, text) in public.iter().flat_map(|files| files.iter()) {
                let name = mounted
                    .public()
                    .find_map(|(known, name)| (known == key).then_some(name));
                files.insert(at(node, name.unwrap_or(key)), ObservedFile::Text(FileDigest::of(text)));
            }
            if let Some(KeyState::Present(_)) = input.contents.keys.get(identity) {
                files.insert(at(node, mounted.key), ObservedFile::PrivateKey(mounted.identity));
            }
        }
    }
    FoundFiles {
        files,
        checkpoints,
        configs,
    }
}

fn at(node: &NodeName, path: &str) -> FileRef {
    FileRef {
        node: node.clone(),
        path: path.to_owned(),
    }
}
