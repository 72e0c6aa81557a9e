//! The keys of a run, and a substitute for signatures that takes nanoseconds.

use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;

use althing_crypto::{
    AccountKey, AccountSignature, Aead, HashFn, HintedSignature, KeyError, NodeKey, SignError, SignatureError, Signer,
    SigningKey, SmSuite, StandardSuite, Suite,
};
use althing_types::genesis::Cryptography;
use althing_types::{Address, B256, Bytes, U256};
use zeroize::Zeroizing;

use super::small_batches::SmallBatches;

/// The greatest number of node keys in a run.
pub(crate) const IDENTITIES_MAX: usize = 9;

/// The suite and the node keys of a run.
#[derive(Clone, Debug)]
pub struct Crypto {
    pub suite: Arc<dyn Suite>,
    /// The node keys, ascending by public key.
    pub keys: Vec<Arc<dyn NodeKey>>,
    pub has_real_signatures: bool,
}

impl Default for Crypto {
    /// The standard edition, with substitute signatures.
    fn default() -> Self {
        Self::new(Cryptography::Standard, false)
    }
}

impl Crypto {
    pub(crate) fn new(edition: Cryptography, has_real_signatures: bool) -> Self {
        let suite: Arc<dyn Suite> = match edition {
            Cryptography::Standard => Arc::new(StandardSuite),
            Cryptography::Sm => Arc::new(SmSuite),
        };
        let suite: Arc<dyn Suite> = if has_real_signatures {
            Arc::new(SmallBatches(suite))
        } else {
            Arc::new(FastSuite(suite))
        };
        let key = |number| {
            suite
                .node_key_of(&[number; 32])
                .expect("these numbers are below the order of each curve")
        };
        let mut keys: Vec<_> = (1..=IDENTITIES_MAX as u8).map(key).collect();
        keys.sort_by_key(|key| key.public_key());
        Self {
            suite,
            keys,
            has_real_signatures,
        }
    }

    /// A node key that belongs to no node of the run.
    pub(crate) fn foreign_key(&self, number: u8) -> Arc<dyn NodeKey> {
        // With substitute signatures, the keys are in the order of their secrets, and these lie between those of the nodes.
        let mut secret = [number + 1; 32];
        secret[31] = 0;
        self.suite
            .node_key_of(&secret)
            .expect("the number is below the order of each curve")
    }

    /// The key of the account with this number.
    pub(crate) fn account(&self, number: u64) -> Arc<dyn AccountKey> {
        let mut secret = [0x11; 32];
        secret[..8].copy_from_slice(&(number + 1).to_be_bytes());
        self.suite
            .account_key_of(&secret)
            .expect("the number is below the order of each curve")
    }
}

/// An edition with its real hash and cipher, whose signatures are checksums. Anybody could forge them, but no simulated liar does.
#[derive(Debug)]
struct FastSuite(Arc<dyn Suite>);

#[derive(Debug)]
struct FastKey([u8; 32]);

/// The offset from which the bytes of a substitute for a node's signature are not verified, so that one message has many
/// signatures.
pub(crate) const FREE_FROM: usize = 56;

fn checksum(signer: &[u8], digest: &B256) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(signer);
    hasher.write(digest.as_slice());
    hasher.finish()
}

fn node_signature(public_key: &[u8; 64], digest: &B256) -> [u8; 64] {
    let mut signature = [1; 64];
    signature[..8].copy_from_slice(&checksum(public_key, digest).to_be_bytes());
    signature
}

fn account_signature(account: Address, digest: &B256) -> AccountSignature {
    AccountSignature {
        r: account.into_word().into(),
        s: U256::from(checksum(account.as_slice(), digest)),
        signer: Signer::OddY(false),
    }
}

impl SigningKey for FastKey {
    fn public_key(&self) -> [u8; 64] {
        std::array::from_fn(|index| self.0[index % 32])
    }

    fn try_sign(&self, digest: &[u8]) -> Result<[u8; 64], SignError> {
        Ok(node_signature(&self.public_key(), &B256::from_slice(digest)))
    }
}

impl NodeKey for FastKey {
    fn sign(&self, digest: &B256) -> [u8; 64] {
        node_signature(&self.public_key(), digest)
    }
}

impl AccountKey for FastKey {
    fn address(&self) -> Address {
        Address::from_slice(&self.0[..20])
    }

    fn sign(&self, digest: &B256) -> AccountSignature {
        account_signature(self.address(), digest)
    }
}

impl Suite for FastSuite {
    fn hash_fn(&self) -> HashFn {
        self.0.hash_fn()
    }

    fn ordered_root(&self, items: &[Vec<u8>]) -> B256 {
        self.0.ordered_root(items)
    }

    fn aead(&self, key: &[u8; 32]) -> Box<dyn Aead> {
        self.0.aead(key)
    }

    fn recover_account(&self, digest: &B256, signature: &AccountSignature) -> Result<Address, SignatureError> {
        let account = Address::from_word(signature.r.into());
        let is_valid = account_signature(account, digest) == *signature;
        is_valid.then_some(account).ok_or(SignatureError::Mismatch)
    }

    /// The hint is the signer's address.
    fn recover_account_with_hint(
        &self,
        digest: &B256,
        signature: &AccountSignature,
    ) -> Result<(Address, Bytes), SignatureError> {
        let account = self.recover_account(digest, signature)?;
        Ok((account, account.to_vec().into()))
    }

    fn recover_accounts(&self, batch: &[HintedSignature<'_>], _: &B256) -> Option<Vec<Address>> {
        let signer = |signed: &HintedSignature<'_>| {
            let account = self.recover_account(&signed.digest, &signed.signature).ok()?;
            (account.as_slice() == signed.hint).then_some(account)
        };
        batch.iter().map(signer).collect()
    }

    /// Simulated clients send few transactions at a time.
    fn batch_min(&self) -> usize {
        1
    }

    fn account_secret(&self, pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError> {
        self.0.account_secret(pem)
    }

    fn account_key_of(&self, secret: &[u8; 32]) -> Result<Arc<dyn AccountKey>, KeyError> {
        Ok(Arc::new(FastKey(*secret)))
    }

    fn sign_account(&self, key: &dyn SigningKey, digest: &B256) -> Result<AccountSignature, SignError> {
        Ok(account_signature(Address::from_slice(&key.public_key()[..20]), digest))
    }

    fn verify_node(&self, public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Result<(), SignatureError> {
        let is_valid = signature.len() == 64 && signature.starts_with(&node_signature(public_key, digest)[..FREE_FROM]);
        is_valid.then_some(()).ok_or(SignatureError::Mismatch)
    }

    fn node_secret(&self, pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError> {
        self.0.node_secret(pem)
    }

    fn node_key_of(&self, secret: &[u8; 32]) -> Result<Arc<dyn NodeKey>, KeyError> {
        Ok(Arc::new(FastKey(*secret)))
    }
}
