//! Processes the bundles (signed public data of other agencies) that nodes receive from their peers. `admit` decides
//! which bundles are stored, and `overlay` applies the stored data in the next plan.
//!
//! Gossip does not extend trust. Only the key in an agency's manifest, or its confirmed successor, can sign for that agency, and only objects that
//! have a manifest are updated.

mod admit;
mod overlay;
mod renewals;

use althing_crds::v1alpha1::{AgencySpec, ExternalAgency, ExternalNode, NodeSpec};
use serde_json::json;

pub(crate) use admit::{Arrivals, admit};
pub(crate) use overlay::{Overlaid, overlay};

use crate::kinds::certificate::Certificate;
use crate::kinds::consortium::PlannedConsortium;
use crate::manifest::read_spec;
use crate::pki::{inspect, request};
use crate::plan::PublicKey;

/// Returns the public key that a user has approved for an external agency: the key of the certificate in its manifest,
/// or else of its signing request.
fn pinned_key(external: &ExternalAgency) -> Option<PublicKey> {
    match &external.certificate {
        Some(pem) => inspect::first(pem).ok()?.key(),
        None => Some(
            request::verify(external.certificate_signing_request.as_deref()?)
                .ok()?
                .key(),
        ),
    }
}

/// Returns whether a PEM text from another agency has at most 8 KiB. The limit matters because statuses repeat such
/// texts.
const fn is_short(pem: &str) -> bool {
    pem.len() <= 8192
}

/// Returns whether gossiped data about an agency fits the Agency schema and the size limit for PEM texts. No API server
/// has validated this data.
fn is_agency(external: &ExternalAgency) -> bool {
    let mut texts = external.certificate.iter().chain(&external.certificate_signing_request);
    texts.all(|pem| is_short(pem))
        && read_spec::<AgencySpec>("Agency", &json!({"consortium": "c", "external": external}).to_string()).is_some()
}

/// Returns whether gossiped data about a node fits the Node schema and the size limit for PEM texts. No API server has
/// validated this data.
fn is_node(external: &ExternalNode) -> bool {
    external.certificate.as_deref().is_none_or(is_short)
        && read_spec::<NodeSpec>("Node", &json!({"agency": "a", "external": external}).to_string()).is_some()
}

/// Returns the trusted root certificate that issued `certificate`. Of several with the same key, it returns the one that
/// expires last.
fn root_of<'c>(chain: &'c PlannedConsortium, certificate: &Certificate) -> Option<&'c Certificate> {
    let has_issued = |root: &&Certificate| inspect::verify_issued_by(&certificate.pem, &root.pem).is_ok();
    chain
        .trusted
        .iter()
        .filter(has_issued)
        .max_by_key(|root| root.info.not_after)
}
