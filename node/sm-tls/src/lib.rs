//! TLS 1.3 with the Chinese commercial algorithms SM2, SM3 and SM4 ([RFC 8998]). The crate is a [`CryptoProvider`] for
//! unmodified [rustls], and has no TLS state machine of its own.
//!
//! Its modules implement the three parameters that a handshake negotiates:
//!
//! ```text
//!              ClientHello                  module        implementation
//!   suite      0x00C6  TLS_SM4_GCM_SM3  ──▶ suite, hash   SM4 in GCM, SM3, HKDF over HMAC-SM3
//!   group      41      curveSM2         ──▶ group         an ephemeral key on the SM2 curve
//!   scheme     0x0708  sm2sig_sm3       ──▶ sign          SM2 over "TLSv1.3+GM+Cipher+Suite"
//!                                       └─▶ verify        handshakes, and certificates over "1234567812345678"
//! ```
//!
//! There is exactly one cipher suite, one key exchange group and one signature scheme, because RFC 8998 requires them
//! to be used together. A handshake with an endpoint that lacks them fails at once with an alert, so no downgrade is
//! possible.
//!
//! # Usage
//!
//! [`provider`] creates a provider to pass to `builder_with_provider`. Do not install it as the process-wide default,
//! because code that uses the default expects to connect to ordinary servers.
//!
//! ```
//! use std::sync::Arc;
//!
//! use rustls::pki_types::pem::PemObject;
//! use rustls::pki_types::{CertificateDer, PrivateKeyDer};
//! use rustls::server::WebPkiClientVerifier;
//! use rustls::{RootCertStore, ServerConfig};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let pem = |name| std::fs::read(format!("{}/tests/testdata/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap();
//! # let (ca_pem, chain_pem, key_pem) = (pem("ca.crt"), [pem("server.crt"), pem("agency.crt")].concat(), pem("server.key"));
//! let mut roots = RootCertStore::empty();
//! roots.add(CertificateDer::from_pem_slice(&ca_pem)?)?;
//! let chain = CertificateDer::pem_slice_iter(&chain_pem).collect::<Result<Vec<_>, _>>()?;
//! let key = PrivateKeyDer::from_pem_slice(&key_pem)?;
//!
//! let provider = Arc::new(althing_sm_tls::provider());
//! let clients = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider)).build()?;
//! let mut config = ServerConfig::builder_with_provider(provider)
//!     .with_protocol_versions(&[&rustls::version::TLS13])?
//!     .with_client_cert_verifier(clients)
//!     .with_single_cert(chain, key)?;
//! // A resumed session is not asked for its certificate again, so a revoked one would come back.
//! config.send_tls13_tickets = 0;
//! # Ok(())
//! # }
//! ```
//!
//! # Signer identifiers
//!
//! SM2 hashes an identifier of the signer into every signature. Certificates and revocation lists use
//! [`CERTIFICATE_IDENTIFIER`], and handshakes use [`HANDSHAKE_IDENTIFIER`] (RFC 8998, section 3.2.1). rustls looks up
//! the algorithms for the two purposes separately, so [`SUPPORTED_ALGORITHMS`] has separate entries for them.
//!
//! # Security
//!
//! Ephemeral keys, shared secrets, record keys and HMAC states are zeroed when they are dropped. Long-lived signing
//! keys are not, because the `sm2` crate does not do so. The `sm4` crate uses lookup tables, so it is not constant-time
//! against an attacker who shares the CPU cache.
//!
//! [RFC 8998]: https://www.rfc-editor.org/rfc/rfc8998

mod group;
mod hash;
mod sign;
mod suite;
mod verify;

use rustls::crypto::{CryptoProvider, GetRandomFailed, SecureRandom};
use rustls::{NamedGroup, SignatureScheme};

pub use group::CURVE_SM2;
pub use sign::signing_key;
pub use suite::TLS13_SM4_GCM_SM3;
pub use verify::{SUPPORTED_ALGORITHMS, verify_tls13_signature};

/// The TLS code of the signature scheme sm2sig_sm3, for which rustls 0.23 has no named constant.
pub const SM2SIG_SM3: SignatureScheme = SignatureScheme::Unknown(0x0708);

/// The TLS code of the key exchange group curveSM2, for which rustls 0.23 has no named constant.
pub const CURVE_SM2_NAME: NamedGroup = NamedGroup::Unknown(41);

/// The signer identifier that SM2 hashes into the signatures of certificates, signing requests and revocation lists. It
/// is the default of GB/T 32918 and RFC 8998.
pub const CERTIFICATE_IDENTIFIER: &str = "1234567812345678";

/// The signer identifier that SM2 hashes into the signature of a TLS handshake (the `CertificateVerify` message).
pub const HANDSHAKE_IDENTIFIER: &str = "TLSv1.3+GM+Cipher+Suite";

/// Returns a rustls provider that supports only the cipher suite `TLS_SM4_GCM_SM3`, the group `curveSM2` and the
/// signature scheme `sm2sig_sm3`. It is not installed as the process-wide default, and should not be.
pub fn provider() -> CryptoProvider {
    CryptoProvider {
        cipher_suites: vec![rustls::SupportedCipherSuite::Tls13(TLS13_SM4_GCM_SM3)],
        kx_groups: vec![CURVE_SM2],
        signature_verification_algorithms: SUPPORTED_ALGORITHMS,
        secure_random: &SystemRandom,
        key_provider: &sign::Keys,
    }
}

/// Provides rustls with the operating system's random number generator, which the key exchange and signing also use.
#[derive(Debug)]
struct SystemRandom;

impl SecureRandom for SystemRandom {
    fn fill(&self, buf: &mut [u8]) -> Result<(), GetRandomFailed> {
        getrandom::fill(buf).map_err(|_| GetRandomFailed)
    }
}
