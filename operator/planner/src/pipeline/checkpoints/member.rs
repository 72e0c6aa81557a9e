//! Reads and renders the checkpoint files of one local node in one group. A checkpoint identifies a block that the node
//! trusts. A *pinned* checkpoint is one that a user has set in `spec.local.checkpoint`.

use althing_crds::v1alpha1::MemberRole;
use althing_types::status::GroupStatus;
use althing_types::{Checkpoint, CheckpointFile};

use crate::backup::restore::presumed_checkpoint;
use crate::health::status::ObjectRef;
use crate::kinds::Context;
use crate::kinds::group::PlannedGroup;
use crate::kinds::node::ValidatedNode;
use crate::name::{AgencyName, NodeName};
use crate::pipeline::membership::has_left;
use crate::pipeline::outcomes::Outcomes;
use crate::plan::{File, FileContent, FileDigest, FileRef};

/// The suffix of the file that preserves a node's previous checkpoint (trusted block), until the agency has been in
/// sync with the one that a user set in its place.
const FORMER: &str = "-former";

/// Where a node's trusted checkpoint came from, as recorded in `group.N.checkpoint-origin`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// A user set the checkpoint (trusted block) in `spec.local.checkpoint`, and no node of the agency has been in sync
    /// with it yet.
    Person,
    PersonConfirmed,
    OtherAgency,
    /// The checkpoint (trusted block) comes from the node's own agency. This is recorded only to overwrite
    /// [`Self::Person`] in a folder, where old files are not deleted, and to show that blocks which a restore only
    /// presumed have since been reported.
    OwnAgency,
}

/// The checkpoint files and reports of one local node that has a group's files, or is about to get them.
pub(super) struct Member<'a> {
    pub(super) agency: &'a AgencyName,
    /// The current contents of the node's `group.N.checkpoint` file.
    pub(super) recorded: Option<&'a CheckpointFile>,
    /// The checkpoint file on which the next one is based. This is the node's current file, or the previous one while
    /// the current file has an unconfirmed checkpoint from `spec.local.checkpoint`.
    pub(super) kept: Option<&'a CheckpointFile>,
    pub(super) report: Option<&'a GroupStatus>,
    /// The latest checkpoint (trusted block) that the node reports, if the node is in sync.
    pub(super) reported: Option<&'a Checkpoint>,
    /// Whether the recorded checkpoint (trusted block) came from another agency, and the node has not been in sync
    /// since.
    pub(super) is_provisional: bool,
    /// Whether the node is declared to leave the group, was voted out, or has left.
    pub(super) is_leaving: bool,
    /// Whether the node updates its checkpoint file itself, because it has the group in a writable folder.
    pub(super) writes_own_file: bool,
    /// Whether neither the chain nor the manifest lists the node as a member of the group any more.
    has_left: bool,
    at: FileRef,
}

impl<'a> Member<'a> {
    /// Collects a node's checkpoint files and reports for a group. Returns `None` if the node is external or does not
    /// take part in the group.
    pub(super) fn of(
        ctx: &Context<'a>,
        outcomes: &Outcomes,
        group: &PlannedGroup,
        node: &'a ValidatedNode,
    ) -> Option<Self> {
        let name = &group.group.name;
        let folders = &ctx.placement.get(&node.name)?.folders;
        let object = ctx.manifests.groups.get(name)?;
        if !outcomes.node_takes_part(ctx, &node.name, name, object) {
            return None;
        }
        let file = |file: String| FileRef {
            node: node.name.clone(),
            path: folders.configured(&file),
        };
        let at = file(CheckpointFile::name(group.group.id));
        let genesis_file = file(format!("group.{}.genesis", group.group.id));
        let agreed = object.spec.agreed_role(node.name.as_str());
        let is_unlisted = outcomes
            .node_ids
            .get(&node.name)
            .is_some_and(|id| has_left(ctx, name, id));
        let has_left = is_unlisted && matches!(agreed, None | Some(MemberRole::Free));
        let status = ctx.status_details(&ObjectRef::Group(name.clone()));
        let is_voted_out = status.is_some_and(|it| it.voted_out.contains(&node.name));
        let recorded = ctx
            .observed
            .folders
            .checkpoints
            .get(&at)
            .filter(|it| it.genesis == group.genesis.hash);
        let report = report(ctx, group, &node.name);
        let latest = report
            .filter(|it| it.takes_part())
            .and_then(|it| it.history.latest_checkpoint.as_ref());
        let mut member = Self {
            agency: &node.agency,
            recorded,
            kept: recorded,
            report,
            reported: latest.filter(|it| it.validate().is_ok()),
            is_provisional: false,
            is_leaving: has_left || is_voted_out || agreed == Some(MemberRole::Free),
            writes_own_file: ctx.observed.platform.has_node_folders()
                && ctx.observed.folders.files.contains_key(&genesis_file),
            has_left,
            at,
        };
        // A restore presumes the first block without having seen it.
        let restore = ctx.observed.keys.restore.as_ref();
        let presumed_height = restore.map_or(0, |_| presumed_checkpoint(&group.genesis).seen_height);
        let unseen = member.recorded.filter(|it| it.seen_height <= presumed_height);
        member.is_provisional = unseen.is_some_and(|it| member.has_origin(ctx, Origin::OtherAgency, it));
        Some(member)
    }

    /// Returns this node's stored and reported checkpoints (trusted blocks) with which its agency has been in sync. The
    /// stored one is excluded if the node has left the group, because a user can then no longer correct that file
    /// through the manifest.
    pub(super) fn confirmed(&self) -> impl Iterator<Item = &'a Checkpoint> + use<'a> {
        let recorded = if self.is_provisional || self.has_left {
            None
        } else {
            self.kept
        };
        recorded
            .and_then(|it| it.checkpoint.as_ref())
            .into_iter()
            .chain(self.reported)
    }

    /// Returns the [confirmed](Self::confirmed) checkpoints that this node has reported itself. A copy from another node
    /// of its agency is left out, because it would let one node speak for several.
    pub(super) fn witnessed(&self) -> impl Iterator<Item = &'a Checkpoint> + use<'a> {
        let reported = self.reported;
        let seen_height = self.kept.map(|it| it.seen_height);
        self.confirmed()
            .filter(move |it| Some(*it) == reported || Some(it.height) == seen_height)
    }

    /// Returns the checkpoint that all nodes with the current sealers have in common, if this node is in sync and reports it.
    pub(super) fn common(&self) -> Option<&'a Checkpoint> {
        let report = self.report.filter(|it| it.takes_part())?;
        let common = report.history.common_checkpoint.as_ref();
        common.filter(|it| it.validate().is_ok())
    }

    /// Returns the node's checkpoint (trusted block) file if a user set it in `spec.local.checkpoint`, and it is not
    /// yet recorded that the agency has been in sync with it.
    pub(super) fn pending_pin(&self, ctx: &Context<'_>) -> Option<&'a CheckpointFile> {
        self.recorded.filter(|it| self.has_origin(ctx, Origin::Person, it))
    }

    /// Returns whether this node's files or report show that its agency has been in sync with `pin`, the checkpoint
    /// (trusted block) that a user has set.
    pub(super) fn confirms(&self, ctx: &Context<'_>, pin: &CheckpointFile) -> bool {
        let has_read_it = self
            .report
            .is_some_and(|it| it.history.trusted_checkpoint == pin.checkpoint);
        let has_advanced = self.writes_own_file && self.recorded.is_some_and(|it| it.checkpoint != pin.checkpoint);
        let has_reached_it = has_advanced || (has_read_it && self.reported.is_some());
        self.has_origin(ctx, Origin::PersonConfirmed, pin)
            || (has_reached_it && self.has_origin(ctx, Origin::Person, pin))
    }

    /// Returns the checkpoint file that the node had before `spec.local.checkpoint` replaced it.
    pub(super) fn former(&self, ctx: &Context<'a>) -> Option<&'a CheckpointFile> {
        let genesis = self.recorded?.genesis;
        ctx.observed
            .folders
            .checkpoints
            .get(&self.beside(FORMER))
            .filter(|it| it.genesis == genesis)
    }

    /// Returns whether `althing up` must overwrite the checkpoint file of a node that normally updates this file
    /// itself.
    pub(super) fn needs_write(&self, ctx: &Context<'_>, file: &CheckpointFile, origin: Option<Origin>) -> bool {
        let is_malformed = self.recorded.is_none() && ctx.observed.folders.files.contains_key(&self.at);
        let is_pending = self.pending_pin(ctx).is_some();
        if matches!(origin, Some(Origin::Person | Origin::PersonConfirmed)) {
            // Write a pinned checkpoint only once, so that the node can advance the file afterwards.
            let is_applied = self.has_origin(ctx, Origin::Person, file) || self.confirms(ctx, file);
            return is_malformed || is_pending || !is_applied;
        }
        let is_changed = file.checkpoint.as_ref() != self.recorded.and_then(|it| it.checkpoint.as_ref());
        is_pending || (is_changed && (is_malformed || self.reported.is_none()))
    }

    fn beside(&self, suffix: &str) -> FileRef {
        let mut at = self.at.clone();
        at.path.push_str(suffix);
        at
    }

    /// Returns whether the node's `group.N.checkpoint-origin` attributes the checkpoint (trusted block) in `file` to
    /// `origin`.
    fn has_origin(&self, ctx: &Context<'_>, origin: Origin, file: &CheckpointFile) -> bool {
        let wanted = self.origin_file(origin, file);
        wanted.is_at_rest(ctx.observed.folders.files.get(&wanted.at))
    }

    /// Renders `group.N.checkpoint`, and its `-origin` and `-former` companion files where `origin` needs them.
    pub(super) fn files(&self, file: &CheckpointFile, origin: Option<Origin>) -> Vec<File> {
        let mut files = vec![File {
            at: self.at.clone(),
            content: FileContent::Text(file.render()),
        }];
        files.extend(origin.map(|origin| self.origin_file(origin, file)));
        if origin == Some(Origin::Person) {
            let empty = CheckpointFile::new(file.genesis);
            let former = match self.kept {
                Some(kept) if !self.is_provisional => kept,
                _ => &empty,
            };
            files.push(File {
                at: self.beside(FORMER),
                content: FileContent::Text(former.render()),
            });
        }
        files
    }

    /// Renders `group.N.checkpoint-origin`, which says where a checkpoint (trusted block) came from. It includes the
    /// checkpoint's digest, because in a folder this file outlasts the checkpoint that it describes.
    fn origin_file(&self, origin: Origin, file: &CheckpointFile) -> File {
        let FileDigest(digest) = FileDigest::of(&serde_json::to_string(&file.checkpoint).unwrap_or_default());
        let source = match origin {
            Origin::Person => "spec.local.checkpoint",
            Origin::PersonConfirmed => "spec.local.checkpoint, confirmed",
            Origin::OtherAgency => "another agency",
            Origin::OwnAgency => "the node's own agency",
        };
        File {
            at: self.beside("-origin"),
            content: FileContent::Text(format!("{digest} from {source}\n")),
        }
    }
}

/// Returns a node's report on the group, if it has opened the ledger.
fn report<'a>(ctx: &Context<'a>, group: &PlannedGroup, node: &NodeName) -> Option<&'a GroupStatus> {
    let groups = &ctx.observed.answers.reports.get(node)?.groups;
    groups
        .get(&group.group.id)
        .filter(|it| it.genesis_hash == Some(group.genesis.hash))
}
