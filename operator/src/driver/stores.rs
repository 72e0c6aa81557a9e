//! Finds the pods on failed machines that can be replaced because their nodes use an external database.

use std::collections::BTreeSet;

use althing_planner::name::NodeName;
use jiff::Timestamp;

use super::snapshot::NamespaceSnapshot;
use crate::cache::{Entry, Item, NamespaceObjects, ObservedPod};
use crate::names;

fn pods(objects: &NamespaceObjects) -> impl Iterator<Item = (NodeName, &Entry, &ObservedPod)> {
    objects.values().filter_map(|entry| match &entry.item {
        Item::Pod(pod) => Some((names::node_of_pod(&entry.name)?, entry.as_ref(), pod.as_ref())),
        _ => None,
    })
}

/// Returns the nodes whose current pod mounts a persistent volume instead of an `emptyDir`.
pub(super) fn on_volume(objects: &NamespaceObjects) -> BTreeSet<NodeName> {
    let pods = pods(objects).filter(|(_, _, pod)| !pod.has_disposable_disk);
    pods.map(|(node, ..)| node).collect()
}

/// Returns the terminating pods that can safely be replaced while they still run, because their ledgers are in an
/// external database, which locks out the old process once a new one takes over. Each comes with its node and the end
/// of its grace period.
///
/// A pod that depends on its persistent volume is never included: only its kubelet can confirm that it has stopped
/// casting consensus votes.
fn leaving(snapshot: &NamespaceSnapshot) -> impl Iterator<Item = (NodeName, &Entry, Timestamp)> {
    pods(&snapshot.objects).filter_map(|(node, entry, pod)| {
        let is_fenced_by_store = pod.has_disposable_disk || snapshot.plan.desired.is_stored(&node);
        let is_declared = snapshot.cached.manifests.nodes.contains_key(&node);
        if !is_fenced_by_store || !is_declared {
            return None;
        }
        let due = pod.deletion_due?;
        Some((node, entry, due))
    })
}

/// Returns the terminating pods of nodes with an external database whose grace period has expired. A StatefulSet
/// creates no replacement while the old pod exists.
pub(super) fn overdue(snapshot: &NamespaceSnapshot) -> Vec<(NodeName, &Entry)> {
    let overdue = leaving(snapshot).filter(|(_, _, due)| *due < snapshot.now);
    overdue.map(|(node, entry, _)| (node, entry)).collect()
}

/// Returns whether a pod of a node with an external database is terminating. The caller must then check again later,
/// because no watch reports the end of a grace period.
pub(super) fn is_waiting(snapshot: &NamespaceSnapshot) -> bool {
    leaving(snapshot).next().is_some()
}

#[cfg(test)]
mod tests {
    use althing_crds::v1alpha1::{NodeStorage, StorePhase};
    use althing_planner::plan::DesiredStore;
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
