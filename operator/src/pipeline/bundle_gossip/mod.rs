//! Bundles that came from peers. `admit` decides which are stored, and `overlay` puts stored facts in force at the next plan.
//!
//! Gossip does not extend trust: only the key that a manifest pins speaks for an agency, and only about objects that manifests declare.

mod admit;
mod overlay;

use althing_crds::v1alpha1::{AgencySpec, ExternalAgency, ExternalNode, NodeSpec};
use serde_json::json;

pub(super) use admit::{Arrivals, admit};
pub(super) use overlay::{Overlaid, overlay};

use crate::manifest::read_spec;
use crate::pki::{inspect, request};
use crate::plan::{PublicKey, cost};

/// The key that people have confirmed for an external agency: that of its certificate, else of its request.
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

/// A status repeats such a text, and brackets around a certificate could use up the namespace's budget.
fn is_plain(pem: &str) -> bool {
    cost::cached(pem) <= 8192
}

/// No API server has checked these facts against the schema.
fn is_agency(external: &ExternalAgency) -> bool {
    let mut texts = external.certificate.iter().chain(&external.certificate_signing_request);
    texts.all(|pem| is_plain(pem))
        && read_spec::<AgencySpec>("Agency", &json!({"consortium": "c", "external": external}).to_string()).is_some()
}

/// As [`is_agency`].
fn is_node(external: &ExternalNode) -> bool {
    external.certificate.as_deref().is_none_or(is_plain)
        && read_spec::<NodeSpec>("Node", &json!({"agency": "a", "external": external}).to_string()).is_some()
}
