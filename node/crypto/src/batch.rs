//! Verifies many account signatures at once, which is several times faster than one by one (ADR 0103).
//!
//! A valid signature of either edition satisfies an equation R = a·G + b·Q, where G is the curve's base point, Q is the
//! public key, and R is a point of which the signature has only the x coordinate. A node that has verified the
//! signature knows R and Q, and passes on what is missing as a *hint*. The receiver multiplies each equation by a
//! secret random weight and tests only their sum. If any equation is false, the sum holds with probability 2⁻¹²⁸.

use std::collections::BTreeMap;

use alloy_primitives::{B256, keccak256};
use ark_ec::VariableBaseMSM;
use ark_ec::short_weierstrass::{Affine, Projective};
use ark_ff::Zero;

use crate::AccountSignature;
use crate::arithmetic::Curve256;

/// An account's signature with a hint from another node, as input to [`crate::Suite::recover_accounts`].
#[derive(Clone, Copy, Debug)]
pub struct HintedSignature<'a> {
    /// The digest that was signed.
    pub digest: B256,
    pub signature: AccountSignature,
    /// The hint, as [`crate::Suite::recover_account_with_hint`] returns it. It need not be trusted.
    pub hint: &'a [u8],
}

/// The claim that `point` equals `of_base`·G + `of_key`·`public_key`, where G is the curve's base point.
pub(crate) struct Equation<'a, C: Curve256> {
    pub(crate) point: Affine<C>,
    pub(crate) of_base: C::ScalarField,
    pub(crate) of_key: C::ScalarField,
    /// X followed by Y, not yet validated.
    pub(crate) public_key: &'a [u8; 64],
}

/// Returns whether all public keys are valid and all equations hold. `seed` must be random, and unknown to whoever
/// chose the equations.
pub(crate) fn all_hold<C: Curve256>(equations: &[Equation<'_, C>], seed: &B256) -> bool {
    let mut points = Vec::with_capacity(2 * equations.len() + 1);
    let mut factors = Vec::with_capacity(points.capacity());
    let mut of_base = C::ScalarField::zero();
    // The terms of one sender merge into one multiplication.
    let mut of_keys: BTreeMap<&[u8; 64], C::ScalarField> = BTreeMap::new();
    for (equation, weight) in equations.iter().zip(weights(seed)) {
        let weight = C::ScalarField::from(weight);
        points.push(equation.point);
        factors.push(weight);
        of_base -= weight * equation.of_base;
        *of_keys.entry(equation.public_key).or_default() -= weight * equation.of_key;
    }
    points.push(C::GENERATOR);
    factors.push(of_base);
    for (public_key, factor) in of_keys {
        let Some(point) = C::public_key(public_key) else {
            return false;
        };
        points.push(point);
        factors.push(factor);
    }
    Projective::<C>::msm(&points, &factors).is_ok_and(|sum| sum.is_zero())
}

/// Expands a random seed into a stream of independent 128-bit weights.
fn weights(seed: &B256) -> impl Iterator<Item = u128> {
    (0_u64..).flat_map(move |counter| {
        let digest = keccak256([seed.as_slice(), &counter.to_be_bytes()].concat());
        let (halves, _) = digest.0.as_chunks::<16>();
        [0, 1].map(|half| u128::from_be_bytes(halves[half]))
    })
}

#[cfg(test)]
mod tests {
    use ark_ec::CurveGroup;
    use ark_ec::short_weierstrass::SWCurveConfig;

    use super::*;
    use crate::arithmetic::{Field256, Secp256k1};

    /// With equal weights, the error of one equation would cancel that of another.
    #[test]
    fn errors_that_add_up_to_zero_are_noticed() {
        let base = Secp256k1::GENERATOR;
        let key = [base.x, base.y].map(|it| it.number().to_be_bytes::<32>()).concat();
        let equation = |multiple: u64| Equation::<Secp256k1> {
            point: (base * <Secp256k1 as ark_ec::CurveConfig>::ScalarField::from(multiple)).into_affine(),
            of_base: 2_u64.into(),
            of_key: 3_u64.into(),
            public_key: key.as_slice().try_into().unwrap(),
        };
        let seed = B256::repeat_byte(1);
        assert!(all_hold(&[5, 5, 5].map(equation), &seed));
        for multiples in [[4, 6, 5], [4, 5, 6], [5, 4, 6]] {
            assert!(!all_hold(&multiples.map(equation), &seed), "{multiples:?}");
        }
    }
}
