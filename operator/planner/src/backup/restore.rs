//! The rules for a namespace whose keys come from a backup, which may be older than the manifests (ADR 0042).
//!
//! `kubectl althing namespace restore` records a new id in the namespace, and so does an operator that finds copied keys.
//! The record has three effects:
//!
//! - A recovery that has taken effect stays in force when the Group's manifest lacks it.
//! - No irreplaceable key is generated while the restore is *open*. It is complete when its record says that the backup
//!   had every key, or when a Consortium names the id in `spec.completedRestore`.
//! - No group starts at block 0 unless its `spec.local.startAtBlock0` names the id. Completion does not change that,
//!   because the manifest of a group that had blocks can arrive at any later time.

use althing_crds::v1alpha1::{Consortium, GroupSpec};
use althing_types::recovery::parse_recovery;
use althing_types::{B256, CheckpointFile};

use crate::genesis::GenesisDocument;
use crate::health::status::ObjectRef;
use crate::kinds::Context;
use crate::manifest::read_spec;
use crate::name::GroupName;
use crate::plan::Observed;
use crate::recovery::digest;

/// Formats random bytes as the id of a restore. The prefix keeps YAML from reading it as a number.
pub fn format_id(random: [u8; 4]) -> String {
    format!("r-{:08x}", u32::from_be_bytes(random))
}

/// Returns the id of the namespace's restore while it is open.
pub(crate) fn open<'a>(ctx: &Context<'a>) -> Option<&'a str> {
    let id = ctx.observed.restore.as_deref()?;
    if completed(ctx).is_some() { None } else { Some(id) }
}

/// Returns the id of the namespace's restore once it is complete.
pub(crate) fn completed<'a>(ctx: &Context<'a>) -> Option<&'a str> {
    let id = ctx.observed.restore.as_deref()?;
    let mut statuses = ctx.observed.statuses.iter();
    let is_complete = ctx.observed.restore_has_all_keys
        || statuses.any(|it| it.details.completed_restore.as_deref() == Some(id))
        || ctx.manifests.consortiums.values().any(|it| completes(it, id));
    is_complete.then_some(id)
}

/// Returns whether the Consortium declares the restore `id` complete, or its status has recorded the completion.
pub fn completes(consortium: &Consortium, id: &str) -> bool {
    let recorded = consortium
        .status
        .as_ref()
        .and_then(|it| it.completed_restore.as_deref());
    consortium.spec.completed_restore.as_deref() == Some(id) || recorded == Some(id)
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
        "restore {id} is open, so missing keys are not generated. After the newest backup is restored, \
         add \"completedRestore: {id}\" to the Consortium's spec (docs/guides/disaster-recovery.md#complete-a-restore)"
    )
}

/// Returns the accepted recovery document that stays in force although `written`, the Group's `spec.recovery`, is absent or
/// precedes it. `restore --recover` sets that field outside Git, and no node can restore the later blocks without it.
pub(crate) fn kept_recovery(observed: &Observed, group: &GroupName, written: Option<&str>) -> Option<String> {
    observed.restore.as_ref()?;
    let accepted = observed.accepted.get(&ObjectRef::Group(group.clone()))?;
    let text = read_spec::<GroupSpec>("Group", accepted)?.recovery?;
    let kept = parse_recovery("spec.recovery", &text).ok()?;
    let genesis = GenesisDocument::recorded(observed.genesis.get(group)?).ok()?;
    let cryptography = genesis.genesis.cryptography;
    if let Some(written) = written {
        let id = digest(&parse_recovery("spec.recovery", written).ok()?, cryptography);
        kept.earlier.iter().find(|it| it.digest == id)?;
    }
    // A document that has not taken effect can be withdrawn. Until a member's Node is applied, no file tells.
    let id = digest(&kept, cryptography);
    let files = || observed.checkpoints.values().filter(|it| it.genesis == genesis.hash);
    let mut recorded = files().filter_map(|it| it.checkpoint.as_ref()?.recoveries.last());
    (files().next().is_none() || recorded.any(|it| it.digest == id)).then_some(text)
}
