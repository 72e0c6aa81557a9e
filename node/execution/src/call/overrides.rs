//! Temporary replacements of account state and block fields for one call (the third and fourth parameters of
//! `eth_call`).

use std::collections::BTreeMap;

use althing_types::call::{BlockOverrides, StateOverrides, StorageOverride};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, HashFn, StateError, StateReader, U256};
use revm::context::BlockEnv;

use super::CallError;
use crate::Rules;
use crate::evm_hash::code_hash;

/// Replaces the fields of `block` that `overrides` sets.
pub(super) fn override_block(block: &mut BlockEnv, overrides: &BlockOverrides, ticks_per_second: u64) {
    let ticks = |seconds: u64| U256::from(seconds) * U256::from(ticks_per_second);
    block.number = overrides.number.map_or(block.number, U256::from);
    block.timestamp = overrides.timestamp.map_or(block.timestamp, ticks);
    block.gas_limit = overrides.gas_limit.unwrap_or(block.gas_limit);
    block.beneficiary = overrides.beneficiary.unwrap_or(block.beneficiary);
    block.prevrandao = overrides.prevrandao.or(block.prevrandao);
}

/// Fails if `overrides` replace storage of a system contract. Native code relies on the invariants of that storage,
/// such as the bounded length of a list, and partly reads it without charging gas.
pub(super) fn check(overrides: &StateOverrides, rules: &Rules) -> Result<(), CallError> {
    let has_new_storage = |address: &Address| {
        let overridden = overrides.get(address);
        overridden.is_some_and(|it| !matches!(it.storage, StorageOverride::Keep))
    };
    let found = rules.system_addresses().find(has_new_storage);
    found.map_or(Ok(()), |address| Err(CallError::SystemOverride(address)))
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
