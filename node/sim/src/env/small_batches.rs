//! An edition with real signatures that verifies even one forwarded signature as a batch, because simulated clients send few
//! transactions at a time.

use std::sync::Arc;

use althing_crypto::{
    AccountKey, AccountSignature, Aead, HashFn, HintedSignature, KeyError, NodeKey, SignError, SignatureError,
    SigningKey, Suite,
};
use althing_types::{Address, B256, Bytes};
use zeroize::Zeroizing;

#[derive(Debug)]
pub(super) struct SmallBatches(pub(super) Arc<dyn Suite>);

/// Implements methods by calling those of the real suite.
macro_rules! delegate {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty;)+) => {
        $(fn $name(&self, $($argument: $type),*) -> $result {
            self.0.$name($($argument),*)
        })+
    };
}

impl Suite for SmallBatches {
    fn batch_min(&self) -> usize {
        1
    }

    delegate! {
        fn hash_fn() -> HashFn;
        fn ordered_root(items: &[Vec<u8>]) -> B256;
        fn aead(key: &[u8; 32]) -> Box<dyn Aead>;
        fn recover_account(digest: &B256, signature: &AccountSignature) -> Result<Address, SignatureError>;
        fn recover_account_with_hint(digest: &B256, signature: &AccountSignature) -> Result<(Address, Bytes), SignatureError>;
        fn recover_accounts(batch: &[HintedSignature<'_>], seed: &B256) -> Option<Vec<Address>>;
        fn account_secret(pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError>;
        fn account_key_of(secret: &[u8; 32]) -> Result<Arc<dyn AccountKey>, KeyError>;
        fn sign_account(key: &dyn SigningKey, digest: &B256) -> Result<AccountSignature, SignError>;
        fn verify_node(public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Result<(), SignatureError>;
        fn node_secret(pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError>;
        fn node_key_of(secret: &[u8; 32]) -> Result<Arc<dyn NodeKey>, KeyError>;
    }
}
