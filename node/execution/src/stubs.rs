//! Installs placeholder code (*stubs*) at the addresses of system contracts that a protocol upgrade or a vote
//! on an extension adds. Solidity refuses to call an address that has no code.

use std::collections::BTreeMap;

use althing_types::{Account, Address, B256, Bytes, ChangeSet, StateError, StateReader, U256};

use crate::Rules;
use crate::evm_hash::code_hash;
use crate::genesis::STUB;
use crate::system::later_addresses;

/// A view of the parent's state in which every system contract has its placeholder code. It differs from that state
/// only in the first block after such a contract was added.
pub struct Stubbed<'a> {
    parent: &'a dyn StateReader,
    stubs: BTreeMap<Address, Account>,
}

impl<'a> Stubbed<'a> {
    /// Wraps `parent`, adding placeholder code for the system contracts of `rules` that lack it. Fails if the state is
    /// unreadable.
    pub fn new(rules: &Rules, parent: &'a dyn StateReader) -> Result<Self, StateError> {
        let mut stubs = BTreeMap::new();
        for address in later_addresses(rules.version(), rules.options()).chain(rules.extension_addresses()) {
            // Every ledger has this code since block 0.
            let code_hash = code_hash(rules.evm_hash(), &STUB);
            let found = parent.account(&address)?;
            if found.is_none_or(|account| account.code_hash != code_hash) {
                let stub = Account {
                    nonce: 1,
                    // Keep any value that was sent to the address earlier.
                    balance: found.map_or(U256::ZERO, |account| account.balance),
                    code_hash,
                };
                stubs.insert(address, stub);
            }
        }
        Ok(Self { parent, stubs })
    }

    /// Adds the accounts of the new system contracts to the `changes` of a block that was executed on this view.
    pub fn add_to(&self, changes: &mut ChangeSet) {
        for (address, stub) in &self.stubs {
            changes.accounts.entry(*address).or_insert(Some(*stub));
        }
    }
}

impl StateReader for Stubbed<'_> {
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError> {
        match self.stubs.get(address) {
            Some(stub) => Ok(Some(*stub)),
            None => self.parent.account(address),
        }
    }

    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        self.parent.storage(address, slot)
    }

    fn code(&self, code_hash: &B256) -> Result<Bytes, StateError> {
        self.parent.code(code_hash)
    }

    fn block_hash(&self, height: u64) -> Result<Option<B256>, StateError> {
        self.parent.block_hash(height)
    }

    fn block_ms(&self, height: u64) -> Result<Option<u64>, StateError> {
        self.parent.block_ms(height)
    }
}
