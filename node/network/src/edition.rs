//! The TLS algorithms of each cryptographic *edition*: standard, or the Chinese SM algorithms. They are passed around
//! as a value, so that no other module branches on the edition.

use std::fmt;
use std::sync::Arc;

use althing_crypto::Curve;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::CertificateDer;
use rustls::{DigitallySignedStruct, Error};

/// Checks the signature that a peer made over a handshake; `rustls::crypto::verify_tls13_signature` has this form.
type VerifyHandshake = fn(
    &[u8],
    &CertificateDer<'_>,
    &DigitallySignedStruct,
    &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, Error>;

/// The TLS parameters and certificate algorithms of one cryptographic edition, standard or SM.
#[derive(Clone)]
pub struct TlsEdition {
    /// The rustls provider, which supplies the cipher suites, key exchange groups, signature algorithms and loading of
    /// private keys.
    pub(crate) provider: Arc<CryptoProvider>,
    /// The elliptic curve that node keys must use.
    pub(crate) curve: Curve,
    pub(crate) verify_handshake: VerifyHandshake,
}

impl TlsEdition {
    /// Returns the standard edition: ordinary TLS 1.3, with P-256 node keys.
    #[expect(deprecated, reason = "ring stays the provider of our connections")]
    pub fn standard() -> Self {
        Self {
            provider: Arc::new(rustls::crypto::ring::default_provider()),
            curve: Curve::P256,
            verify_handshake: rustls::crypto::verify_tls13_signature,
        }
    }

    /// Returns the SM edition: TLS 1.3 with the Chinese algorithms of RFC 8998, with SM2 node keys.
    pub fn sm() -> Self {
        Self {
            provider: Arc::new(althing_sm_tls::provider()),
            curve: Curve::Sm2,
            // Certificates use two different algorithm identifiers for SM2 keys. This function accepts both, whereas
            // the provider accepts only one.
            verify_handshake: |message, certificate, signature, _| {
                althing_sm_tls::verify_tls13_signature(message, certificate, signature)
            },
        }
    }

    /// Returns the elliptic curve that node keys must use.
    pub const fn curve(&self) -> Curve {
        self.curve
    }

    /// Returns the signature algorithms that are accepted in certificates and handshakes.
    pub(crate) fn algorithms(&self) -> &WebPkiSupportedAlgorithms {
        &self.provider.signature_verification_algorithms
    }
}

impl fmt::Debug for TlsEdition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsEdition")
            .field("curve", &self.curve)
            .finish_non_exhaustive()
    }
}

impl PartialEq for TlsEdition {
    fn eq(&self, other: &Self) -> bool {
        self.curve == other.curve
    }
}

impl Eq for TlsEdition {}
