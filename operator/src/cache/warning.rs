//! Caches the warning Events that explain why a pod does not start.
//!
//! Controllers and kubelets report some failures only in Events. A rejected pod never exists, a volume that cannot be
//! provisioned leaves only its claim, and a pod that the kubelet cannot start just stays pending.

use althing_planner::name::NodeName;
use jiff::Timestamp;
use k8s_openapi::api::events::v1::Event;

use super::NamespaceObjects;
use super::item::{Entry, Item, Kind, ObservedPod};
use crate::events::truncate;
use crate::names;

/// The warning events that the operator watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum WarningKind {
    /// A StatefulSet could not create its pod.
    PodCreation,
    /// The volume of a PersistentVolumeClaim could not be provisioned.
    Provisioning,
    /// The kubelet could not mount a volume, Secret or ConfigMap of a pod.
    Mount,
    /// The kubelet could not create a pod's sandbox, which includes its network.
    SandboxCreation,
}

impl WarningKind {
    /// All kinds of warning Events that the operator watches.
    pub const ALL: [Self; 4] = [
        Self::PodCreation,
        Self::Provisioning,
        Self::Mount,
        Self::SandboxCreation,
    ];

    /// Returns the `reason` and the `regarding.kind` that select the Events of this kind.
    pub const fn events(self) -> (&'static str, &'static str) {
        match self {
            Self::PodCreation => ("FailedCreate", "StatefulSet"),
            Self::Provisioning => ("ProvisioningFailed", "PersistentVolumeClaim"),
            Self::Mount => ("FailedMount", "Pod"),
            Self::SandboxCreation => ("FailedCreatePodSandBox", "Pod"),
        }
    }
}

/// A warning event about an operation that failed for an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WarningEvent {
    /// The UID of the object that the Event is about.
    pub object: String,
    /// The time of the latest occurrence.
    pub at: Timestamp,
    /// The event's note, truncated.
    pub message: String,
}

/// Converts an Event to a cache entry. Returns `None` if the Event has no message, or names an object that cannot be
/// one of the operator's.
pub fn warning(kind: WarningKind, event: &Event) -> Option<Entry> {
    let regarding = event.regarding.as_ref()?;
    let name = regarding.name.as_ref()?;
    if kind.events().1 == "Pod" {
        names::node_of_pod(name)?;
    }
    let note = event.note.as_deref().filter(|note| !note.is_empty())?;
    // The prefix "create Pod p in StatefulSet s failed error: " is redundant; the rest is the API server's message.
    let message = note.split_once(" failed error: ").map_or(note, |(_, refusal)| refusal);
    let series = event.series.as_ref().map(|series| series.last_observed_time.0);
    let last = event.deprecated_last_timestamp.as_ref().map(|time| time.0);
    let first = event.event_time.as_ref().map(|time| time.0);
    let written = event.metadata.creation_timestamp.as_ref().map(|time| time.0);
    let summary = WarningEvent {
        object: regarding.uid.clone().unwrap_or_default(),
        at: series.or(last).or(first).or(written)?,
        message: truncate(message),
    };
    let mut entry = Entry::of(&event.metadata, Item::Warning(kind, summary));
    entry.name.clone_from(name);
    Some(entry)
}

impl WarningEvent {
    /// Returns whether this warning occurred no later than the creation of `pod`. It compares whole seconds, which is
    /// the resolution of creation timestamps.
    fn is_before(&self, pod: &ObservedPod) -> bool {
        pod.created.is_some_and(|made| self.at.as_second() <= made.as_second())
    }
}

/// Returns whether `entry` warns that a pod could not be created, although the pod has been created since. This happens
/// because Events are kept for an hour, and different watches deliver in any order.
pub(super) fn is_obsolete(objects: &NamespaceObjects, entry: &Entry) -> bool {
    let (Item::Warning(WarningKind::PodCreation, warning), Ok(node)) =
        (&entry.item, NodeName::new(entry.name.as_str()))
    else {
        return false;
    };
    let pod = objects.get(&(Kind::Pod, names::pod(&node)));
    pod.is_some_and(|pod| matches!(&pod.item, Item::Pod(pod) if warning.is_before(pod)))
}

/// Removes stale cache entries of the same Kubernetes Event as `entry`, which nothing else would remove. An Event is
/// cached under the name of the object that it is about, so an earlier version may be under another name.
pub(super) fn remove_replaced(objects: &mut NamespaceObjects, entry: &Entry) {
    if matches!(entry.item, Item::Warning(..)) {
        objects.retain(|(kind, name), known| *kind != entry.kind() || known.uid != entry.uid || *name == entry.name);
    }
}

/// If `entry` is a pod, returns the cache key of an earlier warning Event which says that this pod could not be
/// created. Returns `None` if there is no such warning.
pub(super) fn obsoleted_by(objects: &NamespaceObjects, entry: &Entry) -> Option<(Kind, String)> {
    let Item::Pod(pod) = &entry.item else {
        return None;
    };
    let set = names::node(&names::node_of_pod(&entry.name)?);
    let key = (Kind::Warning(WarningKind::PodCreation), set);
    match &objects.get(&key)?.item {
        Item::Warning(_, warning) if warning.is_before(pod) => Some(key),
        _ => None,
    }
}
