//! *Lowers* a plan: translates it into the Kubernetes objects (children) that should exist. Each submodule builds one
//! sort of object, or a part of one. This module uses no I/O, clock or randomness.
//!
//! ```text
//! manifests ─┐
//! desired ───┼─▶ lower ─▶ children, in the order they are applied ─▶ crate::diff
//! identities ┤            (complete bodies for server-side apply)
//! live ──────┘
//! ```
//!
//! Invariants:
//!
//! - Objects are built only for nodes that have a process in the plan. A node that could not be planned keeps its
//!   existing objects, but its PodDisruptionBudget forbids eviction, because its pod might not come back correctly.
//!   Its ConfigMap still receives revocations, and the certificates for its clients stay up to date.
//! - A pod template depends on what the node reads at startup, and on the groups in which it is a sealer, which affect
//!   scheduling. Joining a group as an observer, renewing a certificate or changing a peer leaves the template
//!   identical.
//! - Private keys are never read here. Pods mount their Secrets by name.

mod accepted;
mod access;
mod agent;
mod attestations;
mod backup_pods;
mod budget;
mod bundles;
mod certificate;
mod config;
mod console;
mod context;
mod egress;
mod genesis;
mod group_service;
mod identity;
mod live_values;
mod network;
mod node;
mod pod;
pub(crate) mod pod_identity;
mod process;
mod relayer;
mod scheduling;
mod security;
mod service;
mod signer;
mod stateful_set;
mod stateless;
mod store;
pub(crate) mod user_secrets;
mod vault;
mod volume;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use althing_planner::health::status::ObjectRef;

pub use agent::AGENT_CONTAINER;
pub(crate) use budget::{closing_patch, is_open};
pub use certificate::leaf;
pub(crate) use console::CONSOLE_CONTAINER;
pub use context::LoweringContext;
pub(crate) use group_service::{GROUP_NAMES_BYTES, group_names};
pub use live_values::{LiveValues, Volume};
pub(crate) use network::admitted_operator;
pub(crate) use node::disk_size;
pub(crate) use pod::{CONFIG_FOLDER, DATA_FOLDER, base_container, base_pod, mount};
pub use pod::{CONTAINER, DATA_VOLUME, default_resources};
pub use process::PodProcess;
pub(crate) use relayer::RELAYER_CONTAINER;
pub(crate) use signer::SIGNER_CONTAINER;
pub(crate) use store::with_ephemeral_storage;
pub(crate) use user_secrets::{has_variable, mounts_secret};

use crate::cache::NamespaceObjects;
use crate::child::Child;
use node::NodeContext;

/// Builds the desired Kubernetes objects of a namespace, in the order in which they are applied.
///
/// Certificates are copied from the observation. After issuing a certificate, observe again before calling this
/// function, or the old certificate would overwrite the new one.
pub fn lower(lowering: &LoweringContext<'_>, cached: &NamespaceObjects) -> Vec<Child> {
    let desired = lowering.desired;
    let genesis = desired
        .genesis
        .iter()
        .filter_map(|record| genesis::config_map(lowering, record));
    // This includes groups that could not be planned, because their nodes keep running.
    let groups = group_names(lowering.manifests, lowering.settings, lowering.live).into_keys();
    let groups = groups
        .filter_map(|group| group_service::children(lowering, group))
        .flatten();
    let mut texts = node::texts(&desired.files);
    let planned: BTreeSet<_> = desired.processes.iter().map(|process| &process.node).collect();
    let amended: Vec<Child> = texts
        .iter()
        .filter(|(node, _)| !planned.contains(*node))
        .filter_map(|(node, files)| config::amended_config_map(lowering, cached, node, files))
        .collect();
    let nodes = desired
        .processes
        .iter()
        .filter_map(|process| NodeContext::find(lowering, process, texts.remove(&process.node).unwrap_or_default()));
    let held = lowering.live.budgets.iter().filter(|node| !planned.contains(node));
    let held = held.filter_map(|node| {
        let builder = lowering.builder(&ObjectRef::Node(node.clone()))?;
        Some(budget::budget(lowering, &builder, node))
    });
    let mut children: Vec<Child> = lowering
        .certificates()
        .chain(lowering.records())
        .chain(lowering.accepted())
        .chain(lowering.access_records())
        .chain(lowering.bundles())
        .chain(genesis)
        .chain(groups)
        .chain(nodes.flat_map(|node| node_children(&node)))
        .chain(lowering.agents())
        .chain(relayer::children(lowering))
        .chain(signer::children(lowering))
        .chain(console::children(lowering))
        .chain(backup_pods::of_consortium(lowering).into_iter().flatten())
        .chain(amended)
        .chain(held)
        .collect();
    for child in &mut children {
        pod_identity::bind_template(child, &lowering.live.accounts);
    }
    children.sort_by(|one, other| one.at().cmp(&other.at()));
    children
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
    children.extend(backup_pods::of_node(node));
    children
}
