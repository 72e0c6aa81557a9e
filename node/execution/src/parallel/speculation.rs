//! Validates the result of a speculatively executed transaction, and applies it to the block's journal.
//!
//! The journal must end up exactly as if the transaction had run on it. This includes slots that were only read,
//! because the end of a block clears the loaded slots of an empty account.

use alloy_primitives::map::B256Map;
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, Receipt, U256};
use revm::bytecode::Bytecode;
use revm::context::{Journal, JournalTr};
use revm::state::{Account as JournalAccount, AccountStatus, EvmState, EvmStorageSlot};

use crate::state::{StateCache, info_of};
use crate::{ResourceLimits, Usage};

/// The empty account, which represents one that does not exist. Transactions cannot distinguish the two (EIP-161).
pub(super) const NO_ACCOUNT: Account = Account {
    nonce: 0,
    balance: U256::ZERO,
    code_hash: EMPTY_CODE_HASH,
};

/// A state value that a transaction read during speculative execution.
#[derive(Clone, Copy)]
pub(super) struct Seen<T> {
    pub(super) value: T,
    /// Whether the value is a prediction of what an earlier transaction will write, rather than read from the block's
    /// state.
    is_assumed: bool,
}

impl<T> Seen<T> {
    pub(super) const fn found(value: T) -> Self {
        let is_assumed = false;
        Self { value, is_assumed }
    }

    pub(super) const fn assumed(value: T) -> Self {
        let is_assumed = true;
        Self { value, is_assumed }
    }
}

/// An account as a speculatively executed transaction read it and left it.
pub(super) struct AccountUse {
    pub(super) address: Address,
    pub(super) seen: Seen<Option<Account>>,
    /// The account after the transaction. Its code hash is always unchanged.
    pub(super) after: Account,
    pub(super) is_touched: bool,
    /// The account's code, if the transaction loaded it. It always comes from the parent block's state.
    pub(super) code: Option<Bytecode>,
}

/// A storage slot as a speculatively executed transaction read it and left it.
pub(super) struct WordUse {
    pub(super) key: (Address, U256),
    pub(super) seen: Seen<U256>,
    /// The slot's value after the transaction. `None` if only a permission check read it, because those reads bypass
    /// the journal.
    pub(super) after: Option<U256>,
}

/// The reads, writes and receipt of a speculatively executed transaction.
pub(crate) struct Speculation {
    pub(super) accounts: Vec<AccountUse>,
    pub(super) words: Vec<WordUse>,
    pub(super) values: Vec<(B256, Bytes)>,
    /// The receipt, with its cumulative gas computed as if the transaction were the first in its block.
    pub(super) receipt: Receipt,
    pub(super) usage: Usage,
}

/// Converts an account in revm's journal to an `Account`. Returns `None` if it is marked as created or self-destructed.
pub(super) fn plain(account: &JournalAccount) -> Option<Account> {
    (!account.is_created() && !account.is_selfdestructed()).then_some(Account {
        nonce: account.info.nonce,
        balance: account.info.balance,
        code_hash: account.info.code_hash,
    })
}

impl Speculation {
    /// Applies this speculative result to the block's journal, and returns its receipt, work (metered execution time)
    /// and memory use. Returns `None` and changes nothing if serial execution might give a different result.
    pub(crate) fn adopt(
        self,
        journal: &mut Journal<StateCache<'_>>,
        limits: &ResourceLimits,
        work_left: u64,
    ) -> Option<(Receipt, Usage)> {
        let state = &mut journal.inner.state;
        let cache = &mut journal.database;
        let id = journal.inner.transaction_id;
        if self.usage.work > work_left || !self.reads_hold(state) || !self.code_fits(cache, limits) {
            return None;
        }
        for used in self.accounts {
            let account = state.entry(used.address).or_insert_with(|| {
                cache.accounts.insert(used.address, used.seen.value);
                let mut account = JournalAccount::new_not_existing(id);
                if let Some(old) = used.seen.value {
                    account.info = info_of(old);
                    account.status = AccountStatus::empty();
                }
                account
            });
            account.info.nonce = used.after.nonce;
            account.info.balance = used.after.balance;
            if used.is_touched {
                account.mark_touch();
            }
            if let Some(code) = used.code {
                cache.add_code(used.after.code_hash, code);
            }
        }
        for WordUse { key, seen, after } in self.words {
            if let Some(after) = after
                && let Some(account) = state.get_mut(&key.0)
            {
                let word = account.storage.entry(key.1).or_insert_with(|| {
                    cache.slots.insert(key, seen.value);
                    EvmStorageSlot::new(seen.value, id)
                });
                word.present_value = after;
            }
        }
        cache.values.extend(self.values);
        // Committing makes the accessed accounts and slots cold for the next transaction.
        journal.commit_tx();
        Some((self.receipt, self.usage))
    }

    /// Returns whether every value that the speculation read is still current.
    ///
    /// `state` holds the accounts and slots that the block has accessed. One that it lacks still has the parent block's
    /// value, so the read is valid unless it was a prediction of another transaction's write.
    fn reads_hold(&self, state: &EvmState) -> bool {
        let account_holds = |used: &AccountUse| match state.get(&used.address) {
            Some(account) => plain(account) == Some(used.seen.value.unwrap_or(NO_ACCOUNT)),
            None => !used.seen.is_assumed,
        };
        let word_holds = |WordUse { key, seen, .. }: &WordUse| match state
            .get(&key.0)
            .and_then(|account| account.storage.get(&key.1))
        {
            Some(word) => word.present_value == seen.value,
            None => !seen.is_assumed,
        };
        self.accounts.iter().all(account_holds) && self.words.iter().all(word_holds)
    }

    /// Returns whether the code that the transaction loaded is within the transaction's and the block's limits. Only
    /// code that is new to the block counts, which was unknown during speculation.
    fn code_fits(&self, cache: &StateCache<'_>, limits: &ResourceLimits) -> bool {
        let loaded = self.accounts.iter().filter_map(|used| {
            let bytes = used.code.as_ref()?.original_byte_slice().len() as u64;
            (!cache.has_code(&used.after.code_hash)).then_some((used.after.code_hash, bytes))
        });
        let bytes: u64 = loaded.collect::<B256Map<_>>().values().sum();
        bytes <= limits.transaction_code_bytes && cache.code_bytes + bytes <= limits.block_code_bytes
    }
}
