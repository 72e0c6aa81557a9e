//! Reads a namespace from the API server: its manifests, the nodes' pods, and individual objects needed to explain a problem.

use std::collections::BTreeMap;

use althing_crds::v1alpha1;
use althing_operator::names::{self, label};
use althing_planner::manifest::{Manifest, NamespaceManifests};
use althing_planner::name::{Namespace, NodeName};
use anyhow::bail;
use futures::FutureExt;
use futures::future::try_join_all;
use k8s_openapi::api::core::v1::{Event, PersistentVolumeClaim, Pod, Secret};
use kube::api::ListParams;
use kube::{Api, Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;

use crate::target::Scope;

/// A namespace's Althing objects and node pods, as listed by the API server at one moment.
#[derive(Clone, Debug)]
pub(crate) struct NamespaceSnapshot {
    pub manifests: NamespaceManifests,
    /// The state of each node's pod, by node name.
    pub pods: BTreeMap<NodeName, PodSnapshot>,
    /// A message for each read that failed, such as listing the pods without permission.
    pub read_errors: Vec<String>,
}

impl NamespaceSnapshot {
    /// Returns the snapshot of a namespace without objects.
    pub(crate) fn empty(namespace: Namespace) -> Self {
        Self {
            manifests: NamespaceManifests::new(namespace),
            pods: BTreeMap::new(),
            read_errors: vec![],
        }
    }
}

/// A summary of the status of a node's pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PodSnapshot {
    pub phase: String,
    /// Whether the node's container is running and the pod is not being deleted.
    pub is_running: bool,
    /// Whether the pod's `Ready` condition is true.
    pub is_ready: bool,
    /// The reason that Kubernetes gives if the container is waiting to start or the pod cannot be scheduled.
    pub waiting_reason: Option<String>,
    /// The number of times that the node's container has been restarted.
    pub restarts: i32,
    /// The time before which Kubernetes events about the pod are outdated. Such events concern an earlier pod with the
    /// same name, or a start that has since succeeded.
    pub since: Option<jiff::Timestamp>,
}

/// The result of checking whether a Kubernetes object with a given name exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Presence {
    /// The object exists. The string is its phase, such as `Bound`, or is empty if it has none.
    Present(String),
    /// The object does not exist.
    Missing,
    /// The lookup failed, for example for lack of permission. The string is the error message.
    Unknown(String),
}

/// Lists the Althing objects and node pods in `scope`, and returns a snapshot of each namespace that has such an
/// object. A failure to list the pods is recorded in the snapshots instead of being returned.
pub(crate) async fn read(client: &Client, scope: &Scope) -> anyhow::Result<Vec<NamespaceSnapshot>> {
    macro_rules! lists {
        ($($kind:ident, $status:ident, $name:ident, $field:ident, $role:literal;)*) => {
            [$(list::<v1alpha1::$kind>(client, scope).boxed(),)*]
        };
    }
    let mut snapshot: BTreeMap<String, NamespaceSnapshot> = BTreeMap::new();
    for manifest in try_join_all(althing_crds::kinds!(lists)).await?.into_iter().flatten() {
        let namespace = manifest.metadata().namespace.clone();
        let name = manifest.metadata().name.clone();
        if let Some(snapshot) = snapshot_entry(&mut snapshot, namespace) {
            // An object with an invalid name predates the schema.
            snapshot.manifests.insert(&name.unwrap_or_default(), manifest).ok();
        }
    }
    let of_nodes = ListParams::default().labels(&format!("{}={}", label::NAME, label::ALTHING_NODE));
    match scope.api::<Pod>(client).list(&of_nodes).await {
        Ok(pods) => {
            for pod in pods {
                let namespace = pod.namespace().unwrap_or_default();
                if let (Some(snapshot), Some(node)) =
                    (snapshot.get_mut(&namespace), names::node_of_pod(&pod.name_any()))
                {
                    snapshot.pods.insert(node, pod_snapshot(&pod));
                }
            }
        }
        Err(error) => {
            let gap = format!("pods: {}", describe_api_error(&error));
            snapshot
                .values_mut()
                .for_each(|snapshot| snapshot.read_errors.push(gap.clone()));
        }
    }
    Ok(snapshot.into_values().collect())
}

fn snapshot_entry(
    snapshot: &mut BTreeMap<String, NamespaceSnapshot>,
    namespace: Option<String>,
) -> Option<&mut NamespaceSnapshot> {
    let name = namespace?;
    let namespace = Namespace::new(name.clone()).ok()?;
    Some(
        snapshot
            .entry(name)
            .or_insert_with(|| NamespaceSnapshot::empty(namespace)),
    )
}

async fn list<K>(client: &Client, scope: &Scope) -> anyhow::Result<Vec<Manifest>>
where
    K: Resource<Scope = kube::core::NamespaceResourceScope, DynamicType = ()>
        + Into<Manifest>
        + Clone
        + DeserializeOwned
        + std::fmt::Debug,
{
    let plural = K::plural(&());
    match scope.api::<K>(client).list(&ListParams::default()).await {
        Ok(found) => Ok(found.into_iter().map(Into::into).collect()),
        Err(kube::Error::Api(status)) if status.is_not_found() => bail!(
            "this cluster has no resource {plural}.{}; install the definitions first: kubectl apply --server-side -f crds/manifests",
            K::group(&())
        ),
        Err(kube::Error::Api(status)) if status.is_forbidden() && *scope == Scope::All => {
            bail!("list {plural} of all namespaces: {}; name one with -n", status.message)
        }
        Err(error) => bail!("list {plural}: {}", describe_api_error(&error)),
    }
}

/// Formats a Kubernetes client error and its causes as one message for the user.
pub(crate) fn describe_api_error(error: &kube::Error) -> String {
    let (mut text, mut source) = match error {
        kube::Error::Api(status) => return status.message.clone(),
        kube::Error::Service(cause) => (format!("the API server cannot be reached: {cause}"), cause.source()),
        other => (other.to_string(), std::error::Error::source(other)),
    };
    while let Some(cause) = source {
        let message = cause.to_string();
        if !text.contains(&message) {
            text = format!("{text}: {message}");
        }
        source = cause.source();
    }
    text
}

fn pod_snapshot(pod: &Pod) -> PodSnapshot {
    let Some(status) = &pod.status else {
        return PodSnapshot::default();
    };
    let is_true = |kind: &str| {
        let mut conditions = status.conditions.iter().flatten();
        conditions.any(|found| found.type_ == kind && found.status == "True")
    };
    let container = status.container_statuses.iter().flatten().next();
    let state = container.and_then(|container| container.state.as_ref());
    let waiting = state.and_then(|state| state.waiting.as_ref()).map(|waiting| {
        let reason = waiting.reason.clone().unwrap_or_default();
        match &waiting.message {
            Some(message) => format!("{reason}: {message}"),
            None => reason,
        }
    });
    let unplaced = status.conditions.iter().flatten().find_map(|found| {
        let is_unplaced = found.type_ == "PodScheduled" && found.status == "False";
        is_unplaced.then(|| found.message.clone()).flatten()
    });
    let restarts = container.map_or(0, |container| container.restart_count);
    let started = state.and_then(|state| state.running.as_ref()?.started_at.as_ref());
    // After a restart, keep the events since the pod's creation, because the cause precedes the container's latest
    // start.
    let since = match started {
        Some(started) if restarts == 0 => Some(started),
        _ => pod.metadata.creation_timestamp.as_ref(),
    };
    PodSnapshot {
        since: since.map(|time| time.0),
        phase: status.phase.clone().unwrap_or_default(),
        is_running: state.is_some_and(|state| state.running.is_some()) && pod.metadata.deletion_timestamp.is_none(),
        is_ready: is_true("Ready"),
        waiting_reason: waiting.or(unplaced),
        restarts,
    }
}

/// Checks whether the Secret `name` exists. Only its metadata is requested, never its content.
pub(crate) async fn secret(client: &Client, namespace: &str, name: &str) -> Presence {
    let api: Api<Secret> = Api::namespaced(client.clone(), namespace);
    match api.get_metadata_opt(name).await {
        Ok(Some(_)) => Presence::Present(String::new()),
        Ok(None) => Presence::Missing,
        Err(error) => Presence::Unknown(describe_api_error(&error)),
    }
}

/// Checks whether the PersistentVolumeClaim `name` exists, and returns its phase if it does.
pub(crate) async fn claim(client: &Client, namespace: &str, name: &str) -> Presence {
    let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
    match api.get_opt(name).await {
        Ok(Some(claim)) => Presence::Present(claim.status.and_then(|status| status.phase).unwrap_or_default()),
        Ok(None) => Presence::Missing,
        Err(error) => Presence::Unknown(describe_api_error(&error)),
    }
}

/// Returns up to `limit` Kubernetes warning events about the objects named in `about`, newest first, as `Kind/name:
/// reason: message`. Pod events that are outdated according to `pod` are left out.
pub(crate) async fn warnings(
    client: &Client,
    namespace: &str,
    about: &[String],
    pod: Option<&PodSnapshot>,
    limit: usize,
) -> Vec<String> {
    let api: Api<Event> = Api::namespaced(client.clone(), namespace);
    // Events are optional: a user who may not read them still gets the conditions.
    let Ok(found) = api.list(&ListParams::default().fields("type=Warning")).await else {
        return vec![];
    };
    let is_about = |event: &&Event| {
        let object = &event.involved_object;
        // The operator's events duplicate the conditions.
        let is_ours = object.api_version.as_deref() == Some(althing_crds::API_VERSION);
        !is_ours && !is_outdated(event, pod) && about.iter().any(|name| object.name.as_ref() == Some(name))
    };
    let mut events: Vec<&Event> = found.items.iter().filter(is_about).collect();
    events.sort_by_key(|event| std::cmp::Reverse(event_time(event)));
    let text = |event: &Event| {
        let object = &event.involved_object;
        let [kind, name] = [&object.kind, &object.name].map(|part| part.clone().unwrap_or_default());
        let [reason, message] = [&event.reason, &event.message].map(|part| part.clone().unwrap_or_default());
        format!("{kind}/{name}: {reason}: {}", message.trim())
    };
    let mut texts: Vec<String> = events.into_iter().map(text).collect();
    texts.dedup();
    texts.truncate(limit);
    texts
}

fn is_outdated(event: &Event, pod: Option<&PodSnapshot>) -> bool {
    let times = event_time(event).zip(pod.and_then(|pod| pod.since));
    event.involved_object.kind.as_deref() == Some("Pod") && times.is_some_and(|(at, since)| at < since)
}

fn event_time(event: &Event) -> Option<jiff::Timestamp> {
    let series = event
        .series
        .as_ref()
        .and_then(|series| series.last_observed_time.as_ref());
    let newest = series.or(event.event_time.as_ref()).map(|time| time.0);
    newest.or_else(|| event.last_timestamp.as_ref().map(|time| time.0))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn event_is_outdated_when_it_precedes_its_pod() {
        let time = |second: u8| format!("2026-06-01T12:00:{second}Z");
        let outdated = |kind: &str, second: u8, restarts: i32| {
            let container = json!({"restartCount": restarts, "state": {"running": {"startedAt": time(40)}}});
            let pod =
                json!({"metadata": {"creationTimestamp": time(20)}, "status": {"containerStatuses": [container]}});
            let event = json!({"metadata": {}, "involvedObject": {"kind": kind}, "lastTimestamp": time(second)});
            let pod = pod_snapshot(&serde_json::from_value(pod).unwrap());
            is_outdated(&serde_json::from_value(event).unwrap(), Some(&pod))
        };
        assert_eq!([10, 30, 50].map(|at| outdated("Pod", at, 0)), [true, true, false]);
        assert_eq!([10, 30, 50].map(|at| outdated("Pod", at, 1)), [true, false, false]);
        assert!(!outdated("PersistentVolumeClaim", 10, 0));
    }
}
