//! Builds and signs a local agency's bundle: the public data that its nodes gossip to other agencies. A bundle is made
//! only if the consortium has an external agency.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B512;
use althing_crds::v1alpha1::{Attestation, ExternalAgency, ExternalNode, Group, SignedGenesis};

use super::Signatures;
use crate::exchange::attestation::{AttestationPlanner, Statement};
use crate::exchange::bundle_gossip::{BUNDLE_BYTES_MAX, Contents, GROUPS_MAX, SignedBundle};
use crate::health::status::ObjectRef;
use crate::kinds::Context;
use crate::kinds::agency::PlannedAgency;
use crate::name::{AgencyName, GroupName};
use crate::pipeline::outcomes::Outcomes;
use crate::plan::Identity;

fn object(agency: &AgencyName) -> String {
    format!("Bundle/{agency}")
}

/// Advances the sequence numbers of an agency's signatures past those in `echoes`, its own signed public data as
/// received back from the network. Other agencies refuse lower numbers, which the agency could otherwise use after
/// restoring a backup.
pub(super) fn continue_after(
    agency: &AgencyName,
    echoes: &[(SignedBundle, Contents)],
    signing: &mut AttestationPlanner,
) {
    for (bundle, contents) in echoes.iter().filter(|(_, it)| it.agency == *agency) {
        let whole = Attestation {
            sequence: i64::try_from(bundle.sequence).unwrap_or(i64::MAX),
            signature: alloy_primitives::hex::encode(bundle.signature),
            undecoded: None,
        };
        let public_data = &contents.public_data;
        let nodes = contents
            .nodes
            .iter()
            .filter_map(|(name, it)| Some((format!("Node/{name}"), it.attestation.as_ref()?)));
        let genesis = public_data
            .genesis
            .iter()
            .map(|it| (format!("Group/{}", it.group), &it.attestation));
        let requests = public_data
            .requests
            .iter()
            .map(|it| (format!("Wishes/{}", it.group), &it.attestation));
        let own = public_data
            .attestation
            .iter()
            .map(|it| (format!("Agency/{agency}"), it));
        for (object, attestation) in own
            .chain(nodes)
            .chain(genesis)
            .chain(requests)
            .chain([(object(agency), &whole)])
        {
            signing.continue_after(object, attestation);
        }
    }
}

/// Returns whether the agency's consortium has an agency that another operator manages.
pub(super) fn has_partner(ctx: &Context<'_>, agency: &PlannedAgency) -> bool {
    let mut agencies = ctx.manifests.agencies.values();
    agencies.any(|it| it.spec.external.is_some() && it.spec.consortium == agency.consortium.as_str())
}

/// Adds the agency's signed bundle of public data to `signed`, or adds its signature to the plan. Returns `None` if
/// there is no signed bundle now.
///
/// Call this last. It waits until all parts of the bundle are signed, so that each change produces only one new bundle.
pub(super) fn sign(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    agency: &PlannedAgency,
    signing: &mut AttestationPlanner,
    signed: &mut Signatures,
) -> Option<()> {
    if !has_partner(ctx, agency) || !signing.is_complete() {
        return None;
    }
    let last = signing.last(&object(&agency.name));
    let mut bundle = SignedBundle {
        certificate: agency.certificate.pem.clone(),
        sequence: last.map_or(0, |it| it.sequence.max(0).unsigned_abs()),
        body: serde_json::to_string(&contents(ctx, outcomes, agency, signing, signed)?).ok()?,
        signature: B512::ZERO,
    };
    if bundle.bytes() > BUNDLE_BYTES_MAX {
        let why = format!(
            "its bundle has {} bytes, but nodes forward bundles of at most {BUNDLE_BYTES_MAX} bytes; run bundle export and send the file to \
             the partners",
            bundle.bytes()
        );
        signed.gossip_faults.insert(agency.name.clone(), why);
        return None;
    }
    if last.is_none_or(|it| it.data_hash != bundle.digest()) {
        bundle.sequence += 1;
    }
    let sequence = i64::try_from(bundle.sequence).ok()?;
    bundle.signature = signing
        .sign(object(&agency.name), sequence, bundle.signed())?
        .parse()
        .ok()?;
    signed.bundles.insert(agency.name.clone(), bundle);
    Some(())
}

fn contents(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    agency: &PlannedAgency,
    signing: &AttestationPlanner,
    signed: &Signatures,
) -> Option<Contents> {
    let name = &agency.name;
    let record = signed.agencies.get(name)?;
    let nodes = outcomes.nodes.values().flatten().filter(|node| node.agency == *name);
    let nodes = nodes.filter_map(|node| {
        let external = ExternalNode {
            node_id: Some(node.node_id.to_string()),
            address: signed.addresses.get(&node.name).cloned(),
            certificate: Some(node.own.as_ref()?.certificate.pem.clone()),
            key_proof: Some(signed.key_proofs.get(&node.name)?.clone()),
            attestation: Some(signed.nodes.get(&node.name)?.clone()),
        };
        Some((node.name.clone(), external))
    });
    let mut shared: Vec<_> = ctx
        .manifests
        .groups
        .iter()
        .filter(|(_, it)| is_shared(ctx, it))
        .collect();
    shared.sort_by_key(|(_, it)| Reverse(it.spec.group_id));
    let genesis = shared
        .iter()
        .filter_map(|(group, _)| signed_genesis(ctx, outcomes, group, signing));
    let requests = signed
        .requests
        .values()
        .filter_map(|of_group| of_group.get(name).cloned());
    let public_data = ExternalAgency {
        certificate: Some(agency.certificate.pem.clone()),
        certificate_signing_request: ctx.agency_request(name).cloned(),
        governance_account: Some(agency.governance_account.to_string()),
        governance_proof: record.governance_proof.clone(),
        trust: record.trust.clone(),
        attestation: Some(record.attestation()),
        genesis: genesis.take(GROUPS_MAX).collect(),
        requests: requests.take(GROUPS_MAX).collect(),
    };
    Some(Contents {
        consortium: agency.consortium.clone(),
        agency: name.clone(),
        public_data,
        nodes: nodes.collect(),
        issued: issued(ctx, outcomes, agency),
        known_keys: known_keys(outcomes, agency),
    })
}

/// Returns whether a Group names an external Node or Agency. Other groups are left out of bundles of public data, so
/// that not even their names leave the namespace.
fn is_shared(ctx: &Context<'_>, group: &Group) -> bool {
    let genesis = &group.spec.genesis;
    let agreed = group.spec.agreed.iter();
    let members = agreed.clone().flat_map(|it| &it.members).map(|it| &it.node);
    let seats = genesis.committee.iter().flat_map(|it| &it.seats).map(|it| &it.agency);
    let mut seats = seats.chain(agreed.flat_map(|it| &it.committee).map(|it| &it.agency));
    let nodes = &ctx.manifests.nodes;
    let agencies = &ctx.manifests.agencies;
    let mut members = genesis.sealers.iter().chain(members);
    members.any(|it| nodes.get(it.as_str()).is_some_and(|it| it.spec.external.is_some()))
        || seats.any(|it| agencies.get(it.as_str()).is_some_and(|it| it.spec.external.is_some()))
}

/// Returns a group's signed genesis hash for the data that the agency gossips, or `None` if it is not signed.
///
/// The hash stays published while the Group is stalled because another agency has signed a different one. If both
/// agencies withdrew their hashes, each would see the conflict vanish, publish again and stall again, without end.
fn signed_genesis(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    group: &GroupName,
    signing: &AttestationPlanner,
) -> Option<SignedGenesis> {
    let hash = match outcomes.groups.get(group)? {
        Ok(known) => known.genesis.hash,
        Err(_) => ctx.status_details(&ObjectRef::Group(group.clone()))?.genesis_hash?,
    };
    let hash = hash.to_string();
    let statement = Statement::genesis(group.as_str(), &hash);
    let record = signing.last(&statement.object())?;
    let is_signed = record.data_hash == statement.with_checkpoint(record.checkpoint.as_deref()).fingerprint();
    is_signed.then(|| SignedGenesis {
        group: group.to_string(),
        attestation: record.attestation(),
        document: None,
        checkpoint: record.checkpoint.clone(),
        hash,
    })
}

/// Returns the PEM certificates that this namespace's root CA key has issued to external agencies of the same
/// consortium as `own`.
fn issued(ctx: &Context<'_>, outcomes: &Outcomes, own: &PlannedAgency) -> BTreeMap<AgencyName, String> {
    let partners = outcomes.agencies.values().flatten();
    let partners = partners.filter(|it| !it.is_own && it.consortium == own.consortium);
    let certificate = |it: &PlannedAgency| ctx.identity(&Identity::AgencyCa(it.name.clone()))?.certificate.clone();
    partners
        .filter_map(|it| Some((it.name.clone(), certificate(it)?)))
        .collect()
}

/// Returns the hashes of the CA keys that this namespace accepts for the external agencies of `own`'s consortium.
fn known_keys(outcomes: &Outcomes, own: &PlannedAgency) -> BTreeSet<String> {
    let partners = outcomes.agencies.values().flatten();
    let partners = partners.filter(|it| !it.is_own && it.consortium == own.consortium);
    partners.map(|it| it.certificate.info.key_hash.to_string()).collect()
}
