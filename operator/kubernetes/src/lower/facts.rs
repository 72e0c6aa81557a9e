//! Values of existing children that a new rendering preserves.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use althing_operator::name::{GroupName, NodeName};
use althing_operator::plan::Ports;
use althing_operator::status::ObjectRef;

use super::pod::port;
use crate::child::ChildKind;
use crate::diff::{LiveChild, LiveChildren};
use crate::names::{self, annotation};

/// Facts of live children that rendering them again keeps.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LiveFacts {
    /// The image that each node last ran successfully. It keeps it when its manifest names none: neither another operator nor a field taken out
    /// changes what it runs. Read from the annotation of its ConfigMap, else of its StatefulSet. With the ConfigMap gone and no
    /// note left, it is the image that the operator asked for last; never that of the container, which somebody may have edited.
    pub images: BTreeMap<NodeName, String>,
    /// The volume of each node, once it is there.
    pub volumes: BTreeMap<NodeName, Volume>,
    /// The nodes whose claim is being deleted.
    pub leaving: BTreeSet<NodeName>,
    /// The nodes whose present pod mounts their volume.
    pub on_volume: BTreeSet<NodeName>,
    /// The ports that each node's process listens on. Ports changed in the manifest take effect at the next restart.
    pub ports: BTreeMap<NodeName, Ports>,
    /// The port of the machines that Kubernetes has chosen for each node's external Service.
    pub node_ports: BTreeMap<NodeName, u64>,
    /// The address of each node's channel: the cluster IP that Kubernetes has chosen for its Service, and the port there.
    pub channels: BTreeMap<NodeName, SocketAddr>,
    /// The groups that have their Service.
    pub group_services: BTreeSet<GroupName>,
    /// The nodes that have a disruption budget.
    pub budgets: BTreeSet<NodeName>,
}

/// A volume as its claim has it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Volume {
    /// Its storage class.
    pub class: Option<String>,
    /// The size that was requested.
    pub request: String,
    /// The size that it has.
    pub capacity: Option<String>,
}

impl LiveFacts {
    /// Extracts the facts from live children, skipping unreadable values.
    pub fn of(live: &LiveChildren) -> Self {
        let mut facts = Self::default();
        for child in live.values() {
            if child.kind == ChildKind::Service
                && let Some(ObjectRef::Group(group)) = child.owner()
            {
                facts.group_services.insert(group);
            }
            let Some(ObjectRef::Node(node)) = child.owner() else {
                continue;
            };
            match child.kind {
                ChildKind::ConfigMap if child.name == names::config(&node) => {
                    facts.images.extend(annotated_image(child).map(|image| (node, image)));
                }
                ChildKind::StatefulSet if child.name == names::node(&node) => {
                    // A ConfigMap without a note says that no image has run yet; a missing one says nothing.
                    let is_unknown = !live.contains_key(&(ChildKind::ConfigMap, names::config(&node)));
                    if let Some(image) =
                        annotated_image(child).or_else(|| requested_image(child).filter(|_| is_unknown))
                    {
                        facts.images.entry(node).or_insert(image);
                    }
                }
                ChildKind::PersistentVolumeClaim if child.name == names::data(&node) => {
                    facts.leaving.extend(child.is_terminating().then(|| node.clone()));
                    facts.volumes.extend(volume(child).map(|volume| (node, volume)));
                }
                ChildKind::Service if child.name == names::external_service(&node) => {
                    let port = child.body()["spec"]["ports"][0]["nodePort"].as_u64();
                    facts.node_ports.extend(port.map(|port| (node, port)));
                }
                ChildKind::Service if child.name == names::node(&node) => {
                    facts.channels.extend(channel(child).map(|address| (node, address)));
                }
                ChildKind::PodDisruptionBudget if child.name == names::node(&node) => {
                    facts.budgets.insert(node);
                }
                _ => {}
            }
        }
        facts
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

/// The image that the operator asked for when it wrote the pod template.
fn requested_image(set: &LiveChild) -> Option<String> {
    let process = text(
        set,
        &["spec", "template", "metadata", "annotations", annotation::PROCESS],
    )?;
    super::PodProcess::read(&process).ok()?.container?.image
}

/// The volume of a claim; none while it has none and can be made again as the manifest says.
fn volume(claim: &LiveChild) -> Option<Volume> {
    (!claim.is_empty_claim()).then(|| Volume {
        class: text(claim, &["spec", "storageClassName"]),
        request: text(claim, &["spec", "resources", "requests", "storage"]).unwrap_or_default(),
        capacity: text(claim, &["status", "capacity", "storage"]),
    })
}

fn text(child: &LiveChild, keys: &[&str]) -> Option<String> {
    let found = keys.iter().try_fold(child.body(), |value, key| value.get(key))?;
    found.as_str().map(str::to_owned)
}
