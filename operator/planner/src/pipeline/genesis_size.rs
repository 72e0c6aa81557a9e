//! Refuses a new Group whose `spec.genesis.accounts` would exceed a node's ConfigMap.
//! The check runs before the genesis is recorded, while it can still be changed.

use std::collections::BTreeMap;

use super::membership::own_nodes;
use super::outcomes::Outcomes;
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::group::PlannedGroup;
use crate::kinds::group::inventory::groups_run;
use crate::kinds::{Context, PlanError};
use crate::name::{GroupName, NodeName};

/// The maximum total size of the genesis files in one node's ConfigMap, in KiB. A ConfigMap holds 1 MiB, and the
/// rest is left for the node's other files.
pub(super) const NODE_KIB_MAX: usize = 600;

/// The bytes that genesis documents occupy in each node's ConfigMap.
#[derive(Default)]
struct Taken(BTreeMap<NodeName, usize>);

impl Taken {
    fn add(&mut self, document: &str, members: Vec<NodeName>) {
        for node in members {
            *self.0.entry(node).or_default() += document.len();
        }
    }

    /// Returns the first of `members` whose ConfigMap has no room for another genesis document.
    fn full_node<'a>(&self, document: &str, members: &'a [NodeName]) -> Option<&'a NodeName> {
        let is_full = |node: &&NodeName| self.0.get(*node).unwrap_or(&0) + document.len() > NODE_KIB_MAX << 10;
        members.iter().find(is_full)
    }
}

impl Outcomes {
    /// Stalls each new Group whose genesis accounts exceed the size limit. Recorded groups are counted first, and then
    /// new ones by ascending number.
    pub(super) fn refuse_oversized_genesis(&mut self, ctx: &Context<'_>) {
        let mut new: Vec<_> = self.groups.values().flatten().filter(|it| it.is_new).collect();
        let has_accounts = |planned: &PlannedGroup| !planned.genesis.genesis.accounts.is_empty();
        if ctx.observed.platform.has_node_folders() || !new.iter().any(|it| has_accounts(it)) {
            return;
        }
        let own = own_nodes(ctx);
        let members = |name: &GroupName| -> Vec<NodeName> {
            let group = ctx.manifests.groups.get(name);
            let takes_part = |node: &&NodeName| group.is_some_and(|it| self.node_takes_part(ctx, node, name, it));
            own.iter().filter(takes_part).cloned().collect()
        };
        // A lost record is rewritten regardless of its size, because its copies already exist.
        let can_be_refused = |planned: &PlannedGroup| {
            let status = ctx.status_details(&ObjectRef::Group(planned.group.name.clone()));
            let runs_it = |node: &NodeName| groups_run(ctx, node).contains(&planned.group.id);
            has_accounts(planned)
                && status.is_none_or(|it| it.genesis_hash.is_none())
                && !members(&planned.group.name).iter().any(runs_it)
        };
        // Count records instead of existing files, because a group's files are written only after the other agencies
        // have confirmed it.
        let mut taken = Taken::default();
        for (name, document) in &ctx.observed.groups.genesis {
            taken.add(document, members(name));
        }
        new.sort_by_cached_key(|it| (can_be_refused(it), it.group.id));
        let mut refused = vec![];
        for planned in new {
            let name = &planned.group.name;
            let document = &planned.genesis.document;
            let members = members(name);
            match taken.full_node(document, &members) {
                Some(node) if can_be_refused(planned) => {
                    let text = format!(
                        "spec.genesis.accounts: with these accounts, the genesis files of Node {node} would exceed \
                         {NODE_KIB_MAX} KiB; list fewer accounts, or choose other members"
                    );
                    refused.push((name.clone(), Err(PlanError::stalled(Reason::InvalidSpec, text))));
                }
                _ => taken.add(document, members),
            }
        }
        self.groups.extend(refused);
    }
}
