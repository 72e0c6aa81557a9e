//! A *layer* holds the net state changes of one uncommitted block, together with the values that they replace.

use std::collections::BTreeMap;

use althing_types::{Account, Address, B256, Bytes, SnapshotCommitment, U256};

use crate::error::StorageResultExt;
use crate::storage::{Column, Storage};
use crate::trie::{NodeSource, Nodes};
use crate::{LedgerError, keys, records};

/// An account before and after a block. `None` means that the account does not exist.
#[derive(Clone, Debug)]
pub(crate) struct AccountChange {
    pub(crate) address: Address,
    pub(crate) old: Option<Account>,
    pub(crate) new: Option<Account>,
}

/// The value of a storage slot before and after a block.
#[derive(Clone, Debug)]
pub(crate) struct SlotChange {
    pub(crate) address: Address,
    pub(crate) slot: U256,
    pub(crate) old: U256,
    pub(crate) new: U256,
}

/// The changes of one block in ascending key order, without unchanged values.
#[derive(Debug, Default)]
pub(crate) struct Layer {
    pub(crate) height: u64,
    pub(crate) parent_root: B256,
    pub(crate) state_root: B256,
    pub(crate) snapshot: Option<SnapshotCommitment>,
    pub(crate) accounts: Vec<AccountChange>,
    pub(crate) slots: Vec<SlotChange>,
    pub(crate) code: BTreeMap<B256, Bytes>,
    pub(crate) nodes: Nodes,
}

impl Layer {
    /// Returns the account's new value if this block changes it. `Some(None)` means that the block deletes it.
    pub(crate) fn account(&self, address: &Address) -> Option<Option<Account>> {
        let at = self
            .accounts
            .binary_search_by_key(address, |change| change.address)
            .ok()?;
        self.accounts.get(at).map(|change| change.new)
    }

    /// Returns the slot's new value, or `None` if this block does not change it.
    pub(crate) fn slot(&self, address: &Address, slot: &U256) -> Option<U256> {
        let at = self
            .slots
            .binary_search_by_key(&(*address, *slot), |change| (change.address, change.slot))
            .ok()?;
        self.slots.get(at).map(|change| change.new)
    }

    /// Returns the number of database writes needed to commit these changes.
    pub(crate) fn size(&self) -> usize {
        2 * (self.accounts.len() + self.slots.len()) + self.code.len() + self.nodes.len()
    }

    /// Adds a block's state changes to its write batch. The values that they replace go into the history, from which
    /// earlier states are read.
    pub(crate) fn write(&self, batch: &mut crate::storage::Batch) {
        for change in &self.accounts {
            let key = change.address.as_slice();
            let old = change.old.as_ref().map(records::encode_account).unwrap_or_default();
            batch.put(Column::History, keys::history(key, self.height), old);
            match &change.new {
                Some(account) => batch.put(Column::Accounts, key, records::encode_account(account)),
                None => batch.delete(Column::Accounts, key),
            }
        }
        for change in &self.slots {
            let key = keys::slot(&change.address, &change.slot);
            batch.put(
                Column::History,
                keys::history(&key, self.height),
                records::encode_slot(&change.old),
            );
            if change.new.is_zero() {
                batch.delete(Column::Slots, key);
            } else {
                batch.put(Column::Slots, key, records::encode_slot(&change.new));
            }
        }
        for (hash, code) in &self.code {
            batch.put(Column::Code, hash.as_slice(), code.to_vec());
        }
        for (hash, node) in &self.nodes {
            batch.put(Column::Trie, hash.as_slice(), node.as_slice());
        }
    }
}

/// A source of trie nodes that looks in an unwritten block first, and then in the database.
pub(crate) struct LayeredNodes<'a> {
    pub(crate) storage: &'a dyn Storage,
    pub(crate) unwritten: Option<&'a Layer>,
}

impl NodeSource for LayeredNodes<'_> {
    fn node(&self, hash: &B256) -> Result<Vec<u8>, LedgerError> {
        if let Some(node) = self.unwritten.and_then(|layer| layer.nodes.get(hash)) {
            return Ok(node.clone());
        }
        let node = self
            .storage
            .get(Column::Trie, hash.as_slice())
            .during("read a trie node")?;
        node.ok_or_else(|| LedgerError::missing_node(hash))
    }
}
