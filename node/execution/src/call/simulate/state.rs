//! The state that a simulation runs on.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::call::{StateOverrides, StorageOverride};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, ChangeSet, HashFn, StateError, StateReader, U256};

use crate::evm_hash::code_hash;

const NEW_ACCOUNT: Account = Account {
    nonce: 0,
    balance: U256::ZERO,
    code_hash: EMPTY_CODE_HASH,
};

/// A real state, overlaid with a simulation's overrides and the changes of its blocks so far.
pub(super) struct SimulatedState<'a> {
    base: &'a dyn StateReader,
    changes: ChangeSet,
    /// The accounts whose whole storage was overridden, so that their real slots read as zero.
    replaced: BTreeSet<Address>,
    /// The hash and the time (in milliseconds since 1970) of each simulated block, by height.
    blocks: BTreeMap<u64, (B256, u64)>,
}

impl<'a> SimulatedState<'a> {
    pub(super) fn new(base: &'a dyn StateReader) -> Self {
        Self {
            base,
            changes: ChangeSet::default(),
            replaced: BTreeSet::new(),
            blocks: BTreeMap::new(),
        }
    }

    /// Applies account overrides to the simulated state. `hash` is the group's hash function for contract code.
    pub(super) fn pretend(&mut self, overrides: &StateOverrides, hash: HashFn) -> Result<(), StateError> {
        for (&address, overridden) in overrides {
            let mut account = self.account(&address)?.unwrap_or(NEW_ACCOUNT);
            account.balance = overridden.balance.unwrap_or(account.balance);
            account.nonce = overridden.nonce.unwrap_or(account.nonce);
            if let Some(code) = &overridden.code {
                account.code_hash = code_hash(hash, code);
                self.changes.code.insert(account.code_hash, code.clone());
            }
            self.changes.accounts.insert(address, Some(account));
            let storage = &mut self.changes.storage;
            let slots = match &overridden.storage {
                StorageOverride::Keep => continue,
                StorageOverride::Patch(slots) => slots,
                StorageOverride::Replace(slots) => {
                    self.replaced.insert(address);
                    let written = storage.range_mut((address, U256::ZERO)..=(address, U256::MAX));
                    written.for_each(|(_, word)| *word = U256::ZERO);
                    slots
                }
            };
            storage.extend(slots.iter().map(|(slot, word)| ((address, *slot), *word)));
        }
        Ok(())
    }

    /// Applies a simulated block's state changes, and records its hash and time.
    pub(super) fn apply(&mut self, changes: ChangeSet, number: u64, hash: B256, unix_ms: u64) {
        self.changes.accounts.extend(changes.accounts);
        self.changes.storage.extend(changes.storage);
        self.changes.code.extend(changes.code);
        self.blocks.insert(number, (hash, unix_ms));
    }
}

impl StateReader for SimulatedState<'_> {
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError> {
        match self.changes.accounts.get(address) {
            Some(account) => Ok(*account),
            None => self.base.account(address),
        }
    }

    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        match self.changes.storage.get(&(*address, *slot)) {
            Some(word) => Ok(*word),
            None if self.replaced.contains(address) => Ok(U256::ZERO),
            None => self.base.storage(address, slot),
        }
    }

    fn code(&self, code_hash: &B256) -> Result<Bytes, StateError> {
        match self.changes.code.get(code_hash) {
            Some(code) => Ok(code.clone()),
            None => self.base.code(code_hash),
        }
    }

    fn block_hash(&self, height: u64) -> Result<Option<B256>, StateError> {
        match self.blocks.get(&height) {
            Some((hash, _)) => Ok(Some(*hash)),
            None => self.base.block_hash(height),
        }
    }

    fn block_ms(&self, height: u64) -> Result<Option<u64>, StateError> {
        match self.blocks.get(&height) {
            Some((_, unix_ms)) => Ok(Some(*unix_ms)),
            None => self.base.block_ms(height),
        }
    }
}
