//! Plan → children: one file per rendered kind. Pure: no clock, no randomness, nothing private.
//!
//! ```text
//! manifests ─┐
//! desired ───┼─▶ lower ─▶ children, in the order they are applied ─▶ crate::diff
//! identities ┤            (complete bodies for server-side apply)
//! live ──────┘
//! ```
//!
//! Invariants:
//! - Only nodes with a process in the plan are lowered: a node that is held keeps what it has. Its budget is closed, for it would not come back
//!   as it should.
//! - A pod template depends on what a node reads at its start, and on which groups the node seals in, by which pods are placed. Observing a
//!   group, a renewed certificate or a changed peer leave it as it is, byte for byte.
//! - Private keys are never read here; pods mount their Secret by name.

mod accepted;
mod agent;
mod attestations;
mod budget;
mod bundles;
mod certificate;
mod config;
mod context;
mod egress;
mod facts;
mod genesis;
mod given;
mod group_service;
mod identity;
mod network;
mod node;
mod pod;
mod process;
mod security;
mod service;
mod stateful_set;
mod store;
mod volume;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use althing_operator::status::ObjectRef;

pub use agent::AGENT_CONTAINER;
pub(crate) use budget::{closing_patch, is_open};
pub use certificate::leaf;
pub use context::LoweringContext;
pub use facts::{LiveFacts, Volume};
pub(crate) use given::is_given;
pub(crate) use group_service::{GROUP_NAMES_BYTES, group_names};
pub(crate) use network::admitted_operator;
pub use pod::{CONTAINER, DATA_VOLUME, default_resources};
pub use process::PodProcess;

use crate::cache::{BudgetExceeded, MemoryBudget, NamespaceObjects};
use crate::child::Child;
use node::NodeContext;

/// The children of a namespace, in the order they are applied.
///
/// Certificates are lowered as observed: lower *before* a round's certificates are issued or after they are observed again,
/// so that no older one is written over a newer.
///
/// # Errors
///
/// Fails as soon as the children exceed the budget, together with the `cached` objects.
pub fn lower(
    lowering: &LoweringContext<'_>,
    budget: MemoryBudget,
    cached: &NamespaceObjects,
) -> Result<Vec<Child>, BudgetExceeded> {
    let desired = lowering.desired;
    let genesis = desired
        .genesis
        .iter()
        .filter_map(|record| genesis::config_map(lowering, record));
    // Also for a group that is held: its nodes run on.
    let groups = group_names(lowering.manifests, lowering.settings, lowering.live).into_keys();
    let groups = groups
        .filter_map(|group| group_service::children(lowering, group))
        .flatten();
    let mut texts = node::texts(&desired.files);
    let nodes = desired
        .processes
        .iter()
        .filter_map(|process| NodeContext::find(lowering, process, texts.remove(&process.node).unwrap_or_default()));
    let planned: BTreeSet<_> = desired.processes.iter().map(|process| &process.node).collect();
    let held = lowering.live.budgets.iter().filter(|node| !planned.contains(node));
    let held = held.filter_map(|node| {
        let builder = lowering.builder(&ObjectRef::Node(node.clone()))?;
        Some(budget::budget(lowering, &builder, node))
    });
    let all = lowering
        .certificates()
        .chain(lowering.records())
        .chain(lowering.accepted())
        .chain(lowering.bundles())
        .chain(genesis)
        .chain(groups)
        .chain(nodes.flat_map(|node| node_children(&node)))
        .chain(lowering.agents())
        .chain(held);
    let mut children = budget.collect(cached, all)?;
    children.sort_by(|one, other| one.at().cmp(&other.at()));
    Ok(children)
}

fn node_children(node: &NodeContext<'_>) -> Vec<Child> {
    let mut children = vec![
        identity::service_account(node),
        service::p2p(node),
        service::clients(node),
        config::config_map(node),
        network::policy(node),
        budget::budget(node.lowering, &node.builder, &node.process.node),
        stateful_set::stateful_set(node),
    ];
    children.extend(node.mounted.iter().map(|mounted| certificate::mounted(node, mounted)));
    children.extend(volume::claim(node));
    children.extend(service::external(node));
    children
}
