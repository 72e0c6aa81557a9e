//! Curve constants, and range checks that explain a refused signature, which the curve libraries do not provide.

use alloy_primitives::{U256, uint};
use p256::pkcs8::ObjectIdentifier;

use crate::{KeyError, SignatureError};

/// The constants and key operations of a 256-bit elliptic curve. Its order is prime, so every point on it except
/// infinity is a valid public key.
pub(crate) struct CurveParameters {
    pub(crate) name: CurveName,
    /// The order of the curve, that is, the number of its points.
    pub(crate) order: U256,
    /// The prime modulus of the curve's field.
    pub(crate) prime: U256,
    /// Derives the public key (X followed by Y) from a private scalar, or returns `None` if the scalar is out of range.
    pub(crate) public_key: fn(&[u8; 32]) -> Option<[u8; 64]>,
    /// Returns whether the coordinates (X followed by Y) are those of a point on the curve.
    pub(crate) is_point: fn(&[u8; 64]) -> bool,
}

/// A curve's display name for messages, and its object identifier in key files.
pub(crate) struct CurveName {
    pub(crate) text: &'static str,
    pub(crate) oid: ObjectIdentifier,
}

pub(crate) const P256_NAME: CurveName = CurveName {
    text: "P-256",
    oid: ObjectIdentifier::new_unwrap("1.2.840.10045.3.1.7"),
};
pub(crate) const SECP256K1_NAME: CurveName = CurveName {
    text: "secp256k1",
    oid: ObjectIdentifier::new_unwrap("1.3.132.0.10"),
};
pub(crate) const SM2_NAME: CurveName = CurveName {
    text: "SM2",
    oid: ObjectIdentifier::new_unwrap("1.2.156.10197.1.301"),
};
/// The curves of both cryptographic editions (standard and SM), so that an error can name the curve of a misplaced key.
pub(crate) const NAMES: [CurveName; 3] = [P256_NAME, SECP256K1_NAME, SM2_NAME];

/// The order of P-256.
pub(crate) const P256_ORDER: U256 = uint!(0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551_U256);
/// The field modulus of P-256.
pub(crate) const P256_PRIME: U256 = uint!(0xffffffff00000001000000000000000000000000ffffffffffffffffffffffff_U256);
/// The order of secp256k1.
pub(crate) const SECP256K1_ORDER: U256 = uint!(0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141_U256);
/// The field modulus of secp256k1.
pub(crate) const SECP256K1_PRIME: U256 = uint!(0xfffffffffffffffffffffffffffffffffffffffffffffffffffffffefffffc2f_U256);
/// The order of the SM2 curve (GB/T 32918.5).
pub(crate) const SM2_ORDER: U256 = uint!(0xfffffffeffffffffffffffffffffffff7203df6b21c6052b53bbf40939d54123_U256);
/// The field modulus of the SM2 curve (GB/T 32918.5).
pub(crate) const SM2_PRIME: U256 = uint!(0xfffffffeffffffffffffffffffffffffffffffff00000000ffffffffffffffff_U256);

impl CurveParameters {
    /// Returns whether `number` is in the valid range for a signature's `r` or `s`: above zero and below the curve's
    /// order.
    pub(crate) fn has_scalar(&self, number: &U256) -> bool {
        !number.is_zero() && *number < self.order
    }

    /// Determines the most specific error for a signature (`r` followed by `s`) that has failed verification. It runs
    /// only after the failure, so that valid signatures do not pay for these checks.
    pub(crate) fn diagnose(&self, public_key: &[u8; 64], signature: &[u8]) -> SignatureError {
        let Ok(compact) = <&[u8; 64]>::try_from(signature) else {
            return SignatureError::Length {
                found: signature.len(),
                accepted: "64",
            };
        };
        let (x, y) = halves(public_key);
        if x.is_zero() && y.is_zero() {
            return SignatureError::KeyAtInfinity;
        }
        if x >= self.prime || y >= self.prime {
            return SignatureError::KeyOutOfRange;
        }
        if !(self.is_point)(public_key) {
            return SignatureError::KeyOffCurve;
        }
        let (r, s) = halves(compact);
        if self.has_scalar(&r) && self.has_scalar(&s) {
            SignatureError::Mismatch
        } else {
            SignatureError::OutOfRange
        }
    }

    /// Returns the error for a private scalar that is zero or too large for this curve.
    pub(crate) const fn out_of_range(&self) -> KeyError {
        KeyError::OutOfRange { curve: self.name.text }
    }
}

/// Splits 64 bytes into two 256-bit big-endian numbers, such as X and Y, or `r` and `s`.
pub(crate) fn halves(bytes: &[u8; 64]) -> (U256, U256) {
    let (first, second) = bytes.split_at(32);
    (U256::from_be_slice(first), U256::from_be_slice(second))
}

/// Converts a public key (X followed by Y) to the uncompressed SEC1 form, by prefixing the byte 4.
pub(crate) fn uncompressed(public_key: &[u8; 64]) -> [u8; 65] {
    let mut point = [4; 65];
    if let Some(coordinates) = point.last_chunk_mut::<64>() {
        *coordinates = *public_key;
    }
    point
}

/// Extracts X and Y from a point in uncompressed SEC1 form. Returns `None` for any other form.
pub(crate) fn coordinates(point: &[u8]) -> Option<[u8; 64]> {
    point.strip_prefix(&[4])?.try_into().ok()
}
