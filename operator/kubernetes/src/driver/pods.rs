//! Pods are replaced by the operator, one at a time, when the plan allows it at this very moment.

use std::time::Duration;

use althing_operator::name::NodeName;
use althing_operator::plan::{DisruptionReason, Process, ProcessState, Step};
use althing_operator::status::ObjectRef;
use jiff::SignedDuration;
use serde_json::Value;
use tracing::{info, warn};

use super::polling;
use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use crate::apply::{Target, WriteError};
use crate::cache::{Entry, Item, Kind, ObservedPod, ObservedStatefulSet};
use crate::child::ChildKind;
use crate::lower::PodProcess;
use crate::metrics::Failure;
use crate::names::{self, annotation};

/// How long a pod may take to start before it counts as one that does not.
const STARTUP_GRACE: SignedDuration = SignedDuration::from_secs(60);

/// When the next node has its turn after a refused deletion.
const RETRY: Duration = Duration::from_secs(2);

/// A pod to delete, so that its StatefulSet makes it again.
struct OutdatedPod<'a> {
    process: &'a Process,
    entry: &'a Entry,
    is_proven_stopped: bool,
}

/// Deletes the pods that the plan replaces. Everything of their nodes is written by now.
pub(super) async fn replace(reconciliation: &mut Reconciliation<'_>, snapshot: &NamespaceSnapshot) {
    let outdated: Vec<_> = snapshot
        .plan
        .steps
        .iter()
        .filter_map(|step| outdated(snapshot, step))
        .collect();
    for pod in outdated.iter().filter(|pod| pod.is_proven_stopped) {
        delete(reconciliation, snapshot, pod).await;
    }
    if let Some(pod) = outdated.iter().find(|pod| !pod.is_proven_stopped)
        && is_still_allowed(reconciliation, pod).await
    {
        delete(reconciliation, snapshot, pod).await;
    }
}

/// The pod of a step, if deleting it results in the desired process.
fn outdated<'a>(snapshot: &'a NamespaceSnapshot, step: &'a Step) -> Option<OutdatedPod<'a>> {
    let (process, is_restart) = match step {
        Step::StartProcess(process) => (process, false),
        Step::RestartProcess(process) => (process, true),
        _ => return None,
    };
    let entry = snapshot.objects.get(&(Kind::Pod, names::pod(&process.node)))?;
    let Item::Pod(pod) = &entry.item else { return None };
    let set = successor(snapshot, process)?;
    if pod.is_terminating {
        return None;
    }
    (is_restart || is_stuck_on_old_template(snapshot, pod, process, set)).then_some(OutdatedPod {
        process,
        entry,
        // Only the kubelet's status counts: a pod with an unreadable annotation may still be running.
        is_proven_stopped: !pod.is_running,
    })
}

/// Whether a pod that runs nothing was made from another template and does not come back by itself, while its successor would.
fn is_stuck_on_old_template(
    snapshot: &NamespaceSnapshot,
    pod: &ObservedPod,
    process: &Process,
    set: &ObservedStatefulSet,
) -> bool {
    let found = pod.process.as_deref().and_then(|text| PodProcess::read(text).ok());
    let is_other = found.as_ref() != Some(&PodProcess::of(process));
    // Somebody's edit of the template, which is undone by now. A pod that has just been made may be on its way.
    let is_old = pod
        .created
        .is_some_and(|created| snapshot.now.duration_since(created) > STARTUP_GRACE);
    let is_edited = is_old && set.revision.is_some() && pod.revision != set.revision;
    let is_obstructed = snapshot.state.observed.obstructed.contains_key(&process.node);
    // One that crashes may have a good moment again, and is no place to try what does not run elsewhere.
    let is_known_to_fail = pod.last_termination.is_some() && fails_elsewhere(snapshot, process);
    (is_other || is_edited) && !is_obstructed && !is_known_to_fail && !pod.is_restarted_in_place()
}

/// Whether others have the container that is wanted, and none of them is ready.
fn fails_elsewhere(snapshot: &NamespaceSnapshot, process: &Process) -> bool {
    let all = snapshot.state.observed.processes.values();
    let others = all.filter(|found| found.process.node != process.node && found.process.container == process.container);
    let states: Vec<_> = others.map(|found| found.state).collect();
    !states.is_empty() && !states.contains(&ProcessState::Ready)
}

/// The StatefulSet that makes a deleted pod again; none as long as that would not be the process that is wanted, or the controller has not seen
/// it: a template that was refused, or is not written yet, would only make the old pod again.
fn successor<'a>(snapshot: &'a NamespaceSnapshot, process: &Process) -> Option<&'a ObservedStatefulSet> {
    let key = (Kind::Child(ChildKind::StatefulSet), names::node(&process.node));
    let Item::Child(_, text, Some(facts)) = &snapshot.objects.get(&key)?.item else {
        return None;
    };
    let set: Value = serde_json::from_str(text).ok()?;
    let created = set
        .pointer("/spec/template/metadata/annotations")?
        .get(annotation::PROCESS)?;
    let is_wanted = created.as_str() == Some(PodProcess::of(process).to_annotation().as_str());
    (facts.is_observed && is_wanted).then_some(facts)
}

/// Whether the node's StatefulSet makes the pod that is wanted.
pub(super) fn has_wanted_template(snapshot: &NamespaceSnapshot, node: &NodeName) -> bool {
    let mut wanted = snapshot.plan.desired.processes.iter();
    wanted.any(|process| process.node == *node && successor(snapshot, process).is_some())
}

/// Polls and plans again: reports that are seconds old cannot justify a restart.
async fn is_still_allowed(reconciliation: &Reconciliation<'_>, pod: &OutdatedPod<'_>) -> bool {
    polling::poll_now(reconciliation.context, reconciliation.namespace.as_str()).await;
    reconciliation
        .context
        .reports
        .mark_unresponsive(reconciliation.namespace.as_str());
    let fresh = match reconciliation.take_snapshot().await {
        Ok(Some(fresh)) => fresh,
        Ok(None) => return false,
        Err(error) => {
            warn!(namespace = %reconciliation.namespace, "{error}");
            return false;
        }
    };
    let is_this_restart = |step: &Step| matches!(step, Step::RestartProcess(process) if process == pod.process);
    fresh.plan.steps.iter().any(is_this_restart) && reconciliation.dry_runs.has_passed(&fresh, &pod.process.node)
}

async fn delete(reconciliation: &mut Reconciliation<'_>, snapshot: &NamespaceSnapshot, pod: &OutdatedPod<'_>) {
    let namespace = reconciliation.namespace.as_str();
    let node = &pod.process.node;
    if let Err(error) = reconciliation.context.leadership.confirm().await {
        warn!(%namespace, %node, "it is not restarted: {error:#}");
        return;
    }
    let entry = pod.entry;
    let why = reason(snapshot, pod);
    let target = Target::of(Kind::Pod);
    let deleted =
        reconciliation
            .context
            .writer
            .delete(namespace, &target, &entry.name, &entry.uid, &entry.resource_version);
    match deleted.await {
        Ok(()) => {
            info!(%namespace, %node, "restarted: {why}");
            reconciliation.context.metrics.count_write();
            let uid = snapshot
                .cached
                .manifests
                .nodes
                .get(node)
                .and_then(|node| node.metadata.uid.clone());
            let object = ObjectRef::Node(node.clone());
            reconciliation
                .context
                .events
                .publish_restart(namespace, &uid.unwrap_or_default(), &object, why)
                .await;
        }
        Err(error) => {
            reconciliation.context.metrics.count_failure(Failure::Pod(&error));
            if matches!(error, WriteError::Refused { .. } | WriteError::Forbidden { .. }) {
                warn!(%namespace, %node, "{error}");
                reconciliation.dry_runs.record_refused_deletion(node, &error);
                reconciliation.context.queue.push_after(namespace, RETRY);
            } else {
                reconciliation.context.queue.push(namespace);
            }
        }
    }
}

fn reason(snapshot: &NamespaceSnapshot, pod: &OutdatedPod<'_>) -> String {
    let disruption = snapshot
        .plan
        .disruptions
        .iter()
        .find(|disruption| disruption.node == pod.process.node);
    match (pod.is_proven_stopped, disruption.map(|disruption| disruption.reason)) {
        (true, _) => "its pod is not running and is recreated from the manifest".to_owned(),
        (false, Some(DisruptionReason::ContainerChanged)) => {
            "the image or the resources of its container changed".to_owned()
        }
        (false, Some(DisruptionReason::RestartRequested)) => "a person asked for it".to_owned(),
        (false, Some(DisruptionReason::GroupHalted)) => {
            "a group has halted on it, and the cause may be gone".to_owned()
        }
        (false, Some(DisruptionReason::SettingsChanged)) => "the settings of a group changed".to_owned(),
        (false, _) => "its configuration changed".to_owned(),
    }
}
