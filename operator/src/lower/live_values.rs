//! Extracts the values of existing objects that the generated objects depend on, such as a volume's class or a node's
//! last working image.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use althing_planner::health::status::ObjectRef;
use althing_planner::name::{GroupName, NodeName};
use althing_planner::plan::Ports;
use jiff::Timestamp;

use super::pod::port;
use crate::child::ChildKind;
use crate::diff::{LiveChild, LiveChildren};
use crate::names::{self, annotation};

/// The values of existing objects that must be preserved or taken into account when objects are generated again.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LiveValues {
    /// The image that each node last ran successfully. A node keeps this image while its manifest names none, so
    /// neither upgrading the operator nor removing the field changes what it runs.
    ///
    /// It is read from an annotation on the node's ConfigMap, or else on its StatefulSet. If the ConfigMap is gone and
    /// no annotation is left, it is the image that the operator last requested. The container's own image is never
    /// used, because somebody may have edited it.
    pub images: BTreeMap<NodeName, String>,
    /// The data volume of each node that already has one.
    pub volumes: BTreeMap<NodeName, Volume>,
    /// The size of each node's volume as its ConfigMap records it. The record outlives the volume.
    pub volume_sizes: BTreeMap<NodeName, String>,
    /// The nodes whose PersistentVolumeClaim is being deleted.
    pub leaving: BTreeSet<NodeName>,
    /// The nodes whose current pod mounts a persistent volume instead of an `emptyDir`.
    pub on_volume: BTreeSet<NodeName>,
    /// The ports that each node's process listens on. Ports changed in the manifest take effect at the next restart.
    pub ports: BTreeMap<NodeName, Ports>,
    /// The `nodePort` that Kubernetes has assigned to each node's external Service.
    pub node_ports: BTreeMap<NodeName, u64>,
    /// The address at which FISCO SDKs reach each node: the cluster IP and the channel port of its Service.
    pub channels: BTreeMap<NodeName, SocketAddr>,
    /// The groups whose Service already exists.
    pub group_services: BTreeSet<GroupName>,
    /// The nodes that have a PodDisruptionBudget.
    pub budgets: BTreeSet<NodeName>,
    /// The UID of each ServiceAccount that pods run as, by name.
    pub accounts: BTreeMap<String, String>,
}

/// A node's data volume, as its PersistentVolumeClaim describes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Volume {
    /// The name of the volume's storage class.
    pub class: Option<String>,
    /// The size that the PersistentVolumeClaim requests, as a Kubernetes quantity.
    pub request: String,
    /// The volume's actual size as a Kubernetes quantity, or `None` until its PersistentVolumeClaim is bound.
    pub capacity: Option<String>,
    /// The time at which the operator last enlarged the volume by itself.
    pub grown_at: Option<Timestamp>,
}

impl LiveValues {
    /// Extracts the values from the existing objects of a namespace, skipping unreadable ones.
    pub fn of(live: &LiveChildren) -> Self {
        let mut values = Self::default();
        for child in live.values() {
            if child.kind == ChildKind::ServiceAccount {
                values.accounts.insert(child.name.clone(), child.uid().to_owned());
            }
            if child.kind == ChildKind::Service
                && let Some(ObjectRef::Group(group)) = child.owner()
            {
                values.group_services.insert(group);
            }
            let Some(ObjectRef::Node(node)) = child.owner() else {
                continue;
            };
            match child.kind {
                ChildKind::ConfigMap if child.name == names::config(&node) => {
                    let size = text(child, &["metadata", "annotations", annotation::VOLUME_SIZE]);
                    values.volume_sizes.extend(size.map(|size| (node.clone(), size)));
                    values.images.extend(annotated_image(child).map(|image| (node, image)));
                }
                ChildKind::StatefulSet if child.name == names::node(&node) => {
                    // A ConfigMap without the annotation means that no image has run yet. If the ConfigMap is missing,
                    // that is unknown.
                    let is_unknown = !live.contains_key(&(ChildKind::ConfigMap, names::config(&node)));
                    let requested = || if is_unknown { requested_image(child) } else { None };
                    if let Some(image) = annotated_image(child).or_else(requested) {
                        values.images.entry(node).or_insert(image);
                    }
                }
                ChildKind::PersistentVolumeClaim if child.name == names::data(&node) => {
                    values.leaving.extend(child.is_terminating().then(|| node.clone()));
                    values.volumes.extend(volume(child).map(|volume| (node, volume)));
                }
                ChildKind::Service if child.name == names::external_service(&node) => {
                    let port = child.body()["spec"]["ports"][0]["nodePort"].as_u64();
                    values.node_ports.extend(port.map(|port| (node, port)));
                }
                ChildKind::Service if child.name == names::node(&node) => {
                    values.channels.extend(channel(child).map(|address| (node, address)));
                }
                ChildKind::PodDisruptionBudget if child.name == names::node(&node) => {
                    values.budgets.insert(node);
                }
                _ => {}
            }
        }
        values
    }
}

fn channel(service: &LiveChild) -> Option<SocketAddr> {
    let ip = text(service, &["spec", "clusterIP"])?.parse().ok()?;
    let mut ports = service.body()["spec"]["ports"].as_array()?.iter();
    let port = ports.find(|it| it["name"] == port::CHANNEL)?["port"].as_u64()?;
    Some(SocketAddr::new(ip, port.try_into().ok()?))
}

fn annotated_image(child: &LiveChild) -> Option<String> {
    text(child, &["metadata", "annotations", annotation::IMAGE]).filter(|image| !image.is_empty())
}

/// Returns the image that the operator requested when it wrote a StatefulSet's pod template, as the template's
/// `althing.dev/process` annotation records it.
fn requested_image(set: &LiveChild) -> Option<String> {
    let process = text(
        set,
        &["spec", "template", "metadata", "annotations", annotation::PROCESS],
    )?;
    super::PodProcess::read(&process).ok()?.container?.image
}

/// Returns the volume of a PersistentVolumeClaim, or `None` while the claim has no volume and can still be recreated
/// from the manifest.
fn volume(claim: &LiveChild) -> Option<Volume> {
    (!claim.is_empty_claim()).then(|| Volume {
        class: text(claim, &["spec", "storageClassName"]),
        request: text(claim, &["spec", "resources", "requests", "storage"]).unwrap_or_default(),
        capacity: text(claim, &["status", "capacity", "storage"]),
        grown_at: text(claim, &["metadata", "annotations", annotation::GROWN_AT]).and_then(|at| at.parse().ok()),
    })
}

fn text(child: &LiveChild, keys: &[&str]) -> Option<String> {
    let found = keys.iter().try_fold(child.body(), |value, key| value.get(key))?;
    found.as_str().map(str::to_owned)
}
