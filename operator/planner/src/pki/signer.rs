//! Adapts the signing keys and public keys of both cryptographic editions to the traits that the X.509 builders need.

use althing_crypto::SigningKey;
use althing_types::NodeId;
use althing_types::genesis::Cryptography;
use p256::ecdsa::signature::{Error, Keypair, Signer};
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::rfc5912::ECDSA_WITH_SHA_256;
use x509_cert::der::{self, Document, asn1::BitString};
use x509_cert::spki::{
    self, AlgorithmIdentifierOwned, DynSignatureAlgorithmIdentifier, EncodePublicKey, SignatureBitStringEncoding,
};

use crate::plan::PublicKey;

/// The fixed DER prefix of a secp256k1 `SubjectPublicKeyInfo` (RFC 5480). The key's X and Y coordinates follow it.
pub(super) const SECP256K1_INFO_HEAD: [u8; 24] =
    alloy_primitives::hex!("3056301006072a8648ce3d020106052b8104000a03420004");

/// The identifier of the signature algorithm SM2 with SM3 (GM/T 0006).
const SM2_WITH_SM3: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.156.10197.1.501");

/// A P-256 or SM2 key that signs certificates.
pub(super) struct CertificateSigner<'a> {
    key: &'a dyn SigningKey,
    public: VerifyingKey,
}

impl<'a> CertificateSigner<'a> {
    /// Returns `None` if `public`, the public key of `key`, is not a point of its curve.
    pub(super) fn new(key: &'a dyn SigningKey, public: &PublicKey) -> Option<Self> {
        VerifyingKey::of(public).map(|public| Self { key, public })
    }
}

/// A signature in the encoding that X.509 requires: `SEQUENCE { r, s }` in DER. This type is needed because the `sm2`
/// crate would encode it as `r` followed by `s`.
pub(super) struct DerSignature(Vec<u8>);

impl Signer<DerSignature> for CertificateSigner<'_> {
    fn try_sign(&self, message: &[u8]) -> Result<DerSignature, Error> {
        let signature = self.key.try_sign(message).map_err(Error::from_source)?;
        Ok(DerSignature(match self.public {
            VerifyingKey::Sm2(_) => sm2::dsa::Signature::from_slice(&signature)?
                .to_der()
                .as_bytes()
                .to_vec(),
            _ => p256::ecdsa::Signature::from_slice(&signature)?
                .to_der()
                .as_bytes()
                .to_vec(),
        }))
    }
}

impl SignatureBitStringEncoding for DerSignature {
    fn to_bitstring(&self) -> der::Result<BitString> {
        BitString::from_bytes(&self.0)
    }
}

impl DynSignatureAlgorithmIdentifier for CertificateSigner<'_> {
    fn signature_algorithm_identifier(&self) -> spki::Result<AlgorithmIdentifierOwned> {
        let oid = match self.public {
            VerifyingKey::Sm2(_) => SM2_WITH_SM3,
            _ => ECDSA_WITH_SHA_256,
        };
        Ok(AlgorithmIdentifierOwned { oid, parameters: None })
    }
}

impl Keypair for CertificateSigner<'_> {
    type VerifyingKey = VerifyingKey;

    fn verifying_key(&self) -> VerifyingKey {
        self.public.clone()
    }
}

/// A public key that can be encoded into a certificate.
#[derive(Clone)]
pub(super) enum VerifyingKey {
    P256(p256::ecdsa::VerifyingKey),
    Sm2(sm2::PublicKey),
    /// The X and Y coordinates of a secp256k1 key for FISCO's channel protocol.
    Secp256k1(NodeId),
}

impl VerifyingKey {
    /// Converts `key` for use in a certificate. Returns `None` for an account key, or a P-256 or SM2 point that is not
    /// on its curve.
    pub(super) fn of(key: &PublicKey) -> Option<Self> {
        let (cryptography, id) = match key {
            PublicKey::Identity(cryptography, id) => (cryptography, id),
            PublicKey::Channel(point) => return Some(Self::Secp256k1(*point)),
            PublicKey::Account(..) => return None,
        };
        let mut point = [4; 65];
        point.get_mut(1..)?.copy_from_slice(id.as_bytes());
        match cryptography {
            Cryptography::Standard => p256::ecdsa::VerifyingKey::from_sec1_bytes(&point).ok().map(Self::P256),
            Cryptography::Sm => sm2::PublicKey::from_sec1_bytes(&point).ok().map(Self::Sm2),
        }
    }
}

impl EncodePublicKey for VerifyingKey {
    fn to_public_key_der(&self) -> spki::Result<Document> {
        match self {
            Self::P256(key) => key.to_public_key_der(),
            Self::Sm2(key) => key.to_public_key_der(),
            Self::Secp256k1(point) => Ok(Document::try_from(
                [&SECP256K1_INFO_HEAD[..], point.as_bytes()].concat(),
            )?),
        }
    }
}
