//! The effects of a block on waiting transactions.

use althing_types::{Address, Block, ChangeSet, U256};

use super::account::Slot;

#[derive(Debug)]
pub struct Taken {
    /// The nonces and randomids of its transactions, in their order.
    pub(super) slots: Vec<(Address, Slot)>,
    /// The accounts that it changed, with nonce and balance. A nonce also advances by a FISCO-format deployment, an authorisation (EIP-7702)
    /// or a creation by delegated code, and such code spends the balance in transactions of others.
    pub(super) accounts: Vec<(Address, u64, U256)>,
}

pub fn taken_by(block: &Block, senders: &[Address], changes: &ChangeSet) -> Taken {
    let slots = block.transactions.iter().map(|transaction| Slot::of(transaction));
    let accounts = changes.accounts.iter().map(|(address, account)| match account {
        Some(account) => (*address, account.nonce, account.balance),
        None => (*address, 0, U256::ZERO),
    });
    Taken {
        slots: senders.iter().copied().zip(slots).collect(),
        accounts: accounts.collect(),
    }
}
