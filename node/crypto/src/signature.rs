//! The format of account signatures, and the errors of signature verification.

use alloy_primitives::U256;

/// The length in bytes of a standard account signature: `r`, `s` and one parity byte.
const PARITY_FORM: usize = 65;
/// The length in bytes of an SM2 account signature: `r`, `s` and the signer's public key.
const PUBLIC_KEY_FORM: usize = 128;

/// An account's signature over a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AccountSignature {
    pub r: U256,
    pub s: U256,
    pub signer: Signer,
}

/// The part of an account signature that identifies its signer. Each cryptographic edition (standard or SM) accepts
/// only its own form, so callers can treat it as opaque.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signer {
    /// The parity bit with which the signer's public key is recovered from the signature: whether the y coordinate of
    /// the point `R` is odd.
    OddY(bool),
    /// The signer's public key (X followed by Y), which accompanies an SM2 signature.
    PublicKey([u8; 64]),
}

impl AccountSignature {
    /// Parses a signature: `r` and `s`, followed by either a parity byte or a 64-byte public key. The ranges of `r` and
    /// `s` are checked later, by the suite.
    ///
    /// # Errors
    ///
    /// Fails if the length is neither 65 nor 128 bytes, or the parity is neither 0 nor 1.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, SignatureError> {
        let length = SignatureError::Length {
            found: bytes.len(),
            accepted: "65 or 128",
        };
        let (r, rest) = bytes.split_first_chunk::<32>().ok_or(length)?;
        let (s, tail) = rest.split_first_chunk::<32>().ok_or(length)?;
        let signer = match tail {
            [0] => Signer::OddY(false),
            [1] => Signer::OddY(true),
            [_] => return Err(SignatureError::Form { accepted: PARITY }),
            _ => Signer::PublicKey(tail.try_into().map_err(|_| length)?),
        };
        Ok(Self {
            r: U256::from_be_bytes(*r),
            s: U256::from_be_bytes(*s),
            signer,
        })
    }

    /// Encodes the signature in the format that [`AccountSignature::from_bytes`] parses.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(match self.signer {
            Signer::OddY(_) => PARITY_FORM,
            Signer::PublicKey(_) => PUBLIC_KEY_FORM,
        });
        bytes.extend(self.compact());
        match &self.signer {
            Signer::OddY(odd) => bytes.push(u8::from(*odd)),
            Signer::PublicKey(key) => bytes.extend(key),
        }
        bytes
    }

    /// Returns `r` followed by `s`, 32 big-endian bytes each.
    pub(crate) fn compact(&self) -> [u8; 64] {
        let mut compact = [0; 64];
        let (r, s) = compact.split_at_mut(32);
        r.copy_from_slice(&self.r.to_be_bytes::<32>());
        s.copy_from_slice(&self.s.to_be_bytes::<32>());
        compact
    }

    /// Creates a signature from `r` followed by `s`, 32 big-endian bytes each, and the data that identifies its signer.
    pub(crate) fn from_compact(compact: &[u8; 64], signer: Signer) -> Self {
        let (r, s) = compact.split_at(32);
        Self {
            r: U256::from_be_slice(r),
            s: U256::from_be_slice(s),
            signer,
        }
    }
}

/// The part of an error message that describes how a standard signature identifies its signer.
pub(crate) const PARITY: &str = "by the parity of y, 0 or 1";
/// The part of an error message that describes how an SM2 signature identifies its signer.
pub(crate) const PUBLIC_KEY: &str = "by its public key of 64 bytes";

/// The reason why a signature is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SignatureError {
    /// The signature has the wrong length.
    #[error("the signature has {found} bytes, accepted are {accepted}")]
    Length {
        /// The actual length of the signature, in bytes.
        found: usize,
        /// The valid lengths, as text for the message.
        accepted: &'static str,
    },
    /// The signature identifies its signer in the way of the other cryptographic edition (standard or SM), or has an
    /// invalid parity byte.
    #[error("the signature does not name its signer {accepted}")]
    Form {
        /// A description of how the signature should identify its signer.
        accepted: &'static str,
    },
    /// `r` or `s` is zero, or not below the order of the curve.
    #[error("r or s of the signature is zero, or not below the order of the curve")]
    OutOfRange,
    /// r + s is the order of the curve, which SM2 forbids: such a signature would not depend on the key.
    #[error("r and s of the signature add up to the order of the curve")]
    ZeroSum,
    /// `s` is in the upper half of its range. Anybody can derive such a signature from a valid one, so EIP-2 forbids
    /// it.
    #[error("s of the signature is in the upper half of the order of the curve")]
    Malleable,
    /// The public key is all zeros, which represents the point at infinity.
    #[error("the public key is the point at infinity")]
    KeyAtInfinity,
    /// A coordinate of the public key is not below the field modulus, so its encoding is not canonical.
    #[error("a coordinate of the public key is not below the prime of the curve")]
    KeyOutOfRange,
    /// The public key is not a point on the curve.
    #[error("the public key is no point of the curve")]
    KeyOffCurve,
    /// The signature is well formed, but was not made over this digest by this key.
    #[error("the signature does not hold")]
    Mismatch,
}

impl SignatureError {
    /// Returns a stable identifier of the error, for metric labels.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Length { .. } => "length",
            Self::Form { .. } => "form",
            Self::OutOfRange => "out_of_range",
            Self::ZeroSum => "zero_sum",
            Self::Malleable => "malleable",
            Self::KeyAtInfinity => "key_at_infinity",
            Self::KeyOutOfRange => "key_out_of_range",
            Self::KeyOffCurve => "key_off_curve",
            Self::Mismatch => "mismatch",
        }
    }
}
