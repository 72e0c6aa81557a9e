//! Extracts from a committed block the changes that the transaction pool must apply.

use althing_types::{Address, Block, ChangeSet, U256};

use super::account::Slot;

/// The effects of a committed block on pending transactions: the nonces and randomids (FISCO's random nonces) that it
/// used, and the accounts that it changed.
#[derive(Debug)]
pub struct Taken {
    /// The sender and the nonce or FISCO randomid of each transaction in the block, in order.
    pub(super) slots: Vec<(Address, Slot)>,
    /// The address, new nonce and new balance of each account that the block changed.
    ///
    /// The block's transactions alone do not show these. A nonce also advances through a FISCO-format deployment, an
    /// authorisation (EIP-7702) or a contract creation by delegated code, and such code can spend the balance in other
    /// accounts' transactions.
    pub(super) accounts: Vec<(Address, u64, U256)>,
}

/// Collects the nonces and randomids (FISCO's random nonces) that a block used and the accounts that it changed, for
/// updating the pool.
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
