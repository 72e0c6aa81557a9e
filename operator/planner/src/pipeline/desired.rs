//! Assembles the desired state of a namespace, and the steps that create its missing keys, certificates, genesis
//! records and files.

use std::collections::{BTreeMap, BTreeSet};

use super::accepted;
use super::outcomes::Outcomes;
use super::runtimes::NodeRuntimes;
use crate::backup::key_backup;
use crate::kinds::agency::Orders;
use crate::kinds::group::PlannedGroup;
use crate::kinds::{Context, consortium, signer};
use crate::name::{ConsortiumName, NodeName};
use crate::plan::{Desired, DesiredStore, File, GenesisRecord, Identity, Step};

/// Returns the steps that write keys, certificates, signatures, genesis records and changed files. They come before any
/// process is started or restarted.
pub(super) fn writes(ctx: &Context<'_>, outcomes: &Outcomes, desired: &Desired, orders: Orders) -> Vec<Step> {
    let new = outcomes.groups.values().flatten().filter(|group| group.is_new);
    let is_outdated = |file: &&File| !file.is_at_rest(ctx.observed.folders.files.get(&file.at));
    let mut steps = order_steps(orders);
    // The record precedes the files, so that no node runs a genesis that is not recorded.
    steps.extend(new.map(record).map(Step::RecordGenesis));
    steps.extend(desired.files.iter().filter(is_outdated).cloned().map(Step::WriteFile));
    steps
}

/// Converts `orders` into steps in dependency order: keys, signing requests, certificates, and then attestations.
fn order_steps(orders: Orders) -> Vec<Step> {
    let replacements = orders.replacements.into_iter().map(Step::ReplaceKey);
    let keys = replacements.chain(orders.keys.into_iter().map(Step::CreateKey));
    let requests = orders.requests.into_iter().map(Step::CreateRequest);
    let certificates = orders.certificates.into_iter().map(Step::IssueCertificate);
    let attestations = orders.attestations.into_iter().map(Step::Attest);
    let made = keys.chain(requests).chain(certificates).chain(orders.kept);
    made.chain(attestations).collect()
}

fn record(group: &PlannedGroup) -> GenesisRecord {
    GenesisRecord {
        group: group.group.name.clone(),
        id: group.group.id,
        hash: group.genesis.hash,
        document: group.genesis.document.clone(),
    }
}

impl Outcomes {
    /// Makes each group wait whose genesis is not backed up. A new genesis is still recorded, so that it can be backed up.
    pub(super) fn hold_unsaved_groups(&mut self, ctx: &Context<'_>, orders: &mut Orders) {
        let admits_new = ctx.observed.keys.saved_keys.as_ref().is_some_and(|it| it.admits_new);
        for outcome in self.groups.values_mut() {
            if let Ok(group) = &*outcome
                && let Err(error) = key_backup::check_genesis(ctx, &group.group.name, &group.genesis)
            {
                if group.is_new && admits_new {
                    orders.kept.push(Step::RecordGenesis(record(group)));
                }
                *outcome = Err(error);
            }
        }
    }

    pub(super) fn desired(&self, ctx: &Context<'_>, runtimes: &NodeRuntimes) -> Desired {
        let runtimes = || runtimes.values().flatten();
        Desired {
            identities: self.identities(ctx),
            genesis: self.groups.values().flatten().map(record).collect(),
            files: runtimes().flat_map(|run| run.files.files.clone()).collect(),
            processes: runtimes().map(|run| run.process.clone()).collect(),
            // Filled in later, once it is decided which nodes may stop.
            suspended: BTreeSet::new(),
            stores: runtimes().filter_map(|run| self.store(&run.process.node)).collect(),
            secrets: runtimes().filter_map(|run| self.secrets(&run.process.node)).collect(),
            network: runtimes().map(|run| run.network.clone()).collect(),
            agents: self.agents(ctx),
            relayers: self.desired_relayers(ctx),
            signers: signer::desired(&self.signers),
            console: crate::kinds::console::desired(ctx),
            trust: self.trust(),
            access: self.access_records(),
            bundles: BTreeMap::new(),
            accepted: accepted::accepted(ctx, self),
        }
    }

    fn secrets(&self, node: &NodeName) -> Option<(NodeName, Vec<crate::plan::UserSecret>)> {
        let secrets = &self.nodes.get(node)?.as_ref().ok()?.own.as_ref()?.secrets;
        (!secrets.is_empty()).then(|| (node.clone(), secrets.clone()))
    }

    fn store(&self, node: &NodeName) -> Option<(NodeName, DesiredStore)> {
        let own = self.nodes.get(node)?.as_ref().ok()?.own.as_ref()?;
        let phase = own.store?.phase;
        let storage = own.spec.storage.clone();
        Some((node.clone(), DesiredStore { storage, phase }))
    }

    fn trust(&self) -> BTreeMap<ConsortiumName, Vec<String>> {
        let chains = self
            .chains
            .iter()
            .filter_map(|(name, chain)| Some((name, chain.as_ref().ok()?)));
        chains
            .map(|(name, chain)| (name.clone(), chain.trusted.iter().map(|it| it.pem.clone()).collect()))
            .collect()
    }

    /// Returns all identities whose private key belongs in this namespace, sorted.
    fn identities(&self, ctx: &Context<'_>) -> Vec<Identity> {
        let chains = ctx.manifests.consortiums.iter();
        let chains = chains.flat_map(|(name, object)| consortium::chain_keys(name, object.spec.registrar.as_ref()));
        let agencies = ctx
            .manifests
            .agencies
            .iter()
            .filter(|(_, object)| object.spec.external.is_none());
        let agencies = agencies.flat_map(|(name, _)| {
            let others = ctx.manifests.keys_of_agency(name);
            let others = others.filter(|it| it.as_agency_ca().is_none() && it.as_governance().is_none());
            let in_use = [ctx.agency_ca(name), ctx.governance_key(name)];
            others.chain(in_use).chain(ctx.next_agency_ca(name))
        });
        let nodes = ctx
            .manifests
            .nodes
            .iter()
            .filter(|(_, object)| object.spec.external.is_none());
        let nodes = nodes.flat_map(|(name, _)| ctx.manifests.keys_of_node(name));
        let agents = ctx
            .manifests
            .bridges
            .keys()
            .flat_map(|name| ctx.manifests.agents_of(name));
        let mut identities: Vec<_> = chains.chain(agencies).chain(nodes).collect();
        identities.extend(agents.map(Identity::Agent));
        identities.extend(ctx.manifests.signers().map(|(name, _)| Identity::Signer(name)));
        identities.sort();
        identities
    }
}
