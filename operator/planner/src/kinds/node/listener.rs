//! Plans the certificates that a local node shows to its clients.
//!
//! They depend only on the agency's client authority, so they also reach a node that cannot be planned otherwise.

use althing_crds::v1alpha1::AccessRecord;

use super::plan::leaf;
use crate::kinds::agency::clients::being_replaced;
use crate::kinds::agency::{Orders, PlannedAccess};
use crate::kinds::certificate::{Certificate, Issuer};
use crate::kinds::key::{self, KeyEvidence};
use crate::kinds::{Context, Outcome, PlanError, edition};
use crate::name::{AgencyName, NodeName};
use crate::pki::inspect;
use crate::plan::{Identity, KeyReplacement};

/// The TLS certificates of a node's ports for clients ([`crate::clients`]).
#[derive(Clone, Debug, PartialEq)]
pub struct Listener {
    pub certificate: Certificate,
    /// The certificate for FISCO SDKs that support only secp256k1.
    pub channel: Certificate,
    /// The certificate of the agency's client authority, which has issued both.
    pub authority: Certificate,
}

/// Returns the certificates for a node's clients, and adds missing keys and certificates to `orders`. Fails until they
/// exist under the client authority in `access`.
pub fn plan(
    ctx: &Context<'_>,
    node: &NodeName,
    agency: &AgencyName,
    access: &PlannedAccess,
    orders: &mut Orders,
) -> Outcome<Listener> {
    // No key is generated without the authority, so that a restore of several lost keys finds none in its way.
    let authority = access.authority.as_ref();
    let authority = authority.map_err(|_| PlanError::not_ready("spec.agency", "Agency", agency))?;
    let mut certify = |subject: Identity| {
        let edition = edition::of_agency(ctx, agency.as_str());
        let key = key::identity(ctx, &subject, edition, &KeyEvidence::default(), &mut orders.keys)?;
        let issuer = Issuer {
            identity: Identity::ClientAuthority(agency.clone()),
            certificate: authority,
        };
        if let Some(replacement) = replacement(ctx, &subject, authority, &access.record) {
            orders.replacements.push(replacement);
            return Err(being_replaced(&subject));
        }
        leaf(ctx, (subject, key), node, &issuer, orders)
    };
    let [certificate, channel] = [Identity::Listener, Identity::Channel].map(|kind| certify(kind(node.clone())));
    Ok(Listener {
        certificate: certificate?,
        channel: channel?,
        authority: authority.clone(),
    })
}

/// Returns the order to replace the key of `subject` if it is revoked, or if an earlier client authority has certified it.
/// That authority may have been replaced after a theft, and the thief could use a new certificate for a copied key.
fn replacement(
    ctx: &Context<'_>,
    subject: &Identity,
    authority: &Certificate,
    record: &AccessRecord,
) -> Option<KeyReplacement> {
    let found = ctx.identity(subject)?;
    let old = *found.key.public()?;
    let is_revoked = record
        .revoked_keys
        .contains(&inspect::key_hash(&old.point()?).to_string());
    let has_earlier_issuer = found.certificate.as_deref().is_some_and(|pem| {
        let is_certified = inspect::first(pem).is_ok_and(|it| it.point() == old.point());
        is_certified && inspect::verify_issued_by(pem, &authority.pem).is_err()
    });
    (is_revoked || has_earlier_issuer).then(|| KeyReplacement {
        identity: subject.clone(),
        old,
    })
}
