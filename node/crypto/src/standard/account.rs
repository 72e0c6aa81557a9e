//! Ethereum accounts: ECDSA on secp256k1, where the signer's address is recovered from the signature.

use alloy_primitives::{Address, B256, Bytes, U256, uint};
use ark_ff::batch_inversion;
use secp256k1::ecdsa::{RecoverableSignature, RecoveryId};
use secp256k1::{Message, PublicKey, SecretKey};

use crate::arithmetic::{Curve256, Field256, Secp256k1};
use crate::batch::{Equation, all_hold};
use crate::curve::{CurveParameters, SECP256K1_NAME, SECP256K1_ORDER, SECP256K1_PRIME, coordinates, uncompressed};
use crate::signature::PARITY;
use crate::{AccountKey, AccountSignature, HintedSignature, SignError, SignatureError, Signer, SigningKey};

/// The parameters of secp256k1, the curve of account keys in the standard cryptographic edition.
pub(crate) const SECP256K1: CurveParameters = CurveParameters {
    name: SECP256K1_NAME,
    order: SECP256K1_ORDER,
    prime: SECP256K1_PRIME,
    public_key: |secret| StandardAccountKey::new(secret).map(|key| key.public_key()),
    is_point: |key| PublicKey::from_slice(&uncompressed(key)).is_ok(),
};

/// Half the order of secp256k1: a larger s is malleable and refused (EIP-2).
pub(super) const HALF_ORDER: U256 = uint!(0x7fffffffffffffffffffffffffffffff5d576e7357a4501ddfe92f46681b20a0_U256);

/// Recovers the address of the account that signed `digest`. Fails if the signature is malformed or malleable.
pub(super) fn recover(digest: &B256, signature: &AccountSignature) -> Result<Address, SignatureError> {
    recover_key(digest, signature).map(|key| address(&key))
}

/// Recovers the signer's address, and returns it with the hint for [`recover_all`]: the y coordinate of the point R,
/// followed by the X and Y of the public key.
pub(super) fn recover_with_hint(
    digest: &B256,
    signature: &AccountSignature,
) -> Result<(Address, Bytes), SignatureError> {
    let key = recover_key(digest, signature)?;
    // In SEC 1, the byte 2 or 3 before an x coordinate selects the point with the even or the odd y.
    let compressed = [
        &[2 + u8::from(check_form(signature)?)][..],
        &signature.r.to_be_bytes::<32>(),
    ]
    .concat();
    let point = PublicKey::from_slice(&compressed).map_err(|_| SignatureError::Mismatch)?;
    let hint = [
        &point.serialize_uncompressed()[33..],
        &key.serialize_uncompressed()[1..],
    ]
    .concat();
    Ok((address(&key), hint.into()))
}

/// Returns the signers of a batch, or `None` if any signature or hint is false.
///
/// With the digest z, ECDSA requires R = (z/s)·G + (r/s)·Q. Only one public key Q satisfies that for a given R.
pub(super) fn recover_all(batch: &[HintedSignature<'_>], seed: &B256) -> Option<Vec<Address>> {
    let mut inverses: Vec<_> = batch.iter().map(|it| Field256::reduced(it.signature.s)).collect();
    batch_inversion(&mut inverses);
    let mut equations = Vec::with_capacity(batch.len());
    for (signed, inverse) in batch.iter().zip(inverses) {
        equations.push(equation(signed, inverse)?);
    }
    let signers = equations.iter().map(|it| Address::from_raw_public_key(it.public_key));
    all_hold(&equations, seed).then(|| signers.collect())
}

type Scalar = <Secp256k1 as ark_ec::CurveConfig>::ScalarField;

fn equation<'a>(signed: &HintedSignature<'a>, inverse_of_s: Scalar) -> Option<Equation<'a, Secp256k1>> {
    let is_odd = check_form(&signed.signature).ok()?;
    let (y, public_key) = signed.hint.split_first_chunk::<32>()?;
    let y = U256::from_be_bytes(*y);
    // The point with the other y satisfies the equation too, with another key. A forwarder could name that sender.
    if y.bit(0) != is_odd {
        return None;
    }
    Some(Equation {
        point: Secp256k1::point(signed.signature.r, y)?,
        of_base: Scalar::reduced(signed.digest.into()) * inverse_of_s,
        of_key: Scalar::reduced(signed.signature.r) * inverse_of_s,
        public_key: public_key.try_into().ok()?,
    })
}

/// Checks the form and the ranges of a signature, and returns whether the y coordinate of its point R is odd.
fn check_form(signature: &AccountSignature) -> Result<bool, SignatureError> {
    let Signer::OddY(is_odd) = signature.signer else {
        return Err(SignatureError::Form { accepted: PARITY });
    };
    if !SECP256K1.has_scalar(&signature.r) || !SECP256K1.has_scalar(&signature.s) {
        return Err(SignatureError::OutOfRange);
    }
    if signature.s > HALF_ORDER {
        return Err(SignatureError::Malleable);
    }
    Ok(is_odd)
}

fn recover_key(digest: &B256, signature: &AccountSignature) -> Result<PublicKey, SignatureError> {
    let id = if check_form(signature)? {
        RecoveryId::One
    } else {
        RecoveryId::Zero
    };
    RecoverableSignature::from_compact(&signature.compact(), id)
        .and_then(|recoverable| recoverable.recover_ecdsa(Message::from_digest(digest.0)))
        .map_err(|_| SignatureError::Mismatch)
}

fn address(key: &PublicKey) -> Address {
    let point = key.serialize_uncompressed();
    Address::from_raw_public_key(&coordinates(&point).unwrap_or([0; 64]))
}

/// Adds the parity and the low `s` to an ECDSA signature, or returns `None` if it is not `public_key`'s over `digest`.
pub(super) fn recoverable(public_key: &[u8; 64], digest: &B256, compact: &[u8; 64]) -> Option<AccountSignature> {
    let mut signature = AccountSignature::from_compact(compact, Signer::OddY(false));
    if signature.s > HALF_ORDER {
        signature.s = SECP256K1.order.checked_sub(signature.s)?;
    }
    let account = Address::from_raw_public_key(public_key);
    let candidates = [false, true].map(|is_odd| AccountSignature {
        signer: Signer::OddY(is_odd),
        ..signature
    });
    candidates.into_iter().find(|it| recover(digest, it) == Ok(account))
}

/// A secp256k1 private key.
pub(super) struct StandardAccountKey {
    secret: SecretKey,
    public: PublicKey,
}

impl StandardAccountKey {
    /// Creates a key from a big-endian scalar, or returns `None` if that is zero or too large for the curve.
    pub(super) fn new(secret: &[u8; 32]) -> Option<Self> {
        let secret = SecretKey::from_secret_bytes(*secret).ok()?;
        let public = PublicKey::from_secret_key(&secret);
        Some(Self { secret, public })
    }
}

impl SigningKey for StandardAccountKey {
    fn public_key(&self) -> [u8; 64] {
        coordinates(&self.public.serialize_uncompressed()).unwrap_or([0; 64])
    }

    fn try_sign(&self, message: &[u8]) -> Result<[u8; 64], SignError> {
        let digest = B256::try_from(message);
        let digest = digest.map_err(|_| SignError("a secp256k1 key signs only digests of 32 bytes".to_owned()))?;
        Ok(self.sign(&digest).compact())
    }
}

impl Drop for StandardAccountKey {
    fn drop(&mut self) {
        self.secret.non_secure_erase();
    }
}

impl std::fmt::Debug for StandardAccountKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "StandardAccountKey({}, …)", self.address())
    }
}

impl AccountKey for StandardAccountKey {
    fn address(&self) -> Address {
        address(&self.public)
    }

    fn sign(&self, digest: &B256) -> AccountSignature {
        let message = Message::from_digest(digest.0);
        let signed = RecoverableSignature::sign_ecdsa_recoverable(message, &self.secret);
        let (id, compact) = signed.serialize_compact();
        AccountSignature::from_compact(&compact, Signer::OddY(i32::from(id.to_u8()) % 2 == 1))
    }
}
