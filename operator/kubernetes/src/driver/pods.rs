//! Pods are replaced by the operator, one at a time, when the plan allows it at this very moment.

use std::time::Duration;

use althing_operator::name::NodeName;
use althing_operator::plan::{DisruptionReason, Process, ProcessState, Step};
use althing_operator::status::ObjectRef;
use jiff::SignedDuration;
use serde_json::Value;
use tracing::{info, warn};

use super::look::{Look, Picture};
use super::rounds;
use crate::apply::{Target, WriteError};
use crate::child::ChildKind;
use crate::lower::PodProcess;
use crate::metrics::Failure;
use crate::names::{self, annotation};
use crate::world::{Entry, Item, Kind, PodFacts, StatefulSetFacts};

/// How long a pod may take to start before it counts as one that does not.
const ON_ITS_WAY: SignedDuration = SignedDuration::from_secs(60);

/// When the next node has its turn after a refused deletion.
const RETRY: Duration = Duration::from_secs(2);

/// A pod to delete, so that its StatefulSet makes it again.
struct Outdated<'a> {
    process: &'a Process,
    entry: &'a Entry,
    is_proven_stopped: bool,
}

/// Deletes the pods that the plan replaces. Everything of their nodes is written by now.
pub(super) async fn replace(look: &mut Look<'_>, picture: &Picture) {
    let outdated: Vec<_> = picture
        .plan
        .steps
        .iter()
        .filter_map(|step| outdated(picture, step))
        .collect();
    for pod in outdated.iter().filter(|pod| pod.is_proven_stopped) {
        delete(look, picture, pod).await;
    }
    if let Some(pod) = outdated.iter().find(|pod| !pod.is_proven_stopped)
        && is_still_allowed(look, pod).await
    {
        delete(look, picture, pod).await;
    }
}

/// The pod of a step, when deleting it brings the process the step wants.
fn outdated<'a>(picture: &'a Picture, step: &'a Step) -> Option<Outdated<'a>> {
    let (process, is_restart) = match step {
        Step::StartProcess(process) => (process, false),
        Step::RestartProcess(process) => (process, true),
        _ => return None,
    };
    let entry = picture.shelf.get(&(Kind::Pod, names::pod(&process.node)))?;
    let Item::Pod(pod) = &entry.item else { return None };
    let set = successor(picture, process)?;
    if pod.is_leaving {
        return None;
    }
    (is_restart || is_stuck_in_the_past(picture, pod, process, set)).then_some(Outdated {
        process,
        entry,
        // As the kubelet said last: a pod that nothing is known of but its name may well run.
        is_proven_stopped: !pod.is_running,
    })
}

/// Whether a pod that runs nothing was made from another template and does not come back by itself, while its successor would.
fn is_stuck_in_the_past(picture: &Picture, pod: &PodFacts, process: &Process, set: &StatefulSetFacts) -> bool {
    let found = pod.process.as_deref().and_then(|text| PodProcess::read(text).ok());
    let is_other = found.as_ref() != Some(&PodProcess::of(process));
    // Somebody's edit of the template, which is undone by now. A pod that has just been made may be on its way.
    let is_old = pod
        .made
        .is_some_and(|made| picture.now.duration_since(made) > ON_ITS_WAY);
    let is_edited = is_old && set.revision.is_some() && pod.revision != set.revision;
    let is_obstructed = picture.sight.observed.obstructed.contains_key(&process.node);
    // One that crashes may have a good moment again, and is no place to try what does not run elsewhere.
    let is_tried = pod.ended.is_some() && is_tried_elsewhere(picture, process);
    (is_other || is_edited) && !is_obstructed && !is_tried && !pod.is_restarted_in_place()
}

/// Whether others have the container that is wanted, and none of them is ready.
fn is_tried_elsewhere(picture: &Picture, process: &Process) -> bool {
    let all = picture.sight.observed.processes.values();
    let others = all.filter(|found| found.process.node != process.node && found.process.container == process.container);
    let states: Vec<_> = others.map(|found| found.state).collect();
    !states.is_empty() && !states.contains(&ProcessState::Ready)
}

/// The StatefulSet that makes a deleted pod again; none as long as that would not be the process that is wanted, or the controller has not seen
/// it: a template that was refused, or is not written yet, would only make the old pod again.
fn successor<'a>(picture: &'a Picture, process: &Process) -> Option<&'a StatefulSetFacts> {
    let key = (Kind::Child(ChildKind::StatefulSet), names::node(&process.node));
    let Item::Child(_, text, Some(facts)) = &picture.shelf.get(&key)?.item else {
        return None;
    };
    let set: Value = serde_json::from_str(text).ok()?;
    let made = set
        .pointer("/spec/template/metadata/annotations")?
        .get(annotation::PROCESS)?;
    let is_wanted = made.as_str() == Some(PodProcess::of(process).to_annotation().as_str());
    (facts.is_observed && is_wanted).then_some(facts)
}

/// Whether the node's StatefulSet makes the pod that is wanted.
pub(super) fn has_wanted_template(picture: &Picture, node: &NodeName) -> bool {
    let mut wanted = picture.plan.desired.processes.iter();
    wanted.any(|process| process.node == *node && successor(picture, process).is_some())
}

/// Asks every node again and plans again: what was true some seconds ago is not enough to take a node away.
async fn is_still_allowed(look: &Look<'_>, pod: &Outdated<'_>) -> bool {
    rounds::ask_now(look.context, look.namespace.as_str()).await;
    look.context.reports.doubts(look.namespace.as_str());
    let fresh = match look.picture().await {
        Ok(Some(fresh)) => fresh,
        Ok(None) => return false,
        Err(error) => {
            warn!(namespace = %look.namespace, "{error}");
            return false;
        }
    };
    let is_it = |step: &Step| matches!(step, Step::RestartProcess(process) if process == pod.process);
    fresh.plan.steps.iter().any(is_it) && look.dry_runs.admit(&fresh, &pod.process.node)
}

async fn delete(look: &mut Look<'_>, picture: &Picture, pod: &Outdated<'_>) {
    let namespace = look.namespace.as_str();
    let node = &pod.process.node;
    if let Err(error) = look.context.leadership.confirm().await {
        warn!(%namespace, %node, "it is not restarted: {error:#}");
        return;
    }
    let entry = pod.entry;
    let why = reason(picture, pod);
    let target = Target::of(Kind::Pod);
    let deleted = look
        .context
        .writer
        .delete(namespace, &target, &entry.name, &entry.uid, &entry.resource_version);
    match deleted.await {
        Ok(()) => {
            info!(%namespace, %node, "restarted: {why}");
            look.context.metrics.wrote();
            let uid = picture
                .gathered
                .manifests
                .nodes
                .get(node)
                .and_then(|node| node.metadata.uid.clone());
            let object = ObjectRef::Node(node.clone());
            look.context
                .events
                .restarting(namespace, &uid.unwrap_or_default(), &object, why)
                .await;
        }
        Err(error) => {
            look.context.metrics.failed(Failure::Pod(&error));
            if matches!(error, WriteError::Refused { .. } | WriteError::Forbidden { .. }) {
                warn!(%namespace, %node, "{error}");
                look.dry_runs.refuse(node, &error);
                look.context.queue.push_after(namespace, RETRY);
            } else {
                look.context.queue.push(namespace);
            }
        }
    }
}

fn reason(picture: &Picture, pod: &Outdated<'_>) -> String {
    let disruption = picture
        .plan
        .disruptions
        .iter()
        .find(|disruption| disruption.node == pod.process.node);
    match (pod.is_proven_stopped, disruption.map(|disruption| disruption.reason)) {
        (true, _) => "its pod runs nothing and is made again as its manifest says".to_owned(),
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
