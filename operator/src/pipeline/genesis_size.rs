//! A new Group needs room for the copies of its accounts. It is refused before its genesis is recorded, while it can still be changed.

use std::collections::BTreeMap;

use super::membership::own_nodes;
use super::outcomes::Outcomes;
use crate::controller::group::GroupFacts;
use crate::controller::group::inventory::groups_run;
use crate::controller::{Context, Hold};
use crate::name::{GroupName, NodeName};
use crate::plan::cost;
use crate::status::{ObjectRef, Reason};

/// The genesis files that share a node's ConfigMap. The operator parses an object within 8 MiB, and counts a list of small accounts at
/// eleven times its text.
pub(super) const NODE_KIB_MAX: usize = 600;
/// The copies beside those of the members: the record and the accepted spec.
const RECORDS: usize = 2;

/// The room that genesis documents take.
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

    /// The reason for which one more document does not fit. It names no free space, which changes with every status.
    fn lack(&self, document: &str, members: &[NodeName], available: Option<usize>) -> Option<String> {
        let is_full = |node: &&NodeName| self.by_node.get(*node).unwrap_or(&0) + document.len() > NODE_KIB_MAX << 10;
        if let Some(node) = members.iter().find(is_full) {
            return Some(format!(
                "with them, the genesis files of Node {node} would exceed {NODE_KIB_MAX} KiB; list fewer accounts, or choose other members"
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
    /// Holds each new Group whose accounts do not fit beside the recorded groups, and the new ones with lower numbers.
    pub(super) fn refuse_oversized_genesis(&mut self, ctx: &Context<'_>) {
        let mut new: Vec<_> = self.groups.values().flatten().filter(|it| it.is_new).collect();
        let has_accounts = |facts: &GroupFacts| !facts.genesis.genesis.accounts.is_empty();
        if ctx.observed.keeps_group_files || !new.iter().any(|it| has_accounts(it)) {
            return;
        }
        let own = own_nodes(ctx);
        let members = |name: &GroupName| -> Vec<NodeName> {
            let group = ctx.manifests.groups.get(name);
            let takes_part = |node: &&NodeName| group.is_some_and(|it| self.node_takes_part(ctx, node, name, it));
            own.iter().filter(takes_part).cloned().collect()
        };
        // A lost record is written again whatever it takes: its copies exist.
        let can_be_refused = |facts: &GroupFacts| {
            let status = ctx.facts(&ObjectRef::Group(facts.group.name.clone()));
            let runs_it = |node: &NodeName| groups_run(ctx, node).contains(&facts.group.id);
            has_accounts(facts)
                && status.is_none_or(|it| it.genesis_hash.is_none())
                && !members(&facts.group.name).iter().any(runs_it)
        };
        // Not the files that exist: those of a recorded group may come much later, when the other agencies have confirmed it.
        let mut taken = Taken::default();
        for (name, document) in &ctx.observed.genesis {
            taken.add(document, members(name));
        }
        new.sort_by_cached_key(|it| (can_be_refused(it), it.group.id));
        let mut refused = vec![];
        for facts in new {
            let name = &facts.group.name;
            let document = &facts.genesis.document;
            let members = members(name);
            let lack = taken.lack(document, &members, ctx.observed.genesis_budget);
            match lack.filter(|_| can_be_refused(facts)) {
                Some(lack) => {
                    let text = format!("spec.genesis.accounts: {lack}");
                    refused.push((name.clone(), Err(Hold::stalled(Reason::InvalidSpec, text))));
                }
                None => taken.add(document, members),
            }
        }
        self.groups.extend(refused);
    }
}
