//! Verifies SM2 signatures for webpki and rustls. Certificates in use have two different algorithm identifiers for SM2
//! keys and two for SM2 signatures, and all combinations are supported.

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm};
use rustls::{DigitallySignedStruct, Error, SignatureScheme};
use sm2::dsa::signature::Verifier;
use sm2::dsa::{Signature, VerifyingKey};

use crate::group::point;
use crate::{CERTIFICATE_IDENTIFIER, HANDSHAKE_IDENTIFIER, SM2SIG_SM3};

/// The key algorithm id-ecPublicKey with the SM2 curve, as written by OpenSSL, Tongsuo and this crate.
pub(crate) const KEY_ON_CURVE: AlgorithmIdentifier =
    AlgorithmIdentifier::from_slice(b"\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x08\x2a\x81\x1c\xcf\x55\x01\x82\x2d");

/// The alternative algorithm identifier for SM2 keys that GM/T 0015 allows, with the curve's OID (1.2.156.10197.1.301)
/// as both the algorithm and its parameter.
pub(crate) const KEY_OF_SM2: AlgorithmIdentifier = AlgorithmIdentifier::from_slice(
    b"\x06\x08\x2a\x81\x1c\xcf\x55\x01\x82\x2d\x06\x08\x2a\x81\x1c\xcf\x55\x01\x82\x2d",
);

/// The signature algorithm 1.2.156.10197.1.501, sm2sign-with-sm3.
const SIGNATURE: AlgorithmIdentifier = AlgorithmIdentifier::from_slice(b"\x06\x08\x2a\x81\x1c\xcf\x55\x01\x83\x75");

/// The signature algorithm sm2sign-with-sm3 with an explicit NULL parameter, as commercial certificate authorities
/// write it.
const SIGNATURE_WITH_NULL: AlgorithmIdentifier =
    AlgorithmIdentifier::from_slice(b"\x06\x08\x2a\x81\x1c\xcf\x55\x01\x83\x75\x05\x00");

/// The SM2 signature verification algorithms for rustls. The field `all` is used for certificate chains and revocation
/// lists, and `mapping` for the handshake's `CertificateVerify` message.
pub static SUPPORTED_ALGORITHMS: WebPkiSupportedAlgorithms = algorithms(&[(SM2SIG_SM3, &[&HANDSHAKE])]);

/// The verification algorithms for a peer whose certificate uses the alternative key identifier, `KEY_OF_SM2`. A second
/// table is needed because rustls tries only one algorithm per TLS 1.3 signature scheme.
static OTHER_NAME: WebPkiSupportedAlgorithms = algorithms(&[(SM2SIG_SM3, &[&HANDSHAKE_OTHER_NAME])]);

static HANDSHAKE: Sm2Sm3 = Sm2Sm3::new(HANDSHAKE_IDENTIFIER, KEY_ON_CURVE, SIGNATURE);
static HANDSHAKE_OTHER_NAME: Sm2Sm3 = Sm2Sm3::new(HANDSHAKE_IDENTIFIER, KEY_OF_SM2, SIGNATURE);

/// The algorithms for verifying certificate signatures: one for each combination of the two key identifiers and the two
/// signature identifiers.
static CERTIFICATES: [&dyn SignatureVerificationAlgorithm; 4] = [
    &Sm2Sm3::new(CERTIFICATE_IDENTIFIER, KEY_ON_CURVE, SIGNATURE),
    &Sm2Sm3::new(CERTIFICATE_IDENTIFIER, KEY_ON_CURVE, SIGNATURE_WITH_NULL),
    &Sm2Sm3::new(CERTIFICATE_IDENTIFIER, KEY_OF_SM2, SIGNATURE),
    &Sm2Sm3::new(CERTIFICATE_IDENTIFIER, KEY_OF_SM2, SIGNATURE_WITH_NULL),
];

type Mapping = &'static [(SignatureScheme, &'static [&'static dyn SignatureVerificationAlgorithm])];

const fn algorithms(mapping: Mapping) -> WebPkiSupportedAlgorithms {
    let all = &CERTIFICATES;
    WebPkiSupportedAlgorithms { all, mapping }
}

/// Verifies the SM2 signature in a handshake's `CertificateVerify` message, accepting either algorithm identifier for
/// the certificate's key.
///
/// Call this from a custom certificate verifier. The built-in verifiers of rustls accept only id-ecPublicKey in the
/// leaf certificate, although they accept both identifiers in CA certificates.
///
/// # Errors
///
/// Fails if the certificate is unusable or the signature is invalid.
pub fn verify_tls13_signature(
    message: &[u8],
    certificate: &CertificateDer<'_>,
    signature: &DigitallySignedStruct,
) -> Result<HandshakeSignatureValid, Error> {
    crypto::verify_tls13_signature(message, certificate, signature, &SUPPORTED_ALGORITHMS).or_else(|error| {
        crypto::verify_tls13_signature(message, certificate, signature, &OTHER_NAME).map_err(|_| error)
    })
}

/// A verification algorithm for SM2 signatures with SM3, for one signer identifier and one pair of X.509 key and
/// signature algorithm identifiers.
#[derive(Debug)]
struct Sm2Sm3 {
    identifier: &'static str,
    key: AlgorithmIdentifier,
    signature: AlgorithmIdentifier,
}

impl Sm2Sm3 {
    const fn new(identifier: &'static str, key: AlgorithmIdentifier, signature: AlgorithmIdentifier) -> Self {
        Self {
            identifier,
            key,
            signature,
        }
    }
}

impl SignatureVerificationAlgorithm for Sm2Sm3 {
    fn verify_signature(&self, public_key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let key = point(public_key).ok_or(InvalidSignature)?;
        let key = VerifyingKey::new(self.identifier, key).map_err(|_| InvalidSignature)?;
        let parsed = Signature::from_der(signature).map_err(|_| InvalidSignature)?;
        // Accept only the canonical encoding, so that a certificate cannot be altered into a second valid one.
        if parsed.to_der().as_bytes() != signature {
            return Err(InvalidSignature);
        }
        key.verify(message, &parsed).map_err(|_| InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.key
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.signature
    }
}
