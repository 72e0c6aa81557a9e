//! SM2 signature verification (GB/T 32918.2, section 7).
//!
//! The verification in the crate `sm2` is constant-time, which is unnecessary when all inputs are public. This module
//! checks the same equation several times faster with arkworks, and is tested against that crate. The speed matters
//! because an SM group spends most of its time on verification.

use std::sync::LazyLock;

use alloy_primitives::{B256, U256, hex};
use ark_ec::scalar_mul::BatchMulPreprocessing;
use ark_ec::scalar_mul::wnaf::WnafContext;
use ark_ec::short_weierstrass::{Affine, Projective};
use ark_ec::{AffineRepr, CurveConfig, CurveGroup, PrimeGroup};
use ark_ff::Zero;
use sm3::{Digest, Sm3};

use super::{IDENTITY, SM2};
use crate::SignatureError;
use crate::arithmetic::{Curve256, Field256, Sm2};
use crate::batch::Equation;
use crate::curve::{SM2_ORDER, halves};

type Scalar = <Sm2 as CurveConfig>::ScalarField;

/// The precomputed multiples of the curve's base point. Its argument selects windows of 8 bits, which take 512 KiB.
static BASE_MULTIPLES: LazyLock<BatchMulPreprocessing<Projective<Sm2>>> =
    LazyLock::new(|| BatchMulPreprocessing::new(Projective::generator(), 4_096));
/// The window width, in bits, for multiplying a public key. Its table is computed for each verification.
const KEY_WINDOW: usize = 4;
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
///
/// The result is the hint for [`equation`]: the y coordinate of the point R. There is none if the x coordinate is
/// not below the curve's order, as for one point in 2¹²⁸.
pub(super) fn verify(public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Result<Option<B256>, SignatureError> {
    match signed_point(public_key, digest, signature) {
        Some((x, y)) => Ok((x < SM2_ORDER).then(|| y.into())),
        None => Err(match SM2.diagnose(public_key, signature) {
            SignatureError::Mismatch if is_zero_sum(signature) => SignatureError::ZeroSum,
            fault => fault,
        }),
    }
}

/// Returns the equation that holds if the signature is valid and `hint` is the y coordinate of its point R. Returns
/// `None` if either is malformed.
pub(super) fn equation<'a>(
    public_key: &'a [u8; 64],
    digest: &B256,
    signature: &[u8],
    hint: &[u8],
) -> Option<Equation<'a, Sm2>> {
    let Terms { s, t, x } = Terms::of(public_key, digest, signature)?;
    Some(Equation {
        point: Sm2::point(x.number(), U256::from_be_bytes::<32>(hint.try_into().ok()?))?,
        of_base: s,
        of_key: t,
        public_key,
    })
}

/// The numbers in SM2's condition: the x coordinate of the point R = s·G + t·P equals `x` modulo the curve's order. G
/// is the base point, and P the public key.
struct Terms {
    s: Scalar,
    t: Scalar,
    x: Scalar,
}

impl Terms {
    /// Returns `None` if the signature is malformed.
    fn of(public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Option<Self> {
        let (r, s) = halves(signature.try_into().ok()?);
        if !SM2.has_scalar(&r) || !SM2.has_scalar(&s) {
            return None;
        }
        let r = Scalar::checked(r)?;
        let s = Scalar::checked(s)?;
        let t = r + s;
        let x = r - Scalar::reduced(message_hash(public_key, digest));
        (!t.is_zero()).then_some(Self { s, t, x })
    }
}

/// Returns the coordinates of a valid signature's point R, or `None` if the signature or the public key is invalid.
fn signed_point(public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Option<(U256, U256)> {
    let terms = Terms::of(public_key, digest, signature)?;
    let (x, y) = multiply_and_add(terms.s, terms.t, Sm2::public_key(public_key)?)?;
    (Scalar::reduced(x) == terms.x).then_some((x, y))
}

/// Returns the coordinates of s·G + t·`key`, where G is the base point, or `None` for the point at infinity.
fn multiply_and_add(s: Scalar, t: Scalar, key: Affine<Sm2>) -> Option<(U256, U256)> {
    let of_key = WnafContext::new(KEY_WINDOW).mul(key.into_group(), &t);
    let of_base = BASE_MULTIPLES.batch_mul(&[s]).pop()?;
    let (x, y) = (of_key + of_base).into_affine().xy()?;
    Some((x.number(), y.number()))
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

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use sm2::elliptic_curve::ops::Reduce;
    use sm2::elliptic_curve::sec1::ToSec1Point;
    use sm2::{FieldBytes, ProjectivePoint};

    use super::*;
    use crate::curve::coordinates;

    fn multiple(point: ProjectivePoint, factor: U256) -> ProjectivePoint {
        point * sm2::Scalar::reduce(&FieldBytes::from(factor.to_be_bytes::<32>()))
    }

    fn encoded(point: ProjectivePoint) -> Option<[u8; 64]> {
        coordinates(point.to_affine().to_sec1_point(false).as_bytes())
    }

    fn number() -> impl Strategy<Value = U256> {
        let whole = prop::array::uniform4(any::<u64>()).prop_map(|words| U256::from_limbs(words) % SM2_ORDER);
        let small = (0..40_u64).prop_map(U256::from);
        let large = (1..40_u64).prop_map(|less| SM2_ORDER - U256::from(less));
        let bit = (0..255_usize, any::<bool>()).prop_map(|(bit, less)| (U256::from(1) << bit) - U256::from(less));
        prop_oneof![4 => whole, 1 => small, 1 => large, 2 => bit]
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 3_000, failure_persistence: None, ..ProptestConfig::default() })]

        /// Small multiples of the base point are frequent, so that sums meet the same point, its opposite and infinity.
        #[test]
        fn sums_of_multiples_equal_those_of_another_library(s in number(), t in number(), secret in number()) {
            prop_assume!(!secret.is_zero());
            let point = multiple(ProjectivePoint::GENERATOR, secret);
            let expected = encoded(multiple(ProjectivePoint::GENERATOR, s) + multiple(point, t));
            let key = Sm2::public_key(&encoded(point).unwrap()).unwrap();
            let found = multiply_and_add(Scalar::reduced(s), Scalar::reduced(t), key);
            prop_assert_eq!(found, expected.as_ref().map(halves));
        }
    }
}
