//! Temporary replacements of account state and block fields for one call (the third and fourth parameters of
//! `eth_call`).

use std::collections::BTreeMap;

use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, HashFn, StateError, StateReader, U256};
use revm::context::BlockEnv;

use crate::evm_hash::code_hash;

/// Account state to substitute for the duration of a call.
pub type StateOverrides = BTreeMap<Address, AccountOverride>;

/// Overrides for one account; `None` keeps the stored value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccountOverride {
    pub balance: Option<U256>,
    pub nonce: Option<u64>,
    pub code: Option<Bytes>,
    pub storage: StorageOverride,
}

/// The way in which a call overrides an account's storage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum StorageOverride {
    /// The storage is left unchanged.
    #[default]
    Keep,
    /// These slots replace the whole storage, so all others are zero (`state`).
    Replace(BTreeMap<U256, U256>),
    /// These slots are overridden, and all others keep their values (`stateDiff`).
    Patch(BTreeMap<U256, U256>),
}

/// Overrides for the block environment; `None` keeps the block's value. The base fee is always 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BlockOverrides {
    /// The block height, which `NUMBER` returns.
    pub number: Option<u64>,
    /// The block time in seconds since 1970, even in groups whose contracts see milliseconds.
    pub timestamp: Option<u64>,
    /// The block's gas limit, which `GASLIMIT` returns.
    pub gas_limit: Option<u64>,
    /// The value of `COINBASE`.
    pub beneficiary: Option<Address>,
    /// The value of `PREVRANDAO`.
    pub prevrandao: Option<B256>,
}

impl BlockOverrides {
    pub(super) fn apply(&self, block: &mut BlockEnv, ticks_per_second: u64) {
        let ticks = |seconds: u64| U256::from(seconds) * U256::from(ticks_per_second);
        block.number = self.number.map_or(block.number, U256::from);
        block.timestamp = self.timestamp.map_or(block.timestamp, ticks);
        block.gas_limit = self.gas_limit.unwrap_or(block.gas_limit);
        block.beneficiary = self.beneficiary.unwrap_or(block.beneficiary);
        block.prevrandao = self.prevrandao.or(block.prevrandao);
    }
}

/// A view of a state with a call's account overrides applied.
pub(super) struct OverriddenState<'a> {
    base: &'a dyn StateReader,
    overrides: &'a StateOverrides,
    hash: HashFn,
    code: BTreeMap<B256, Bytes>,
}

impl<'a> OverriddenState<'a> {
    /// Applies `overrides` on top of `base`. `hash` is the group's hash function for contract code.
    pub(super) fn new(base: &'a dyn StateReader, overrides: &'a StateOverrides, hash: HashFn) -> Self {
        let code = overrides
            .values()
            .filter_map(|o| o.code.clone())
            .map(|code| (code_hash(hash, &code), code))
            .collect();
        Self {
            base,
            overrides,
            hash,
            code,
        }
    }
}

impl StateReader for OverriddenState<'_> {
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError> {
        let account = self.base.account(address)?;
        let Some(overridden) = self.overrides.get(address) else {
            return Ok(account);
        };
        let mut account = account.unwrap_or(Account {
            nonce: 0,
            balance: U256::ZERO,
            code_hash: EMPTY_CODE_HASH,
        });
        account.balance = overridden.balance.unwrap_or(account.balance);
        account.nonce = overridden.nonce.unwrap_or(account.nonce);
        account.code_hash = overridden
            .code
            .as_ref()
            .map_or(account.code_hash, |code| code_hash(self.hash, code));
        Ok(Some(account))
    }

    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        match self.overrides.get(address).map(|overridden| &overridden.storage) {
            Some(StorageOverride::Replace(slots)) => Ok(slots.get(slot).copied().unwrap_or_default()),
            Some(StorageOverride::Patch(slots)) => match slots.get(slot) {
                Some(value) => Ok(*value),
                None => self.base.storage(address, slot),
            },
            Some(StorageOverride::Keep) | None => self.base.storage(address, slot),
        }
    }

    fn code(&self, code_hash: &B256) -> Result<Bytes, StateError> {
        match self.code.get(code_hash) {
            Some(code) => Ok(code.clone()),
            None => self.base.code(code_hash),
        }
    }

    fn block_hash(&self, height: u64) -> Result<Option<B256>, StateError> {
        self.base.block_hash(height)
    }

    fn block_ms(&self, height: u64) -> Result<Option<u64>, StateError> {
        self.base.block_ms(height)
    }
}
