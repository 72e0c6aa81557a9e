//! The TLS client configuration for connections to object stores and Vault.

use althing_client::tls;
use anyhow::anyhow;
use rustls::ClientConfig;

/// Builds a TLS client configuration that trusts the CAs in `pem`, or the system's if `pem` is empty. Fails if `pem`
/// has text but no certificate; `entry` names its file in that error.
pub(crate) fn trusting(entry: &str, pem: &str) -> anyhow::Result<ClientConfig> {
    tls::trusting(pem).map_err(|error| anyhow!("the entry {entry}: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_of_authorities_is_empty_or_has_a_certificate() {
        assert!(trusting("ca.crt", "").is_ok());
        let refusal = trusting("ca.crt", "a token").unwrap_err();
        assert_eq!(refusal.to_string(), "the entry ca.crt: it has no certificate in PEM");
    }
}
