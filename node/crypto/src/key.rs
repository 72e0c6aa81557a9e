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

/// A node's private key. It signs votes.
pub trait NodeKey: Debug + Send + Sync {
    /// Returns the public key as X followed by Y, which is also the nodeID.
    fn public_key(&self) -> [u8; 64];
    /// Signs a digest and returns `r` followed by `s`. The same key and digest always give the same signature.
    fn sign(&self, digest: &B256) -> [u8; 64];
}

/// An account's private key. It signs transactions and committee decisions.
pub trait AccountKey: Debug + Send + Sync {
    /// Returns the address of the account that this key controls.
    fn address(&self) -> Address;
    /// Signs a digest deterministically, in the form from which [`Suite::recover_account`](crate::Suite::recover_account) finds
    /// the account.
    fn sign(&self, digest: &B256) -> AccountSignature;
}
