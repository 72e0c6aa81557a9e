//! The storage of system contracts: metered for calls, unmetered for permission checks.

use alloy_primitives::keccak256;
use althing_types::{Address, Bytes, StateError, StateReader, U256};
use revm::context::{Block, ContextTr, JournalTr, Transaction};
use revm::interpreter::InstructionResult;

use super::budget::{Budget, ContractError};
use crate::footprint::settle;
use crate::host::Host;
use crate::prices::WordChange;
use crate::values::{READ_BYTE_GAS, VALUE_ACCOUNTS, VALUE_GAS, WRITTEN_BYTE_GAS};

/// Gas beside that of a read for a word that the transaction has not read before: 2,100 in all, as for `SLOAD`.
const COLD_READ_GAS: u64 = 1_900;

/// For each word that is read.
pub(super) const READ_GAS: u64 = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AddressKind {
    Empty,
    /// Without code, or with a delegation (EIP-7702).
    Account,
    /// Deployed by a transaction or by genesis.
    Contract,
    /// A system contract, or an address that is reserved for one.
    System,
}

pub(super) fn address_kind(context: &mut Host<'_>, address: Address) -> Result<AddressKind, StateError> {
    if context.chain.system_addresses.contains(&address) {
        return Ok(AddressKind::System);
    }
    let account = context
        .journal_mut()
        .load_account_with_code(address)
        .map_err(|error| error.0)?;
    let has_key = account
        .info
        .code
        .as_ref()
        .is_none_or(|code| code.is_empty() || code.is_eip7702());
    Ok(match (account.info.is_empty(), has_key) {
        (true, _) => AddressKind::Empty,
        (false, true) => AddressKind::Account,
        (false, false) => AddressKind::Contract,
    })
}

pub(super) trait StorageReader {
    type Error: From<StateError>;

    /// The word in a slot of a contract.
    fn read(&mut self, contract: Address, slot: U256) -> Result<U256, Self::Error>;
}

/// The slot that names these bytes. Keccak-256 in both editions, as the layout of Solidity has it.
pub(super) fn slot_of(parts: &[&[u8]]) -> U256 {
    U256::from_be_bytes(keccak256(parts.concat()).0)
}

/// The account in the last 20 bytes of a word.
pub(super) fn account_in(word: U256) -> Address {
    Address::from_word(word.into())
}

/// The number in 8 bytes of a word, counted from its low end in such numbers.
pub(super) fn number_in(word: U256, limb: usize) -> u64 {
    word.as_limbs().get(limb).copied().unwrap_or_default()
}

/// A call under way: words cost gas, and what is written is taken back with the call's frame.
pub(super) struct Storage<'b, 'a> {
    pub(super) context: &'b mut Host<'a>,
    /// None for writes whose price is part of another operation.
    pub(super) budget: Option<&'b mut Budget>,
    pub(super) is_static: bool,
}

impl Storage<'_, '_> {
    pub(super) fn charge(&mut self, cost: u64) -> Result<(), ContractError> {
        self.budget.as_mut().map_or(Ok(()), |budget| budget.charge(cost))
    }

    /// See [`Budget::charge_done`].
    pub(super) fn charge_done(&mut self, cost: u64) -> Result<(), ContractError> {
        self.budget.as_mut().map_or(Ok(()), |budget| budget.charge_done(cost))
    }

    /// Counts memory that may stay taken until the transaction ends. Beyond the limit, the transaction fails as a whole.
    pub(super) fn hold(&mut self, bytes: usize) -> Result<(), ContractError> {
        self.context.chain.footprint.hold(bytes);
        if !settle(self.context) {
            return Err(ContractError::Halt(InstructionResult::PrecompileOOG));
        }
        Ok(())
    }

    /// The byte value in a slot of one of the [`VALUE_ACCOUNTS`].
    pub(super) fn read_bytes(&mut self, contract: Address, slot: U256) -> Result<Option<Bytes>, ContractError> {
        let hash = self.read(contract, slot)?;
        if hash.is_zero() {
            return Ok(None);
        }
        self.charge(VALUE_GAS)?;
        let value = self.context.journaled_state.database.value(&hash.into())?;
        self.charge_done(value.len() as u64 * READ_BYTE_GAS)?;
        Ok(Some(value))
    }

    /// Writes such a value. Writing the word 0 removes it.
    pub(super) fn write_bytes(&mut self, contract: Address, slot: U256, value: Bytes) -> Result<(), ContractError> {
        debug_assert!(VALUE_ACCOUNTS.contains(&contract));
        // The caller has put these bytes together already.
        self.charge_done(VALUE_GAS + value.len() as u64 * WRITTEN_BYTE_GAS)?;
        self.hold(value.len())?;
        let hash = (self.context.chain.hash)(&value);
        self.write(contract, slot, hash.into())?;
        self.context.journaled_state.database.values.insert(hash, value);
        Ok(())
    }

    /// Writes a word.
    pub(super) fn write(&mut self, contract: Address, slot: U256, word: U256) -> Result<(), ContractError> {
        if self.is_static {
            return Err(ContractError::Halt(InstructionResult::StateChangeDuringStaticCall));
        }
        let old = self.read(contract, slot)?;
        if old == word {
            return Ok(());
        }
        // Ethereum's gas, so that no contract of the ledger grows more cheaply than any other.
        let change = if old.is_zero() {
            WordChange::New
        } else {
            WordChange::Overwrite
        };
        if let Some(budget) = &mut self.budget {
            budget.charge_apart(change.gas(), change.work(self.context.chain.state))?;
        }
        let journal = self.context.journal_mut();
        journal.sstore(contract, slot, word).map_err(|error| error.0)?;
        journal.touch_account(contract);
        Ok(())
    }

    /// The height of the block that is made.
    pub(super) fn height(&self) -> u64 {
        self.context.block().number().saturating_to()
    }

    /// The transaction's signer, for write lists and managers. A seat's authority needs `Call::voter`.
    pub(super) fn signer(&self) -> Address {
        self.context.tx().caller()
    }

    pub(super) fn address_kind(&mut self, address: Address) -> Result<AddressKind, ContractError> {
        self.charge(READ_GAS)?;
        Ok(address_kind(self.context, address)?)
    }
}

impl StorageReader for Storage<'_, '_> {
    type Error = ContractError;

    fn read(&mut self, contract: Address, slot: U256) -> Result<U256, ContractError> {
        self.charge(READ_GAS)?;
        let journal = self.context.journal_mut();
        journal.load_account(contract).map_err(|error| error.0)?;
        let word = journal.sload(contract, slot).map_err(|error| error.0)?;
        if word.is_cold {
            self.charge(COLD_READ_GAS)?;
            // The word is in the journal, and one call may read any number of them.
            self.hold(0)?;
        }
        Ok(word.data)
    }
}

/// Reads current values without charging gas or warming slots.
pub(super) struct UnmeteredReader<'b, 'a>(pub(super) &'b mut Host<'a>);

impl StorageReader for UnmeteredReader<'_, '_> {
    type Error = StateError;

    fn read(&mut self, contract: Address, slot: U256) -> Result<U256, StateError> {
        let journal = &mut self.0.journaled_state;
        let written = journal.inner.state.get(&contract);
        match written.and_then(|account| account.storage.get(&slot)) {
            Some(word) => Ok(word.present_value),
            None => journal.database.parent_storage(contract, slot),
        }
    }
}

/// Outside of execution, as for a pool.
impl StorageReader for &dyn StateReader {
    type Error = StateError;

    fn read(&mut self, contract: Address, slot: U256) -> Result<U256, StateError> {
        self.storage(&contract, &slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_holds_an_account_beside_numbers() {
        let account = Address::repeat_byte(0xab);
        let word = U256::from_be_bytes(account.into_word().0) | (U256::from(7_u64) << 192);
        assert_eq!((account_in(word), number_in(word, 3)), (account, 7));
    }
}
