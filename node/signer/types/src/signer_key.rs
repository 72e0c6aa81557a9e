//! The signer's own key, and the credentials of callers that derive from it.
//!
//! A credential is a message authentication code over one key's URI. The signer therefore needs no list of callers, and
//! the operator, which also has the signer's key, can admit a new node without changing the signer's files.

use std::fmt;

use alloy_primitives::{B256, B512, hex};
use althing_key_files::{Curve, Key};
use ring::hmac;
use serde::{Deserialize, Serialize};

use crate::KeyUri;

/// The DER encoding of a P-256 `SubjectPublicKeyInfo` (RFC 5480), up to the key's coordinates.
const P256_INFO_HEAD: [u8; 27] = hex!("3059301306072a8648ce3d020106082a8648ce3d03010703420004");

/// The secret that lets its holder use one key of one signer. It is never printed.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credential(B256);

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Credential(…)")
    }
}

/// The error for a file that is not a signer's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the signer's key is not an unencrypted private key on P-256")]
pub struct SignerKeyError;

/// The P-256 key with which a signer authenticates itself and verifies credentials. It is not in the HSM.
#[derive(Clone, Debug)]
pub struct SignerKey {
    public_key: B512,
    authentication: hmac::Key,
}

impl SignerKey {
    /// Parses the key's file.
    pub fn read(file: &[u8]) -> Result<Self, SignerKeyError> {
        let key = Key::read(file, None).ok().filter(|key| key.curve() == Curve::P256);
        let key = key.ok_or(SignerKeyError)?;
        Ok(Self {
            public_key: key.point().into(),
            authentication: hmac::Key::new(hmac::HMAC_SHA256, key.secret()),
        })
    }

    /// Returns the public key, as X followed by Y.
    pub const fn public_key(&self) -> B512 {
        self.public_key
    }

    /// Returns the credential for signing with the key `uri`. With `may_generate`, it is another one, which also allows
    /// generating that key.
    pub fn credential(&self, uri: &KeyUri, may_generate: bool) -> Credential {
        Credential(self.digest(&statement(uri, may_generate)))
    }

    /// Returns whether `credential` is the result of [`Self::credential`] for these arguments. It takes constant time.
    pub fn accepts(&self, credential: &Credential, uri: &KeyUri, may_generate: bool) -> bool {
        let statement = statement(uri, may_generate);
        hmac::verify(&self.authentication, &statement, credential.0.as_slice()).is_ok()
    }

    /// Returns the ID for generating the key `uri`. It differs for each signer's key, and for each `owner`, which is a text
    /// that identifies the object that needs the key.
    pub fn new_id(&self, uri: &KeyUri, owner: &str) -> B256 {
        self.digest(format!("althing/signer/id {uri} {owner}").as_bytes())
    }

    /// Returns a value by which the signer recognises a PIN, and which tells nobody without this key anything about it.
    pub fn pin_digest(&self, pin: &[u8]) -> B256 {
        self.digest(&[b"althing/signer/pin ", pin].concat())
    }

    fn digest(&self, message: &[u8]) -> B256 {
        B256::from_slice(hmac::sign(&self.authentication, message).as_ref())
    }
}

fn statement(uri: &KeyUri, may_generate: bool) -> Vec<u8> {
    let right = if may_generate { "generate" } else { "sign" };
    format!("althing/signer/{right} {uri}").into_bytes()
}

/// Encodes a P-256 public key as a `SubjectPublicKeyInfo` in DER, the form in which TLS presents a raw public key (RFC
/// 7250).
pub fn public_key_info(public_key: &B512) -> Vec<u8> {
    [&P256_INFO_HEAD, public_key.as_slice()].concat()
}
