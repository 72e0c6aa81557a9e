//! Creates and verifies the proof that an agency possesses a node's key: the key's signature over the agency's
//! governance account.
//!
//! A nodeID is public, and an agency can certify any key. Without the proof, it could announce another agency's node as
//! its own. A node signs the proof again only when its agency replaces the governance key.

use alloy_primitives::hex;
use althing_types::Address;

use super::key::{PrivateKey, SignError};
use super::signature;
use crate::plan::PublicKey;

/// The domain separation tag, which distinguishes the proof from everything else that a node's key signs.
const TAG: &[u8] = b"althing/node-key-proof/v1";

/// Returns the bytes that a node of the agency with this governance `account` signs.
pub(crate) fn message(account: Address) -> Vec<u8> {
    [TAG, account.as_slice()].concat()
}

/// Returns the proof of `node_key` for the agency with this governance `account`, in hex.
pub fn sign(node_key: &PrivateKey, account: Address) -> Result<String, SignError> {
    signature::sign(node_key, &message(account)).map(hex::encode)
}

/// Returns whether `proof` is the signature of `node_key` for the agency with this governance `account`.
pub fn holds(proof: &str, node_key: &PublicKey, account: Address) -> bool {
    hex::decode(proof).is_ok_and(|it| signature::verify(node_key, &message(account), &it))
}
