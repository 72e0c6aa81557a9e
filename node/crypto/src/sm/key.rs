//! SM2 keys that sign digests, for accounts and nodes alike.

use alloy_primitives::U256;
use sm2::dsa::signature::Signer;
use sm2::dsa::{Signature, SigningKey};
use sm2::elliptic_curve::sec1::ToSec1Point;

use super::IDENTITY;
use crate::curve::{SM2_ORDER, coordinates};

/// An SM2 private key.
pub(super) struct Sm2Key(SigningKey);

impl Sm2Key {
    /// Creates a key from a big-endian scalar, or returns `None` if that is out of range. SM2 also excludes the curve's
    /// order minus 1, with which signing is impossible.
    pub(super) fn new(secret: &[u8; 32]) -> Option<Self> {
        let number = U256::from_be_bytes(*secret);
        if number >= SM2_ORDER - U256::ONE {
            return None;
        }
        SigningKey::from_slice(IDENTITY, secret).ok().map(Self)
    }

    pub(super) fn point(&self) -> [u8; 64] {
        let point = self.0.verifying_key().to_sec1_point(false);
        coordinates(point.as_bytes()).unwrap_or([0; 64])
    }

    /// Signs a digest and returns `r` followed by `s`. The nonce is deterministic, from RFC 6979 with SM3.
    pub(super) fn signature(&self, message: &[u8]) -> [u8; 64] {
        let signature: Option<Signature> = self.0.try_sign(message).ok();
        // Signing fails if the nonce yields no signature, about once in 2²⁵⁶ digests. Zeros are valid for no key, and
        // reveal nothing.
        signature.map_or([0; 64], |signature| signature.to_bytes().into())
    }
}

impl std::fmt::Debug for Sm2Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Sm2Key(…)")
    }
}
