//! Node keys and signatures of the standard edition: ECDSA on P-256 with SHA-256.

use alloy_primitives::B256;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{self, Signature};
use ring::signature::{ECDSA_P256_SHA256_FIXED, UnparsedPublicKey};

use crate::curve::{CurveParameters, P256_NAME, P256_ORDER, P256_PRIME, coordinates, uncompressed};
use crate::{NodeKey, SignError, SignatureError, SigningKey};

/// The parameters of P-256, the curve of node keys in the standard cryptographic edition.
pub(crate) const P256: CurveParameters = CurveParameters {
    name: P256_NAME,
    order: P256_ORDER,
    prime: P256_PRIME,
    public_key: |secret| StandardNodeKey::new(secret).map(|key| key.public_key()),
    is_point: |key| p256::PublicKey::from_sec1_bytes(&uncompressed(key)).is_ok(),
};

/// Verifies a node's P-256 signature (`r` followed by `s`) over `digest`.
pub(super) fn verify(public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Result<(), SignatureError> {
    UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, uncompressed(public_key))
        .verify(digest.as_slice(), signature)
        .map_err(|_| P256.diagnose(public_key, signature))
}

/// A P-256 private key.
pub(super) struct StandardNodeKey(ecdsa::SigningKey);

impl StandardNodeKey {
    /// Creates a key from a big-endian scalar, or returns `None` if that is zero or too large for the curve.
    pub(super) fn new(secret: &[u8; 32]) -> Option<Self> {
        ecdsa::SigningKey::from_slice(secret).ok().map(Self)
    }

    fn signature(&self, message: &[u8]) -> [u8; 64] {
        let signature: Signature = self.0.sign(message);
        signature.to_bytes().into()
    }
}

impl std::fmt::Debug for StandardNodeKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("StandardNodeKey(…)")
    }
}

impl SigningKey for StandardNodeKey {
    fn public_key(&self) -> [u8; 64] {
        let point = self.0.verifying_key().to_sec1_point(false);
        coordinates(point.as_bytes()).unwrap_or([0; 64])
    }

    fn try_sign(&self, message: &[u8]) -> Result<[u8; 64], SignError> {
        Ok(self.signature(message))
    }
}

impl NodeKey for StandardNodeKey {
    fn sign(&self, digest: &B256) -> [u8; 64] {
        self.signature(digest.as_slice())
    }
}
