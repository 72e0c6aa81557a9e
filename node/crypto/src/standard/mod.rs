//! The standard edition: Keccak-256, secp256k1 accounts, P-256 node identities.

mod account;
mod node;

use std::sync::Arc;

use alloy_primitives::{Address, B256, Bytes, keccak256};
use zeroize::Zeroizing;

use crate::aead::{Aead, Aes256Gcm};
use crate::{
    AccountKey, AccountSignature, HashFn, HintedSignature, KeyError, NodeKey, SignError, SignatureError, SigningKey,
    Suite, key_file,
};

use account::SECP256K1;
use node::P256;

/// The suite of the standard cryptographic edition: Keccak-256, secp256k1 account keys, P-256 node keys and
/// AES-256-GCM.
#[derive(Clone, Copy, Debug, Default)]
pub struct StandardSuite;

fn keccak(bytes: &[u8]) -> B256 {
    keccak256(bytes)
}

impl StandardSuite {
    /// Converts an ECDSA signature on secp256k1, `r` followed by `s`, into an account's signature. That adds what an HSM
    /// does not provide: the low `s` of EIP-2, and the parity from which the public key is recovered.
    ///
    /// Returns `None` if it is not a signature of `public_key` over `digest`.
    pub fn recoverable(public_key: &[u8; 64], digest: &B256, signature: &[u8; 64]) -> Option<AccountSignature> {
        account::recoverable(public_key, digest, signature)
    }
}

impl Suite for StandardSuite {
    fn hash_fn(&self) -> HashFn {
        keccak
    }

    fn aead(&self, key: &[u8; 32]) -> Box<dyn Aead> {
        Box::new(Aes256Gcm::new(key))
    }

    fn recover_account(&self, digest: &B256, signature: &AccountSignature) -> Result<Address, SignatureError> {
        account::recover(digest, signature)
    }

    fn recover_account_with_hint(
        &self,
        digest: &B256,
        signature: &AccountSignature,
    ) -> Result<(Address, Bytes), SignatureError> {
        account::recover_with_hint(digest, signature)
    }

    fn recover_accounts(&self, batch: &[HintedSignature<'_>], seed: &B256) -> Option<Vec<Address>> {
        account::recover_all(batch, seed)
    }

    fn batch_min(&self) -> usize {
        128
    }

    fn account_secret(&self, pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError> {
        key_file::parse_secret(pem, &SECP256K1)
    }

    fn sign_account(&self, key: &dyn SigningKey, digest: &B256) -> Result<AccountSignature, SignError> {
        let signature = Self::recoverable(&key.public_key(), digest, &key.try_sign(digest.as_slice())?);
        signature.ok_or_else(|| SignError("the key has made no valid signature on secp256k1".to_owned()))
    }

    fn account_key_of(&self, secret: &[u8; 32]) -> Result<Arc<dyn AccountKey>, KeyError> {
        let key = account::StandardAccountKey::new(secret).ok_or_else(|| SECP256K1.out_of_range())?;
        Ok(Arc::new(key))
    }

    fn verify_node(&self, public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Result<(), SignatureError> {
        node::verify(public_key, digest, signature)
    }

    fn node_secret(&self, pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError> {
        key_file::parse_secret(pem, &P256)
    }

    fn node_key_of(&self, secret: &[u8; 32]) -> Result<Arc<dyn NodeKey>, KeyError> {
        let key = node::StandardNodeKey::new(secret).ok_or_else(|| P256.out_of_range())?;
        Ok(Arc::new(key))
    }
}
