//! Reads and renders the checkpoint files of one own node in one group.

use althing_crds::v1alpha1::MemberRole;
use althing_types::status::GroupStatus;
use althing_types::{Checkpoint, CheckpointFile};

use crate::controller::Context;
use crate::controller::group::GroupFacts;
use crate::controller::node::ValidatedNode;
use crate::name::{AgencyName, NodeName};
use crate::pipeline::membership::has_left;
use crate::pipeline::outcomes::Outcomes;
use crate::plan::{File, FileContent, FileDigest, FileRef};
use crate::status::ObjectRef;

/// The suffix of the file that keeps a node's former checkpoint while a person's is unconfirmed.
const FORMER: &str = "-former";

/// The source of a checkpoint.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// `spec.local.checkpoint`, before any node of the agency has been in sync with it.
    Person,
    PersonConfirmed,
    OtherAgency,
    /// Recorded only to overwrite [`Self::Person`] in a folder.
    OwnAgency,
}

/// An own node that has a group's files, or is about to get them.
pub(super) struct Member<'a> {
    pub(super) agency: &'a AgencyName,
    /// The present contents of its file.
    pub(super) recorded: Option<&'a CheckpointFile>,
    /// The same, unless a person's checkpoint is still unconfirmed: then the contents that it has replaced.
    pub(super) kept: Option<&'a CheckpointFile>,
    pub(super) report: Option<&'a GroupStatus>,
    /// Its latest checkpoint, if it is in sync.
    pub(super) reported: Option<&'a Checkpoint>,
    /// Whether the recorded checkpoint came from another agency, and the node has not been in sync since.
    pub(super) is_provisional: bool,
    /// Whether the manifests make it a sealer.
    pub(super) is_sealer: bool,
    /// Whether it is about to leave the group, or has left.
    pub(super) is_leaving: bool,
    /// Whether it has the group in a writable folder, where it refreshes the file by itself.
    pub(super) writes_own_file: bool,
    /// Whether neither the chain nor the manifests list it any more.
    has_left: bool,
    at: FileRef,
}

impl<'a> Member<'a> {
    /// Returns `None` for an external node, and for one that takes no part in the group.
    pub(super) fn of(
        ctx: &Context<'a>,
        outcomes: &Outcomes,
        group: &GroupFacts,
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
        let status = ctx.facts(&ObjectRef::Group(name.clone()));
        let is_voted_out = status.is_some_and(|it| it.voted_out.contains(&node.name));
        let recorded = ctx
            .observed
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
            is_sealer: object.spec.declared_role(node.name.as_str()) == Some(MemberRole::Sealer),
            is_leaving: has_left || is_voted_out || agreed == Some(MemberRole::Free),
            writes_own_file: ctx.observed.keeps_group_files && ctx.observed.files.contains_key(&genesis_file),
            has_left,
            at,
        };
        let unseen = member.recorded.filter(|it| it.seen_height == 0);
        member.is_provisional = unseen.is_some_and(|it| member.has_origin(ctx, Origin::OtherAgency, it));
        Some(member)
    }

    /// Returns the checkpoints of this node that count as its agency's own. The file of a node that has left does not count, because a
    /// person's correction no longer reaches it.
    pub(super) fn confirmed(&self) -> impl Iterator<Item = &'a Checkpoint> + use<'a> {
        let recorded = self.kept.filter(|_| !self.is_provisional && !self.has_left);
        recorded
            .and_then(|it| it.checkpoint.as_ref())
            .into_iter()
            .chain(self.reported)
    }

    /// Returns the node's file if it holds a person's checkpoint whose confirmation is not recorded.
    pub(super) fn pending_pin(&self, ctx: &Context<'_>) -> Option<&'a CheckpointFile> {
        self.recorded.filter(|it| self.has_origin(ctx, Origin::Person, it))
    }

    /// Returns whether this node shows that its agency has been in sync with a person's checkpoint.
    pub(super) fn confirms(&self, ctx: &Context<'_>, pin: &CheckpointFile) -> bool {
        let has_read_it = self
            .report
            .is_some_and(|it| it.history.trusted_checkpoint == pin.checkpoint);
        let has_advanced = self.writes_own_file && self.recorded.is_some_and(|it| it.checkpoint != pin.checkpoint);
        let has_reached_it = has_advanced || (has_read_it && self.reported.is_some());
        self.has_origin(ctx, Origin::PersonConfirmed, pin)
            || (has_reached_it && self.has_origin(ctx, Origin::Person, pin))
    }

    /// Returns the contents that a person's checkpoint has replaced.
    pub(super) fn former(&self, ctx: &Context<'a>) -> Option<&'a CheckpointFile> {
        let genesis = self.recorded?.genesis;
        ctx.observed
            .checkpoints
            .get(&self.beside(FORMER))
            .filter(|it| it.genesis == genesis)
    }

    /// Returns whether `althing up` must write a file that the node otherwise refreshes by itself.
    pub(super) fn needs_write(&self, ctx: &Context<'_>, file: &CheckpointFile, origin: Option<Origin>) -> bool {
        let is_malformed = self.recorded.is_none() && ctx.observed.files.contains_key(&self.at);
        let is_pending = self.pending_pin(ctx).is_some();
        if matches!(origin, Some(Origin::Person | Origin::PersonConfirmed)) {
            // Not written again after the node has advanced the file.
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

    /// Returns whether the node's `group.N.checkpoint-origin` attributes the checkpoint in `file` to `origin`.
    fn has_origin(&self, ctx: &Context<'_>, origin: Origin, file: &CheckpointFile) -> bool {
        let wanted = self.origin_file(origin, file);
        wanted.is_at_rest(ctx.observed.files.get(&wanted.at))
    }

    /// Renders `group.N.checkpoint` and the files that its origin needs.
    pub(super) fn files(&self, file: &CheckpointFile, origin: Option<Origin>) -> Vec<File> {
        let mut files = vec![File {
            at: self.at.clone(),
            content: FileContent::Text(file.render()),
        }];
        files.extend(origin.map(|origin| self.origin_file(origin, file)));
        if origin == Some(Origin::Person) {
            let empty = CheckpointFile::new(file.genesis);
            let former = self.kept.filter(|_| !self.is_provisional).unwrap_or(&empty);
            files.push(File {
                at: self.beside(FORMER),
                content: FileContent::Text(former.render()),
            });
        }
        files
    }

    /// Renders the origin with the checkpoint's digest, because in a folder this file outlasts the checkpoint that it describes.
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
fn report<'a>(ctx: &Context<'a>, group: &GroupFacts, node: &NodeName) -> Option<&'a GroupStatus> {
    let groups = ctx.observed.reports.get(node).map(|it| &it.groups);
    groups
        .or_else(|| ctx.observed.checkpoint_reports.get(node))?
        .get(&group.group.id)
        .filter(|it| it.genesis_hash == Some(group.genesis.hash))
}
