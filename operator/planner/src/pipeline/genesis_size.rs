//! Refuses a new Group whose `spec.genesis.accounts` would exceed a node's ConfigMap or the namespace's memory budget.
//! The check runs before the genesis is recorded, while it can still be changed.

use std::collections::BTreeMap;

use super::membership::own_nodes;
use super::outcomes::Outcomes;
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::group::PlannedGroup;
use crate::kinds::group::inventory::groups_run;
use crate::kinds::{Context, PlanError};
use crate::name::{GroupName, NodeName};
use crate::plan::cost;

/// The maximum total size of the genesis files in one node's ConfigMap, in KiB. The operator may use 8 MiB to parse an
/// object, and estimates a list of small accounts at eleven times its text size.
pub(super) const NODE_KIB_MAX: usize = 600;
/// The number of copies of a genesis in addition to one per member: the genesis record and the Group's accepted spec.
const RECORDS: usize = 2;

/// The bytes that genesis documents occupy in each node's ConfigMap and in the namespace's memory budget.
#[derive(Default)]
struct Taken {
    by_node: BTreeMap<NodeName, usize>,
    in_namespace: usize,
}

impl Taken {
    fn add(&mut self, document: &str, members: Vec<NodeName>) {
        self.in_namespace += copies(document, &members);
        for node in members {
            *self.by_node.entry(node).or_default() += document.len();
        }
    }

    /// Explains why another genesis document does not fit, or returns `None` if it does. `available` is the namespace's
    /// budget in bytes. The message omits the free space, which changes with every status update.
    fn lack(&self, document: &str, members: &[NodeName], available: Option<usize>) -> Option<String> {
        let is_full = |node: &&NodeName| self.by_node.get(*node).unwrap_or(&0) + document.len() > NODE_KIB_MAX << 10;
        if let Some(node) = members.iter().find(is_full) {
            return Some(format!(
                "with these accounts, the genesis files of Node {node} would exceed {NODE_KIB_MAX} KiB; list fewer accounts, or choose \
                 other members"
            ));
        }
        let needed = copies(document, members);
        (self.in_namespace + needed > available?).then(|| {
            format!(
                "the {} copies of the genesis would take {} KiB, more than the namespace's budget has left; list fewer accounts, or have \
                 the operator's ALTHING_NAMESPACE_MIB raised",
                members.len() + RECORDS,
                needed >> 10
            )
        })
    }
}

fn copies(document: &str, members: &[NodeName]) -> usize {
    cost::cached(document) * (members.len() + RECORDS)
}

impl Outcomes {
    /// Stalls each new Group whose genesis accounts exceed the size limits. Recorded groups are counted first, and then
    /// new ones by ascending number.
    pub(super) fn refuse_oversized_genesis(&mut self, ctx: &Context<'_>) {
        let mut new: Vec<_> = self.groups.values().flatten().filter(|it| it.is_new).collect();
        let has_accounts = |planned: &PlannedGroup| !planned.genesis.genesis.accounts.is_empty();
        if ctx.observed.keeps_group_files || !new.iter().any(|it| has_accounts(it)) {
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
        for (name, document) in &ctx.observed.genesis {
            taken.add(document, members(name));
        }
        new.sort_by_cached_key(|it| (can_be_refused(it), it.group.id));
        let mut refused = vec![];
        for planned in new {
            let name = &planned.group.name;
            let document = &planned.genesis.document;
            let members = members(name);
            let lack = taken.lack(document, &members, ctx.observed.genesis_budget);
            if let Some(lack) = lack
                && can_be_refused(planned)
            {
                let text = format!("spec.genesis.accounts: {lack}");
                refused.push((name.clone(), Err(PlanError::stalled(Reason::InvalidSpec, text))));
            } else {
                taken.add(document, members);
            }
        }
        self.groups.extend(refused);
    }
}
