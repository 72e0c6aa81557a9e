//! Checks that a sealer's connection limit (`p2p.max_nodes_limit`) lets it reach the other sealers of all its groups.
//! The node's own check is not enough, because it sees one group at a time and does not know of pending additions.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{GroupSpec, MemberRole};
use althing_types::NodeId;
use althing_types::config::NodeConfig;

use super::conflicts::{accepted_spec, has_edited_node_settings};
use super::outcomes::Outcomes;
use crate::health::status::{ObjectRef, Reason, abridge_list};
use crate::kinds::group::PlannedGroup;
use crate::kinds::{Context, PlanError};
use crate::name::GroupName;

/// The current sealers of a group, together with those that its `spec.agreed` asks to add.
pub(super) struct GroupSealers {
    group: GroupName,
    all: BTreeSet<NodeId>,
    /// The group's current and requested sealers as of its last accepted spec, without those that a new edit adds.
    /// Empty for a new Group.
    settled: BTreeSet<NodeId>,
}

impl Outcomes {
    /// Stalls the objects that make a sealer's connection limit too low: the Node if it is new or its settings were
    /// edited, and otherwise each Group whose edit adds sealers. A vote alone stalls nothing.
    pub(super) fn refuse_low_peer_limits(&mut self, ctx: &Context<'_>) {
        let sealers = self.group_sealers(ctx);
        let invalid_spec = |text: String| PlanError::stalled(Reason::InvalidSpec, text);
        let mut nodes = vec![];
        let mut groups = vec![];
        for (node, id, config) in self.own_configs() {
            let Some(lack) = peer_limit_fault(&sealers, config, id) else {
                continue;
            };
            if has_edited_node_settings(ctx, node).unwrap_or_else(|| !ctx.observed.nodes.processes.contains_key(node)) {
                if !matches!(self.nodes.get(node), Some(Err(PlanError::Stalled(_)))) {
                    nodes.push((node.clone(), Err(invalid_spec(format!("spec.settings: {lack}")))));
                }
                continue;
            }
            let settled = fellows(sealers.iter().map(|it| &it.settled), id);
            for adding in sealers.iter().filter(|it| !fellows([&it.all], id).is_subset(&settled)) {
                let text = format!("spec.settings of its member, Node {node}: {lack}");
                groups.push((adding.group.clone(), Err(invalid_spec(text))));
            }
        }
        self.nodes.extend(nodes);
        self.groups.extend(groups);
    }

    pub(super) fn group_sealers(&self, ctx: &Context<'_>) -> Vec<GroupSealers> {
        let groups = self.groups.values().flatten();
        groups.map(|planned| self.sealers_of(ctx, planned)).collect()
    }

    fn sealers_of(&self, ctx: &Context<'_>, planned: &PlannedGroup) -> GroupSealers {
        let name = &planned.group.name;
        let object = ObjectRef::Group(name.clone());
        let last_known = ctx
            .status_details(&object)
            .map(|it| &it.sealers)
            .filter(|it| !it.is_empty());
        let present = match (self.chain_view(ctx, name), last_known) {
            (Some(chain), _) => chain.governance.sealers().as_slice().to_vec(),
            (None, Some(sealers)) => sealers.clone(),
            (None, None) => planned.genesis.genesis.sealers.as_slice().to_vec(),
        };
        // A sealer that is asked to leave needs a connection until it has left.
        let with_requests = |spec: Option<&GroupSpec>| -> BTreeSet<NodeId> {
            let members = spec.and_then(|spec| spec.agreed.as_ref()).into_iter();
            let requested = members
                .flat_map(|it| it.latest_members())
                .filter(|it| it.role == MemberRole::Sealer);
            let requested = requested.filter_map(|member| self.node_ids.get(member.node.as_str()));
            present.iter().chain(requested).copied().collect()
        };
        let written = ctx.manifests.groups.get(name).map(|it| &it.spec);
        let settled = if planned.is_new {
            BTreeSet::new()
        } else {
            with_requests(accepted_spec::<GroupSpec>(ctx, &object).as_ref().or(written))
        };
        GroupSealers {
            group: name.clone(),
            all: with_requests(written),
            settled,
        }
    }
}

/// Returns an error message if the connection limit of node `id` is below the number of other sealers in its groups.
pub(super) fn peer_limit_fault(sealers: &[GroupSealers], config: &NodeConfig, id: &NodeId) -> Option<String> {
    let limit = config.p2p.max_nodes;
    let needed = fellows(sealers.iter().map(|it| &it.all), id).len();
    ((limit as usize) < needed).then(|| {
        let groups: Vec<_> = sealers.iter().filter(|it| it.all.contains(id)).collect();
        format!(
            "p2p.max_nodes_limit is {limit}, and as a sealer of {} the node must reach {needed} other sealers, including those that \
             spec.agreed asks for; set the limit to {needed} or more",
            abridge_list(groups.iter().map(|it| &it.group)).join(", ")
        )
    })
}

/// Returns the nodes that share at least one of the sealer sets with `id`, excluding `id` itself.
fn fellows<'a>(sets: impl IntoIterator<Item = &'a BTreeSet<NodeId>>, id: &NodeId) -> BTreeSet<&'a NodeId> {
    let shared = sets.into_iter().filter(|set| set.contains(id));
    shared.flatten().filter(|other| *other != id).collect()
}
