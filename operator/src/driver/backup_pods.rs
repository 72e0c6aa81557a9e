//! Creates, reads and deletes the operator's backup pods ([`crate::backup_pod`]). Nothing here waits for a pod: the watch
//! of pods requeues the namespace when one changes.
//!
//! A result counts only if the pod has the expected owner and digest, which excludes pods of an earlier request and copies
//! from another namespace. Forging both takes the right to create pods, which gives access to every key anyway.

use std::sync::Arc;

use alloy_primitives::keccak256;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde_json::json;

use super::context::Context;
use crate::apply::{CreateOutcome, Target, WriteError};
use crate::backup_pod::{ObservedBackupPod, PodOutcome, leave_ids_to_platform};
use crate::cache::{Entry, Item, Kind, ObservedPod};
use crate::lower::pod_identity;
use crate::names::{annotation, label};

/// How long a deleted pod may outlast its grace period, as on a failed machine, before it is deleted by force.
const FORCE_AFTER: SignedDuration = SignedDuration::from_secs(60);

/// Returns the state of `pod`. Creates the pod if it is absent, and replaces one that was made from another description.
pub(super) async fn run(context: &Context, namespace: &str, pod: &Pod) -> Result<PodOutcome, WriteError> {
    let name = pod.name_any();
    let wanted = submitted(pod, context.settings.assigned_ids);
    let starting = PodOutcome::Running { obstacle: None };
    if let Some(entry) = cached(context, namespace, &name) {
        if let Item::Pod(live) = &entry.item
            && let Some(outcome) = believed(live, &wanted)
        {
            return Ok(outcome);
        }
        Box::pin(remove(context, namespace, &name)).await?;
        return Ok(starting);
    }
    let target = Target::of(Kind::Pod);
    let mut body = json!(wanted);
    let account = body["spec"]["serviceAccountName"]
        .as_str()
        .unwrap_or_default()
        .to_owned();
    let Some(uid) = context.writer.account(namespace, &account).await?.and_then(|it| it.uid) else {
        let obstacle = Some(format!("ServiceAccount {account} does not exist"));
        return Ok(PodOutcome::Running { obstacle });
    };
    pod_identity::bind(&mut body["spec"], &uid);
    if Box::pin(context.writer.create(namespace, &target, &body)).await? == CreateOutcome::Created {
        context.metrics.count_write();
        return Ok(starting);
    }
    // The watch may lag, but it never shows a pod without the operator's label.
    let found = Box::pin(context.writer.pod(namespace, &name)).await?;
    if found
        .labels()
        .get(label::MANAGED_BY)
        .is_some_and(|it| it == label::ALTHING)
    {
        return Ok(starting);
    }
    Err(WriteError::NameTaken {
        what: format!("Pod {name}"),
        by: "not labelled as the operator's".to_owned(),
        remedy: "delete that pod".to_owned(),
    })
}

/// Deletes the backup pod `name`. Sends no request if there is no such pod.
pub(super) async fn remove(context: &Context, namespace: &str, name: &str) -> Result<(), WriteError> {
    let Some(entry) = cached(context, namespace, name) else {
        return Ok(());
    };
    let writer = &context.writer;
    let is_stuck = |due: Timestamp| Timestamp::now().duration_since(due) >= FORCE_AFTER;
    match &entry.item {
        Item::Pod(pod) if pod.deletion_due.is_some_and(is_stuck) => writer.abandon_pod(namespace, &entry).await?,
        Item::Pod(pod) if pod.is_terminating => {}
        _ => {
            let target = Target::of(Kind::Pod);
            writer
                .delete(namespace, &target, name, &entry.uid, &entry.resource_version)
                .await?;
            context.metrics.count_write();
        }
    }
    // No event reports that a deletion is stuck, or that the pod was gone already.
    match cached(context, namespace, name) {
        Some(_) => context.queue.push_after(namespace, FORCE_AFTER.unsigned_abs()),
        None => context.queue.push(namespace),
    }
    Ok(())
}

fn cached(context: &Context, namespace: &str, name: &str) -> Option<Arc<Entry>> {
    context.cache.entry(namespace, Kind::Pod, name)
}

/// Returns `pod` as it is sent to the API server, with its digest.
fn submitted(pod: &Pod, assigned_ids: bool) -> Box<Pod> {
    let mut pod = Box::new(pod.clone());
    if assigned_ids {
        leave_ids_to_platform(&mut pod);
    }
    let digest = keccak256(json!(pod).to_string()).to_string();
    pod.annotations_mut().insert(annotation::POD_DIGEST.to_owned(), digest);
    pod
}

/// Returns the state of `live` if it was created from `wanted`. A pod that is being deleted has no result: it was either
/// killed, as by a drain, or its result was used already.
fn believed(live: &ObservedPod, wanted: &Pod) -> Option<PodOutcome> {
    if live.is_terminating {
        return None;
    }
    let found = live.backup.as_ref()?;
    let wanted = ObservedBackupPod::of(wanted)?;
    (found.digest == wanted.digest && found.owner_uid == wanted.owner_uid).then(|| found.outcome.clone())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

    use super::*;

    fn pod(owner_uid: &str, argument: &str) -> Box<Pod> {
        let pod = json!({
            "metadata": {"ownerReferences": [{"uid": owner_uid, "controller": true}]},
            "spec": {"containers": [{"name": "node", "args": [argument]}]},
        });
        submitted(&serde_json::from_value(pod).unwrap(), false)
    }

    #[test]
    fn only_the_pod_that_was_requested_is_believed() {
        let wanted = pod("new", "list");
        let mut adopted_copy = pod("old", "list");
        adopted_copy.owner_references_mut()[0].uid = "new".to_owned();
        let mut orphan = wanted.clone();
        orphan.metadata.owner_references = None;
        let mut deleted = wanted.clone();
        deleted.metadata.deletion_timestamp = Some(Time(Timestamp::UNIX_EPOCH));
        assert!(believed(&ObservedPod::of(&wanted), &wanted).is_some());
        for other in [pod("new", "put"), pod("old", "list"), adopted_copy, orphan, deleted] {
            assert_eq!(believed(&ObservedPod::of(&other), &wanted), None, "{other:?}");
        }
    }
}
