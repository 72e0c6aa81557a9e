//! The cryptographic interface that each edition implements.

use std::fmt::Debug;
use std::sync::Arc;

use alloy_primitives::{Address, B256, Bytes};
use zeroize::Zeroizing;

use crate::{
    AccountKey, AccountSignature, Aead, HintedSignature, KeyError, NodeKey, SignError, SignatureError, SigningKey, trie,
};

/// The hash function for transactions, blocks, receipts and state: Keccak-256 or SM3, depending on the cryptographic
/// edition (standard or SM).
pub type HashFn = fn(&[u8]) -> B256;

/// The hash, signature and encryption algorithms of one edition (standard or SM).
pub trait Suite: Debug + Send + Sync {
    /// Returns the hash function for transactions, blocks, receipts, state and account addresses.
    fn hash_fn(&self) -> HashFn;

    /// Returns the authenticated cipher for data at rest, initialised with `key`.
    fn aead(&self, key: &[u8; 32]) -> Box<dyn Aead>;

    /// Computes the Merkle root of an ordered list, as Ethereum's trie of `rlp(index) → item`. An empty list has
    /// Ethereum's Keccak-based empty root in both cryptographic editions (standard and SM).
    fn ordered_root(&self, items: &[Vec<u8>]) -> B256 {
        trie::ordered_root(self.hash_fn(), items)
    }

    /// Returns the address of the account that signed `digest`.
    ///
    /// # Errors
    ///
    /// Fails if the signature is invalid, or is in the format of the other cryptographic edition (standard or SM).
    fn recover_account(&self, digest: &B256, signature: &AccountSignature) -> Result<Address, SignatureError>;

    /// Recovers the signer like [`Suite::recover_account`], and also returns a *hint* with which another node can verify
    /// the signature in a batch. A signature has only one hint. It is empty if the signature must be verified alone.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`Suite::recover_account`].
    fn recover_account_with_hint(
        &self,
        digest: &B256,
        signature: &AccountSignature,
    ) -> Result<(Address, Bytes), SignatureError>;

    /// Returns the signers of all signatures in `batch`, in order. They are those that [`Suite::recover_account`] finds.
    ///
    /// Returns `None` if any signature is invalid or any hint is false, without saying which. `seed` must be a fresh
    /// random number that stays secret; whoever can predict it can get a false signature accepted.
    fn recover_accounts(&self, batch: &[HintedSignature<'_>], seed: &B256) -> Option<Vec<Address>>;

    /// Returns the number of signatures from which [`Suite::recover_accounts`] is faster than verifying each alone.
    fn batch_min(&self) -> usize;

    /// Parses an account's private key from PEM.
    ///
    /// # Errors
    ///
    /// Fails if the text is not a private key on this suite's curve for accounts.
    fn account_key(&self, pem: &str) -> Result<Arc<dyn AccountKey>, KeyError> {
        self.account_key_of(&*self.account_secret(pem)?)
    }

    /// Parses an account's private key from PEM and returns its raw scalar, for callers that write key files.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`Suite::account_key`].
    fn account_secret(&self, pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError>;

    /// Creates an account's private key from its big-endian scalar.
    ///
    /// # Errors
    ///
    /// Fails if the scalar is zero, or too large for this suite's curve for accounts.
    fn account_key_of(&self, secret: &[u8; 32]) -> Result<Arc<dyn AccountKey>, KeyError>;

    /// Signs `digest` with an account's key, in the form from which [`Self::recover_account`] finds the account.
    ///
    /// # Errors
    ///
    /// Fails if the key cannot sign, or is not on the edition's curve for accounts.
    fn sign_account(&self, key: &dyn SigningKey, digest: &B256) -> Result<AccountSignature, SignError>;

    /// Verifies that the node with `public_key` signed `digest`.
    ///
    /// # Errors
    ///
    /// Fails if the key is not a point on the curve, or the signature is invalid.
    fn verify_node(&self, public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Result<(), SignatureError>;

    /// Parses a node's private key from PEM.
    ///
    /// # Errors
    ///
    /// Fails if the text is not a private key on this suite's curve for nodes.
    fn node_key(&self, pem: &str) -> Result<Arc<dyn NodeKey>, KeyError> {
        self.node_key_of(&*self.node_secret(pem)?)
    }

    /// Parses a node's private key from PEM and returns its raw scalar, for callers that write key files or sign
    /// certificates.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`Suite::node_key`].
    fn node_secret(&self, pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError>;

    /// Creates a node's private key from its big-endian scalar.
    ///
    /// # Errors
    ///
    /// Fails if the scalar is zero, or too large for this suite's curve for nodes.
    fn node_key_of(&self, secret: &[u8; 32]) -> Result<Arc<dyn NodeKey>, KeyError>;
}
