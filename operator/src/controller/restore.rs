//! The rules for a namespace whose keys come from a backup, which may be older than the manifests (ADR 0042).
//!
//! `kubectl althing restore` records a new id in the namespace, and so does an operator that finds copied keys.
//! That restore is *open* until a Consortium names the id in
//! `spec.completedRestore`. Until then, any manifest may describe something that existed before the namespace was lost.

use althing_crds::v1alpha1::{CompletedRestore, Consortium, Group};
use althing_types::{B256, CheckpointFile};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::Context;

/// How long after a restore's completion a Group may still belong to the same change of the manifests.
const APPLY_TIME: SignedDuration = SignedDuration::from_mins(1);
/// The same, if the Consortium was created with `spec.completedRestore`. The other manifests are then still on their way.
const FIRST_APPLY_TIME: SignedDuration = SignedDuration::from_hours(1);

/// Formats random bytes as the id of a restore. The prefix keeps YAML from reading it as a number.
pub fn format_id(random: [u8; 4]) -> String {
    format!("r-{:08x}", u32::from_be_bytes(random))
}

/// Returns the id of the namespace's restore while it is open.
pub(crate) fn open<'a>(ctx: &Context<'a>) -> Option<&'a str> {
    ctx.observed.restore.as_deref().filter(|_| completed(ctx).is_none())
}

/// Returns the completion of the namespace's restore, as a status has recorded it or is about to.
pub(crate) fn completed(ctx: &Context<'_>) -> Option<CompletedRestore> {
    let id = ctx.observed.restore.as_ref()?;
    let statuses = ctx.observed.statuses.iter();
    let mut recorded = statuses.filter_map(|it| it.facts.completed_restore.as_ref());
    if let Some(recorded) = recorded.find(|it| it.id == *id) {
        return Some(recorded.clone());
    }
    let consortium = ctx.manifests.consortiums.values().find(|it| completes(it, id))?;
    let margin = match consortium.metadata.generation {
        Some(1) => FIRST_APPLY_TIME,
        _ => APPLY_TIME,
    };
    // The API server's clock may be ahead of the operator's.
    let latest = ctx
        .manifests
        .groups
        .values()
        .filter_map(created)
        .fold(ctx.now, Ord::max);
    Some(CompletedRestore {
        id: id.clone(),
        new_groups_after: Time(Timestamp::from_second(latest.as_second() + margin.as_secs()).ok()?),
    })
}

/// Returns whether the Consortium declares the restore `id` complete, or has done so before.
pub fn completes(consortium: &Consortium, id: &str) -> bool {
    let recorded = consortium.status.as_ref().and_then(|it| it.completed_restore.as_ref());
    consortium.spec.completed_restore.as_deref() == Some(id) || recorded.is_some_and(|it| it.id == id)
}

/// Returns whether the group may have existed before the namespace was restored.
pub(crate) fn may_predate(ctx: &Context<'_>, group: &Group) -> bool {
    let times = completed(ctx).zip(created(group));
    ctx.observed.restore.is_some() && times.is_none_or(|(restore, created)| created <= restore.new_groups_after.0)
}

fn created(group: &Group) -> Option<Timestamp> {
    group.metadata.creation_timestamp.as_ref().map(|time| time.0)
}

/// Returns the checkpoint file of a group that may have had blocks, although none is known. Its height also keeps a copy
/// of a volume from before the first block from voting.
pub fn presumed_checkpoint(genesis: B256) -> CheckpointFile {
    CheckpointFile {
        seen_height: 1,
        ..CheckpointFile::new(genesis)
    }
}

/// Returns the message that tells a user how to complete the restore `id`.
pub fn how_to_complete(id: &str) -> String {
    format!(
        "restore {id} is open, so missing keys are not generated and no group starts at block 0. After the newest backup is restored \
         and all manifests are applied, add \"completedRestore: {id}\" to the Consortium's spec (docs/operations/backup.md)"
    )
}
