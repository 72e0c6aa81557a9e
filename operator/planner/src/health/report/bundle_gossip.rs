//! Adds the results of bundle gossip to statuses: whether an object's data came from its manifest or from peers, which
//! unknown agencies have appeared, which groups partners offer, why a bundle was refused, and which faults are a partner's.

use althing_crds::v1alpha1::{ExternalAgency, PublicDataSource};

use crate::exchange::bundle_gossip::received::{Arrivals, Overlaid, offers};
use crate::exchange::check::pinned_key;
use crate::exchange::claims::effective_account;
use crate::exchange::confirmed_keys::{ClaimedKeys, ConfirmedKeys};
use crate::exchange::signing::Signatures;
use crate::health::status::{
    ConditionStatus, ConditionType, ConditionUpdate, NotReadyCause, ObjectRef, ObjectStatus, Progress, Reason,
    progress_conditions,
};
use crate::kinds::Context;
use crate::name::AgencyName;

/// The limits of `status.announcedKeys` in the Agency's schema.
const ANNOUNCEMENTS_MAX: usize = 4;
const ANNOUNCEMENT_BYTES_MAX: usize = 16 << 10;
use crate::pipeline::outcomes::Outcomes;

pub(crate) fn describe(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    overlaid: &Overlaid,
    arrivals: &Arrivals,
    signed: &Signatures,
    status: &mut ObjectStatus,
) {
    let object = status.object.clone();
    let manifests = ctx.manifests;
    let is_from_peers = overlaid.objects.contains(&object);
    let is_external = manifests.get(&object).is_some_and(|it| it.is_external());
    status.details.source = is_from_peers
        .then_some(PublicDataSource::Peers)
        .or_else(|| is_external.then_some(PublicDataSource::Manifest));
    let mut refusal = overlaid.refusals.get(&object);
    match &object {
        ObjectRef::Consortium(name) => {
            let unknown = arrivals
                .records
                .iter()
                .filter(|(agency, it)| it.consortium == *name && !manifests.agencies.contains_key(*agency));
            status.details.unknown_agencies = unknown.map(|(agency, _)| agency.to_string()).collect();
        }
        ObjectRef::Agency(name) => {
            let record = arrivals.records.get(name);
            status.details.offers = record.map(|it| offers(ctx, outcomes, name, it)).unwrap_or_default();
            let bundle = record.and_then(|it| it.bundle.as_ref());
            status.details.bundle = bundle.and_then(|it| i64::try_from(it.sequence).ok());
            let known = ctx
                .manifests
                .agencies
                .get(name)
                .and_then(|it| it.spec.external.as_ref());
            status.details.announced_keys = announced_keys(ctx, name, known, arrivals);
            status.details.asks = match known {
                Some(known) if is_from_peers => known.requests.clone(),
                _ => Vec::new(),
            };
            refusal = refusal.or_else(|| arrivals.refusals.get(name));
            if let Some(why) = arrivals.refused_renewals.get(name) {
                status.add_note(&format!(
                    "a new certificate from the registrar is not used, because {why}. Ask the registrar, and if the change is intended, put the certificate into spec.certificate"
                ));
            }
            signed
                .gossip_faults
                .get(name)
                .into_iter()
                .for_each(|why| status.add_note(why));
        }
        _ => {}
    }
    if let Some(why) = refusal {
        let sender = agency_of(ctx, &object).unwrap_or_else(|| object.name());
        status.add_note(&format!(
            "a bundle from {sender} is refused, and its last accepted data stays in force: {why}. Ask {sender} to correct it"
        ));
    }
}

/// Returns the signing request and the certificates that claim another governance account for an `external` agency.
fn announced_keys(
    ctx: &Context<'_>,
    name: &AgencyName,
    external: Option<&ExternalAgency>,
    arrivals: &Arrivals,
) -> Vec<String> {
    let Some(external) = external else { return vec![] };
    let confirmed = ConfirmedKeys::of(ctx.manifests, name.as_str());
    // Once a successor is confirmed, the old key's announcement is either that successor or a thief's.
    let is_replaced = pinned_key(external)
        .and_then(|it| it.node_id())
        .is_some_and(|it| confirmed.is_replaced(&it));
    let request = external.certificate_signing_request.iter().filter(|_| !is_replaced);
    let claims = request.chain(arrivals.other_keys.get(name).into_iter().flatten());
    let is_new = |pem: &&String| {
        let keys = ClaimedKeys::read(pem).filter(|_| pem.len() <= ANNOUNCEMENT_BYTES_MAX);
        keys.is_some_and(|it| Some(it.account) != effective_account(external))
    };
    claims.filter(is_new).take(ANNOUNCEMENTS_MAX).cloned().collect()
}

/// Turns the `Stalled` condition of an external object into a wait, if its partner has caused the fault. The user's
/// manifest is correct then, and only the partner can send better data.
pub(super) fn blame_partner(
    ctx: &Context<'_>,
    overlaid: &Overlaid,
    object: &ObjectRef,
    found: &mut Vec<ConditionUpdate>,
) {
    let is_external = ctx.manifests.get(object).is_some_and(|it| it.is_external());
    let stalled = found
        .iter()
        .find(|it| it.kind == ConditionType::Stalled && it.status == ConditionStatus::True);
    let (true, Some(stalled), Some(partner)) = (is_external, stalled, agency_of(ctx, object)) else {
        return;
    };
    // A new agency certificate with another subject invalidates the node certificates in older manifests.
    let has_new_issuer = || {
        overlaid
            .replaced
            .iter()
            .any(|it| matches!(it, ObjectRef::Agency(name) if name.as_str() == partner))
    };
    let is_partners_fault = overlaid.replaced.contains(object)
        || stalled.reason == Reason::CertificateExpired
        || (stalled.reason == Reason::CertificateInvalid && has_new_issuer());
    if is_partners_fault {
        let text = format!(
            "the data from {partner} cannot be used: {}. Ask {partner} for new data",
            stalled.message
        );
        let waiting = progress_conditions(&Progress::Reconciling(NotReadyCause::new(
            Reason::PartnerDataRefused,
            text,
        )));
        found.retain(|old| waiting.iter().all(|new| new.kind != old.kind));
        found.extend(waiting);
    }
}

/// Returns the name of the agency that an Agency or a Node describes.
fn agency_of<'a>(ctx: &Context<'a>, object: &'a ObjectRef) -> Option<&'a str> {
    match object {
        ObjectRef::Agency(name) => Some(name.as_str()),
        ObjectRef::Node(name) => Some(&ctx.manifests.nodes.get(name)?.spec.agency),
        _ => None,
    }
}
