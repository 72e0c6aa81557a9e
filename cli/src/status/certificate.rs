//! Lists the certificates of a namespace in the order in which they expire. This module performs no I/O.

use althing_planner::health::status::ObjectRef;
use althing_planner::pki::{inspect, renewal};
use althing_planner::plan::IdentityKind;
use jiff::Timestamp;

use super::observation::Observation;

/// A summary of an X.509 certificate in a namespace: its holder, issuer and validity period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// The kind of identity that is certified. This is never [`IdentityKind::Governance`], which has no certificate.
    pub kind: IdentityKind,
    /// The name of the Consortium, Agency or Node that the certificate belongs to.
    pub holder: String,
    /// Whether the certificate's private key is in this namespace. For a root certificate, this is true if the
    /// namespace runs the consortium's root CA.
    pub is_own: bool,
    /// The common name of the certificate's issuer.
    pub issuer: String,
    /// The certificate's serial number, in lower-case hex.
    pub serial: String,
    /// The entries of a revocation list that would cover this certificate: its key, the key's hash, and the account
    /// that it names, in lower-case hex.
    pub revocable_as: Vec<String>,
    /// The certificate's SHA-256 fingerprint, as 64 hex digits.
    pub fingerprint: String,
    pub not_before: Timestamp,
    pub not_after: Timestamp,
    /// The time from which the operator or `althing up` renews the certificate, if it was issued in this namespace.
    pub renewal_due: Timestamp,
}

fn revocable_as(info: &inspect::CertificateInfo) -> Vec<String> {
    let mut entries = vec![info.key_hash.to_string()];
    entries.extend(info.public_key.map(|key| key.to_string()));
    entries.extend(info.governance_account.map(|account| format!("{account:#x}")));
    entries
}

pub(super) fn all(observation: &Observation) -> Vec<Certificate> {
    let mut all = vec![];
    let mut add = |kind, holder: &str, is_own, pem: &String| {
        all.extend(inspect::first(pem).ok().map(|info| Certificate {
            renewal_due: renewal::moment(&info, renewal::seed(&info)),
            revocable_as: revocable_as(&info),
            kind,
            holder: holder.to_owned(),
            is_own,
            issuer: info.issuer_common_name,
            serial: info.serial,
            fingerprint: info.fingerprint,
            not_before: info.not_before,
            not_after: info.not_after,
        }));
    };
    for status in &observation.statuses {
        let details = &status.details;
        let holder = status.object.name();
        let (kind, is_own) = match &status.object {
            ObjectRef::Consortium(name) => {
                let declared = observation.manifests.as_ref().and_then(|it| it.consortiums.get(name));
                (
                    IdentityKind::ChainCa,
                    declared.is_some_and(|it| it.spec.registrar.is_some()),
                )
            }
            ObjectRef::Agency(name) => (IdentityKind::AgencyCa, observation.index.own.contains(name)),
            ObjectRef::Node(name) => (IdentityKind::Node, observation.nodes.contains_key(name)),
            _ => continue,
        };
        for pem in details.certificate.iter().chain(&details.trusted) {
            add(kind, holder, is_own, pem);
        }
        if let Some(pem) = &details.client_authority {
            add(IdentityKind::ClientAuthority, holder, is_own, pem);
        }
    }
    for (kind, holder, pem) in &observation.certificates {
        add(*kind, holder, true, pem);
    }
    all.sort_by_cached_key(|it| (it.not_after, it.kind, it.holder.clone(), it.fingerprint.clone()));
    // The issuing chain certificate is among the trusted ones too.
    all.dedup();
    all
}
