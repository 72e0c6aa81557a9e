//! Builds a node's PersistentVolumeClaim. It is separate from the StatefulSet, so that it can be expanded and can
//! outlive the node's other objects.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use althing_planner::name::NodeName;
use althing_planner::quantity;
use k8s_openapi::api::core::v1::{PersistentVolumeClaimSpec, VolumeResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

use super::Volume;
use super::context::LoweringContext;
use super::node::{NodeContext, spec};
use crate::child::{Child, ChildKind, Retention};
use crate::names::{self, annotation};

/// Builds a node's PersistentVolumeClaim. Only one pod at a time may mount it, which is the last safeguard against
/// running the same node twice.
///
/// Returns `None` for a node whose ledgers are in an external database, unless it still has a claim from before. That
/// claim is kept until a user deletes it.
pub(super) fn claim(node: &NodeContext<'_>) -> Option<Child> {
    let storage = node.spec.storage.as_ref();
    let live = node.lowering.live.volumes.get(&node.process.node);
    let requested = storage.and_then(|storage| storage.storage_class_name.clone());
    let is_stored = node.lowering.desired.is_stored(&node.process.node);
    if is_stored && (live.is_none() || node.lowering.live.leaving.contains(&node.process.node)) {
        return None;
    }
    let mut annotations = match live {
        Some(_) => BTreeMap::new(),
        None => BTreeMap::from([(
            annotation::STORAGE_CLASS.to_owned(),
            requested.clone().unwrap_or_default(),
        )]),
    };
    let mut retention = node.data_retention();
    if is_stored && !node.lowering.live.on_volume.contains(&node.process.node) {
        annotations.insert(annotation::SUPERSEDED.to_owned(), "true".to_owned());
        retention = match retention {
            Retention::OwnedAndProtected => Retention::Owned,
            _ => Retention::Unowned,
        };
    }
    // A volume keeps its class, whatever the manifest says by now.
    let class = live.map_or(requested, |live| live.class.clone());
    // With an external database, the manifest's size applies to the `emptyDir`, so the old claim keeps its size.
    let size = match live {
        Some(live) if is_stored => live.request.clone(),
        _ => size(node.disk_size(), node.grown_size(), live),
    };
    let claim = PersistentVolumeClaimSpec {
        access_modes: Some(vec!["ReadWriteOncePod".to_owned()]),
        storage_class_name: class,
        resources: Some(VolumeResourceRequirements {
            requests: Some(BTreeMap::from([("storage".to_owned(), Quantity(size))])),
            ..VolumeResourceRequirements::default()
        }),
        ..PersistentVolumeClaimSpec::default()
    };
    Some(node.builder.annotated(
        ChildKind::PersistentVolumeClaim,
        names::data(&node.process.node),
        retention,
        &annotations,
        spec(&claim),
    ))
}

/// Returns the size that a node's PersistentVolumeClaim should request. This is the manifest's `requested` size if the
/// volume is new or smaller than that, even if a larger expansion was requested earlier and never happened. Otherwise
/// the current request is kept, because a volume cannot shrink. A replacement is at least as large as its predecessor
/// has `grown`, so that the ledgers fit.
fn size(requested: &str, grown: Option<&str>, live: Option<&Volume>) -> String {
    let Some(live) = live else {
        let larger = grown.filter(|grown| quantity::compare(grown, requested) == Some(Ordering::Greater));
        return larger.unwrap_or(requested).to_owned();
    };
    // Only a bound claim can grow, and a restored one may be bound only when its pod is there.
    let Some(has) = &live.capacity else {
        return live.request.clone();
    };
    let is_more = |size: &str| quantity::compare(size, has) == Some(Ordering::Greater);
    if is_more(requested) {
        requested.to_owned()
    } else {
        live.request.clone()
    }
}

impl LoweringContext<'_> {
    /// Returns status notes that describe how the storage class and size of a node's volume differ from its manifest.
    pub fn volume_differences(&self, node: &NodeName) -> Vec<String> {
        let (Some(object), Some(live)) = (self.manifests.nodes.get(node), self.live.volumes.get(node)) else {
            return vec![];
        };
        if self.desired.is_stored(node) {
            return vec![];
        }
        let storage = object.spec.storage.as_ref();
        let mut found = vec![];
        let has = live.class.as_deref().unwrap_or("none");
        let class = storage.and_then(|storage| storage.storage_class_name.as_deref());
        if let Some(class) = class.filter(|class| *class != has) {
            found.push(format!(
                "spec.storage.storageClassName is {class}, but its volume has the class {has}, which cannot change: undo the change to the \
                 manifest, or move the ledger to a new Node"
            ));
        }
        let size = storage.and_then(|storage| storage.size.as_deref());
        let may_grow = storage.is_some_and(|storage| storage.max_size.is_some());
        if let (Some(size), Some(capacity)) = (size, &live.capacity) {
            match quantity::compare(size, capacity) {
                Some(Ordering::Less) if !may_grow => found.push(format!(
                    "spec.storage.size is {size}, its volume has {capacity} and never shrinks"
                )),
                Some(Ordering::Greater) => found.push(format!(
                    "its volume has {capacity} and is waiting to be expanded to {size}: the events of PersistentVolumeClaim {} say why",
                    names::data(node)
                )),
                _ => {}
            }
        }
        found
    }
}
