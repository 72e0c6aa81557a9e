//! Adds the results of bundle gossip to statuses: whether an object's data came from its manifest or from peers, which
//! unknown agencies have appeared, and why a bundle was refused.

use althing_crds::v1alpha1::PublicDataSource;

use crate::exchange::bundle_gossip::received::{Arrivals, Overlaid};
use crate::exchange::signing::Signatures;
use crate::health::status::{ObjectRef, ObjectStatus};
use crate::kinds::Context;

pub(crate) fn describe(
    ctx: &Context<'_>,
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
            let bundle = arrivals.records.get(name).and_then(|it| it.bundle.as_ref());
            status.details.bundle = bundle.and_then(|it| i64::try_from(it.sequence).ok());
            let known = ctx
                .manifests
                .agencies
                .get(name)
                .and_then(|it| it.spec.external.as_ref());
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
        status.add_note(&format!("a bundle from peers is refused: {why}; ask the agency"));
    }
}
