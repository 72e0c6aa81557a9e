//! Gives the EVM access to the parent block's state. Every value read is remembered, so that the block's net changes
//! can be computed at the end.

use alloy_primitives::map::{AddressMap, Entry, HashMap};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, ChangeSet, StateError, StateReader, U256};
use revm::Database;
use revm::bytecode::Bytecode;
use revm::database_interface::DBErrorMarker;
use revm::state::{AccountInfo, EvmState};

use crate::values::VALUE_ACCOUNTS;

/// A [`StateError`] as revm's database error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(transparent)]
pub(crate) struct ReadError(#[from] pub(crate) StateError);

impl DBErrorMarker for ReadError {}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Unexpected(String);

impl althing_types::StorageFailure for Unexpected {}

/// Reports a state that execution did not expect as if its store had failed.
pub(crate) fn unexpected(message: String) -> StateError {
    Unexpected(message).into()
}

/// How the EVM treats an earlier block's hash that `BLOCKHASH` requests but the state lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AncestorPolicy {
    /// A missing block hash is an error, because any substitute would make this node's result differ from the others'.
    MustExist,
    /// A missing block hash reads as zero. Calls use this, because they can override the block number.
    MayBeMissing,
}

/// The EVM's view of the parent block's state. It remembers the values read, so that the block's net changes can be
/// computed against them. The EVM journal caches reads for the whole block, so each key is read once.
pub(crate) struct StateCache<'a> {
    pub(crate) reader: &'a dyn StateReader,
    ancestors: AncestorPolicy,
    pub(crate) accounts: AddressMap<Option<Account>>,
    pub(crate) slots: HashMap<(Address, U256), U256>,
    /// The loaded code by hash, each with the value of `code_bytes` just after it was loaded, so that loads can be
    /// undone.
    code: HashMap<B256, (Bytecode, u64)>,
    /// The byte strings, such as table rows, that this block has written, by hash. It includes reverted and replaced
    /// ones; only those that a slot finally refers to are stored.
    pub(crate) values: HashMap<B256, Bytes>,
    /// A cache of up to 256 ancestor hashes, because the 20 gas of `BLOCKHASH` do not pay for a database read.
    block_hashes: HashMap<u64, B256>,
    /// The total size of the contract code loaded so far, in bytes.
    pub(crate) code_bytes: u64,
}

impl<'a> StateCache<'a> {
    pub(crate) fn new(reader: &'a dyn StateReader, ancestors: AncestorPolicy) -> Self {
        Self {
            reader,
            ancestors,
            accounts: AddressMap::default(),
            slots: HashMap::default(),
            code: HashMap::default(),
            values: HashMap::default(),
            block_hashes: HashMap::default(),
            code_bytes: 0,
        }
    }

    /// Returns the net changes from the parent's state to `state`, omitting values that end up unchanged
    /// (spec/ledger.md 2). Code is listed once per hash, whenever an account has received it.
    pub(crate) fn changes(&self, state: EvmState) -> ChangeSet {
        let mut changes = ChangeSet::default();
        let mut storage = Vec::with_capacity(self.slots.len());
        for (address, account) in state {
            if !account.is_touched() && !account.is_selfdestructed_locally() {
                continue;
            }
            let old = self.accounts.get(&address).copied().flatten();
            // An account is deleted if it is empty (EIP-161), or was destroyed by the last transaction that touched it.
            let gone = account.is_empty() || account.is_selfdestructed_locally();
            let new = (!gone).then_some(Account {
                nonce: account.info.nonce,
                balance: account.info.balance,
                code_hash: account.info.code_hash,
            });
            if new != old {
                changes.accounts.insert(address, new);
            }
            let code_hash = new.map_or(EMPTY_CODE_HASH, |new| new.code_hash);
            if code_hash != EMPTY_CODE_HASH && old.is_none_or(|old| old.code_hash != code_hash) {
                let code = account
                    .info
                    .code
                    .as_ref()
                    .map(Bytecode::original_bytes)
                    .unwrap_or_default();
                changes.code.insert(code_hash, code);
            }
            self.storage_changes(address, &account.storage, gone, &mut storage);
        }
        for (_, word) in storage
            .iter()
            .filter(|((address, _), _)| VALUE_ACCOUNTS.contains(address))
        {
            changes.code.extend(
                self.values
                    .get(&B256::from(*word))
                    .map(|value| (B256::from(*word), value.clone())),
            );
        }
        // Sorted and built at once, which is faster than key by key.
        changes.storage = storage.into_iter().collect();
        changes
    }

    fn storage_changes(
        &self,
        address: Address,
        storage: &revm::state::EvmStorage,
        gone: bool,
        changes: &mut Vec<((Address, U256), U256)>,
    ) {
        for (slot, value) in storage {
            let key = (address, *slot);
            // A slot the EVM never asked for belongs to an account created in this block: it was zero.
            let old = self.slots.get(&key).copied().unwrap_or_default();
            let new = if gone { U256::ZERO } else { value.present_value };
            if new != old {
                changes.push((key, new));
            }
        }
    }
}

impl StateCache<'_> {
    /// Undoes all loading of code since `code_bytes` had the value `bytes`, both in this cache and in the journal's
    /// accounts.
    pub(crate) fn unload_code(&mut self, bytes: u64, journal: &mut EvmState) {
        if self.code_bytes == bytes {
            return;
        }
        self.code_bytes = bytes;
        self.code.retain(|_, (_, loaded)| *loaded <= bytes);
        for (address, account) in journal {
            // Code that this block created was never loaded.
            let old = self.accounts.get(address).copied().flatten();
            if old.is_some_and(|old| old.code_hash != EMPTY_CODE_HASH && !self.code.contains_key(&old.code_hash)) {
                account.info.code = None;
            }
        }
    }

    pub(crate) fn has_code(&self, hash: &B256) -> bool {
        self.code.contains_key(hash)
    }

    /// Caches code from the parent's state and adds its size to `code_bytes`, unless it is already loaded.
    pub(crate) fn add_code(&mut self, hash: B256, code: Bytecode) {
        self.code.entry(hash).or_insert_with(|| {
            self.code_bytes += code.original_byte_slice().len() as u64;
            (code, self.code_bytes)
        });
    }

    /// Returns the value of a storage slot in the parent block's state, and caches it.
    pub(crate) fn parent_storage(&mut self, address: Address, slot: U256) -> Result<U256, StateError> {
        Ok(match self.slots.entry((address, slot)) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(new) => *new.insert(self.reader.storage(&address, &slot)?),
        })
    }

    /// Returns the byte string, such as a table row, with this hash. Reading it is charged per byte, so it does not
    /// count towards the limit on loaded code.
    pub(crate) fn value(&self, hash: &B256) -> Result<Bytes, StateError> {
        self.values
            .get(hash)
            .map_or_else(|| self.reader.code(hash), |value| Ok(value.clone()))
    }

    /// Returns the hash and the time (in milliseconds since 1970) of an earlier block, or `None` if there is no such
    /// block.
    pub(crate) fn ancestor(&self, height: u64) -> Result<Option<(B256, u64)>, StateError> {
        Ok(self.reader.block_hash(height)?.zip(self.reader.block_ms(height)?))
    }
}

/// Converts an account to revm's representation, without loading its code.
pub(crate) const fn info_of(account: Account) -> AccountInfo {
    AccountInfo {
        balance: account.balance,
        nonce: account.nonce,
        code_hash: account.code_hash,
        account_id: None,
        code: None,
    }
}

impl Database for StateCache<'_> {
    type Error = ReadError;

    fn basic(&mut self, address: Address) -> Result<Option<AccountInfo>, ReadError> {
        let account = self.reader.account(&address)?;
        self.accounts.insert(address, account);
        Ok(account.map(info_of))
    }

    fn code_by_hash(&mut self, code_hash: B256) -> Result<Bytecode, ReadError> {
        if let Some((known, _)) = self.code.get(&code_hash) {
            return Ok(known.clone());
        }
        let bytes = self.reader.code(&code_hash)?;
        // A delegation (EIP-7702) or a contract. Only a genesis or a call's overrides can hold code that merely begins like a delegation.
        let code = Bytecode::new_raw_checked(bytes.clone()).unwrap_or_else(|_| Bytecode::new_legacy(bytes));
        self.add_code(code_hash, code.clone());
        Ok(code)
    }

    fn storage(&mut self, address: Address, index: U256) -> Result<U256, ReadError> {
        Ok(self.parent_storage(address, index)?)
    }

    fn block_hash(&mut self, number: u64) -> Result<B256, ReadError> {
        if let Some(known) = self.block_hashes.get(&number) {
            return Ok(*known);
        }
        let missing = (self.ancestors == AncestorPolicy::MayBeMissing).then_some(B256::ZERO);
        let hash = self.reader.block_hash(number)?.or(missing);
        let hash = hash
            .ok_or_else(|| crate::state::unexpected(format!("the hash of block {number}, an ancestor, is missing")))?;
        self.block_hashes.insert(number, hash);
        Ok(hash)
    }
}
