//! Builds and signs a local agency's public bundle: the data that its nodes gossip to all other agencies. Bundles are made
//! only if the consortium has an external agency.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B512;
use althing_crds::v1alpha1::{Attestation, ExternalAgency, ExternalNode};

use super::Signatures;
use crate::exchange::attestation::AttestationPlanner;
use crate::exchange::bundle_gossip::received::Echo;
use crate::exchange::bundle_gossip::{BUNDLE_BYTES_MAX, Contents, SignedBundle};
use crate::kinds::Context;
use crate::kinds::agency::PlannedAgency;
use crate::kinds::certificate::Certificate;
use crate::name::AgencyName;
use crate::pipeline::outcomes::Outcomes;
use crate::plan::Identity;

/// The beginning of the names under which the signatures of group bundles are stored.
pub(super) const GROUP_BUNDLE: &str = "GroupBundle/";

/// Returns the name under which the signature of `bundle` is stored.
fn object(agency: &AgencyName, bundle: &SignedBundle) -> String {
    bundle
        .group
        .map_or_else(|| format!("Bundle/{agency}"), |group| format!("{GROUP_BUNDLE}{group}"))
}

/// Advances the sequence numbers of an agency's signatures past those in `echoes`, its own bundles as received back from
/// the network. Other agencies refuse lower numbers, which the agency could otherwise use after restoring a backup.
pub(super) fn continue_after(agency: &AgencyName, echoes: &[Echo], signing: &mut AttestationPlanner) {
    for echo in echoes.iter().filter(|it| it.agency == *agency) {
        let whole = Attestation {
            sequence: i64::try_from(echo.bundle.sequence).unwrap_or(i64::MAX),
            signature: alloy_primitives::hex::encode(echo.bundle.signature),
            undecoded: None,
        };
        signing.continue_after(object(agency, &echo.bundle), &whole);
        for (object, attestation) in &echo.attestations {
            signing.continue_after(object.clone(), attestation);
        }
    }
}

/// Returns `bundle` with its sequence number and signature, or orders that signature and returns `None`. A bundle that has
/// changed gets a number above its last one and above `floor`.
pub(super) fn seal(
    agency: &AgencyName,
    mut bundle: SignedBundle,
    floor: i64,
    signing: &mut AttestationPlanner,
) -> Option<SignedBundle> {
    let object = object(agency, &bundle);
    let last = signing.last(&object);
    bundle.sequence = last.map_or(0, |it| it.sequence.max(0).unsigned_abs());
    if last.is_none_or(|it| it.data_hash != bundle.digest()) {
        bundle.sequence = bundle.sequence.max(floor.max(0).unsigned_abs()) + 1;
    }
    let sequence = i64::try_from(bundle.sequence).ok()?;
    bundle.signature = signing.sign(object, sequence, bundle.signed())?.parse().ok()?;
    Some(bundle)
}

/// Returns a public bundle of `agency` with this body, which has no sequence number or signature yet.
pub(super) fn unsigned(agency: &PlannedAgency, body: String) -> SignedBundle {
    SignedBundle {
        certificate: agency.certificate.pem.clone(),
        sequence: 0,
        group: None,
        audience: vec![],
        body,
        signature: B512::ZERO,
    }
}

/// Returns whether the agency's consortium has an agency that another operator manages.
pub(super) fn has_partner(ctx: &Context<'_>, agency: &PlannedAgency) -> bool {
    let mut agencies = ctx.manifests.agencies.values();
    agencies.any(|it| it.spec.external.is_some() && it.spec.consortium == agency.consortium.as_str())
}

/// Adds the agency's public bundle to `signed`, or adds its signature to the plan. Returns `None` if there is no signed
/// bundle now.
pub(super) fn sign(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    agency: &PlannedAgency,
    signing: &mut AttestationPlanner,
    signed: &mut Signatures,
) -> Option<()> {
    let bundle = unsigned(
        agency,
        serde_json::to_string(&contents(ctx, outcomes, agency, signed)?).ok()?,
    );
    if bundle.bytes() > BUNDLE_BYTES_MAX {
        let why = format!(
            "its bundle has {} bytes, but nodes forward bundles of at most {BUNDLE_BYTES_MAX} bytes; run bundle export and send the file to \
             the partners",
            bundle.bytes()
        );
        signed.gossip_faults.insert(agency.name.clone(), why);
        return None;
    }
    let bundle = seal(&agency.name, bundle, 0, signing)?;
    signed.bundles.insert(agency.name.clone(), bundle);
    Some(())
}

fn contents(ctx: &Context<'_>, outcomes: &Outcomes, agency: &PlannedAgency, signed: &Signatures) -> Option<Contents> {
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
    let public_data = ExternalAgency {
        certificate: Some(agency.certificate.pem.clone()),
        certificate_signing_request: ctx.agency_request(name).cloned(),
        governance_account: Some(agency.governance_account.to_string()),
        governance_proof: record.governance_proof.clone(),
        trust: record.trust.clone(),
        attestation: Some(record.attestation()),
        genesis: vec![],
        requests: vec![],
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

/// Returns the PEM certificates that this namespace's root CA key has issued to external agencies of the same
/// consortium as `own`.
fn issued(ctx: &Context<'_>, outcomes: &Outcomes, own: &PlannedAgency) -> BTreeMap<AgencyName, String> {
    let partners = outcomes.agencies.values().flatten();
    let partners = partners.filter(|it| !it.is_own && it.consortium == own.consortium);
    let certificate = |it: &PlannedAgency| {
        let stored = ctx
            .identity(&Identity::AgencyCa(it.name.clone()))?
            .certificate
            .as_deref()?;
        Some(Certificate::read(stored).ok()?.pem)
    };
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
