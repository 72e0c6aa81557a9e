//! Decides whether a group may have had blocks. Its nodes then get a checkpoint file even without a trusted block, so that
//! they do not start the group at block 0 again (ADR 0095).
//!
//! A false claim of blocks would keep a new group from ever starting, so the decision is made for each node. A node's own
//! claim always counts for itself. For other nodes it counts only as far as [`Witnesses`] allows.

use std::collections::BTreeSet;

use althing_types::status::GroupStatus;

use crate::backup::restore::presumed_checkpoint;
use crate::governance::Witnesses;
use crate::kinds::Context;
use crate::kinds::group::PlannedGroup;
use crate::name::NodeName;
use crate::plan::FileRef;

/// What this namespace knows about a group's earlier blocks, as far as it concerns one node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum History {
    /// Nothing in the namespace suggests that the group has had a block.
    New,
    /// The group may have had blocks before a restore.
    Presumed,
    /// A user has ruled that out with `kubectl althing namespace start-group`.
    Denied,
    /// Enough files or reports show that the group has had a block.
    Known,
}

impl History {
    /// Returns the history that applies to `node`. `is_checkpoint_given` says whether a partner or a user has supplied
    /// a checkpoint.
    pub(super) fn of(
        ctx: &Context<'_>,
        group: &PlannedGroup,
        node: &NodeName,
        claims: &BlockClaims<'_>,
        is_checkpoint_given: bool,
    ) -> Self {
        let restore = ctx.observed.keys.restore.as_ref();
        let is_declared_new = restore.is_some_and(|it| it.new_groups.contains(&group.group.name));
        let presumed = presumed_checkpoint(&group.genesis);
        let has_presumed_file = ctx.observed.folders.checkpoints.values().any(|it| *it == presumed);
        if claims.count_for(ctx, node) {
            Self::Known
        } else if is_declared_new && !is_checkpoint_given {
            Self::Denied
        } else if has_presumed_file || ctx.observed.keys.restore.is_some() {
            Self::Presumed
        } else {
            Self::New
        }
    }

    /// Returns a message for the status of a Group that has no known block after a restore.
    pub(super) fn note(self, ctx: &Context<'_>) -> Option<String> {
        ctx.observed.keys.restore.as_ref()?;
        let platform = ctx.observed.platform;
        let program = platform.restore_program();
        match self {
            Self::Presumed => Some(format!(
                "the group may have had blocks before the restore, so it does not start from its genesis by itself. Only if no member and no \
                 backup has a block, run `{program} start-group` for a new group, or `{program} restore` with \
                 --start-empty for one that existed (docs/guides/disaster-recovery.md)"
            )),
            Self::Denied if platform.has_node_folders() => None,
            Self::Denied => Some(
                "the group is recorded as new; delete the pods of sealers that had it before that, one at a time"
                    .to_owned(),
            ),
            Self::New | Self::Known => None,
        }
    }
}

/// The local evidence that a group has had a block.
pub(super) struct BlockClaims<'a> {
    /// The nodes whose report or checkpoint file shows a block.
    nodes: BTreeSet<&'a NodeName>,
    /// Whether the genesis record shows that the group has started.
    is_recorded: bool,
    witnesses: &'a Witnesses,
}

impl<'a> BlockClaims<'a> {
    pub(super) fn of(ctx: &Context<'a>, group: &PlannedGroup, witnesses: &'a Witnesses) -> Self {
        let observed = ctx.observed;
        let id = group.group.id;
        let genesis = group.genesis.hash;
        let has_block = |report: &GroupStatus| report.has_blocks() && report.genesis_hash == Some(genesis);
        let reports = observed.answers.reports.iter().map(|(node, it)| (node, &it.groups));
        let reporting = reports
            .filter(|(_, groups)| groups.get(&id).is_some_and(has_block))
            .map(|(node, _)| node);
        let has_origin = |at: &FileRef| {
            let mut origin = at.clone();
            origin.path.push_str("-origin");
            observed.folders.files.contains_key(&origin)
        };
        let with_file = observed
            .folders
            .checkpoints
            .iter()
            .filter(|(at, file)| {
                file.genesis == genesis && (**file != presumed_checkpoint(&group.genesis) || has_origin(at))
            })
            .map(|(at, _)| &at.node);
        // On one machine, the record shows only that a node has run the group. It matters once every folder with the
        // group is gone, and with them the checkpoint files.
        let genesis_file = format!("group.{id}.genesis");
        let has_folder = observed.platform.has_node_folders()
            && observed.folders.files.keys().any(|at| at.path.ends_with(&genesis_file));
        Self {
            nodes: reporting.chain(with_file).collect(),
            is_recorded: observed.groups.started.contains(&group.group.name) && !has_folder,
            witnesses,
        }
    }

    /// Returns whether the evidence is enough to keep `node` from starting the group at block 0.
    fn count_for(&self, ctx: &Context<'_>, node: &NodeName) -> bool {
        let agency_of = |name: &NodeName| ctx.manifests.nodes.get(name).map(|it| it.spec.agency.as_str());
        let is_claimed_by_agency = self.nodes.iter().any(|it| agency_of(it) == agency_of(node));
        self.is_recorded
            || self.nodes.contains(node)
            || (is_claimed_by_agency && !self.witnesses.is_critical(node))
            || self.witnesses.suffice(self.nodes.iter().copied())
    }
}
