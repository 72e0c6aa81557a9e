//! The reads and effects of a transaction that ran ahead, and their way into the block's journal. Afterwards the journal is as if the
//! transaction had run there, down to the words that it only read: the end of a block clears those of an empty account.

use alloy_primitives::map::B256Map;
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, Receipt, U256};
use revm::bytecode::Bytecode;
use revm::context::{Journal, JournalTr};
use revm::state::{Account as JournalAccount, AccountStatus, EvmState, EvmStorageSlot};

use crate::prices::{CODE_BYTES_MAX, CODE_BYTES_OF_ONE};
use crate::state::{StateCache, info_of};

/// No transaction can tell an empty account from none (EIP-161).
pub(super) const NO_ACCOUNT: Account = Account {
    nonce: 0,
    balance: U256::ZERO,
    code_hash: EMPTY_CODE_HASH,
};

/// A value as a transaction read it.
#[derive(Clone, Copy)]
pub(super) struct Seen<T> {
    pub(super) value: T,
    /// Whether it is one that an earlier transaction is expected to write.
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

pub(super) struct AccountUse {
    pub(super) address: Address,
    pub(super) seen: Seen<Option<Account>>,
    /// With the same code.
    pub(super) after: Account,
    pub(super) is_touched: bool,
    /// If the transaction loaded it. It is always code of the parent's state.
    pub(super) code: Option<Bytecode>,
}

pub(super) struct WordUse {
    pub(super) key: (Address, U256),
    pub(super) seen: Seen<U256>,
    /// None if only a check of rights read it, which bypasses the journal.
    pub(super) after: Option<U256>,
}

pub(crate) struct Speculation {
    pub(super) accounts: Vec<AccountUse>,
    pub(super) words: Vec<WordUse>,
    pub(super) values: Vec<(B256, Bytes)>,
    /// As that of a block's first transaction.
    pub(super) receipt: Receipt,
    pub(super) work: u64,
    pub(super) memory_bytes: usize,
}

/// An account of a journal, unless it was created or destroyed there.
pub(super) fn plain(account: &JournalAccount) -> Option<Account> {
    (!account.is_created() && !account.is_selfdestructed()).then_some(Account {
        nonce: account.info.nonce,
        balance: account.info.balance,
        code_hash: account.info.code_hash,
    })
}

impl Speculation {
    /// Applies it, and returns its receipt, work and memory. None, with nothing changed, if the transaction might end otherwise in its turn.
    pub(crate) fn adopt(self, journal: &mut Journal<StateCache<'_>>, work_left: u64) -> Option<(Receipt, u64, usize)> {
        let state = &mut journal.inner.state;
        let cache = &mut journal.database;
        let id = journal.inner.transaction_id;
        if self.work > work_left || !self.reads_hold(state) || !self.code_fits(cache) {
            return None;
        }
        for used in self.accounts {
            let account = state.entry(used.address).or_insert_with(|| {
                cache.accounts.insert(used.address, used.seen.value);
                let mut account = JournalAccount::new_not_existing(id);
                if let Some(old) = used.seen.value {
                    (account.info, account.status) = (info_of(old), AccountStatus::empty());
                }
                account
            });
            (account.info.nonce, account.info.balance) = (used.after.nonce, used.after.balance);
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
        // Makes all of it cold for the next transaction.
        journal.commit_tx();
        Some((self.receipt, self.work, self.memory_bytes))
    }

    /// The journal forgets nothing of a plain account. So a key that it lacks still has the parent's value, and had it when it was read.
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

    /// The limits count the code that a transaction is the first of its block to load, which its lane could not know.
    fn code_fits(&self, cache: &StateCache<'_>) -> bool {
        let loaded = self.accounts.iter().filter_map(|used| {
            let bytes = used.code.as_ref()?.original_byte_slice().len() as u64;
            (!cache.has_code(&used.after.code_hash)).then_some((used.after.code_hash, bytes))
        });
        let bytes: u64 = loaded.collect::<B256Map<_>>().values().sum();
        bytes <= CODE_BYTES_OF_ONE && cache.code_bytes + bytes <= CODE_BYTES_MAX
    }
}
