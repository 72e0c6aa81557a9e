//! Creates and verifies the proof that a governance account belongs to an agency: the account's signature over the
//! agency's CA key (ADR 0100).
//!
//! Rights on a chain belong to the account. Without the proof, an agency could obtain the rights of another one by
//! stating that agency's account as its own.

use alloy_primitives::hex;
use althing_crypto::AccountSignature;
use althing_types::{Address, B256};

use super::key::{PrivateKey, SignError};
use crate::plan::PublicKey;
use crate::suite;

/// The domain separation tag, which distinguishes the proof from the transactions that the account signs.
const TAG: &[u8] = b"althing/governance-proof/v1";

/// Returns the signature of the `governance` key over `ca_key`, in hex, or `None` if a key is of the wrong kind.
pub fn sign(governance: &PrivateKey, ca_key: &PublicKey) -> Result<String, SignError> {
    let digest = digest(ca_key).ok_or_else(|| SignError::WrongKey(ca_key.kind()))?;
    Ok(hex::encode(governance.sign_account(&digest)?.to_bytes()))
}

/// Returns the account that has signed `proof` over `ca_key`. A wrong proof gives `None` or an arbitrary account, so
/// the caller must compare the result with the account that it expects.
pub fn signer(proof: &str, ca_key: &PublicKey) -> Option<Address> {
    let signature = AccountSignature::from_bytes(&hex::decode(proof).ok()?).ok()?;
    let suite = suite::of(ca_key.kind().cryptography());
    suite.recover_account(&digest(ca_key)?, &signature).ok()
}

fn digest(ca_key: &PublicKey) -> Option<B256> {
    let hash = suite::of(ca_key.kind().cryptography()).hash_fn();
    Some(hash(&[TAG, ca_key.node_id()?.as_bytes().as_slice()].concat()))
}
