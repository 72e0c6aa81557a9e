//! Nodes on stores: whether they may have their Secrets, and the pods that a dead machine does not give up.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::StoreConnection;
use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::NodeName;
use jiff::Timestamp;

use super::snapshot::NamespaceSnapshot;
use crate::apply::{WriteError, Writer};
use crate::cache::{Entry, Item, NamespaceObjects, ObservedPod};
use crate::child::ChildKind;
use crate::lower::is_mounted;
use crate::names::{self, label};
use crate::observe::child;

/// The connections that nodes cannot be given. Only labels are read, and only until a StatefulSet mounts the Secrets: they are not watched.
/// From then on they are checked with the dry run before each disruption.
///
/// The writer of a Node chooses the Secret's name, and may have no right to Secrets. So the Secret names its user in return (ADR 0041).
pub(super) async fn connection_faults(
    writer: &Writer,
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> Result<BTreeMap<(NodeName, StoreConnection), String>, WriteError> {
    let namespace = manifests.namespace.as_str();
    let mut faults = BTreeMap::new();
    for (name, node) in &manifests.nodes {
        let Some(connection) = node.spec.storage.as_ref().and_then(|it| it.connection.as_ref()) else {
            continue;
        };
        if child(objects, ChildKind::StatefulSet, &names::node(name)).is_some_and(|set| is_mounted(&set, connection)) {
            continue;
        }
        let fault = connection_fault(writer, namespace, name, connection).await?;
        faults.extend(fault.map(|fault| ((name.clone(), connection.clone()), fault)));
    }
    Ok(faults)
}

/// Why the node cannot have these Secrets now, if it cannot.
pub(super) async fn connection_fault(
    writer: &Writer,
    namespace: &str,
    name: &NodeName,
    connection: &StoreConnection,
) -> Result<Option<String>, WriteError> {
    let missing = |secret: &str| format!("Secret {secret} is not in this namespace");
    let secret = &connection.secret_name;
    let is_user = |user: &String| user == name.as_str();
    let mut fault = match writer.secret_labels(namespace, secret).await? {
        None => Some(missing(secret)),
        Some(labels) if labels.get(label::STORE_OF).is_some_and(is_user) => None,
        Some(_) => Some(format!(
            "Secret {secret} is not labelled for this node; if it is meant for it, run kubectl -n {namespace} label --overwrite secret {secret} {}={name}",
            label::STORE_OF
        )),
    };
    if let Some(authority) = connection.ca_secret_name.as_ref().filter(|_| fault.is_none())
        && writer.secret_labels(namespace, authority).await?.is_none()
    {
        fault = Some(missing(authority));
    }
    Ok(fault)
}

fn pods(objects: &NamespaceObjects) -> impl Iterator<Item = (NodeName, &Entry, &ObservedPod)> {
    objects.values().filter_map(|entry| match &entry.item {
        Item::Pod(pod) => Some((names::node_of_pod(&entry.name)?, entry.as_ref(), pod.as_ref())),
        _ => None,
    })
}

/// The nodes whose pod mounts their volume.
pub(super) fn on_volume(objects: &NamespaceObjects) -> BTreeSet<NodeName> {
    let pods = pods(objects).filter(|(_, _, pod)| !pod.has_disposable_disk);
    pods.map(|(node, ..)| node).collect()
}

/// The pods that are being deleted and may be succeeded while they still run, each with the end of its grace period. The store fences
/// them. A pod whose volume is needed is never among them: only its kubelet knows that it has stopped voting.
fn leaving(snapshot: &NamespaceSnapshot) -> impl Iterator<Item = (NodeName, &Entry, Timestamp)> {
    pods(&snapshot.objects).filter_map(|(node, entry, pod)| {
        let is_fenced_by_store = pod.has_disposable_disk || snapshot.plan.desired.is_stored(&node);
        let is_declared = snapshot.cached.manifests.nodes.contains_key(&node);
        let due = pod.deletion_due.filter(|_| is_fenced_by_store && is_declared)?;
        Some((node, entry, due))
    })
}

/// Those of them that their kubelet has not ended in time. A StatefulSet makes no successor while they exist.
pub(super) fn overdue(snapshot: &NamespaceSnapshot) -> Vec<(NodeName, &Entry)> {
    let overdue = leaving(snapshot).filter(|(_, _, due)| *due < snapshot.now);
    overdue.map(|(node, entry, _)| (node, entry)).collect()
}

/// Whether something is awaited that no watch reports: a Secret, or the end of a grace period.
pub(super) fn is_waiting(snapshot: &NamespaceSnapshot) -> bool {
    let observed = &snapshot.state.observed;
    !observed.connection_faults.is_empty() || !observed.secret_faults.is_empty() || leaving(snapshot).next().is_some()
}

#[cfg(test)]
mod tests {
    use althing_crds::v1alpha1::{NodeStorage, StorePhase};
    use althing_operator::plan::DesiredStore;
    use jiff::SignedDuration;

    use super::*;
    use crate::testing::node;

    #[test]
    fn only_an_overdue_pod_that_a_store_fences_is_abandoned() {
        for (phase, has_disposable_disk, is_abandoned) in [
            (None, false, false),
            (Some(StorePhase::MovingIn), false, false),
            (Some(StorePhase::Stored), false, true),
            (Some(StorePhase::MovingOut), true, true),
            (Some(StorePhase::MovingOut), false, false),
            (Some(StorePhase::MovedOut), false, false),
        ] {
            let mut snapshot = NamespaceSnapshot::at_rest();
            let storage = NodeStorage::default();
            let store = phase.map(|phase| (node("node-0"), DesiredStore { storage, phase }));
            snapshot.plan.desired.stores.extend(store);
            snapshot.edit_pod("node-0", |pod| pod.has_disposable_disk = has_disposable_disk);
            assert!(!is_waiting(&snapshot));
            let due = snapshot.now;
            snapshot.edit_pod("node-0", |pod| pod.deletion_due = Some(due));
            assert!(overdue(&snapshot).is_empty(), "its kubelet may still end it");
            snapshot.now += SignedDuration::from_secs(1);
            assert_eq!(overdue(&snapshot).len(), usize::from(is_abandoned), "{phase:?}");
            assert_eq!(is_waiting(&snapshot), is_abandoned);
        }
    }
}
