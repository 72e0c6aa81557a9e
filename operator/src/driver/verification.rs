//! Runs the scheduled verifications of ledger backups that [`althing_planner::backup::verification`] selects, and records their
//! results in the Nodes' statuses. All use one pod name, so a namespace never has two at once.
//!
//! A pod is deleted only when the stored status no longer asks for it, so a result survives a failed status write.

use std::time::Duration;

use althing_planner::backup::access::BackupAccess;
use althing_planner::backup::target;
use althing_planner::backup::verification::{self, Candidate, Decision};
use althing_planner::health::status::{ObjectRef, ObjectStatus, StatusDetails};
use althing_planner::plan::Process;
use jiff::SignedDuration;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use tracing::warn;

use super::context::Context;
use super::snapshot::NamespaceSnapshot;
use super::{backup_pods, user_secrets};
use crate::apply::WriteError;
use crate::backup_pod::{BackupPod, PodOutcome, Scratch};
use crate::cache::{Item, Kind, ObservedPod};
use crate::child::ChildKind;
use crate::metrics::Failure;
use crate::names::{self, VERIFICATION_POD, annotation};

/// The time after which a pod that has not started counts as failed. Its own deadline does not run while it is unscheduled.
const START_TIMEOUT: SignedDuration = SignedDuration::from_mins(15);
/// The time that a command has to read the result of its pod, and to delete the pod itself.
const ABANDONED_AFTER: SignedDuration = SignedDuration::from_secs(30);
/// The delay before a request that has failed for a passing reason is repeated.
const RETRY: Duration = Duration::from_secs(5);
/// The delay before the planner derives a Node's condition from a result that has just been recorded.
const REPLAN: Duration = Duration::from_millis(500);

/// Starts, follows or removes the namespace's verification pod, and updates `statuses`, which the caller then writes.
pub(super) async fn advance(context: &Context, snapshot: &NamespaceSnapshot, statuses: &mut [ObjectStatus]) {
    let namespace = snapshot.cached.manifests.namespace.as_str();
    if let Err(error) = try_advance(context, snapshot, statuses).await {
        warn!(%namespace, "{error}");
        context.metrics.count_failure(Failure::Pod(&error));
        context.queue.push_after(namespace, RETRY);
    }
}

async fn try_advance(
    context: &Context,
    snapshot: &NamespaceSnapshot,
    statuses: &mut [ObjectStatus],
) -> Result<(), WriteError> {
    let namespace = snapshot.cached.manifests.namespace.as_str();
    Box::pin(remove_abandoned(context, snapshot)).await?;
    let processes = snapshot.plan.desired.processes.iter();
    let candidates: Vec<_> = processes.filter_map(|it| candidate(snapshot, it, statuses)).collect();
    let next = match verification::decide(&candidates, snapshot.now) {
        Decision::Verify(next) => next,
        Decision::Idle { until } => {
            if let Some(until) = until {
                let delay = until.duration_since(snapshot.now).unsigned_abs();
                context.queue.push_after(namespace, delay);
            }
            return backup_pods::remove(context, namespace, VERIFICATION_POD).await;
        }
    };
    let result = match verify(context, snapshot, next).await {
        Ok(PodOutcome::Running { .. }) => return Ok(()),
        Ok(PodOutcome::Succeeded(_)) => Ok(()),
        Ok(PodOutcome::Failed(why)) => Err(why),
        Err(error @ (WriteError::Refused { .. } | WriteError::Forbidden { .. } | WriteError::NameTaken { .. })) => {
            Err(error.to_string())
        }
        Err(error) => return Err(error),
    };
    if let Some(details) = details_of(statuses, &ObjectRef::Node(next.node.clone())) {
        verification::record(details, result, snapshot.now);
    }
    context.queue.push_after(namespace, REPLAN);
    Ok(())
}

/// Deletes the pods, and with them the volumes, that a verification or rehearsal has left because its command has died.
async fn remove_abandoned(context: &Context, snapshot: &NamespaceSnapshot) -> Result<(), WriteError> {
    let namespace = snapshot.cached.manifests.namespace.as_str();
    for ((_, name), entry) in snapshot.objects.iter() {
        let Item::Pod(pod) = &entry.item else { continue };
        let Some(ended) = pod.disposable_since else { continue };
        let left = ABANDONED_AFTER.saturating_sub(snapshot.now.duration_since(ended));
        if left.is_positive() {
            context.queue.push_after(namespace, left.unsigned_abs());
        } else {
            backup_pods::remove(context, namespace, name).await?;
        }
    }
    Ok(())
}

fn details_of<'a>(statuses: &'a mut [ObjectStatus], object: &ObjectRef) -> Option<&'a mut StatusDetails> {
    let status = statuses.iter_mut().find(|status| status.object == *object)?;
    Some(&mut status.details)
}

/// Brings the schedule in a node's status up to date. Returns `None` if the node is not to be verified.
fn candidate(snapshot: &NamespaceSnapshot, process: &Process, statuses: &mut [ObjectStatus]) -> Option<Candidate> {
    let manifests = &snapshot.cached.manifests;
    let node = &process.node;
    let object = ObjectRef::Node(node.clone());
    let details = details_of(statuses, &object)?;
    let access = target::of_node(manifests, node).ok()?;
    verification::follow_target(details, access.as_ref().map(|it| &it.config), snapshot.now);
    let is_stopped = snapshot.plan.desired.suspended.contains(node) || snapshot.cached.terminating.contains(&object);
    if is_stopped || process.groups.is_empty() {
        return None;
    }
    let due = verification::due_time(details, target::verify_interval(manifests, node).ok()?)?;
    let uid = manifests.metadata(&object)?.uid.as_ref()?;
    let pod = live_pod(snapshot).filter(|pod| !pod.is_terminating);
    let pod = pod.and_then(|pod| pod.backup.as_ref());
    Some(Candidate {
        node: node.clone(),
        due,
        is_backed_up: is_backed_up(snapshot, process),
        is_started: pod.is_some_and(|pod| pod.owner_uid == *uid && pod.due == Some(due)),
    })
}

/// Returns whether a node runs with its planned settings, and reports a good backup of each of its groups.
fn is_backed_up(snapshot: &NamespaceSnapshot, wanted: &Process) -> bool {
    let observed = &snapshot.state.observed;
    let running = observed.nodes.processes.get(&wanted.node);
    let report = observed.answers.reports.get(&wanted.node);
    let mut backups = wanted.groups.iter().map(|group| report?.backups.get(&group.id));
    running.is_some_and(|it| it.process.needs_restart(wanted).is_none())
        && backups.all(|it| it.is_some_and(|it| it.last_good.is_some() && it.error.is_none()))
}

fn live_pod(snapshot: &NamespaceSnapshot) -> Option<&ObservedPod> {
    match &snapshot.objects.get(&(Kind::Pod, VERIFICATION_POD.to_owned()))?.item {
        Item::Pod(pod) => Some(pod),
        _ => None,
    }
}

/// Starts or follows the verification of `next`.
async fn verify(context: &Context, snapshot: &NamespaceSnapshot, next: &Candidate) -> Result<PodOutcome, WriteError> {
    let manifests = &snapshot.cached.manifests;
    let Some((pod, access)) = wanted_pod(snapshot, next) else {
        return Ok(PodOutcome::Running { obstacle: None });
    };
    let live = live_pod(snapshot);
    let user = ObjectRef::Node(next.node.clone());
    if live.is_none()
        && let Some(fault) = Box::pin(user_secrets::backup_fault(&context.writer, manifests, &user, &access)).await?
    {
        return Ok(PodOutcome::Failed(fault));
    }
    let waiting = live.filter(|pod| next.is_started && !pod.is_running);
    let waiting_since = waiting.and_then(|pod| pod.created);
    let is_late = waiting_since.is_some_and(|since| snapshot.now.duration_since(since) > START_TIMEOUT);
    Ok(
        match backup_pods::run(context, manifests.namespace.as_str(), &pod).await? {
            PodOutcome::Running { obstacle } if is_late => {
                let why = obstacle.as_deref().unwrap_or("kubectl get events shows the cause");
                PodOutcome::Failed(format!("pod {VERIFICATION_POD} did not start: {why}"))
            }
            outcome => outcome,
        },
    )
}

fn wanted_pod(snapshot: &NamespaceSnapshot, next: &Candidate) -> Option<(Box<Pod>, BackupAccess)> {
    let manifests = &snapshot.cached.manifests;
    let node = &next.node;
    let process = snapshot.plan.desired.processes.iter().find(|it| it.node == *node)?;
    let access = target::of_node(manifests, node).ok()??;
    let claim = snapshot
        .state
        .live
        .get(&(ChildKind::PersistentVolumeClaim, names::data(node)));
    let claim = claim.and_then(|claim| serde_json::from_value(claim.body()["spec"].clone()).ok());
    let scratch = Scratch::like(manifests.nodes.get(node)?, claim);
    let name = VERIFICATION_POD.to_owned();
    let from = process.node_id.to_string();
    let image = process.image()?.clone();
    let mut pod = BackupPod::verification(name, node, &from, image, &access, scratch).to_pod(manifests);
    pod.annotations_mut()
        .insert(annotation::DUE.to_owned(), next.due.to_string());
    Some((Box::new(pod), access))
}
