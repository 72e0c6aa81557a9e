//! Plans the certificates of an agency's RPC clients. The agency's key issues them, except in the SM edition, where the
//! agency has a separate client authority ([`crate::clients`]).

use althing_types::NodeId;

use super::ValidatedAgency;
use super::plan::Orders;
use crate::health::status::ObjectRef;
use crate::kinds::certificate::{self, Certificate, DesiredCertificate, Issuer};
use crate::kinds::key::KeyEvidence;
use crate::kinds::{Context, Outcome};
use crate::pki::{Profile, Role};
use crate::plan::Identity;

/// Returns the issuer of the agency's client certificates: the separate CA for RPC clients if its certificate
/// `authority` is given, and otherwise the agency itself, whose certificate is `own`.
pub(super) fn issuer<'a>(
    agency: &ValidatedAgency,
    own: &'a Certificate,
    authority: Option<&'a Certificate>,
) -> Issuer<'a> {
    let name = agency.name.clone();
    match authority {
        Some(certificate) => Issuer {
            identity: Identity::ClientAuthority(name),
            certificate,
        },
        None => Issuer {
            identity: Identity::AgencyCa(name),
            certificate: own,
        },
    }
}

/// Collects evidence that the key of the agency's separate CA for RPC clients has existed, so that a lost key is not
/// replaced. The evidence is its certificate in the Agency's status, and any certificate that it has issued.
pub(super) fn evidence(ctx: &Context<'_>, agency: &ValidatedAgency) -> KeyEvidence<NodeId> {
    let recorded = ctx.status_details(&ObjectRef::Agency(agency.name.clone()));
    let recorded = recorded.and_then(|details| Certificate::read(details.client_authority.as_deref()?).ok());
    let own = [Identity::Sdk, Identity::Admin].map(|kind| kind(agency.name.clone()));
    let nodes = ctx.manifests.nodes.iter();
    let nodes = nodes.filter(|(_, node)| node.spec.agency == agency.name.as_str());
    let listeners = nodes.map(|(name, _)| Identity::Listener(name.clone()));
    let mut certified = own.into_iter().chain(listeners).filter(|identity| {
        let found = ctx.identity(identity);
        found.is_some_and(|found| found.certificate.is_some())
    });
    KeyEvidence {
        found: certified
            .next()
            .map(|it| format!("{it} has a certificate that this key signed")),
        recorded: recorded.and_then(|certificate| certificate.info.public_key),
    }
}

/// Returns the self-signed certificate of the agency's separate CA for RPC clients, and plans a new one when needed. A
/// renewal keeps the key, so clients that trust the previous certificate also accept certificates issued under the new
/// one.
pub(super) fn authority_certificate(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    key: &NodeId,
    orders: &mut Orders,
) -> Outcome<Certificate> {
    let identity = Identity::ClientAuthority(agency.name.clone());
    let desired = DesiredCertificate {
        subject: identity.clone(),
        public_key: *key,
        issuer: identity,
        issuer_certificate: None,
        profile: profile(agency, Role::ClientAuthority),
        common_name: agency.name.to_string(),
        dns_names: vec![],
        validity: Role::ClientAuthority.validity(),
        request: None,
    };
    certificate::ensure(ctx, &desired, &mut orders.certificates)
}

/// Returns the client certificate for the agency's applications or administrators, and plans a new one when needed.
pub(super) fn leaf(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    issuer: &Issuer<'_>,
    (subject, role, public_key): (Identity, Role, NodeId),
    orders: &mut Orders,
) -> Outcome<Certificate> {
    let desired = DesiredCertificate {
        subject,
        public_key,
        issuer: issuer.identity.clone(),
        issuer_certificate: Some(issuer.certificate),
        profile: profile(agency, role),
        common_name: format!("{}-{}", agency.name, role.as_str()),
        dns_names: vec![],
        validity: role.validity(),
        request: None,
    };
    certificate::ensure(ctx, &desired, &mut orders.certificates)
}

fn profile(agency: &ValidatedAgency, role: Role) -> Profile {
    Profile {
        role,
        organization: agency.consortium.to_string(),
        governance_account: None,
    }
}
