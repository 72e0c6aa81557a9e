//! Verifies an agency's certificate outside a TLS handshake. Such a certificate arrives in the agency's *bundle*, the
//! signed file with its public data.

use althing_crypto::{CertifiedKey, verify_signed};
use althing_types::NodeId;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use crate::lists::{Blacklist, Serial};
use crate::trust::TrustSet;
use crate::verify::{MAX_CERTIFICATE_BYTES, common_name, parse};

/// Verifies an agency's CA certificate at Unix time `now`, and returns its public key or the reason for refusing it.
///
/// A trusted root must have signed the certificate directly. An agency therefore cannot create further valid ones; only
/// the holder of the root key can.
pub(crate) fn verify_agency(pem: &str, trust: &TrustSet, blacklist: &Blacklist, now: u64) -> Result<NodeId, String> {
    if pem.len() > MAX_CERTIFICATE_BYTES {
        return Err(format!("it has more than {MAX_CERTIFICATE_BYTES} bytes"));
    }
    let der = CertificateDer::from_pem_slice(pem.as_bytes()).map_err(|_| "it is no certificate in PEM")?;
    let certificate = parse(&der).map_err(|refusal| refusal.detail)?;
    let name = common_name(certificate.subject()).map_err(|refusal| refusal.detail)?;
    let now = i64::try_from(now).unwrap_or(i64::MAX);
    let validity = certificate.validity();
    let mut roots = trust
        .roots
        .iter()
        .filter(|it| (it.not_before..=it.not_after).contains(&now));
    let fault = if !roots.any(|root| verify_signed(&der, &root.key).is_ok()) {
        "is not under a trusted chain certificate"
    } else if !certificate.is_ca() {
        "is no authority"
    } else if !(validity.not_before.timestamp()..=validity.not_after.timestamp()).contains(&now) {
        "is outside its validity period"
    } else if blacklist.agencies.contains(&name) || blacklist.serials.contains(&Serial::new(certificate.raw_serial())) {
        "is on the blacklist"
    } else {
        match CertifiedKey::read(certificate.public_key().raw) {
            Some(key) if key.curve == trust.edition.curve => return Ok(NodeId::new(key.point)),
            _ => "has a key of another kind",
        }
    };
    Err(format!("{name:?} {fault}"))
}
