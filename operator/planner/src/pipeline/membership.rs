//! Determines which groups a node takes part in. The on-chain membership decides if local nodes agree on it. The
//! manifest adds joining nodes, and supplies the founders until the chain is known.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{Group, MemberRole};
use althing_types::status::GroupRole;
use althing_types::{GroupId, NodeId};

use crate::governance::{ChainView, Witnesses};
use crate::health::status::ObjectRef;
use crate::kinds::Context;
use crate::kinds::group::inventory::{ended, groups_written, id_of};
use crate::name::{GroupName, NodeName};
use crate::pipeline::outcomes::Outcomes;

impl Outcomes {
    /// Returns the names of the groups that a node takes part in, and whose files it should therefore have.
    pub(crate) fn groups_of(&self, ctx: &Context<'_>, node: &NodeName) -> BTreeSet<GroupName> {
        let groups = ctx.manifests.groups.iter();
        let groups = groups.filter(|(name, group)| self.node_takes_part(ctx, node, name, group));
        groups.map(|(name, _)| name.clone()).collect()
    }

    /// Returns whether a node is a member of the group, or is declared to become one.
    pub(crate) fn node_takes_part(&self, ctx: &Context<'_>, node: &NodeName, name: &GroupName, group: &Group) -> bool {
        let agreed = group.spec.agreed_role(node.as_str());
        if agreed.is_some_and(|role| role != MemberRole::Free) {
            return true;
        }
        let is_founder = || group.spec.genesis.sealers.iter().any(|sealer| sealer == node.as_str());
        let Some(id) = self.node_ids.get(node) else {
            return is_founder();
        };
        if let Some(chain) = self.chain_view(ctx, name) {
            let governance = &chain.governance;
            let is_known =
                |id: &NodeId| governance.sealers().as_slice().contains(id) || governance.observers().contains(id);
            if is_known(id) || is_newer_member(ctx, node, group, chain) {
                return true;
            }
            // Without a local member, the reports end when this node is taken out. The rules below must then decide
            // already, or they would put it back in the next round.
            let has_local_member = own_nodes(ctx)
                .iter()
                .any(|it| self.node_ids.get(it).is_some_and(is_known));
            if has_local_member || !has_left(ctx, name, id) {
                return false;
            }
        }
        // Nobody is asked about a group once its last local member has been taken out of it. The files that this node still
        // has must not put it back, or it would be taken out and put back for ever.
        let details = ctx.status_details(&ObjectRef::Group(name.clone()));
        let is_removed = agreed == Some(MemberRole::Free) || details.is_some_and(|it| it.voted_out.contains(node));
        // Until the chain has been read, the status lists only the founders, and has no protocol version.
        let is_from_chain = details.is_some_and(|it| it.protocol_version.is_some());
        if is_removed && is_from_chain && has_left(ctx, name, id) {
            return false;
        }
        // Without a report, keep the current state: a node with the files keeps them, and one that has left does not get them back.
        let has_files = id_of(group).is_some_and(|id| groups_written(ctx, node).contains(&id));
        has_files || is_founder() && !has_left(ctx, name, id)
    }

    /// Returns the local nodes that must agree on a claim about a group.
    pub(crate) fn witnesses(&self, ctx: &Context<'_>, name: &GroupName) -> Witnesses {
        let last = ctx.status_details(&ObjectRef::Group(name.clone()));
        let id_of = |node: &NodeName| self.node_ids.get(node).copied();
        let group = ctx.manifests.groups.get(name);
        group.map_or_else(Witnesses::default, |it| Witnesses::new(ctx.manifests, it, last, id_of))
    }

    /// Returns a group's on-chain governance state as local nodes agree on it. Returns `None` if there is no report
    /// with this Group's genesis.
    pub(crate) fn chain_view<'a>(&self, ctx: &Context<'a>, group: &GroupName) -> Option<&'a ChainView> {
        let known = self.groups.get(group)?.as_ref().ok()?;
        let view = ctx.observed.answers.chains.get(group)?;
        // Another chain under the same number says nothing about this one.
        (view.governance.genesis() == known.genesis.hash).then_some(view)
    }
}

/// Returns whether a node reports a greater height than `chain_view` has, which shows that it is a member, because only
/// members receive blocks. Its reported role is unreliable while it catches up: it reads as joining or removed until
/// the node reaches the block that admitted it.
fn is_newer_member(ctx: &Context<'_>, node: &NodeName, group: &Group, chain_view: &ChainView) -> bool {
    let report = ctx.observed.answers.reports.get(node).zip(id_of(group));
    let own = report.and_then(|(report, id)| report.groups.get(&id));
    let own = own.filter(|own| own.genesis_hash == Some(chain_view.governance.genesis()));
    own.is_some_and(|own| {
        let takes_part = own.role.is_some_and(|role| role != GroupRole::Other);
        takes_part && own.height > chain_view.now.height
    })
}

/// Returns whether the node is absent from the group's last known sealers and observers, according to the Group's
/// status. Returns false if the status lists no sealers.
pub(super) fn has_left(ctx: &Context<'_>, group: &GroupName, node: &NodeId) -> bool {
    let details = ctx.status_details(&ObjectRef::Group(group.clone()));
    details.is_some_and(|details| {
        !details.sealers.is_empty() && !details.sealers.contains(node) && !details.observers.contains(node)
    })
}

/// Returns whether `id`, the number of a Group that could not be planned, belongs to another group: a live one, an
/// ended one, or one created through RPC. Nodes report by number, so their reports then say nothing about this Group.
///
/// A Group with a recorded genesis has already run, and may share its number with groups of other consortia.
pub(crate) fn has_taken_number(ctx: &Context<'_>, outcomes: &Outcomes, name: &GroupName, id: GroupId) -> bool {
    let accepted = outcomes.groups.iter().filter(|(other, _)| *other != name);
    let mut same_number = accepted.filter_map(|(_, planned)| planned.as_ref().ok().filter(|it| it.group.id == id));
    if !ctx.observed.groups.genesis.contains_key(name) {
        // A group's files are written after its genesis record, so existing files belong to another group.
        let has_files = ctx.observed.platform.has_node_folders()
            && own_nodes(ctx)
                .iter()
                .any(|node| groups_written(ctx, node).contains(&id));
        return has_files || same_number.next().is_some() || ended(ctx).contains_key(&id);
    }
    let consortium = ctx.manifests.groups.get(name).map(|it| it.spec.consortium.as_str());
    same_number.any(|it| it.unconfirmed.is_none() && Some(it.group.consortium.as_str()) == consortium)
}

/// Returns the names of the local Nodes, which are those without `spec.external`.
pub(super) fn own_nodes(ctx: &Context<'_>) -> BTreeSet<NodeName> {
    let own = ctx
        .manifests
        .nodes
        .iter()
        .filter(|(_, node)| node.spec.external.is_none());
    own.map(|(name, _)| name.clone()).collect()
}
