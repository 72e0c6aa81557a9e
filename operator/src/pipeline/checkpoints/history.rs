//! Decides whether a group may have had blocks. Its nodes then get a checkpoint file even without a trusted block, so that
//! they do not start the group at block 0 again (ADR 0095).

use crate::controller::Context;
use crate::controller::group::GroupFacts;
use crate::controller::restore::presumed_checkpoint;
use crate::plan::FileRef;

/// What this namespace knows about a group's earlier blocks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum History {
    /// Nothing in the namespace suggests that the group has had a block.
    New,
    /// The group may have had blocks before a restore.
    Presumed,
    /// A user has ruled that out with `spec.local.startAtBlock0`.
    Denied,
    /// A node's files or its report show that the group has had a block.
    Known,
}

impl History {
    /// `is_checkpoint_given` says whether a partner or a user has supplied a checkpoint.
    pub(super) fn of(ctx: &Context<'_>, group: &GroupFacts, is_checkpoint_given: bool) -> Self {
        let object = ctx.manifests.groups.get(&group.group.name);
        let decision = object.and_then(|it| it.spec.local.as_ref()?.start_at_block_0.as_ref());
        let has_file = ctx
            .observed
            .checkpoints
            .values()
            .any(|it| it.genesis == group.genesis.hash);
        if is_block_known(ctx, group) {
            Self::Known
        } else if decision.is_some() && decision == ctx.observed.restore.as_ref() && !is_checkpoint_given {
            Self::Denied
        } else if has_file || ctx.observed.restore.is_some() {
            Self::Presumed
        } else {
            Self::New
        }
    }

    /// Returns a message for the status of a Group that has no known block after a restore.
    pub(super) fn note(self, ctx: &Context<'_>) -> Option<String> {
        let id = ctx.observed.restore.as_ref()?;
        match self {
            Self::Presumed => Some(format!(
                "the group may have had blocks before the restore, so it does not start at block 0 by itself. Only if no member and no \
                 backup has a block, add \"startAtBlock0: {id}\" to spec.local (docs/guides/disaster-recovery.md)"
            )),
            Self::Denied => Some(
                "spec.local.startAtBlock0 is in force; delete the pods of sealers that started before it was set, one at a time"
                    .to_owned(),
            ),
            Self::New | Self::Known => None,
        }
    }
}

fn is_block_known(ctx: &Context<'_>, group: &GroupFacts) -> bool {
    let observed = ctx.observed;
    let id = group.group.id;
    let genesis = group.genesis.hash;
    let reports = observed.reports.values().map(|it| &it.groups);
    let mut reports = reports
        .chain(observed.checkpoint_reports.values())
        .filter_map(|it| it.get(&id));
    // If every folder with the group is gone, its checkpoint files are gone too.
    let genesis_file = format!("group.{id}.genesis");
    let is_lost = observed.started.contains(&group.group.name)
        && !observed.files.keys().any(|at| at.path.ends_with(&genesis_file));
    let mut files = observed.checkpoints.iter().filter(|(_, it)| it.genesis == genesis);
    let has_origin = |at: &FileRef| {
        let mut origin = at.clone();
        origin.path.push_str("-origin");
        observed.files.contains_key(&origin)
    };
    is_lost
        || files.any(|(at, file)| *file != presumed_checkpoint(genesis) || has_origin(at))
        || reports.any(|it| it.height > 0 && it.genesis_hash == Some(genesis))
}
