//! The file that takes the place of a private key that is in an HSM.

use alloy_primitives::B512;
use serde::{Deserialize, Serialize};

use crate::{Credential, KeyUri};

/// The elliptic curve of a key in an HSM.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Curve {
    /// The curve of certificate authorities and nodes.
    #[serde(rename = "P-256")]
    P256,
    /// The curve of accounts.
    #[serde(rename = "secp256k1")]
    Secp256k1,
}

impl Curve {
    /// Returns the curve's usual name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::P256 => "P-256",
            Self::Secp256k1 => "secp256k1",
        }
    }
}

/// Everything that a program needs to sign with one key in an HSM. It is stored as JSON, wherever the private key's file
/// would be.
///
/// It has the public key, so a program can start and plan while the HSM is down. It must be kept secret all the same,
/// because its holder can have the signer sign with this key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KeyReference {
    /// The key's name in the token.
    pub pkcs11_uri: KeyUri,
    pub curve: Curve,
    /// The key's public key, as X followed by Y. Every signature is verified with it.
    pub public_key: B512,
    /// The signer's `host:port`, as nodes and bridge agents reach it.
    pub signer_address: String,
    /// The public key with which the signer authenticates itself.
    pub signer_key: B512,
    /// The proof that the holder may use this key.
    pub credential: Credential,
}

impl KeyReference {
    /// The maximum size of the file, in bytes.
    const BYTES_MAX: usize = 4096;

    /// Parses a key file. Returns `None` if it is no reference, in which case it may be a private key.
    pub fn read(file: &[u8]) -> Option<Self> {
        serde_json::from_slice(Some(file).filter(|it| it.len() <= Self::BYTES_MAX)?).ok()
    }

    /// Returns the text of the file.
    pub fn to_text(&self) -> String {
        format!("{:#}\n", serde_json::json!(self))
    }
}
