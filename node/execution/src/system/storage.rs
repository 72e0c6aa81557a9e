//! The storage of system contracts: metered for calls, unmetered for permission checks.

use alloy_primitives::keccak256;
use althing_types::state::VALUE_ACCOUNTS;
use althing_types::{Address, Bytes, StateError, StateReader, U256};
use revm::context::{Block, ContextTr, JournalTr, Transaction};
use revm::interpreter::InstructionResult;

use super::budget::{Budget, ContractError};
use crate::footprint::settle;
use crate::host::Host;
use crate::prices::{DISK_READ_WORK, WordChange, hash_work};
use crate::values::{READ_BYTE_GAS, VALUE_GAS, WRITTEN_BYTE_GAS};

/// The additional gas for a transaction's first read of a slot. With `READ_GAS` it makes 2,100, as for `SLOAD`.
const COLD_READ_GAS: u64 = 1_900;

/// The gas for each storage slot that a system contract reads.
pub(super) const READ_GAS: u64 = 200;

/// The kind of account at an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AddressKind {
    Empty,
    /// An externally owned account, which has no code or only an EIP-7702 delegation.
    Account,
    /// A contract that was deployed by a transaction or by the genesis.
    Contract,
    /// A system contract, or an address that is reserved for one.
    System,
}

/// Returns the kind of account at an address, and counts the work of reading it from the disk.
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
    let exists = !account.info.is_empty();
    let work = u64::from(account.is_cold && exists) * DISK_READ_WORK;
    context.chain.meter.count(work);
    Ok(match (exists, has_key) {
        (false, _) => AddressKind::Empty,
        (true, true) => AddressKind::Account,
        (true, false) => AddressKind::Contract,
    })
}

/// Read access to contract storage, which lets metered calls and unmetered permission checks share code.
pub(super) trait StorageReader {
    type Error: From<StateError>;

    /// Returns the value of a contract's storage slot.
    fn read(&mut self, contract: Address, slot: U256) -> Result<U256, Self::Error>;
}

/// Write access to contract storage, for code that both metered calls and the ledger itself use.
pub(super) trait StorageWriter: StorageReader {
    /// Sets a contract's storage slot.
    fn write(&mut self, contract: Address, slot: U256, word: U256) -> Result<(), Self::Error>;

    /// Returns the height of the block being executed.
    fn height(&self) -> u64;
}

/// Derives a slot number by hashing the concatenated `parts`. It uses Keccak-256, as Solidity's storage layout does,
/// even in a group with SM cryptography.
pub(super) fn slot_of(parts: &[&[u8]]) -> U256 {
    U256::from_be_bytes(keccak256(parts.concat()).0)
}

/// Extracts the address from the lowest 20 bytes of a storage word.
pub(super) fn account_in(word: U256) -> Address {
    Address::from_word(word.into())
}

/// Extracts 64-bit limb number `limb` from a storage word, where 0 is the least significant.
pub(super) fn number_in(word: U256, limb: usize) -> u64 {
    word.as_limbs().get(limb).copied().unwrap_or_default()
}

/// Storage access for a call to a system contract. Reads and writes cost gas, and writes are undone if the call
/// reverts.
pub(super) struct Storage<'b, 'a> {
    pub(super) context: &'b mut Host<'a>,
    pub(super) budget: &'b mut Budget,
    pub(super) is_static: bool,
}

impl Storage<'_, '_> {
    pub(super) fn charge(&mut self, cost: u64) -> Result<(), ContractError> {
        self.budget.charge(cost)
    }

    /// Charges gas and work (metered execution time) for an operation that has already been done; see
    /// [`Budget::charge_done`].
    pub(super) fn charge_done(&mut self, cost: u64) -> Result<(), ContractError> {
        self.budget.charge_done(cost)
    }

    /// Charges gas that stands for no execution time.
    pub(super) fn charge_gas(&mut self, gas: u64) -> Result<(), ContractError> {
        self.budget.charge_apart(gas, 0)
    }

    /// Accounts for memory that may stay allocated until the transaction ends. If this exceeds the memory limit, the
    /// whole transaction fails.
    pub(super) fn hold(&mut self, bytes: usize) -> Result<(), ContractError> {
        self.context.chain.footprint.hold(bytes);
        if !settle(self.context) {
            return Err(ContractError::Halt(InstructionResult::PrecompileOOG));
        }
        Ok(())
    }

    /// Reads the byte string whose hash is in `slot`, or returns `None` if the slot is zero. `contract` must be one of
    /// the [`VALUE_ACCOUNTS`].
    pub(super) fn read_bytes(&mut self, contract: Address, slot: U256) -> Result<Option<Bytes>, ContractError> {
        let hash = self.read(contract, slot)?;
        if hash.is_zero() {
            return Ok(None);
        }
        self.charge(VALUE_GAS)?;
        let value = self.context.journaled_state.database.bytes(&hash.into())?;
        self.charge_done(value.len() as u64 * READ_BYTE_GAS)?;
        Ok(Some(value))
    }

    /// Stores a byte string under its hash, and writes that hash to `slot`. To remove the string, write 0 to the slot.
    pub(super) fn write_bytes(&mut self, contract: Address, slot: U256, value: Bytes) -> Result<(), ContractError> {
        self.replace_bytes(contract, slot, value, 0)
    }

    /// Stores a byte string like [`Self::write_bytes`], in the place of one with `old_bytes` that the caller has read from `slot`
    /// and extended.
    ///
    /// Only the new bytes cost gas. The old ones cost work, because they are stored again. If this transaction has written them
    /// itself, they cost only their hashing, since only the last value of a slot reaches the disk.
    pub(super) fn replace_bytes(
        &mut self,
        contract: Address,
        slot: U256,
        value: Bytes,
        old_bytes: usize,
    ) -> Result<(), ContractError> {
        debug_assert!(VALUE_ACCOUNTS.contains(&contract));
        let account = self.context.journaled_state.inner.state.get(&contract);
        let word = account.and_then(|account| account.storage.get(&slot));
        let old_work = if word.is_some_and(|word| word.is_changed()) {
            hash_work(old_bytes)
        } else {
            old_bytes as u64 * WRITTEN_BYTE_GAS
        };
        // The caller has put these bytes together already.
        self.budget.charge_apart(0, old_work)?;
        self.charge_done(VALUE_GAS + value.len().saturating_sub(old_bytes) as u64 * WRITTEN_BYTE_GAS)?;
        self.hold(value.len())?;
        let hash = (self.context.chain.hash)(&value);
        self.write(contract, slot, hash.into())?;
        self.context.journaled_state.database.pending.values.insert(hash, value);
        Ok(())
    }

    /// Returns the transaction's signer, against which the rights to write and to deploy are checked. Use
    /// `Call::voter` to authorise a governance committee member, and `managers::is_call_of_manager` for a manager.
    pub(super) fn signer(&self) -> Address {
        self.context.tx().caller()
    }

    pub(super) fn address_kind(&mut self, address: Address) -> Result<AddressKind, ContractError> {
        self.charge(READ_GAS)?;
        Ok(address_kind(self.context, address)?)
    }

    /// Returns whether the running transaction has created `contract`, and so can still destroy it (EIP-6780).
    pub(super) fn is_new(&mut self, contract: Address) -> Result<bool, ContractError> {
        let account = self
            .context
            .journal_mut()
            .load_account(contract)
            .map_err(|error| error.0)?;
        Ok(account.data.is_created_locally())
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
            // The slot has been read, so its work counts even if the call lacks the gas.
            let work = self.context.chain.disk_reads.work_of_slot(contract, slot, word.data);
            self.budget.charge_apart(0, work)?;
            self.charge_done(COLD_READ_GAS)?;
            // Check the memory limit: the slot is now in the journal, and one call may read any number of slots.
            self.hold(0)?;
        }
        Ok(word.data)
    }
}

impl StorageWriter for Storage<'_, '_> {
    /// Writes a storage slot and charges for it. Fails in a static call.
    fn write(&mut self, contract: Address, slot: U256, word: U256) -> Result<(), ContractError> {
        if self.is_static {
            return Err(ContractError::Halt(InstructionResult::StateChangeDuringStaticCall));
        }
        let old = self.read(contract, slot)?;
        if old == word {
            return Ok(());
        }
        // Charge Ethereum's gas, so that system contracts offer no cheaper way to grow the state.
        let change = if old.is_zero() {
            WordChange::New
        } else {
            WordChange::Overwrite
        };
        self.budget
            .charge_apart(change.gas(), WordChange::work(self.context.chain.state))?;
        Ok(UnmeteredStorage(self.context).write(contract, slot, word)?)
    }

    fn height(&self) -> u64 {
        self.context.block().number().saturating_to()
    }
}

/// Storage access for permission checks, and for writes that another operation has paid for. It charges nothing and
/// checks no limit, so it can only fail to read the state. Its reads do not warm slots.
pub(super) struct UnmeteredStorage<'b, 'a>(pub(super) &'b mut Host<'a>);

impl StorageReader for UnmeteredStorage<'_, '_> {
    type Error = StateError;

    fn read(&mut self, contract: Address, slot: U256) -> Result<U256, StateError> {
        let journal = &mut self.0.journaled_state;
        let written = journal.inner.state.get(&contract);
        match written.and_then(|account| account.storage.get(&slot)) {
            Some(word) => Ok(word.present_value),
            None => journal.database.slot(contract, slot),
        }
    }
}

impl StorageWriter for UnmeteredStorage<'_, '_> {
    fn write(&mut self, contract: Address, slot: U256, word: U256) -> Result<(), StateError> {
        let journal = self.0.journal_mut();
        journal.load_account(contract).map_err(|error| error.0)?;
        journal.sstore(contract, slot, word).map_err(|error| error.0)?;
        Ok(())
    }

    fn height(&self) -> u64 {
        self.0.block().number().saturating_to()
    }
}

/// Returns the current value of a slot, without charging gas or warming it.
pub(crate) fn peek(host: &mut Host<'_>, contract: Address, slot: U256) -> Result<U256, StateError> {
    UnmeteredStorage(host).read(contract, slot)
}

/// Reads storage directly from a state, for checks outside execution such as those of the transaction pool.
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
