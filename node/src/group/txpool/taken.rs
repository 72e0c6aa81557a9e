//! The sender slots that a block's transactions consume.

use althing_types::{Address, Block, ChangeSet};

use super::account::Slot;

/// Returns the nonces and randomids. A FISCO-format deployment also advances its account's nonce, so the last used nonce is included.
pub fn taken_by(block: &Block, senders: &[Address], changes: &ChangeSet) -> Vec<(Address, Slot)> {
    let mut taken = Vec::with_capacity(senders.len());
    for (transaction, sender) in block.transactions.iter().zip(senders) {
        taken.push((*sender, Slot::of(transaction)));
        let account = changes.accounts.get(sender).copied().flatten();
        if let (Some(account), true) = (account, transaction.fisco().is_some()) {
            taken.extend(account.nonce.checked_sub(1).map(|last| (*sender, Slot::Nonce(last))));
        }
    }
    taken
}
