//! Cache entries: watched objects, reduced to the fields that the operator reads.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use althing_crds::Kind as ManifestKind;
use althing_operator::manifest::Manifest;
use althing_operator::name::NodeName;
use althing_operator::status::ObjectRef;
use althing_types::text::{printable, shortened};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ContainerStatus, Pod, Toleration};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::core::{DynamicObject, ObjectMeta};

use super::warning::{WarningEvent, WarningKind};

use crate::child::ChildKind;
use crate::lower::{AGENT_CONTAINER, CONTAINER, DATA_VOLUME};
use crate::names;

/// The label in which the StatefulSet controller names the revision of a pod's template.
const REVISION: &str = "controller-revision-hash";
/// The annotation by which `kubectl rollout restart` changes a template.
const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";

/// The kind of a watched object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    Manifest(ManifestKind),
    /// A child that is compared as a whole.
    Child(ChildKind),
    /// A Secret, by its metadata.
    Secret,
    /// A pod of a node or of an agent.
    Pod,
    /// A warning event about an operation that failed for an object.
    Warning(WarningKind),
}

impl std::fmt::Display for Kind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Manifest(kind) => write!(f, "{kind}"),
            Self::Child(kind) => write!(f, "{kind}"),
            Self::Warning(_) => f.write_str("an Event of"),
            kind => write!(f, "{kind:?}"),
        }
    }
}

impl From<ChildKind> for Kind {
    fn from(kind: ChildKind) -> Self {
        match kind {
            ChildKind::Secret => Self::Secret,
            kind => Self::Child(kind),
        }
    }
}

impl From<&ObjectRef> for Kind {
    fn from(object: &ObjectRef) -> Self {
        Self::Manifest(object.into())
    }
}

/// The cached part of an object.
#[derive(Clone, Debug)]
pub enum Item {
    Manifest(Manifest),
    /// A manifest that cannot be parsed, and why. The rest of its namespace is planned without it.
    SkippedManifest(ManifestKind, String),
    /// A child: the JSON text of the object, because that is a fraction of its parsed size; of a StatefulSet also what its
    /// controller says.
    Child(ChildKind, Box<str>, Option<ObservedStatefulSet>),
    /// A Secret's metadata.
    Secret(SecretMetadata),
    Pod(Box<ObservedPod>),
    /// The newest warning of this kind about an object; its entry has the object's name and the event's uid and version.
    Warning(WarningKind, WarningEvent),
    /// An object beyond its namespace's budget.
    Dropped(Kind),
    /// A child or pod that cannot be parsed, or an object that is too long, and why.
    Unreadable(Kind, String),
}

impl Item {
    /// None for an event: no plan needs it.
    pub(super) fn unreadable(kind: Kind, why: String) -> Option<Self> {
        Some(match kind {
            Kind::Manifest(kind) => Self::SkippedManifest(kind, why),
            Kind::Child(_) | Kind::Secret | Kind::Pod => Self::Unreadable(kind, why),
            Kind::Warning(_) => return None,
        })
    }
}

/// A counter that orders the operations of the cache.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogicalTime(pub(super) u64);

/// The objects of one namespace.
pub type NamespaceObjects = BTreeMap<(Kind, String), Arc<Entry>>;

/// One object.
#[derive(Clone, Debug)]
pub struct Entry {
    pub name: String,
    pub uid: String,
    /// Its version. Comparable as a number since Kubernetes 1.35; where it is none, the newest to arrive wins.
    pub resource_version: String,
    pub cached_at: LogicalTime,
    /// Its part of the namespace's budget.
    pub bytes: usize,
    /// The rest.
    pub item: Item,
}

impl Entry {
    /// Of an object with this metadata.
    pub fn of(metadata: &ObjectMeta, item: Item) -> Self {
        Self {
            name: metadata.name.clone().unwrap_or_default(),
            uid: metadata.uid.clone().unwrap_or_default(),
            resource_version: metadata.resource_version.clone().unwrap_or_default(),
            cached_at: LogicalTime::default(),
            bytes: super::budget::bytes_of(&item),
            item,
        }
    }

    pub fn kind(&self) -> Kind {
        match &self.item {
            Item::Manifest(manifest) => Kind::Manifest(manifest.kind()),
            Item::SkippedManifest(kind, _) => Kind::Manifest(*kind),
            Item::Child(kind, _, _) => Kind::Child(*kind),
            Item::Secret(_) => Kind::Secret,
            Item::Pod(_) => Kind::Pod,
            Item::Warning(kind, _) => Kind::Warning(*kind),
            Item::Dropped(kind) | Item::Unreadable(kind, _) => *kind,
        }
    }

    /// Of a manifest that can be read.
    fn metadata(&self) -> Option<&ObjectMeta> {
        match &self.item {
            Item::Manifest(manifest) => Some(manifest.metadata()),
            _ => None,
        }
    }

    /// Whether somebody changed the manifest's spec, labels or annotations since, or began to delete it.
    pub(super) fn is_changed_since(&self, known: &Self) -> bool {
        let user_metadata = |metadata: &ObjectMeta| ObjectMeta {
            managed_fields: None,
            resource_version: None,
            ..metadata.clone()
        };
        self.metadata().map(user_metadata) != known.metadata().map(user_metadata)
    }

    pub(super) fn is_newer_than(&self, known: &Self) -> bool {
        is_newer(&self.resource_version, &known.resource_version)
            || (matches!(known.item, Item::Dropped(_)) && self.resource_version == known.resource_version)
    }
}

/// Whether one version of an object comes after another.
pub(super) fn is_newer(version: &str, known: &str) -> bool {
    match (version.parse::<u64>(), known.parse::<u64>()) {
        (Ok(new), Ok(old)) => new > old,
        _ => version != known,
    }
}

/// Whether one version comes before another, where versions are numbers.
pub(super) fn is_older(version: &str, known: &str) -> bool {
    matches!((version.parse::<u64>(), known.parse::<u64>()), (Ok(new), Ok(old)) if new < old)
}

/// A Secret without its content.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SecretMetadata {
    pub labels: BTreeMap<String, String>,
    pub annotations: BTreeMap<String, String>,
    pub owners: Vec<OwnerReference>,
    /// Whether it is being deleted.
    pub is_terminating: bool,
}

impl SecretMetadata {
    /// Read from its metadata.
    pub fn of(metadata: &ObjectMeta) -> Self {
        Self {
            labels: metadata.labels.clone().unwrap_or_default(),
            annotations: metadata.annotations.clone().unwrap_or_default(),
            owners: metadata.owner_references.clone().unwrap_or_default(),
            is_terminating: metadata.deletion_timestamp.is_some(),
        }
    }
}

/// The entry of a child. Managed fields and the status (except a volume claim's) are dropped: they are large and unused.
pub fn child_entry(kind: ChildKind, mut object: DynamicObject, facts: Option<ObservedStatefulSet>) -> Option<Entry> {
    object.metadata.managed_fields = None;
    if kind != ChildKind::PersistentVolumeClaim
        && let Some(map) = object.data.as_object_mut()
    {
        map.remove("status");
    }
    let text = serde_json::to_string(&object).ok()?.into_boxed_str();
    Some(Entry::of(&object.metadata, Item::Child(kind, text, facts)))
}

/// Whether the StatefulSet controller has seen the newest template.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedStatefulSet {
    /// Only then does a deleted pod come back with that template.
    pub is_observed: bool,
    /// The revision of the template that new pods are made from.
    pub revision: Option<String>,
    /// When a person restarted it last, as `kubectl rollout restart` notes it on the template.
    pub restarted_at: Option<String>,
    /// Whether it is to have no pod.
    pub is_scaled_down: bool,
    /// Its finalizers, while it is being deleted.
    pub deletion_waits_for: Option<Vec<String>>,
}

impl ObservedStatefulSet {
    /// Read from the object.
    pub fn of(set: &StatefulSet) -> Self {
        let observed = set.status.as_ref().and_then(|status| status.observed_generation);
        let deleted = set.metadata.deletion_timestamp.as_ref();
        Self {
            is_observed: observed.is_some() && observed >= set.metadata.generation,
            revision: set.status.as_ref().and_then(|status| status.update_revision.clone()),
            restarted_at: set.spec.template.metadata.as_ref().and_then(restarted_at),
            is_scaled_down: set.spec.replicas == Some(0),
            deletion_waits_for: deleted.map(|_| set.metadata.finalizers.clone().unwrap_or_default()),
        }
    }
}

fn restarted_at(metadata: &ObjectMeta) -> Option<String> {
    metadata.annotations.as_ref()?.get(RESTARTED_AT).cloned()
}

/// A pod, cut down.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedPod {
    /// The labels that its StatefulSet and its Services find it by.
    pub selected_by: BTreeMap<String, String>,
    /// The keys of the labels by which the Services of groups select it.
    pub serves: BTreeSet<String>,
    /// The restart that it was made after ([`ObservedStatefulSet::restarted_at`]).
    pub restarted_at: Option<String>,
    /// When it was made.
    pub created: Option<Timestamp>,
    /// When its kubelet took it up: its volume was there by then.
    pub started: Option<Timestamp>,
    /// The taints that it tolerates.
    pub tolerations: Vec<Toleration>,
    /// The annotation that says what it runs with.
    pub process: Option<String>,
    pub address: Option<IpAddr>,
    /// The machine it runs on.
    pub machine: Option<String>,
    /// Whether it is being deleted.
    pub is_terminating: bool,
    /// When its deletion should have ended; none if it is not being deleted, or already without a grace period.
    pub deletion_due: Option<Timestamp>,
    /// Whether its ledgers are only a copy of a store's, on a disk that goes with it.
    pub has_disposable_disk: bool,
    /// Whether its container runs, as far as the kubelet has reported.
    pub is_running: bool,
    /// When its container started, if it runs.
    pub running_since: Option<Timestamp>,
    /// Whether its container was restarted several times, and its last complete run was short.
    pub ends_early: bool,
    /// Whether it is ready.
    pub is_ready: bool,
    /// Why its container waits or ended: reason and message.
    pub waiting: Option<(String, String)>,
    /// The revision of the template that it was made from.
    pub revision: Option<String>,
    /// Since when it is ready.
    pub ready_since: Option<Timestamp>,
    /// The image of its container, as the kubelet calls it.
    pub image: Option<String>,
    /// How its container ended last, if it did.
    pub last_termination: Option<String>,
    /// Why it has no machine.
    pub unschedulable: Option<String>,
}

/// After so long a run, a kubelet no longer delays the next start of a container.
pub(crate) const STEADY_RUN: SignedDuration = SignedDuration::from_mins(10);

/// The reported length of a container's last log line.
const LOG_LINE_CHARS_MAX: usize = 300;

impl ObservedPod {
    /// Read from the object.
    pub fn of(pod: &Pod) -> Self {
        let status = pod.status.clone().unwrap_or_default();
        let condition = |kind: &str| {
            let conditions = status.conditions.iter().flatten();
            conditions
                .into_iter()
                .find(|condition| condition.type_ == kind)
                .cloned()
        };
        // Others may have added containers of their own.
        let mut containers = status.container_statuses.iter().flatten();
        let container: Option<&ContainerStatus> =
            containers.find(|container| [CONTAINER, AGENT_CONTAINER].contains(&&*container.name));
        let state = container.and_then(|container| container.state.as_ref());
        let annotations = pod.metadata.annotations.as_ref();
        let labels = pod.metadata.labels.as_ref();
        let scheduled = condition("PodScheduled").filter(|scheduled| scheduled.status == "False");
        let mut volumes = pod.spec.iter().flat_map(|spec| &spec.volumes).flatten();
        Self {
            selected_by: selecting_labels(&pod.metadata),
            serves: labels
                .into_iter()
                .flatten()
                .filter(|(key, value)| key.starts_with(names::label::SERVES) && *value == "true")
                .map(|(key, _)| key.clone())
                .collect(),
            restarted_at: restarted_at(&pod.metadata),
            created: pod.metadata.creation_timestamp.as_ref().map(|created| created.0),
            started: status.start_time.as_ref().map(|started| started.0),
            tolerations: pod
                .spec
                .iter()
                .flat_map(|spec| spec.tolerations.clone())
                .flatten()
                .collect(),
            process: annotations
                .and_then(|annotations| annotations.get(names::annotation::PROCESS))
                .cloned(),
            address: status.pod_ip.as_deref().and_then(|ip| ip.parse().ok()),
            machine: pod.spec.as_ref().and_then(|spec| spec.node_name.clone()),
            is_terminating: pod.metadata.deletion_timestamp.is_some(),
            deletion_due: pod
                .metadata
                .deletion_timestamp
                .as_ref()
                .filter(|_| pod.metadata.deletion_grace_period_seconds != Some(0))
                .map(|due| due.0),
            has_disposable_disk: volumes.any(|volume| volume.name == DATA_VOLUME && volume.empty_dir.is_some()),
            is_running: state.is_some_and(|state| state.running.is_some()),
            running_since: state.and_then(|state| Some(state.running.as_ref()?.started_at.as_ref()?.0)),
            ends_early: container.is_some_and(ends_early),
            is_ready: condition("Ready").is_some_and(|ready| ready.status == "True"),
            waiting: state.and_then(waiting),
            revision: labels.and_then(|labels| labels.get(REVISION)).cloned(),
            ready_since: condition("Ready")
                .filter(|ready| ready.status == "True")
                .and_then(|ready| ready.last_transition_time)
                .map(|since| since.0),
            image: container.map(|container| container.image.clone()),
            last_termination: container.and_then(last_termination),
            unschedulable: scheduled.map(|scheduled| scheduled.message.unwrap_or_default()),
        }
    }

    /// Whether its kubelet starts its container again: it has run, and does not crash again and again.
    pub fn is_restarted_in_place(&self) -> bool {
        let waits = self.waiting.as_ref().map(|(reason, _)| reason.as_str());
        self.machine.is_some() && self.last_termination.is_some() && waits != Some("CrashLoopBackOff")
    }

    /// Whether the StatefulSet and the Services of this node find it.
    pub fn is_selected_as(&self, node: &NodeName) -> bool {
        self.selected_by == names::pod_selector(node)
    }
}

fn selecting_labels(metadata: &ObjectMeta) -> BTreeMap<String, String> {
    let mut labels = metadata.labels.clone().unwrap_or_default();
    labels.retain(|key, _| key == names::label::NAME || key == names::label::NODE);
    labels
}

fn ends_early(container: &ContainerStatus) -> bool {
    let last = container
        .last_state
        .as_ref()
        .and_then(|state| state.terminated.as_ref());
    let length = last.and_then(|it| Some(it.finished_at.as_ref()?.0.duration_since(it.started_at.as_ref()?.0)));
    container.restart_count >= 2 && length.is_some_and(|length| length < STEADY_RUN)
}

/// The last end of a container, in words that stay the same while it ends in the same way again and again.
fn last_termination(container: &ContainerStatus) -> Option<String> {
    let states = [container.state.as_ref(), container.last_state.as_ref()];
    let last_termination = states
        .into_iter()
        .flatten()
        .find_map(|state| state.terminated.as_ref())?;
    let reason = last_termination.reason.as_deref().unwrap_or("ended");
    let message = last_termination.message.as_deref().filter(|_| reason != "OOMKilled");
    let line = message.and_then(last_log_line);
    let line = line.map(|line| format!(": {line}")).unwrap_or_default();
    Some(format!("{reason}, exit code {}{line}", last_termination.exit_code))
}

/// The last line that a container wrote, without its time and no longer than a person reads. A line of a log in JSON is no last word: a
/// program that gives up says why in plain text.
fn last_log_line(message: &str) -> Option<String> {
    let line = message.lines().rev().map(str::trim).find(|line| !line.is_empty())?;
    if line.starts_with('{') {
        return None;
    }
    let is_time = |word: &str| word.parse::<Timestamp>().is_ok();
    let line = match line.split_once(' ') {
        Some((time, rest)) if is_time(time) => rest.trim_start(),
        _ => line,
    };
    Some(printable(&shortened(line, LOG_LINE_CHARS_MAX)))
}

fn waiting(state: &k8s_openapi::api::core::v1::ContainerState) -> Option<(String, String)> {
    if let Some(waiting) = &state.waiting {
        return Some((
            waiting.reason.clone().unwrap_or_default(),
            waiting.message.clone().unwrap_or_default(),
        ));
    }
    let last_termination = state.terminated.as_ref()?;
    let message = last_termination
        .message
        .clone()
        .unwrap_or_else(|| format!("exit code {}", last_termination.exit_code));
    Some((last_termination.reason.clone().unwrap_or_default(), message))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_pod_is_judged_by_the_container_of_the_node() {
        let container = |name: &str, state: serde_json::Value| json!({"name": name, "image": name, "imageID": "", "ready": true, "restartCount": 0, "state": state});
        let crashing = json!({"waiting": {"reason": "CrashLoopBackOff"}});
        let running = json!({"running": {"startedAt": "2026-06-01T12:00:00Z"}});
        let pod = |sidecar, node| {
            let statuses = [container("istio-proxy", sidecar), container("node", node)];
            let pod = json!({"metadata": {}, "status": {"containerStatuses": statuses}});
            ObservedPod::of(&serde_json::from_value(pod).unwrap())
        };
        assert!(pod(crashing.clone(), running.clone()).is_running);
        let found = pod(running, crashing);
        assert!(!found.is_running && found.waiting.is_some());
        assert_eq!(found.image.as_deref(), Some("node"));
    }

    #[test]
    fn crash_reports_the_last_plain_line_without_its_time() {
        let last = |text: &str| last_log_line(text);
        let plain = "2026-01-01T00:00:00Z  INFO one\n2026-01-01T00:00:01Z ERROR no such port\n\n";
        assert_eq!(last(plain).as_deref(), Some("ERROR no such port"));
        assert_eq!(
            last("althing-node: no\u{7}key").as_deref(),
            Some("althing-node: no key")
        );
        assert_eq!(last("one\n{\"fields\":{}}"), None);
        assert_eq!(last(&"x".repeat(999)).map(|line| line.len()), Some(LOG_LINE_CHARS_MAX));
    }
}
