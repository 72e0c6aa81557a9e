//! Cache entries: watched objects, reduced to the fields that the operator reads.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use althing_crds::Kind as ManifestKind;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::Manifest;
use althing_planner::name::NodeName;
use althing_types::text::{printable, shortened};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ContainerStatus, Pod, Toleration};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::core::{DynamicObject, ObjectMeta};

use super::warning::{WarningEvent, WarningKind};

use crate::backup_pod::ObservedBackupPod;
use crate::child::ChildKind;
use crate::lower::{AGENT_CONTAINER, CONSOLE_CONTAINER, CONTAINER, DATA_VOLUME, RELAYER_CONTAINER, SIGNER_CONTAINER};
use crate::names;

/// The label in which the StatefulSet controller names the revision of a pod's template.
const REVISION: &str = "controller-revision-hash";

/// The kind of a watched object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    Manifest(ManifestKind),
    /// A generated object that is cached in full, for comparison with its desired state.
    Child(ChildKind),
    /// A Secret, of which only the metadata is watched.
    Secret,
    /// The pod of a ledger node or of a bridge agent, or a backup pod.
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
    /// A manifest that cannot be parsed, with the error message. The rest of its namespace is reconciled without it.
    SkippedManifest(ManifestKind, String),
    /// A generated object as JSON text, which takes a fraction of the memory of its parsed form. The last field is set
    /// for a StatefulSet, and includes its controller's status.
    Child(ChildKind, Box<str>, Option<ObservedStatefulSet>),
    /// A Secret's metadata.
    Secret(SecretMetadata),
    Pod(Box<ObservedPod>),
    /// The newest warning Event of this kind about an object. The entry has the name of that object, but the UID and
    /// resource version of the Event.
    Warning(WarningKind, WarningEvent),
    /// A generated object or pod that cannot be parsed, with the reason. It prevents the reconciliation of its
    /// namespace.
    Unreadable(Kind, String),
}

impl Item {
    /// Returns the placeholder for an object that cannot be parsed. Returns `None` for an Event, because planning does
    /// not depend on Events.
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

/// The cached objects of one namespace, by kind and name.
pub type NamespaceObjects = BTreeMap<(Kind, String), Arc<Entry>>;

/// A cached Kubernetes object.
#[derive(Clone, Debug)]
pub struct Entry {
    pub name: String,
    pub uid: String,
    /// The object's `resourceVersion`. Since Kubernetes 1.35, versions can be compared as numbers. If they are not
    /// numeric, the version that arrives last counts as the newest.
    pub resource_version: String,
    pub cached_at: LogicalTime,
    /// The cached content of the object.
    pub item: Item,
}

impl Entry {
    /// Creates an entry for `item` with the name, UID and resource version from `metadata`.
    pub fn of(metadata: &ObjectMeta, item: Item) -> Self {
        Self {
            name: metadata.name.clone().unwrap_or_default(),
            uid: metadata.uid.clone().unwrap_or_default(),
            resource_version: metadata.resource_version.clone().unwrap_or_default(),
            cached_at: LogicalTime::default(),
            item,
        }
    }

    /// Returns the kind of the cached object, even if it is unreadable.
    pub fn kind(&self) -> Kind {
        match &self.item {
            Item::Manifest(manifest) => Kind::Manifest(manifest.kind()),
            Item::SkippedManifest(kind, _) => Kind::Manifest(*kind),
            Item::Child(kind, _, _) => Kind::Child(*kind),
            Item::Secret(_) => Kind::Secret,
            Item::Pod(_) => Kind::Pod,
            Item::Warning(kind, _) => Kind::Warning(*kind),
            Item::Unreadable(kind, _) => *kind,
        }
    }

    /// Returns the object's metadata if this entry is a readable manifest.
    fn metadata(&self) -> Option<&ObjectMeta> {
        match &self.item {
            Item::Manifest(manifest) => Some(manifest.metadata()),
            _ => None,
        }
    }

    /// Returns whether this manifest's spec, labels, annotations or deletion timestamp differ from those of `known`. It
    /// compares the metadata, whose generation reveals a changed spec.
    pub(super) fn is_changed_since(&self, known: &Self) -> bool {
        let user_metadata = |metadata: &ObjectMeta| ObjectMeta {
            managed_fields: None,
            resource_version: None,
            ..metadata.clone()
        };
        self.metadata().map(user_metadata) != known.metadata().map(user_metadata)
    }
}

/// Returns whether the resource version `version` is later than `known`. If either is not a number, any different
/// version counts as later.
pub(super) fn is_newer(version: &str, known: &str) -> bool {
    match (version.parse::<u64>(), known.parse::<u64>()) {
        (Ok(new), Ok(old)) => new > old,
        _ => version != known,
    }
}

/// Returns whether the resource version `version` is earlier than `known`. Returns `false` if either is not a number.
pub(super) fn is_older(version: &str, known: &str) -> bool {
    matches!((version.parse::<u64>(), known.parse::<u64>()), (Ok(new), Ok(old)) if new < old)
}

/// The cached metadata of a Secret, without its data.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SecretMetadata {
    pub labels: BTreeMap<String, String>,
    pub annotations: BTreeMap<String, String>,
    pub owners: Vec<OwnerReference>,
    /// Whether the Secret is being deleted.
    pub is_terminating: bool,
}

impl SecretMetadata {
    /// Extracts the cached fields from a Secret's metadata.
    pub fn of(metadata: &ObjectMeta) -> Self {
        Self {
            labels: metadata.labels.clone().unwrap_or_default(),
            annotations: metadata.annotations.clone().unwrap_or_default(),
            owners: metadata.owner_references.clone().unwrap_or_default(),
            is_terminating: metadata.deletion_timestamp.is_some(),
        }
    }
}

/// Builds the cache entry of a generated object. It drops the managed fields and, except for a PersistentVolumeClaim,
/// the status, which are large and unused. `summary` is the summary of a StatefulSet.
pub fn child_entry(kind: ChildKind, mut object: DynamicObject, summary: Option<ObservedStatefulSet>) -> Option<Entry> {
    object.metadata.managed_fields = None;
    if kind != ChildKind::PersistentVolumeClaim
        && let Some(map) = object.data.as_object_mut()
    {
        map.remove("status");
    }
    let text = serde_json::to_string(&object).ok()?.into_boxed_str();
    Some(Entry::of(&object.metadata, Item::Child(kind, text, summary)))
}

/// The fields of a StatefulSet that determine whether, and from which template, a deleted pod is recreated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedStatefulSet {
    /// Whether the StatefulSet controller has seen the latest spec. Only then is a deleted pod recreated from the
    /// latest template.
    pub is_observed: bool,
    /// The revision of the template that new pods are made from.
    pub revision: Option<String>,
    /// The time of the last `kubectl rollout restart`, from the annotation on the pod template.
    pub restarted_at: Option<String>,
    /// Whether the StatefulSet is scaled to zero replicas.
    pub is_scaled_down: bool,
    /// The finalizers that the StatefulSet's deletion waits for, or `None` if it is not being deleted.
    pub deletion_waits_for: Option<Vec<String>>,
}

impl ObservedStatefulSet {
    /// Extracts the cached fields from a StatefulSet.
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
    metadata.annotations.as_ref()?.get(names::RESTARTED_AT).cloned()
}

/// The fields of a pod that the operator caches. The container fields describe the container of the node or bridge
/// agent, and ignore sidecars.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedPod {
    /// The labels by which the pod's StatefulSet and Services select it.
    pub selected_by: BTreeMap<String, String>,
    /// The keys of the pod's `serves.althing.dev/GROUP` labels, each of which puts it behind a group's Service.
    pub serves: BTreeSet<String>,
    /// The time of the last `kubectl rollout restart` before the pod was created. The pod inherits it from
    /// [`ObservedStatefulSet::restarted_at`].
    pub restarted_at: Option<String>,
    /// When the pod was created.
    pub created: Option<Timestamp>,
    /// When the kubelet accepted the pod (`status.startTime`). The pod's volume existed by then.
    pub started: Option<Timestamp>,
    /// The tolerations in the pod's spec.
    pub tolerations: Vec<Toleration>,
    /// The pod's `althing.dev/process` annotation: the settings that the node was started with, as JSON.
    pub process: Option<String>,
    pub address: Option<IpAddr>,
    /// For the pod of a signer, the public key with which it was started.
    pub signer_key: Option<althing_types::NodeId>,
    /// The UID of the ServiceAccount for which the operator has written the pod.
    pub account_uid: Option<String>,
    /// The name of the machine (Kubernetes node) that the pod is scheduled on.
    pub machine: Option<String>,
    /// Whether the pod is being deleted.
    pub is_terminating: bool,
    /// When the grace period of the pod's deletion expires. `None` if the pod is not being deleted, or was already
    /// force-deleted.
    pub deletion_due: Option<Timestamp>,
    /// Whether the pod's data volume is an `emptyDir`, which holds only a copy of the ledgers in an external database.
    pub has_disposable_disk: bool,
    /// Whether the container is running, according to the kubelet's last report.
    pub is_running: bool,
    /// When the container started, if it is running.
    pub running_since: Option<Timestamp>,
    /// Whether the container was restarted at least twice and its last completed run was shorter than ten minutes,
    /// which suggests a crash loop.
    pub ends_early: bool,
    /// Whether the pod's `Ready` condition is true.
    pub is_ready: bool,
    /// The kubelet's reason and message, if the container is waiting or has terminated.
    pub waiting: Option<(String, String)>,
    /// The revision of the StatefulSet's template that the pod was created from.
    pub revision: Option<String>,
    /// When the pod became ready, or `None` if it is not ready.
    pub ready_since: Option<Timestamp>,
    /// The container's image, as the kubelet reports it.
    pub image: Option<String>,
    /// A description of the container's last termination, if any: reason, exit code and last log line.
    pub last_termination: Option<String>,
    /// The scheduler's message, if the pod cannot be scheduled.
    pub unschedulable: Option<String>,
    /// The origin and result of one of the operator's backup pods.
    pub backup: Option<ObservedBackupPod>,
    /// When the container ended, if this is a command's pod that the operator may then delete.
    pub disposable_since: Option<Timestamp>,
}

/// How long a container must run before the kubelet resets its crash-loop back-off.
pub(crate) const STEADY_RUN: SignedDuration = SignedDuration::from_mins(10);

/// The maximum number of characters of a container's last log line that a status shows.
const LOG_LINE_CHARS_MAX: usize = 300;

fn variable<'a>(pod: &'a Pod, name: &str) -> Option<&'a str> {
    let containers = pod.spec.as_ref()?.containers.iter();
    let mut variables = containers.flat_map(|it| it.env.iter().flatten());
    variables.find(|it| it.name == name)?.value.as_deref()
}

impl ObservedPod {
    /// Extracts the cached fields from a pod.
    pub fn of(pod: &Pod) -> Self {
        let status = pod.status.clone().unwrap_or_default();
        let condition = |kind: &str| {
            let conditions = status.conditions.iter().flatten();
            conditions
                .into_iter()
                .find(|condition| condition.type_ == kind)
                .cloned()
        };
        // Find the container by name, because sidecars may have been injected.
        let mut containers = status.container_statuses.iter().flatten();
        let container: Option<&ContainerStatus> = containers.find(|container| {
            [
                CONTAINER,
                AGENT_CONTAINER,
                CONSOLE_CONTAINER,
                RELAYER_CONTAINER,
                SIGNER_CONTAINER,
            ]
            .contains(&&*container.name)
        });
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
            signer_key: variable(pod, names::SIGNER_KEY_VARIABLE).and_then(|it| it.parse().ok()),
            account_uid: variable(pod, althing_types::pod_identity::UID_VARIABLE).map(str::to_owned),
            is_terminating: pod.metadata.deletion_timestamp.is_some(),
            deletion_due: match &pod.metadata.deletion_timestamp {
                Some(due) if pod.metadata.deletion_grace_period_seconds != Some(0) => Some(due.0),
                _ => None,
            },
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
            backup: ObservedBackupPod::of(pod),
            disposable_since: state
                .filter(|_| annotations.is_some_and(|it| it.contains_key(names::annotation::DISPOSABLE)))
                .and_then(|state| Some(state.terminated.as_ref()?.finished_at.as_ref()?.0)),
        }
    }

    /// Returns whether the kubelet can be expected to restart the container within this pod: the container has run
    /// before, and is not in `CrashLoopBackOff`.
    pub fn is_restarted_in_place(&self) -> bool {
        let waits = self.waiting.as_ref().map(|(reason, _)| reason.as_str());
        self.machine.is_some() && self.last_termination.is_some() && waits != Some("CrashLoopBackOff")
    }

    /// Returns whether the pod has the labels by which the StatefulSet and Services of `node` select it.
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

/// Describes a container's last termination, if any. The text omits timestamps, so it stays the same while the
/// container keeps failing in the same way.
fn last_termination(container: &ContainerStatus) -> Option<String> {
    let states = [container.state.as_ref(), container.last_state.as_ref()];
    let last_termination = states
        .into_iter()
        .flatten()
        .find_map(|state| state.terminated.as_ref())?;
    let reason = last_termination.reason.as_deref().unwrap_or("ended");
    let message = if reason == "OOMKilled" {
        None
    } else {
        last_termination.message.as_deref()
    };
    let line = message.and_then(last_log_line);
    let line = line.map(|line| format!(": {line}")).unwrap_or_default();
    Some(format!("{reason}, exit code {}{line}", last_termination.exit_code))
}

/// Returns the last line of a container's termination message, truncated and without its timestamp. Returns `None` if
/// that line is a JSON log record, because a fatal error is printed as plain text.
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
