//! Determines which revocations the nodes enforce now (spec/governance.md 4).
//!
//! These are the entries of the registrar's list that cover no current sealer. Unless the list has `force`, a sealer
//! must be voted out first, because a revocation could otherwise cost a group its quorum without a vote.

use std::collections::BTreeMap;

use althing_types::{AgencyKeyHash, NodeId};

use crate::controller::consortium::{ChainFacts, RevocationList};
use crate::controller::node::NodeForm;
use crate::controller::{Context, Outcome};
use crate::genesis::GenesisDocument;
use crate::name::{AgencyName, ConsortiumName, GroupName};
use crate::pipeline::outcomes::Outcomes;
use crate::pki::inspect;
use crate::plan::Identity;
use crate::status::{ObjectRef, abridge_list};

/// The enforced revocations of each consortium.
pub(crate) type RevocationsByConsortium = BTreeMap<ConsortiumName, EnforcedRevocations>;

/// The revocations that one consortium's nodes enforce.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct EnforcedRevocations {
    /// The revoked nodeIDs, agencies and serial numbers that nodes must refuse now.
    pub(crate) list: RevocationList,
    /// Descriptions of revoked nodes that are still sealers, with the reason for the delay.
    pub(crate) waiting: Vec<String>,
}

/// A current sealer, with the attributes by which an entry of a revocation list can match it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Sealer {
    /// The sealer's name in messages: its Node's name, or else its abbreviated nodeID.
    name: String,
    /// The name and the CA key of the sealer's agency, if known.
    agency: Option<(AgencyName, AgencyKeyHash)>,
    /// The serial number of the sealer's certificate, if known.
    serial: Option<String>,
    /// The serial number of its agency's certificate, if known. Revoking that one also disconnects the sealer.
    agency_serial: Option<String>,
    /// The groups in which the node is a sealer.
    groups: Vec<GroupName>,
}

/// Computes the enforced revocations of each consortium in a namespace.
pub(crate) fn by_consortium(ctx: &Context<'_>, outcomes: &Outcomes) -> RevocationsByConsortium {
    let chains = outcomes
        .chains
        .iter()
        .filter_map(|(name, chain)| Some((name, chain.as_ref().ok()?)));
    chains
        .map(|(name, chain)| {
            let mut enforced = enforced(chain, &sealers(ctx, outcomes, name));
            add_client_authorities(ctx, &mut enforced.list);
            (name.clone(), enforced)
        })
        .collect()
}

/// Extends the revocation of a local agency to the separate authority that certifies its clients in the SM edition.
fn add_client_authorities(ctx: &Context<'_>, list: &mut RevocationList) {
    if list.agencies.is_empty() {
        return;
    }
    let key_hash = |identity| {
        Some(
            inspect::first(ctx.identity(&identity)?.certificate.as_deref()?)
                .ok()?
                .key_hash,
        )
    };
    for name in ctx.manifests.agencies.keys() {
        if key_hash(Identity::AgencyCa(name.clone())).is_some_and(|key| list.agencies.contains(&key)) {
            list.agencies
                .extend(ctx.manifests.client_authority(name).and_then(key_hash));
        }
    }
}

fn enforced(chain: &ChainFacts, sealers: &BTreeMap<NodeId, Sealer>) -> EnforcedRevocations {
    let consortium = &chain.consortium;
    let mut enforced = EnforcedRevocations {
        list: consortium.revocations.clone(),
        waiting: vec![],
    };
    if consortium.revokes_by_force {
        return enforced;
    }
    let listed = &consortium.revocations;
    // If no manifest gives a sealer's agency or certificate any more, a revocation might match that sealer.
    let unknown = |lacks: fn(&Sealer) -> bool| sealers.values().find(|sealer| lacks(sealer));
    if let Some(sealer) = unknown(|sealer| sealer.agency.is_none()).filter(|_| !listed.agencies.is_empty()) {
        enforced.waiting.extend(
            listed
                .agencies
                .iter()
                .map(|agency| unresolved(sealer, "agency", &agency.to_string())),
        );
        enforced.list.agencies.clear();
    }
    let lacks_serial = |sealer: &Sealer| sealer.serial.is_none() || sealer.agency_serial.is_none();
    if let Some(sealer) = unknown(lacks_serial).filter(|_| !listed.serials.is_empty()) {
        enforced
            .waiting
            .extend(listed.serials.iter().map(|serial| unresolved(sealer, "serial", serial)));
        enforced.list.serials.clear();
    }
    for (id, sealer) in sealers {
        let mut revoked = vec![];
        if enforced.list.node_ids.remove(id) {
            revoked.push(format!("nodeID {}…", id.short()));
        }
        // Looks at `listed`, not at the shrinking `enforced.list`, so that every sealer of a revoked agency is reported.
        if let Some((agency, key)) = sealer.agency.as_ref().filter(|(_, key)| listed.agencies.contains(key)) {
            enforced.list.agencies.remove(key);
            revoked.push(format!("agency {agency}"));
        }
        let serials = sealer.serial.iter().chain(&sealer.agency_serial);
        for serial in serials.filter(|it| listed.serials.contains(*it)) {
            enforced.list.serials.remove(serial);
            revoked.push(format!("serial {serial}"));
        }
        if !revoked.is_empty() {
            enforced.waiting.push(format!(
                "{} is revoked ({}) and still seals in {}: it is cut off when a vote has removed it there (spec.agreed.members of the Group, role Observer or Free), or at once with spec.revocations.force",
                sealer.name,
                revoked.join(", "),
                group_list(sealer)
            ));
        }
    }
    enforced.waiting = abridge_list(enforced.waiting.iter());
    enforced
}

fn group_list(sealer: &Sealer) -> String {
    abridge_list(sealer.groups.iter()).join(", ")
}

fn unresolved(sealer: &Sealer, kind: &str, revoked: &str) -> String {
    format!(
        "{kind} {revoked} is revoked, and it may be that of {}, which seals in {} and whose {kind} is not in any manifest here: the \
         revocation takes effect when the manifests of that node and its agency are added, or at once with spec.revocations.force",
        sealer.name,
        group_list(sealer)
    )
}

/// Returns the sealers of all groups of a consortium. Groups with an invalid or missing manifest are included, so that
/// a mistake in Git cannot cost them their quorum.
fn sealers(ctx: &Context<'_>, outcomes: &Outcomes, consortium: &ConsortiumName) -> BTreeMap<NodeId, Sealer> {
    let declared = ctx.manifests.groups.iter();
    let declared = declared.filter(|(_, group)| group.spec.consortium == consortium.as_str());
    let recorded = ctx.observed.genesis.keys();
    let undeclared = recorded.filter(|name| !ctx.manifests.groups.contains_key(*name));
    let mut found: BTreeMap<NodeId, Sealer> = BTreeMap::new();
    for name in declared.map(|(name, _)| name).chain(undeclared) {
        for id in sealers_of(ctx, outcomes, name) {
            let sealer = found.entry(id).or_insert_with(|| sealer(outcomes, id));
            sealer.groups.push(name.clone());
        }
    }
    found
}

/// Returns a group's sealers from its current on-chain state, or the last known ones if no node reports that state.
pub(crate) fn sealers_of(ctx: &Context<'_>, outcomes: &Outcomes, group: &GroupName) -> Vec<NodeId> {
    match outcomes.chain_view(ctx, group) {
        Some(view) => view.governance.sealers().as_slice().to_vec(),
        None => last_sealers(ctx, group),
    }
}

/// Returns the sealers in a Group's status, or else those of its genesis. The status comes first, so that a sealer that
/// was voted out is not readmitted just because no node is reporting.
fn last_sealers(ctx: &Context<'_>, group: &GroupName) -> Vec<NodeId> {
    let last = ctx.facts(&ObjectRef::Group(group.clone())).map(|facts| &facts.sealers);
    let recorded = || GenesisDocument::recorded(ctx.observed.genesis.get(group)?).ok();
    match last.filter(|sealers| !sealers.is_empty()) {
        Some(sealers) => sealers.clone(),
        None => recorded().map_or_else(Vec::new, |found| found.genesis.sealers.as_slice().to_vec()),
    }
}

fn sealer(outcomes: &Outcomes, id: NodeId) -> Sealer {
    let known = outcomes.node_ids.iter().find(|(_, known)| **known == id);
    let node = known.and_then(|(name, _)| outcomes.validated_nodes.get(name));
    let agency = node.and_then(|node| outcomes.agencies.get(&node.agency)?.as_ref().ok());
    let own = || {
        let facts: Option<&Outcome<_>> = known.and_then(|(name, _)| outcomes.nodes.get(name));
        let own = facts.and_then(|facts| facts.as_ref().ok()?.own.as_ref());
        own.map(|own| own.certificate.facts.serial.clone())
    };
    let serial = match node.map(|node| &node.form) {
        Some(NodeForm::External { certificate, .. }) => certificate.as_ref().map(|it| it.facts.serial.clone()),
        Some(NodeForm::Own(_)) => own(),
        Some(NodeForm::Unreadable(_)) | None => None,
    };
    Sealer {
        name: known.map_or_else(|| format!("{}…", id.short()), |(name, _)| format!("Node {name}")),
        agency: agency.map(|agency| (agency.name.clone(), agency.certificate.facts.key_hash)),
        serial,
        agency_serial: agency.map(|agency| agency.certificate.facts.serial.clone()),
        groups: vec![],
    }
}
