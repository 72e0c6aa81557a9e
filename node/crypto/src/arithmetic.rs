//! The curves of account keys as arkworks defines curves, and conversions to its numbers and points.
//!
//! This arithmetic is not constant-time. It verifies signatures, and must never handle a private key.

use alloy_primitives::U256;
use ark_ec::short_weierstrass::{Affine, SWCurveConfig};
use ark_ec::{AffineRepr, CurveConfig};
use ark_ff::{AdditiveGroup, BigInt, Field, Fp256, MontBackend, MontConfig, MontFp, PrimeField};

use crate::curve::halves;

/// A field whose prime modulus has 256 bits.
pub(crate) trait Field256: PrimeField<BigInt = BigInt<4>> {
    /// Converts a number to an element of the field. Returns `None` unless it is below the modulus.
    fn checked(number: U256) -> Option<Self> {
        Self::from_bigint(BigInt(number.into_limbs()))
    }

    /// Returns a number modulo the field's prime.
    fn reduced(number: U256) -> Self {
        Self::checked(number.reduce_mod(U256::from_limbs(Self::MODULUS.0))).unwrap_or_default()
    }

    fn number(self) -> U256 {
        U256::from_limbs(self.into_bigint().0)
    }
}

impl<F: PrimeField<BigInt = BigInt<4>>> Field256 for F {}

/// An elliptic curve of prime order over a field of 256 bits.
pub(crate) trait Curve256: SWCurveConfig<BaseField: Field256, ScalarField: Field256> {
    /// Returns the point with these coordinates, or `None` if they are out of range or not on the curve.
    fn point(x: U256, y: U256) -> Option<Affine<Self>> {
        let point = Affine::new_unchecked(Field256::checked(x)?, Field256::checked(y)?);
        // arkworks writes the point at infinity as (0, 0), and says that it is on the curve. Anybody can sign for that key.
        (!point.is_zero() && point.is_on_curve()).then_some(point)
    }

    /// Parses a public key: X followed by Y.
    fn public_key(bytes: &[u8; 64]) -> Option<Affine<Self>> {
        let (x, y) = halves(bytes);
        Self::point(x, y)
    }
}

/// The curve secp256k1 (SEC 2, section 2.4.1).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Secp256k1;

#[derive(MontConfig)]
#[modulus = "115792089237316195423570985008687907853269984665640564039457584007908834671663"]
#[generator = "3"]
pub(crate) struct Secp256k1Prime;

#[derive(MontConfig)]
#[modulus = "115792089237316195423570985008687907852837564279074904382605163141518161494337"]
#[generator = "7"]
pub(crate) struct Secp256k1Order;

impl CurveConfig for Secp256k1 {
    type BaseField = Fp256<MontBackend<Secp256k1Prime, 4>>;
    type ScalarField = Fp256<MontBackend<Secp256k1Order, 4>>;

    const COFACTOR: &[u64] = &[1];
    const COFACTOR_INV: Self::ScalarField = Self::ScalarField::ONE;
}

impl SWCurveConfig for Secp256k1 {
    type ZeroFlag = ();

    const COEFF_A: Self::BaseField = Self::BaseField::ZERO;
    const COEFF_B: Self::BaseField = MontFp!("7");
    const GENERATOR: Affine<Self> = Affine::new_unchecked(
        MontFp!("0x79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798"),
        MontFp!("0x483ada7726a3c4655da4fbfc0e1108a8fd17b448a68554199c47d08ffb10d4b8"),
    );
}

impl Curve256 for Secp256k1 {}

/// The curve of SM2 (GB/T 32918.5).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Sm2;

#[derive(MontConfig)]
#[modulus = "115792089210356248756420345214020892766250353991924191454421193933289684991999"]
#[generator = "13"]
pub(crate) struct Sm2Prime;

#[derive(MontConfig)]
#[modulus = "115792089210356248756420345214020892766061623724957744567843809356293439045923"]
#[generator = "3"]
pub(crate) struct Sm2Order;

impl CurveConfig for Sm2 {
    type BaseField = Fp256<MontBackend<Sm2Prime, 4>>;
    type ScalarField = Fp256<MontBackend<Sm2Order, 4>>;

    const COFACTOR: &[u64] = &[1];
    const COFACTOR_INV: Self::ScalarField = Self::ScalarField::ONE;
}

impl SWCurveConfig for Sm2 {
    type ZeroFlag = ();

    const COEFF_A: Self::BaseField = MontFp!("-3");
    const COEFF_B: Self::BaseField = MontFp!("0x28e9fa9e9d9f5e344d5a9e4bcf6509a7f39789f515ab8f92ddbcbd414d940e93");
    const GENERATOR: Affine<Self> = Affine::new_unchecked(
        MontFp!("0x32c4ae2c1f1981195f9904466a39c9948fe30bbff2660be1715a4589334c74c7"),
        MontFp!("0xbc3736a2f4f6779c59bdcee36b692153d0a9877cc62a474002df32e52139f0a0"),
    );

    /// Two additions are faster than a multiplication by −3.
    #[inline]
    fn mul_by_a(element: Self::BaseField) -> Self::BaseField {
        -(element.double() + element)
    }
}

impl Curve256 for Sm2 {}

#[cfg(test)]
mod tests {
    use ark_ff::Zero;

    use super::*;
    use crate::curve::{SECP256K1_ORDER, SECP256K1_PRIME, SM2_ORDER, SM2_PRIME};

    fn check<C: Curve256>(prime: U256, order: U256) {
        assert_eq!(U256::from_limbs(<C::BaseField as PrimeField>::MODULUS.0), prime);
        assert_eq!(U256::from_limbs(C::ScalarField::MODULUS.0), order);
        assert!(C::GENERATOR.mul_bigint(order.into_limbs()).is_zero());
        let x = C::GENERATOR.x.number();
        let y = C::GENERATOR.y.number();
        assert!(C::point(x, y).is_some());
        assert!(C::point(x, y + U256::ONE).is_none(), "off the curve");
        assert!(C::point(U256::ZERO, U256::ZERO).is_none(), "infinity");
        assert!(C::point(U256::MAX, y).is_none(), "out of range");
    }

    #[test]
    fn curves_have_the_standard_constants_and_refuse_other_points() {
        check::<Secp256k1>(SECP256K1_PRIME, SECP256K1_ORDER);
        check::<Sm2>(SM2_PRIME, SM2_ORDER);
    }
}
