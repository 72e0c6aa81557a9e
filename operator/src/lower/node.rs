//! The input for building the Kubernetes objects of one node.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{DeletionPolicy, NodeSpec};
use althing_planner::backup::access::BackupAccess;
use althing_planner::backup::target;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::NodeName;
use althing_planner::plan::{DesiredStore, File, FileContent, Process, UserServiceAccount};
use althing_planner::quantity;
use serde::Serialize;
use serde_json::{Map, Value};

use super::context::LoweringContext;
use crate::child::{ChildBuilder, Retention};
use crate::names::MountedIdentity;

/// Everything that is needed to build the Kubernetes objects of one planned node.
#[derive(Debug)]
pub(super) struct NodeContext<'a> {
    /// The input that is shared by the whole namespace.
    pub lowering: &'a LoweringContext<'a>,
    /// The builder that gives the node's objects their common metadata.
    pub builder: ChildBuilder<'a>,
    pub spec: &'a NodeSpec,
    pub process: &'a Process,
    /// The contents of the node's public files, by path.
    pub texts: Texts<'a>,
    /// The certificates and keys that the node's pod mounts.
    pub mounted: Vec<MountedIdentity>,
}

/// The contents of one node's public files, by path relative to its configuration folder.
pub(super) type Texts<'a> = BTreeMap<&'a str, &'a str>;

/// Groups the plan's text files by node. Private keys are not included.
pub(super) fn texts(files: &[File]) -> BTreeMap<&NodeName, Texts<'_>> {
    let mut texts: BTreeMap<&NodeName, Texts<'_>> = BTreeMap::new();
    for file in files {
        if let FileContent::Text(text) = &file.content {
            texts.entry(&file.at.node).or_default().insert(&file.at.path, text);
        }
    }
    texts
}

impl<'a> NodeContext<'a> {
    /// Gathers the input for the node that runs `process`. Returns `None` if its manifest no longer exists.
    pub(super) fn find(lowering: &'a LoweringContext<'a>, process: &'a Process, texts: Texts<'a>) -> Option<Self> {
        Some(Self {
            texts,
            mounted: MountedIdentity::of_node(lowering.manifests, &process.node),
            lowering,
            builder: lowering.builder(&ObjectRef::Node(process.node.clone()))?,
            spec: &lowering.manifests.nodes.get(&process.node)?.spec,
            process,
        })
    }

    /// Returns how the node reaches its backup target, if it has one.
    pub(super) fn backup(&self) -> Option<BackupAccess> {
        target::of_node(self.lowering.manifests, &self.process.node).ok()?
    }

    /// Returns the user's ServiceAccount that the node names or inherits, if any.
    pub(super) fn account(&self) -> Option<UserServiceAccount> {
        target::account_of(self.lowering.manifests, &self.process.node)
    }

    pub(super) fn store(&self) -> Option<&'a DesiredStore> {
        self.lowering.desired.stores.get(&self.process.node)
    }

    /// Returns the disk size that the node's manifest requests, or the default of `10Gi`.
    pub(super) fn disk_size(&self) -> &'a str {
        disk_size(self.spec)
    }

    /// Returns the size that the node's present or last volume has reached, up to `spec.storage.maxSize`. Returns
    /// `None` without that field.
    pub(super) fn grown_size(&self) -> Option<&'a str> {
        let limit = self.spec.storage.as_ref()?.max_size.as_deref()?;
        let live = self.lowering.live;
        let capacity = live.volumes.get(&self.process.node).and_then(|it| it.capacity.as_ref());
        let size = capacity.or_else(|| live.volume_sizes.get(&self.process.node))?.as_str();
        Some(if quantity::compare(size, limit)?.is_gt() {
            limit
        } else {
            size
        })
    }

    /// Returns the retention of the node's data volume, which follows `spec.deletionPolicy`.
    pub(super) fn data_retention(&self) -> Retention {
        match self.spec.deletion_policy.unwrap_or_default() {
            DeletionPolicy::Retain => Retention::Protected,
            DeletionPolicy::Delete => Retention::OwnedAndProtected,
        }
    }
}

/// Returns the disk size that a Node requests, or the default of `10Gi`.
pub(crate) fn disk_size(spec: &NodeSpec) -> &str {
    let storage = spec.storage.as_ref();
    storage.and_then(|storage| storage.size.as_deref()).unwrap_or("10Gi")
}

/// Converts a Kubernetes API type to JSON. This cannot fail, because all map keys of these types are strings.
pub(super) fn json(value: &impl Serialize) -> Value {
    serde_json::to_value(value).unwrap_or_default()
}

/// Wraps a value as `{"spec": …}`, to form the content of a Kubernetes object.
pub(super) fn spec(spec: &impl Serialize) -> Map<String, Value> {
    Map::from_iter([("spec".to_owned(), json(spec))])
}
