//! The TLS client configuration for connections to object stores and Vault.

use althing_client::tls;
use anyhow::ensure;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};

/// Builds a TLS client configuration that trusts the CAs in `pem`, or the system's if `pem` is empty. Fails if `pem`
/// has text but no certificate; `entry` names its file in that error.
pub(crate) fn trusting(entry: &str, pem: &str) -> anyhow::Result<ClientConfig> {
    if pem.is_empty() {
        return Ok(tls::config(tls::system_roots(), None)?);
    }
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten());
    ensure!(!roots.is_empty(), "the entry {entry} has no certificate in PEM");
    Ok(tls::config(roots, None)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_of_authorities_is_empty_or_has_a_certificate() {
        assert!(trusting("ca.crt", "").is_ok());
        let refusal = trusting("ca.crt", "a token").unwrap_err();
        assert_eq!(refusal.to_string(), "the entry ca.crt has no certificate in PEM");
    }
}
