//! The traits of private keys, which can sign but do not expose their secret.

use std::fmt::Debug;

use alloy_primitives::{Address, B256};

use crate::AccountSignature;

/// The reason why a private key cannot be used. The messages never contain key material.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// The text is not a valid PKCS#8 or SEC1 private key in PEM.
    #[error("not a PEM private key on {curve}: {why}")]
    Malformed {
        /// The name of the expected curve.
        curve: &'static str,
        /// The decoder's error message.
        why: String,
    },
    /// The key is on the wrong curve: it belongs to the other cryptographic edition (standard or SM), or an account key
    /// and a node key were mixed up.
    #[error("a private key on {found}, and wanted is one on {curve}")]
    OtherCurve {
        /// The name of the expected curve.
        curve: &'static str,
        /// The curve of the key: its name, or its object identifier.
        found: String,
    },
    /// The private scalar is zero, or too large for the curve.
    #[error("the number of the private key is zero, or too large for {curve}")]
    OutOfRange {
        /// The name of the expected curve.
        curve: &'static str,
    },
}

impl KeyError {
    /// Returns a stable identifier of the error, for metric labels.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Malformed { .. } => "key_malformed",
            Self::OtherCurve { .. } => "key_other_curve",
            Self::OutOfRange { .. } => "key_out_of_range",
        }
    }
}

/// The reason why a key that is kept outside this process cannot sign at present, as a sentence for a person. A later
/// attempt may succeed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SignError(pub String);

/// A private key that is in this process's memory or in a hardware security module (HSM).
///
/// Signing may block for seconds, may fail, and may give a different signature for the same message each time.
pub trait SigningKey: Debug + Send + Sync {
    /// Returns the public key as X followed by Y. For a node, this is the nodeID.
    fn public_key(&self) -> [u8; 64];

    /// Signs `message`, and returns `r` followed by `s`.
    ///
    /// A P-256 or SM2 key hashes the message first, as X.509 and TLS require. A secp256k1 key signs the message as it is,
    /// so it must be a digest of 32 bytes. [`Suite::sign_account`](crate::Suite::sign_account) gives the form that
    /// transactions need.
    ///
    /// # Errors
    ///
    /// Fails if the key is in an HSM that cannot be used. A key in memory fails only for a message of the wrong length.
    fn try_sign(&self, message: &[u8]) -> Result<[u8; 64], SignError>;

    /// Returns the reason why the key is known to be unable to sign at present. It never blocks.
    fn fault(&self) -> Option<SignError> {
        None
    }
}

/// A node's private key in memory, which cannot fail to sign.
pub trait NodeKey: SigningKey {
    /// Signs a digest and returns `r` followed by `s`.
    fn sign(&self, digest: &B256) -> [u8; 64];
}

/// An account's private key in memory, which cannot fail to sign.
pub trait AccountKey: SigningKey {
    /// Returns the address of the account that this key controls.
    fn address(&self) -> Address;
    /// Signs a digest deterministically, in the form from which [`Suite::recover_account`](crate::Suite::recover_account) finds
    /// the account.
    fn sign(&self, digest: &B256) -> AccountSignature;
}
