//! SM2 signature verification (GB/T 32918.2, section 7).
//!
//! The library's verification is constant-time, which is unnecessary when all inputs are public. This module checks the
//! same equation several times faster with [`super::point`], and is tested against the library. The speed matters
//! because an SM group spends most of its time on verification.

use alloy_primitives::{B256, U256, hex};
use sm3::{Digest, Sm3};

use super::point::{Affine, has_x};
use super::{IDENTITY, SM2};
use crate::SignatureError;
use crate::curve::{SM2_ORDER, halves};

/// The length of the SM2 signer identifier in bits, as the two big-endian bytes that are hashed before it.
const IDENTITY_BITS: [u8; 2] = [0, 8 * 16];
/// The curve's coefficients a and b and its base point, concatenated as they enter Z, the hash that identifies an SM2
/// signer.
const CURVE: [u8; 128] = hex!(
    "fffffffeffffffffffffffffffffffffffffffff00000000fffffffffffffffc"
    "28e9fa9e9d9f5e344d5a9e4bcf6509a7f39789f515ab8f92ddbcbd414d940e93"
    "32c4ae2c1f1981195f9904466a39c9948fe30bbff2660be1715a4589334c74c7"
    "bc3736a2f4f6779c59bdcee36b692153d0a9877cc62a474002df32e52139f0a0"
);

/// Verifies an SM2 signature (`r` followed by `s`) over `digest`, and returns the specific reason if it is invalid.
pub(super) fn verify(public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Result<(), SignatureError> {
    match is_valid(public_key, digest, signature) {
        Some(true) => Ok(()),
        _ => Err(match SM2.diagnose(public_key, signature) {
            SignatureError::Mismatch if is_zero_sum(signature) => SignatureError::ZeroSum,
            fault => fault,
        }),
    }
}

/// Returns whether the SM2 verification equation holds, or `None` if the signature or the public key is malformed.
fn is_valid(public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Option<bool> {
    let (r, s) = halves(signature.try_into().ok()?);
    if !SM2.has_scalar(&r) || !SM2.has_scalar(&s) {
        return None;
    }
    let t = r.add_mod(s, SM2_ORDER);
    if t.is_zero() {
        return None;
    }
    let (x, y) = halves(public_key);
    let key = Affine::new(x, y)?;
    let e = message_hash(public_key, digest).reduce_mod(SM2_ORDER);
    let x = r.add_mod(SM2_ORDER - e, SM2_ORDER);
    Some(has_x(s, t, key, x, SM2_ORDER))
}

/// Computes the value e that SM2 signs: the SM3 hash of Z and `digest`, where Z is the hash of the signer identifier,
/// the curve and the public key.
fn message_hash(public_key: &[u8; 64], digest: &B256) -> U256 {
    let z = Sm3::new()
        .chain_update(IDENTITY_BITS)
        .chain_update(IDENTITY)
        .chain_update(CURVE)
        .chain_update(public_key)
        .finalize();
    let hash = Sm3::new().chain_update(z).chain_update(digest).finalize();
    U256::from_be_slice(&hash)
}

/// Returns whether `r + s` equals the order of the curve. Verification would then multiply the public key by zero, so
/// anybody could have signed.
fn is_zero_sum(signature: &[u8]) -> bool {
    let sum = |compact: &[u8; 64]| {
        let (r, s) = halves(compact);
        r.add_mod(s, SM2_ORDER)
    };
    signature.try_into().is_ok_and(|compact| sum(compact).is_zero())
}
