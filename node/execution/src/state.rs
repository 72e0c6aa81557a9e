//! The state of a partly executed block: the parent's state, overlaid with the effects of the block's transactions so far.
//!
//! Each transaction runs on an empty journal of revm's and only reads from here. Its [`Effects`] are committed once the block
//! has accepted it. A transaction that is left out has therefore changed nothing, and there is nothing to undo.

use alloy_primitives::U512;
use alloy_primitives::map::{AddressMap, B256Map, B256Set, Entry, HashMap};
use althing_types::state::{EMPTY_CODE_HASH, VALUE_ACCOUNTS};
use althing_types::{Account, Address, B256, Bytes, ChangeSet, StateError, StateReader, U256};
use revm::Database;
use revm::bytecode::Bytecode;
use revm::database_interface::DBErrorMarker;
use revm::state::{AccountInfo, EvmState};

use crate::effects::Effects;

/// A [`StateError`] as revm's database error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(transparent)]
pub(crate) struct ReadError(#[from] pub(crate) StateError);

impl DBErrorMarker for ReadError {}

/// How the EVM treats an earlier block's hash that `BLOCKHASH` requests but the state lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AncestorPolicy {
    /// A missing block hash is an error, because any substitute would make this node's result differ from the others'.
    MustExist,
    /// A missing block hash reads as zero. Calls use this, because they can override the block number.
    MayBeMissing,
}

/// An account or slot that the block has accessed.
#[derive(Clone, Copy)]
struct Cached<T> {
    /// The value in the parent's state.
    parent: T,
    /// The value after the block's transactions so far.
    current: T,
}

impl<T: Copy> Cached<T> {
    const fn unchanged(value: T) -> Self {
        Self {
            parent: value,
            current: value,
        }
    }
}

/// What the running transaction has done outside revm's journal.
#[derive(Default)]
pub(crate) struct Pending {
    /// The code that it loaded and the block had not, by hash.
    code: B256Map<Bytecode>,
    /// The total size of `code`, in bytes.
    pub(crate) code_bytes: u64,
    /// The byte strings, such as table rows, that it has written, by hash.
    pub(crate) values: B256Map<Bytes>,
    /// The height of an ancestor whose hash it asked for in vain, although the hash must exist.
    pub(crate) missing_ancestor: Option<u64>,
}

/// The state after the transactions that a block has committed so far. Each account and slot is read from the parent's
/// state only once.
pub(crate) struct StateCache<'a> {
    pub(crate) reader: &'a dyn StateReader,
    ancestors: AncestorPolicy,
    accounts: AddressMap<Cached<Option<Account>>>,
    slots: HashMap<(Address, U256), Cached<U256>>,
    /// All code that was read or created, prepared for the interpreter. As a mere cache, it affects no result.
    code: B256Map<Bytecode>,
    /// The hashes of the code that committed transactions have loaded or created. Using it again is free.
    paid_code: B256Set,
    /// The total size of the code that was read from the parent's state, in bytes, also for dropped transactions.
    pub(crate) read_code_bytes: u64,
    /// The byte strings, such as table rows, that committed transactions have stored, by hash.
    values: B256Map<Bytes>,
    /// A cache of up to 256 ancestor hashes, because the 20 gas of `BLOCKHASH` do not pay for a database read.
    block_hashes: HashMap<u64, B256>,
    pub(crate) pending: Pending,
}

impl<'a> StateCache<'a> {
    pub(crate) fn new(reader: &'a dyn StateReader, ancestors: AncestorPolicy) -> Self {
        Self {
            reader,
            ancestors,
            accounts: AddressMap::default(),
            slots: HashMap::default(),
            code: B256Map::default(),
            paid_code: B256Set::default(),
            read_code_bytes: 0,
            values: B256Map::default(),
            block_hashes: HashMap::default(),
            pending: Pending::default(),
        }
    }

    /// Returns the current value of an account, and caches it.
    pub(crate) fn account(&mut self, address: Address) -> Result<Option<Account>, StateError> {
        Ok(match self.accounts.entry(address) {
            Entry::Occupied(known) => known.get().current,
            Entry::Vacant(new) => new.insert(Cached::unchanged(self.reader.account(&address)?)).current,
        })
    }

    /// Returns the current value of a slot, and caches it.
    pub(crate) fn slot(&mut self, address: Address, slot: U256) -> Result<U256, StateError> {
        Ok(match self.slots.entry((address, slot)) {
            Entry::Occupied(known) => known.get().current,
            Entry::Vacant(new) => {
                new.insert(Cached::unchanged(self.reader.storage(&address, &slot)?))
                    .current
            }
        })
    }

    /// Returns the current value of an account, or `None` if the block has not accessed it.
    pub(crate) fn cached_account(&self, address: &Address) -> Option<Option<Account>> {
        self.accounts.get(address).map(|known| known.current)
    }

    /// Returns the current value of a slot, or `None` if the block has not accessed it.
    pub(crate) fn cached_slot(&self, key: &(Address, U256)) -> Option<U256> {
        self.slots.get(key).map(|known| known.current)
    }

    /// Caches an account that another thread has read from the parent's state, unless it is cached already.
    pub(crate) fn remember_account(&mut self, address: Address, parent: Option<Account>) {
        self.accounts
            .entry(address)
            .or_insert_with(|| Cached::unchanged(parent));
    }

    /// Caches a slot that another thread has read from the parent's state, unless it is cached already.
    pub(crate) fn remember_slot(&mut self, key: (Address, U256), parent: U256) {
        self.slots.entry(key).or_insert_with(|| Cached::unchanged(parent));
    }

    /// Forgets all accounts and slots, so that the next transaction reads them again. Nothing may have been committed.
    pub(crate) fn forget_reads(&mut self) {
        self.accounts.clear();
        self.slots.clear();
    }

    /// Returns the contract code or byte string, such as a table row, with this hash. It does not count as loaded code.
    pub(crate) fn bytes(&self, hash: &B256) -> Result<Bytes, StateError> {
        let value = self.pending.values.get(hash).or_else(|| self.values.get(hash));
        let known = value
            .cloned()
            .or_else(|| self.code.get(hash).map(Bytecode::original_bytes));
        known.map_or_else(|| self.reader.code(hash), Ok)
    }

    /// Returns the hash and the time (in milliseconds since 1970) of an earlier block, or `None` if there is no such
    /// block.
    pub(crate) fn ancestor(&self, height: u64) -> Result<Option<(B256, u64)>, StateError> {
        Ok(self.reader.block_hash(height)?.zip(self.reader.block_ms(height)?))
    }

    /// Returns the effects of the transaction that has just run on `journal`.
    pub(crate) fn effects(&mut self, journal: &EvmState) -> Effects {
        let pending = std::mem::take(&mut self.pending);
        let before = |address: &Address| self.cached_account(address).flatten();
        Effects::of(journal, before, &pending.values, pending.code)
    }

    /// Returns the size in bytes of the code that a transaction loaded and no committed transaction has.
    pub(crate) fn unpaid_code_bytes(&self, effects: &Effects) -> u64 {
        let loaded = effects.loaded_code.iter();
        let unpaid = loaded.filter(|(hash, _)| !self.paid_code.contains(*hash));
        unpaid.map(|(_, code)| size(code)).sum()
    }

    /// Applies a transaction's effects. Every account and slot that it read must be cached.
    pub(crate) fn commit(&mut self, effects: Effects) {
        for (address, account) in effects.accounts {
            self.accounts.entry(address).or_insert(Cached::unchanged(None)).current = account;
        }
        for (key, word) in effects.slots {
            // The EVM does not read the slots of a contract that it is creating. They were zero.
            self.slots.entry(key).or_insert(Cached::unchanged(U256::ZERO)).current = word;
        }
        for (hash, code) in effects.loaded_code.into_iter().chain(effects.new_code) {
            self.paid_code.insert(hash);
            self.code.entry(hash).or_insert(code);
        }
        self.values.extend(effects.values);
    }

    /// Returns by how many wei the block's `changes` raise the total of all balances, or zero if they do not.
    pub(crate) fn coins_created(&self, changes: &ChangeSet) -> U512 {
        let balance = |account: Option<Account>| account.map_or(U512::ZERO, |account| U512::from(account.balance));
        let parent = |address| self.accounts.get(address).and_then(|known| known.parent);
        let before: U512 = changes.accounts.keys().map(parent).map(balance).sum();
        let after: U512 = changes.accounts.values().copied().map(balance).sum();
        after.saturating_sub(before)
    }

    /// Returns the net changes against the parent's state, omitting values that end up unchanged (spec/ledger.md 2).
    /// Code is listed once per hash, whenever an account has received it.
    pub(crate) fn changes(&self) -> ChangeSet {
        let mut changes = ChangeSet::default();
        let code_hash = |account: Option<Account>| account.map_or(EMPTY_CODE_HASH, |account| account.code_hash);
        for (address, known) in self.accounts.iter().filter(|(_, known)| known.current != known.parent) {
            changes.accounts.insert(*address, known.current);
            let hash = code_hash(known.current);
            if hash != code_hash(known.parent)
                && let Some(code) = self.code.get(&hash)
            {
                changes.code.insert(hash, code.original_bytes());
            }
        }
        let slots = self.slots.iter().filter(|(_, known)| known.current != known.parent);
        // Collecting sorts the slots and builds the map at once, which is faster than inserting them one by one.
        changes.storage = slots.map(|(key, known)| (*key, known.current)).collect();
        for account in VALUE_ACCOUNTS {
            for (_, word) in changes.storage.range((account, U256::ZERO)..=(account, U256::MAX)) {
                let hash = B256::from(*word);
                changes
                    .code
                    .extend(self.values.get(&hash).map(|value| (hash, value.clone())));
            }
        }
        changes
    }
}

fn size(code: &Bytecode) -> u64 {
    code.original_byte_slice().len() as u64
}

/// Prepares stored code for the interpreter, as a delegation (EIP-7702) or a contract. Only an imported state or a call's
/// overrides can hold code that merely begins like a delegation.
pub(crate) fn bytecode(bytes: Bytes) -> Bytecode {
    Bytecode::new_raw_checked(bytes.clone()).unwrap_or_else(|_| Bytecode::new_legacy(bytes))
}

impl Database for StateCache<'_> {
    type Error = ReadError;

    fn basic(&mut self, address: Address) -> Result<Option<AccountInfo>, ReadError> {
        Ok(self.account(address)?.map(|account| AccountInfo {
            balance: account.balance,
            nonce: account.nonce,
            code_hash: account.code_hash,
            account_id: None,
            code: None,
        }))
    }

    fn code_by_hash(&mut self, hash: B256) -> Result<Bytecode, ReadError> {
        let code = match self.code.entry(hash) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(new) => {
                let code = bytecode(self.reader.code(&hash)?);
                self.read_code_bytes += size(&code);
                new.insert(code).clone()
            }
        };
        if !self.paid_code.contains(&hash) && self.pending.code.insert(hash, code.clone()).is_none() {
            self.pending.code_bytes += size(&code);
        }
        Ok(code)
    }

    fn storage(&mut self, address: Address, index: U256) -> Result<U256, ReadError> {
        Ok(self.slot(address, index)?)
    }

    fn block_hash(&mut self, number: u64) -> Result<B256, ReadError> {
        if let Some(known) = self.block_hashes.get(&number) {
            return Ok(*known);
        }
        let found = self.reader.block_hash(number)?;
        if found.is_none() && self.ancestors == AncestorPolicy::MustExist {
            // `evm::transact` then discards the transaction's result.
            self.pending.missing_ancestor = Some(number);
            return Ok(B256::ZERO);
        }
        let hash = found.unwrap_or_default();
        self.block_hashes.insert(number, hash);
        Ok(hash)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::MemoryState;

    #[test]
    fn only_a_rise_of_the_total_counts_as_created_coins() {
        let holding = |balance| {
            Some(Account {
                nonce: 1,
                balance,
                code_hash: EMPTY_CODE_HASH,
            })
        };
        let [first, second] = [1, 2].map(Address::repeat_byte);
        let parent = MemoryState::new(&ChangeSet {
            accounts: [(first, holding(U256::MAX))].into(),
            ..ChangeSet::default()
        });
        let created = |left, received| {
            let mut state = StateCache::new(&parent, AncestorPolicy::MustExist);
            state.account(first).unwrap();
            state.commit(Effects {
                accounts: vec![(first, holding(left)), (second, holding(received))],
                ..Effects::default()
            });
            state.coins_created(&state.changes())
        };
        assert_eq!(created(U256::MAX - U256::ONE, U256::ONE), U512::ZERO);
        assert_eq!(created(U256::ZERO, U256::ONE), U512::ZERO, "coins may be burned");
        assert_eq!(created(U256::MAX, U256::ONE), U512::ONE, "the total does not wrap");
    }
}
