//! The effects of one executed transaction on the state, which a block either commits or drops as a whole.

use alloy_primitives::map::B256Map;
use althing_types::state::VALUE_ACCOUNTS;
use althing_types::{Account, Address, B256, Bytes, U256};
use revm::bytecode::Bytecode;
use revm::state::EvmState;

/// What one transaction has changed and loaded. Nothing of it is in the block's state until
/// [`crate::state::StateCache::commit`] receives it.
#[derive(Debug, Default)]
pub(crate) struct Effects {
    /// The new value of each changed account, or `None` if it is deleted.
    pub(crate) accounts: Vec<(Address, Option<Account>)>,
    /// The new value of each changed slot, by address and slot.
    pub(crate) slots: Vec<((Address, U256), U256)>,
    /// The code that accounts have received, by hash.
    pub(crate) new_code: Vec<(B256, Bytecode)>,
    /// The byte strings, such as table rows, to which the changed slots refer, by hash.
    pub(crate) values: Vec<(B256, Bytes)>,
    /// The code that the transaction loaded, by hash. It may omit code that its block had loaded before.
    pub(crate) loaded_code: B256Map<Bytecode>,
}

impl Effects {
    /// Compares every account and slot in a transaction's `journal` with its value before the transaction, which `before`
    /// returns for an account. `written` has all byte strings that the transaction stored, including those that it replaced
    /// or reverted.
    ///
    /// revm's mark for a touched account is deliberately ignored, because some of its paths change a balance without
    /// setting the mark.
    pub(crate) fn of(
        journal: &EvmState,
        before: impl Fn(&Address) -> Option<Account>,
        written: &B256Map<Bytes>,
        loaded_code: B256Map<Bytecode>,
    ) -> Self {
        let mut effects = Self {
            loaded_code,
            ..Self::default()
        };
        for (address, account) in journal {
            let info = &account.info;
            let old = before(address);
            // Only the transaction that creates an account can destroy it (EIP-6780), so none of its slots is stored.
            if account.is_selfdestructed() {
                effects.accounts.extend(old.map(|_| (*address, None)));
                continue;
            }
            // An empty account is deleted (EIP-161). It has no stored slots, because those need code or a nonce.
            let new = (!info.is_empty()).then_some(Account {
                nonce: info.nonce,
                balance: info.balance,
                code_hash: info.code_hash,
            });
            if new != old {
                effects.accounts.push((*address, new));
            }
            if !info.is_empty_code_hash() && old.is_none_or(|old| old.code_hash != info.code_hash) {
                let code = info.code.clone().unwrap_or_default();
                effects.new_code.push((info.code_hash, code));
            }
            for (slot, word) in account.changed_storage_slots() {
                effects.slots.push(((*address, *slot), word.present_value));
                let hash = B256::from(word.present_value);
                if VALUE_ACCOUNTS.contains(address)
                    && let Some(value) = written.get(&hash)
                {
                    effects.values.push((hash, value.clone()));
                }
            }
        }
        effects
    }
}
