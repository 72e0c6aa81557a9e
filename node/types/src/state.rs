//! The state types that execution and ledger share: accounts, a reader, the net changes of a block.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::{Address, B256, Bytes, U256};

/// The code hash of an account without code. It is the Keccak-256 of the empty string, even on a chain that hashes with
/// SM3.
pub const EMPTY_CODE_HASH: B256 = alloy_primitives::KECCAK256_EMPTY;

/// The system accounts in which every storage slot holds the hash of a byte string: those of table rows and of messages between
/// groups. Their slots tell snapshots and pruning which strings are in use (ADR 0064).
pub const VALUE_ACCOUNTS: [Address; 2] = [
    alloy_primitives::address!("0000000000000000000000000000000000001002"),
    alloy_primitives::address!("0000000000000000000000000000000000001102"),
];

/// An account as the state holds it. System contracts keep their tables in the storage of their own account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Account {
    /// The number of transactions that the account has sent, or of contracts that it has created.
    pub nonce: u64,
    /// The balance in wei. No fees are deducted, because the effective gas price is 0.
    pub balance: U256,
    /// The hash of the account's code, or [`EMPTY_CODE_HASH`] if it has none.
    pub code_hash: B256,
}

/// The error type of a store that holds a state, such as the ledger. Only such a store implements this trait, so no code
/// that merely uses a state can make a [`StateError`].
pub trait StorageFailure: std::error::Error + Any + Send + Sync {}

/// A failure of the store behind a [`StateReader`], such as a failing disk or missing data. It must never be replaced by a
/// default value.
///
/// It keeps the store's own error, and a node halts a group only after it has found the ledger's error in it. Execution
/// does not depend on the ledger, so it cannot make up a reason to halt.
#[derive(Debug, Clone, thiserror::Error)]
#[error("read state: {0}")]
pub struct StateError(Arc<dyn StorageFailure>);

impl StateError {
    /// Returns the store's error if it has the type `E`.
    pub fn failure<E: StorageFailure>(&self) -> Option<&E> {
        (&*self.0 as &dyn Any).downcast_ref()
    }
}

impl<E: StorageFailure> From<E> for StateError {
    fn from(failure: E) -> Self {
        Self(Arc::new(failure))
    }
}

impl PartialEq for StateError {
    fn eq(&self, other: &Self) -> bool {
        self.0.to_string() == other.0.to_string()
    }
}

impl Eq for StateError {}

/// Read access to the accounts, storage and code as of one block.
pub trait StateReader: Send + Sync {
    /// Returns the account at `address`, or `None` if it does not exist.
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError>;
    /// Returns the value of a storage slot, which is zero if it was never set.
    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError>;
    /// Returns the contract code with this hash, or a system contract's byte string that is stored in the same way (ADR
    /// 0064). Fails for an unknown hash other than [`EMPTY_CODE_HASH`].
    fn code(&self, code_hash: &B256) -> Result<Bytes, StateError>;
    /// Returns the hash of the ancestor block at `height`, or `None` if there is no such ancestor. Below the genesis
    /// block, it is the hash of the source chain's last block for that block, and zero for earlier ones.
    fn block_hash(&self, height: u64) -> Result<Option<B256>, StateError>;
    /// Returns the time of the ancestor block at `height` in milliseconds since 1970, or `None` if there is no such
    /// ancestor. Blocks below the genesis block have no time.
    fn block_ms(&self, height: u64) -> Result<Option<u64>, StateError>;
}

/// The net state changes of a block, sorted by key. It holds only the new values, and omits a key that ends the block
/// with its old value (spec/ledger.md 2).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeSet {
    /// The new value of each changed account, or `None` if the account was deleted.
    pub accounts: BTreeMap<Address, Option<Account>>,
    /// The new value of each changed storage slot, by address and slot. Zero deletes the slot.
    pub storage: BTreeMap<(Address, U256), U256>,
    /// The new entries of the code table, by hash: contract code, and byte strings that system contracts keep there and
    /// refer to by a hash in their storage (ADR 0064).
    pub code: BTreeMap<B256, Bytes>,
}

impl ChangeSet {
    /// Returns whether the set contains no changes.
    pub fn is_empty(&self) -> bool {
        self.accounts.is_empty() && self.storage.is_empty() && self.code.is_empty()
    }
}
