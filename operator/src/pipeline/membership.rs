//! Which groups a node takes part in. The chain says it where an own node tells what holds there; the manifest says who founded the group
//! and who is to join it.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{Group, MemberRole};
use althing_types::{GroupId, NodeId};

use crate::controller::Context;
use crate::governance::ChainView;
use crate::name::{GroupName, NodeName};
use crate::pipeline::findings::Findings;
use crate::pipeline::processes;
use crate::plan::report::GroupRole;
use crate::status::ObjectRef;

/// The number of a declared group.
pub fn id_of(group: &Group) -> Option<GroupId> {
    let id = u32::try_from(group.spec.group_id).ok()?;
    GroupId::try_from(id).ok()
}

impl Findings {
    /// The groups a node takes part in, by name: it has their files.
    pub(crate) fn groups_of(&self, ctx: &Context<'_>, node: &NodeName) -> BTreeSet<GroupName> {
        let groups = ctx.manifests.groups.iter();
        let groups = groups.filter(|(name, group)| self.node_takes_part(ctx, node, name, group));
        groups.map(|(name, _)| name.clone()).collect()
    }

    /// Whether a node takes part in a declared group.
    pub(crate) fn node_takes_part(&self, ctx: &Context<'_>, node: &NodeName, name: &GroupName, group: &Group) -> bool {
        let mut agreed = group.spec.agreed.iter().flat_map(|agreed| &agreed.members);
        if agreed.any(|member| member.node == node.as_str() && member.role != MemberRole::Free) {
            return true;
        }
        let is_founder = || group.spec.genesis.sealers.iter().any(|sealer| sealer == node.as_str());
        let Some(id) = self.node_ids.get(node) else {
            return is_founder();
        };
        if let Some(chain) = self.told(ctx, name) {
            let is_known =
                chain.governance.sealers().as_slice().contains(id) || chain.governance.observers().contains(id);
            return is_known || is_newer_member(ctx, node, group, chain);
        }
        // Without a report, keep the current state: a node with the files keeps them, and one that has left does not get them back.
        let has_files = id_of(group).is_some_and(|id| processes::groups_written(ctx, node).contains(&id));
        has_files || is_founder() && !has_left(ctx, name, id)
    }

    /// The state of a group's chain, as reported by a local node.
    pub(crate) fn told<'a>(&self, ctx: &Context<'a>, group: &GroupName) -> Option<&'a ChainView> {
        let known = self.groups.get(group)?.as_ref().ok()?;
        let view = ctx.observed.chains.get(group)?;
        // Another chain under the same number says nothing about this one.
        (view.governance.genesis() == known.genesis.hash).then_some(view)
    }
}

/// Whether a node says that it takes part, and knows newer blocks than who told of the chain.
fn is_newer_member(ctx: &Context<'_>, node: &NodeName, group: &Group, told: &ChainView) -> bool {
    let report = ctx.observed.reports.get(node).zip(id_of(group));
    let own = report.and_then(|(report, id)| report.groups.get(&id));
    let own = own.filter(|own| own.genesis_hash == Some(told.governance.genesis()));
    own.is_some_and(|own| {
        let takes_part = matches!(own.role, Some(GroupRole::Sealer | GroupRole::Observer));
        takes_part && own.height > told.now.height
    })
}

/// Whether the chain was without the node when that was known last.
fn has_left(ctx: &Context<'_>, group: &GroupName, node: &NodeId) -> bool {
    let facts = ctx.facts(&ObjectRef::Group(group.clone()));
    facts.is_some_and(|facts| {
        !facts.sealers.is_empty() && !facts.sealers.contains(node) && !facts.observers.contains(node)
    })
}
