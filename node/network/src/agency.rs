//! Verifies an agency's certificate outside a TLS handshake. Such a certificate arrives in the agency's *bundle*, the
//! signed file with its public data.

use althing_crypto::{CertifiedKey, verify_signed};
use althing_types::config::Blacklist;
use althing_types::{AgencyKeyHash, NodeId};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use crate::trust::TrustSet;
use crate::verify::{Issuer, MAX_CERTIFICATE_BYTES, common_name, key_hash, parse, refused_issuer};

/// The reason why a certificate is not accepted as an agency's. Most variants carry its common name.
#[derive(Debug, thiserror::Error)]
pub enum AgencyRefusal {
    #[error("it has more than {MAX_CERTIFICATE_BYTES} bytes")]
    TooLong,
    #[error("it is not a certificate in PEM")]
    NotPem,
    #[error("{0:?} was not issued under a trusted chain certificate")]
    Untrusted(String),
    #[error("{0:?} is not a CA certificate")]
    NotAuthority(String),
    #[error("{0:?} is outside its validity period")]
    OutsideValidity(String),
    #[error("{0:?} is on the blacklist")]
    Blacklisted(String),
    #[error("{0:?} has a key that is not on this edition's curve")]
    KeyKind(String),
    #[error("{0}")]
    Malformed(String),
}

/// Verifies an agency's CA certificate at Unix time `now`, and returns its public key with that key's hash, or the
/// reason for refusing it.
///
/// A trusted root must have signed the certificate directly. An agency therefore cannot create further valid ones; only
/// the holder of the root key can.
pub(crate) fn verify_agency(
    pem: &str,
    trust: &TrustSet,
    blacklist: &Blacklist,
    now: u64,
) -> Result<(NodeId, AgencyKeyHash), AgencyRefusal> {
    if pem.len() > MAX_CERTIFICATE_BYTES {
        return Err(AgencyRefusal::TooLong);
    }
    let der = CertificateDer::from_pem_slice(pem.as_bytes()).map_err(|_| AgencyRefusal::NotPem)?;
    let certificate = parse(&der).map_err(|refusal| AgencyRefusal::Malformed(refusal.detail))?;
    let name = common_name(certificate.subject()).map_err(|refusal| AgencyRefusal::Malformed(refusal.detail))?;
    let now = i64::try_from(now).unwrap_or(i64::MAX);
    let validity = certificate.validity();
    let mut roots = trust
        .roots
        .iter()
        .filter(|it| (it.not_before..=it.not_after).contains(&now));
    // Waiting entries do not apply, because the bundle has the addresses of the agency's remaining sealers.
    let applies = |entry: &str| !blacklist.waiting.contains(entry);
    let issuer = Issuer::of(&certificate);
    let is_blacklisted =
        issuer.is_unattributed(blacklist, |_| true) || refused_issuer(&issuer, blacklist, applies).is_some();
    let fault = if !roots.any(|root| verify_signed(&der, &root.key).is_ok()) {
        AgencyRefusal::Untrusted(name)
    } else if !certificate.is_ca() {
        AgencyRefusal::NotAuthority(name)
    } else if !(validity.not_before.timestamp()..=validity.not_after.timestamp()).contains(&now) {
        AgencyRefusal::OutsideValidity(name)
    } else if is_blacklisted {
        AgencyRefusal::Blacklisted(name)
    } else {
        match CertifiedKey::read(certificate.public_key().raw) {
            Some(key) if key.curve == trust.edition.curve => {
                return Ok((NodeId::new(key.point), key_hash(&certificate)));
            }
            _ => AgencyRefusal::KeyKind(name),
        }
    };
    Err(fault)
}
