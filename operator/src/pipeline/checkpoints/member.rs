//! Reads and renders the checkpoint files of one own node in one group.

use althing_crds::v1alpha1::MemberRole;
use althing_types::{Checkpoint, CheckpointFile};

use crate::controller::Context;
use crate::controller::group::GroupFacts;
use crate::controller::node::ValidatedNode;
use crate::name::{AgencyName, NodeName};
use crate::pipeline::membership::has_left;
use crate::pipeline::outcomes::Outcomes;
use crate::plan::{File, FileContent, FileDigest, FileRef};
use crate::status::ObjectRef;

/// The source of a checkpoint that does not come from the agency's own nodes.
#[derive(Clone, Copy)]
pub(super) enum Origin {
    Person,
    OtherAgency,
}

/// An own node that has a group's files, or is about to get them.
pub(super) struct Member<'a> {
    pub(super) agency: &'a AgencyName,
    /// The present contents of its file.
    pub(super) recorded: Option<&'a CheckpointFile>,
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
        let mut member = Self {
            agency: &node.agency,
            recorded: ctx
                .observed
                .checkpoints
                .get(&at)
                .filter(|it| it.genesis == group.genesis.hash),
            reported: reported(ctx, group, &node.name),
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
        let recorded = self.recorded.filter(|_| !self.is_provisional && !self.has_left);
        recorded
            .and_then(|it| it.checkpoint.as_ref())
            .into_iter()
            .chain(self.reported)
    }

    /// Returns whether the node's `group.N.checkpoint-origin` attributes the checkpoint in `file` to `origin`.
    pub(super) fn has_origin(&self, ctx: &Context<'_>, origin: Origin, file: &CheckpointFile) -> bool {
        let wanted = self.origin_file(origin, file);
        wanted.is_at_rest(ctx.observed.files.get(&wanted.at))
    }

    /// Renders `group.N.checkpoint` and, if there is an origin, `group.N.checkpoint-origin`.
    pub(super) fn files(&self, file: &CheckpointFile, origin: Option<Origin>) -> Vec<File> {
        let mut files = vec![File {
            at: self.at.clone(),
            content: FileContent::Text(file.render()),
        }];
        files.extend(origin.map(|origin| self.origin_file(origin, file)));
        files
    }

    /// Renders the origin with the checkpoint's digest, because in a folder this file outlasts the checkpoint that it describes.
    fn origin_file(&self, origin: Origin, file: &CheckpointFile) -> File {
        let FileDigest(digest) = FileDigest::of(&serde_json::to_string(&file.checkpoint).unwrap_or_default());
        let source = match origin {
            Origin::Person => "spec.local.checkpoint",
            Origin::OtherAgency => "another agency",
        };
        let mut at = self.at.clone();
        at.path.push_str("-origin");
        File {
            at,
            content: FileContent::Text(format!("{digest} from {source}\n")),
        }
    }
}

/// Returns the latest checkpoint of a node that is in sync with the group.
fn reported<'a>(ctx: &Context<'a>, group: &GroupFacts, node: &NodeName) -> Option<&'a Checkpoint> {
    let groups = ctx.observed.reports.get(node).map(|it| &it.groups);
    let report = groups
        .or_else(|| ctx.observed.checkpoint_reports.get(node))?
        .get(&group.group.id)?;
    let latest = report.history.latest_checkpoint.as_ref()?;
    let is_usable = report.takes_part() && report.genesis_hash == Some(group.genesis.hash) && latest.validate().is_ok();
    is_usable.then_some(latest)
}
