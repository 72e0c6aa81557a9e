//! The protocol between a caller and the signer.
//!
//! It runs over TLS 1.3, in which the signer presents its raw public key. Each message is one line of JSON, and each
//! answer is a [`Reply`]. A connection serves one key:
//!
//! ```text
//! caller                        signer
//! Open ───────────────────────▶
//!      ◀─────────────────────── the public key, as X followed by Y
//! a digest of 32 bytes ───────▶                      (any number of times)
//!      ◀─────────────────────── the ECDSA signature, as r followed by s
//! ```

use alloy_primitives::{B256, B512};
use ring::digest::SHA256;
use serde::{Deserialize, Serialize};

use crate::{Credential, Curve, KeyUri};

/// The name and version of the protocol, which TLS negotiates (ALPN).
pub const NAME: &[u8] = b"althing-signer/1";
/// The maximum length of a line, in bytes.
pub const LINE_BYTES_MAX: u64 = 4096;
/// The message that is signed to test a key. It has the length of a digest, and is the hash of nothing that anybody knows.
pub const PROBE: &[u8; 32] = b"althing/signer/test-of-a-key/v1.";

/// The first message of a connection, which selects a key and proves the right to use it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Open {
    pub uri: KeyUri,
    /// The curve that the key must have.
    pub curve: Curve,
    /// If present, the key must be a new one, and the signer generates it with this ID (`CKA_ID`). A key that the token
    /// has already is accepted only if it has this ID, because it then comes from an earlier attempt of the same caller.
    pub new_id: Option<B256>,
    pub credential: Credential,
}

/// The signer's answer to any message. It closes the connection after a failure.
pub type Reply = Result<B512, Failure>;

/// The reason why the signer has not done what was asked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "camelCase")]
pub enum Failure {
    /// This signer cannot use its token at present. Another replica may be able to.
    #[error("{0}")]
    Unavailable(String),
    /// The request is wrong, for example because the token has no such key.
    #[error("{0}")]
    Refused(String),
}

/// Returns whether a signature of `digest` only tests a key. A secp256k1 key signs [`PROBE`] itself, and a P-256 key its hash.
pub fn is_probe(digest: &B256) -> bool {
    digest.0 == *PROBE || digest.as_slice() == ring::digest::digest(&SHA256, PROBE).as_ref()
}

/// Encodes a message as a line.
pub fn line(message: &impl Serialize) -> String {
    format!("{}\n", serde_json::json!(message))
}
