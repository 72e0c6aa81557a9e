//! Processes the bundles (signed public data of other agencies) that nodes receive from their peers. `admit` decides
//! which bundles are stored, and `overlay` applies the stored data in the next plan. `offers` lists the stored offers to open a group.
//!
//! Gossip does not extend trust. Only the key in an agency's manifest, or its confirmed successor, can sign for that agency, and only objects that
//! have a manifest are updated.

mod admit;
mod echo;
mod offers;
mod overlay;
mod renewals;

pub(crate) use admit::{Arrivals, GroupBundles, admit};
pub(crate) use echo::Echo;
pub(crate) use offers::offers;
pub(crate) use overlay::{Overlaid, overlay};

use crate::kinds::certificate::Certificate;
use crate::kinds::consortium::PlannedConsortium;
use crate::pki::inspect;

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
