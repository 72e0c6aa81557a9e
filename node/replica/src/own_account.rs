//! The account from which a node submits liveness attestations and recoveries. It needs no permissions or funds,
//! because any account may submit either.
//!
//! Its transactions use FISCO's format (ADR 0025), which both editions support. The randomid, that format's replacement
//! for a nonce, is derived from the newest block and the call. Repeating a call on the same block therefore yields the
//! same transaction. Each start of a group makes a new account.

use std::sync::Arc;

use alloy_primitives::TxKind;
use althing_crypto::{AccountKey, KeyError, Suite};
use althing_execution::fisco_signature;
use althing_types::{Address, B256, Bytes, FiscoRequest, Genesis, HashFn, U256};

/// The account with which a node signs its own transactions, such as liveness attestations.
#[derive(Clone, Debug)]
pub(crate) struct OwnAccount {
    key: Arc<dyn AccountKey>,
    hash: HashFn,
    chain_id: u64,
    group_id: u64,
}

impl OwnAccount {
    /// Creates an account whose private key derives from the random number `seed`.
    ///
    /// # Errors
    ///
    /// Fails if the derived secret is not a valid account key, which is very unlikely.
    pub(crate) fn new(seed: &B256, suite: &dyn Suite, genesis: &Genesis) -> Result<Self, KeyError> {
        let hash = suite.hash_fn();
        Ok(Self {
            key: suite.account_key_of(&hash(seed.as_slice()).0)?,
            hash,
            chain_id: genesis.chain_id,
            group_id: genesis.group_id.get().into(),
        })
    }

    pub(crate) fn address(&self) -> Address {
        self.key.address()
    }

    /// Returns a signed FISCO transaction that calls `to` and is valid through block `block_limit`. Its randomid, which
    /// prevents replays, is derived from `input` and `salt`. The salt is usually the hash of the latest block.
    pub(crate) fn call(&self, to: Address, input: Bytes, salt: &B256, block_limit: u64) -> Bytes {
        let preimage = [salt.as_slice(), &input].concat();
        let request = FiscoRequest {
            random_id: U256::from_be_bytes((self.hash)(&preimage).0),
            block_limit,
            to: TxKind::Call(to),
            input,
            chain_id: self.chain_id,
            group_id: self.group_id,
            ..FiscoRequest::default()
        };
        let signature = self.key.sign(&request.signing_hash(self.hash));
        request.signed(fisco_signature(&signature)).encode()
    }
}

#[cfg(test)]
mod tests {
    use althing_execution::recover;
    use althing_types::Transaction;

    use super::*;
    use crate::testing::{self, Edition};

    fn account(edition: Edition) -> OwnAccount {
        let genesis = testing::genesis(edition, &testing::node(1));
        OwnAccount::new(&B256::repeat_byte(7), &*edition.suite(), &genesis).unwrap()
    }

    fn call(account: &OwnAccount, newest: u8, input: u8) -> Bytes {
        account.call(
            Address::repeat_byte(9),
            vec![input; 3].into(),
            &B256::repeat_byte(newest),
            77,
        )
    }

    #[test]
    fn node_has_one_account_valid_in_its_edition() {
        for edition in Edition::ALL {
            let account = account(edition);
            let suite = edition.suite();
            assert_eq!(account.address(), super::tests::account(edition).address());
            let transaction = Transaction::decode(call(&account, 1, 2), suite.hash_fn()).unwrap();
            assert_eq!(transaction.fisco().unwrap().request.block_limit, 77);
            let recovered = recover(&*suite, 1, Arc::new(transaction)).unwrap();
            assert_eq!(recovered.sender, account.address());
        }
    }

    #[test]
    fn transactions_are_equal_only_for_same_act_and_block() {
        for account in Edition::ALL.map(account) {
            assert_eq!(call(&account, 1, 2), call(&account, 1, 2));
            assert_ne!(call(&account, 1, 2), call(&account, 3, 2));
            assert_ne!(call(&account, 1, 2), call(&account, 1, 3));
        }
    }
}
