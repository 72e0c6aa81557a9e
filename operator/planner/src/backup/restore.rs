//! The rules for a namespace whose keys come from a backup, which may be older than the manifests (ADR 0042).
//!
//! `kubectl althing namespace restore` and `althing machine restore` record a [`crate::plan::Restore`], which has three effects:
//!
//! - A recovery that has taken effect stays in force when the Group's manifest lacks it.
//! - No irreplaceable key is generated while the restore is *open*. It is complete when the backup had every key, or when a
//!   user has run `namespace complete-restore`.
//! - No group starts at block 0 unless `namespace start-group` has recorded that it is new. Completion does not change that,
//!   because the manifest of a group that had blocks can arrive at any later time.

use althing_crds::v1alpha1::GroupSpec;
use althing_types::CheckpointFile;
use althing_types::recovery::parse_recovery;

use crate::genesis::GenesisDocument;
use crate::health::status::ObjectRef;
use crate::manifest::read_spec;
use crate::name::GroupName;
use crate::plan::{Observed, Platform};
use crate::recovery::digest;

/// Tells a user how to complete an open restore.
pub fn how_to_complete(platform: Platform) -> String {
    format!(
        "the restored backup may lack keys, so no missing key is generated. If no newer backup exists, run \
         `{} complete-restore` (docs/guides/disaster-recovery.md#complete-a-restore)",
        platform.restore_program()
    )
}

/// Tells a user why nothing happens in a copied namespace, and what to do.
pub const THIS_IS_A_COPY: &str = "this is a copy of another namespace, so nothing starts, signs or writes backups here. For a drill, \
     delete this copy, and run `kubectl althing namespace rehearse` in the original. Only if the original is lost and its nodes are \
     stopped for good, run `kubectl althing namespace restore --original-stopped ORIGINAL-NAMESPACE` here \
     (docs/guides/disaster-recovery.md#restore-a-copied-namespace)";

/// Returns the checkpoint file of a group that may have had blocks, although none is known. Its height also keeps a copy
/// of a volume from before the first block from voting.
pub fn presumed_checkpoint(document: &GenesisDocument) -> CheckpointFile {
    CheckpointFile {
        seen_height: document.genesis.first_sealed(),
        ..CheckpointFile::new(document.hash)
    }
}

/// Returns the accepted recovery document that stays in force although `written`, the Group's `spec.recovery`, is absent or
/// precedes it. `restore --recover` sets that field outside Git, and no node can restore the later blocks without it.
pub(crate) fn kept_recovery(observed: &Observed, group: &GroupName, written: Option<&str>) -> Option<String> {
    observed.keys.restore.as_ref()?;
    let accepted = observed.records.accepted.get(&ObjectRef::Group(group.clone()))?;
    let text = read_spec::<GroupSpec>("Group", accepted)?.recovery?;
    let kept = parse_recovery("spec.recovery", &text).ok()?;
    let genesis = GenesisDocument::recorded(observed.groups.genesis.get(group)?).ok()?;
    let cryptography = genesis.genesis.cryptography;
    if let Some(written) = written {
        let id = digest(&parse_recovery("spec.recovery", written).ok()?, cryptography);
        kept.earlier.iter().find(|it| it.digest == id)?;
    }
    // A document that has not taken effect can be withdrawn. Until a member's Node is applied, no file tells.
    let id = digest(&kept, cryptography);
    let files = || {
        observed
            .folders
            .checkpoints
            .values()
            .filter(|it| it.genesis == genesis.hash)
    };
    let mut recorded = files().filter_map(|it| it.checkpoint.as_ref()?.recoveries.last());
    (files().next().is_none() || recorded.any(|it| it.digest == id)).then_some(text)
}
