//! Writes the key backups of a namespace with `Consortium.spec.backup`, and reports them as `KeysBackedUp` (ADR 0042).
//!
//! This runs last in a reconciliation, and never waits for a pod, so a failing target holds up no repair. `survey`
//! collects the objects, [`decide`] chooses one action, and `transfer` performs it.

mod survey;
mod transfer;

use std::time::Duration;

use althing_crds::v1alpha1::KeyBackupStatus;
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::backup::restore::how_to_complete;
use althing_planner::backup::target::declared;
use althing_planner::health::status::{
    ConditionStatus, ConditionType, ConditionUpdate, ObjectRef, Reason, abridge_list, conditions,
};
use althing_planner::kinds::inherited::check_allowed;
use althing_planner::plan::Platform;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use tracing::warn;

use self::survey::Survey;
use self::transfer::{Effect, POD, Transfer};
use super::backup_pods;
use super::context::{Context, KeyBackupFailure};
use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use crate::apply::WriteError;
use crate::child::ChildBuilder;
use crate::key_backup::contents::stored;
use althing_key_backup::decide::{Action, decide};

/// The delay after the first failure. It doubles with each further one.
const RETRY_MIN: Duration = Duration::from_secs(2);
/// The maximum delay after a failure. It is short, because no watch reports that a target works again.
const RETRY_MAX: Duration = Duration::from_secs(60);
/// The interval for checking whether a missing Secret has appeared.
const POLL_WAITING: Duration = Duration::from_secs(5);
/// The interval for checking the users' Secrets for new keys.
const POLL_UNWATCHED: Duration = Duration::from_secs(60);

/// Takes the next action, and adds the state of the key backups to the planned statuses. Returns `true` instead if it has
/// changed the record, in which case the caller must take a new snapshot.
pub(super) async fn advance(reconciliation: &mut Reconciliation<'_>, snapshot: &mut NamespaceSnapshot) -> bool {
    let context = reconciliation.context;
    let failure = &mut reconciliation.key_backup;
    for status in &mut snapshot.plan.statuses {
        status.details.key_backup = None;
    }
    let Some(transfer) = transfer_of(context, snapshot) else {
        *failure = None;
        remove_pod(context, snapshot.plan.namespace.as_str()).await;
        return false;
    };
    let object = transfer.builder.owner.object.clone();
    let generation = snapshot.cached.manifests.metadata(&object).and_then(|it| it.generation);
    // A corrected spec or a restored Secret is tried at once.
    let attempt = (
        generation,
        stored(&snapshot.objects).map(|(entry, _)| entry.uid.clone()),
    );
    failure.take_if(|it| it.attempt != attempt);
    let step = match failure.as_ref() {
        Some(it) if snapshot.now < it.retry_at => Step::Report(it.condition.clone()),
        _ => Box::pin(act(&transfer))
            .await
            .unwrap_or_else(|error| failed(&transfer, &error)),
    };
    let update = match step {
        Step::Recorded { is_confirmed } => {
            failure.take_if(|_| is_confirmed);
            return true;
        }
        Step::Settled(update) => {
            *failure = None;
            remove_pod(context, transfer.namespace()).await;
            update
        }
        Step::Report(update) => update,
        Step::Working(update) => failure.as_ref().map_or(update, |it| it.condition.clone()),
        Step::Failed(update) => {
            warn!(namespace = %transfer.namespace(), "{}", update.message);
            let delay = failure.as_ref().map_or(RETRY_MIN, |it| (it.delay * 2).min(RETRY_MAX));
            *failure = Some(KeyBackupFailure {
                attempt,
                condition: update.clone(),
                delay,
                retry_at: Timestamp::now() + delay,
            });
            update
        }
    };
    if let Some(it) = failure.as_ref()
        && let Ok(delay) = Duration::try_from(it.retry_at.duration_since(snapshot.now))
    {
        context.queue.push_after(transfer.namespace(), delay);
    }

    let key_backup = status_of(transfer);
    let before = snapshot
        .state
        .observed
        .records
        .statuses
        .iter()
        .find(|it| it.object == object);
    let before = before.map(|it| it.conditions.as_slice()).unwrap_or_default();
    if let Some(status) = snapshot.plan.statuses.iter_mut().find(|it| it.object == object) {
        status
            .conditions
            .extend(conditions(&[update], before, generation, snapshot.now));
        status.conditions.sort_by_key(|it| it.kind);
        status.details.key_backup = Some(key_backup);
    }
    false
}

/// Returns the Consortium that declares key backups, with its `status.keyBackup`. Takes no action.
pub(super) fn status(context: &Context, snapshot: &NamespaceSnapshot) -> Option<(ObjectRef, KeyBackupStatus)> {
    let transfer = transfer_of(context, snapshot)?;
    Some((transfer.builder.owner.object.clone(), status_of(transfer)))
}

fn status_of(transfer: Transfer<'_>) -> KeyBackupStatus {
    let last = transfer.record.last.as_ref();
    KeyBackupStatus {
        name: last.map(|it| transfer.record.file_name(it.number)),
        time: last.map(|it| Time(it.time)),
        image: transfer.image,
    }
}

/// The result of one action, with the condition to report.
enum Step {
    /// The record has changed. `is_confirmed` says whether a backup was completed.
    Recorded { is_confirmed: bool },
    /// Nothing can be done until the namespace changes.
    Settled(ConditionUpdate),
    /// An action is in progress. The condition of an earlier failure takes precedence.
    Working(ConditionUpdate),
    /// An action is delayed or blocked.
    Report(ConditionUpdate),
    /// An action has failed, and is repeated after a delay.
    Failed(ConditionUpdate),
}

/// Returns the inputs for the namespace's key backups, or `None` if it declares none.
fn transfer_of<'a>(context: &'a Context, snapshot: &'a NamespaceSnapshot) -> Option<Transfer<'a>> {
    let manifests = &snapshot.cached.manifests;
    let (name, spec) = declared(manifests)?;
    let object = ObjectRef::Consortium(name.clone());
    if snapshot.cached.terminating.contains(&object) {
        return None;
    }
    let image = manifests.consortiums.get(name)?.spec.image.as_ref();
    let image = image.filter(|it| check_allowed(it, &context.settings.allowed_images).is_ok());
    Some(Transfer {
        context,
        snapshot,
        builder: ChildBuilder::of(manifests, &object)?,
        spec,
        image: image.unwrap_or(&context.settings.node_image).clone(),
        record: stored(&snapshot.objects).map(|(_, it)| it).unwrap_or_default(),
    })
}

async fn act(transfer: &Transfer<'_>) -> anyhow::Result<Step> {
    let context = transfer.context;
    let record = &transfer.record;
    let survey = Box::pin(Survey::take(&context.writer, transfer.snapshot, transfer.spec, record)).await?;
    let situation = &survey.situation;
    if survey.has_unwatched {
        context.queue.push_after(transfer.namespace(), POLL_UNWATCHED);
    }
    let restore = transfer.restore_command();
    let required = |text: String| condition(ConditionStatus::False, Reason::RestoreRequired, text);
    let how_to_complete = how_to_complete(Platform::Cluster);
    let action = decide(record, situation);
    let effect = match &action {
        Action::Rest => return Ok(Step::Settled(backed_up())),
        Action::AwaitObjects(lost) => {
            context.queue.push_after(transfer.namespace(), POLL_WAITING);
            let lost = abridge_list(lost.iter()).join(", ");
            let text = format!(
                "no backup is written, because it would lose the saved {lost}; run {restore}. If an encryption-key was \
                 overwritten, delete its Secret first; a new key needs a Secret with a new name"
            );
            return Ok(Step::Settled(required(text)));
        }
        Action::AwaitDecision(number) => {
            let text = if situation.is_restore_open {
                format!(
                    "the target's backup {} is newer than the restored one; to restore the newer backup, run {restore}; {how_to_complete}",
                    record.file_name(*number),
                )
            } else {
                transfer.describe_newer(*number)
            };
            return Ok(Step::Settled(required(text)));
        }
        Action::AwaitLockOut(text) => {
            let update = condition(ConditionStatus::False, Reason::KeyBackupFailed, text);
            return Ok(Step::Settled(update));
        }
        Action::AwaitCompletion => {
            let text = format!("no backup is written yet: {how_to_complete}");
            return Ok(Step::Settled(required(text)));
        }
        Action::List => Box::pin(transfer.list(situation)).await?,
        Action::Adopt => Box::pin(transfer.adopt()).await?,
        Action::Prepare(number) => Box::pin(transfer.prepare(&survey, *number)).await?,
        Action::Put(upload) => Box::pin(transfer.put(situation, upload)).await?,
    };
    // The daily listing and a change of signed public data leave the condition true.
    let is_saved = record.has_saved(&situation.contents);
    Ok(match effect {
        Effect::Recorded => Step::Recorded {
            is_confirmed: matches!(action, Action::Put(_)),
        },
        Effect::Running(None) if is_saved => Step::Working(backed_up()),
        Effect::Running(None) => Step::Working(pending()),
        Effect::Running(Some(obstacle)) => {
            context.queue.push_after(transfer.namespace(), POLL_WAITING);
            let text = format!("Pod {POD} cannot start: {obstacle}");
            Step::Report(condition(ConditionStatus::False, Reason::KeyBackupFailed, text))
        }
        Effect::Found(name) => Step::Failed(required(format!(
            "spec.backup.target holds the backup {name}, and the namespace lacks its Secret {BACKUP_SECRET}, so no key is \
             generated. If the backup is of a namespace that still runs, in any cluster, choose another prefix: a second copy would \
             fork its ledgers. Otherwise stop the old nodes for good, and run {restore} --origin ORIGIN --original-stopped \
             OLD-NAMESPACE --recover, with the origin from your own notes (docs/guides/disaster-recovery.md)"
        ))),
    })
}

/// Converts an action's error. A concurrent change of an object is no failure of the backup.
fn failed(transfer: &Transfer<'_>, error: &anyhow::Error) -> Step {
    if let Some(WriteError::Conflict { .. }) = error.downcast_ref::<WriteError>() {
        transfer.context.queue.push_after(transfer.namespace(), RETRY_MIN);
        return Step::Working(pending());
    }
    Step::Failed(condition(
        ConditionStatus::False,
        Reason::KeyBackupFailed,
        format!("{error:#}"),
    ))
}

/// Deletes a pod that is no longer needed, so that its result is not mistaken for a recent one later.
async fn remove_pod(context: &Context, namespace: &str) {
    if let Err(error) = Box::pin(backup_pods::remove(context, namespace, POD)).await {
        warn!(%namespace, "{error}");
        context.queue.push_after(namespace, POLL_WAITING);
    }
}

fn backed_up() -> ConditionUpdate {
    condition(
        ConditionStatus::True,
        Reason::BackedUp,
        "all keys and records are backed up",
    )
}

fn pending() -> ConditionUpdate {
    let text = format!("Pod {POD} is listing the target or uploading a backup");
    condition(ConditionStatus::Unknown, Reason::AwaitingKeyBackup, text)
}

fn condition(status: ConditionStatus, reason: Reason, text: impl Into<String>) -> ConditionUpdate {
    ConditionUpdate::new(ConditionType::KeysBackedUp, status, reason, text)
}
