//! A *layer* holds the net state changes of one uncommitted block, together with the values that they replace.

use std::collections::BTreeMap;

use althing_types::state::{EMPTY_CODE_HASH, VALUE_ACCOUNTS};
use althing_types::{Account, Address, B256, Bytes, SnapshotCommitment, U256};

use super::obsolete;
use crate::error::StorageResultExt;
use crate::storage::{Batch, Column, Storage};
use crate::trie::{NodeSource, Sealed};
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
    pub(crate) nodes: TrieChanges,
}

/// The nodes that a block creates and replaces in all tries, by their keys in [`Column::Trie`].
#[derive(Debug, Default)]
pub(crate) struct TrieChanges {
    pub(crate) created: BTreeMap<Vec<u8>, Vec<u8>>,
    pub(crate) replaced: Vec<Vec<u8>>,
}

impl TrieChanges {
    /// Adds the changes of the storage trie of `owner`, or of the trie of accounts, and returns its root.
    pub(super) fn add(&mut self, owner: Option<&Address>, trie: Sealed) -> B256 {
        let key = |hash: &B256| keys::trie_node(owner, hash);
        let created = trie.created.into_iter();
        self.created.extend(created.map(|(hash, node)| (key(&hash), node)));
        self.replaced.extend(trie.replaced.iter().map(key));
        trie.root
    }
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
        2 * (self.accounts.len() + self.slots.len()) + self.code.len() + self.nodes.created.len()
    }

    /// Adds a block's state changes to its write batch. The values that they replace go into the history, from which
    /// earlier states are read. `storage` must hold the parent's state.
    pub(crate) fn write(&self, storage: &dyn Storage, batch: &mut Batch) -> Result<(), LedgerError> {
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
        for (key, node) in &self.nodes.created {
            batch.put(Column::Trie, key.clone(), records::encode_trie_node(self.height, node));
        }
        let released = obsolete::count_references(storage, self.height, self.reference_changes(), batch)?;
        obsolete::record(self.height, &released, &self.nodes.replaced, batch);
        Ok(())
    }

    /// Returns by how much this block changes the number of references to each contract code and byte value.
    fn reference_changes(&self) -> BTreeMap<B256, i64> {
        // Code that is stored without a reference is obsolete at once.
        let mut changes: BTreeMap<B256, i64> = self.code.keys().map(|hash| (*hash, 0)).collect();
        let code = |account: Option<Account>| account.map(|it| it.code_hash);
        let value = |word: U256| (!word.is_zero()).then(|| B256::from(word));
        let of_accounts = self.accounts.iter().map(|it| (code(it.old), code(it.new)));
        let of_slots = self.slots.iter().filter(|it| VALUE_ACCOUNTS.contains(&it.address));
        let of_slots = of_slots.map(|it| (value(it.old), value(it.new)));
        for (old, new) in of_accounts.chain(of_slots).filter(|(old, new)| old != new) {
            for (hash, change) in [(old, -1), (new, 1)] {
                if let Some(hash) = hash.filter(|hash| *hash != EMPTY_CODE_HASH) {
                    *changes.entry(hash).or_default() += change;
                }
            }
        }
        changes
    }
}

/// A source of one trie's nodes that looks in an unwritten block first, and then in the database.
#[derive(Clone, Copy)]
pub(crate) struct LayeredNodes<'a> {
    storage: &'a dyn Storage,
    unwritten: Option<&'a Layer>,
    /// Whether the state may be so old that only an external database has its nodes.
    is_old: bool,
    owner: Option<Address>,
}

impl<'a> LayeredNodes<'a> {
    /// Returns the source for the trie of accounts in the latest state. It never reads an external database.
    pub(crate) const fn latest(storage: &'a dyn Storage, unwritten: Option<&'a Layer>) -> Self {
        Self {
            storage,
            unwritten,
            is_old: false,
            owner: None,
        }
    }

    /// Returns the source for the trie of accounts in any committed state.
    pub(crate) const fn committed(storage: &'a dyn Storage) -> Self {
        Self {
            is_old: true,
            ..Self::latest(storage, None)
        }
    }

    /// Returns the source for the storage trie of `owner` in the same state, or for the trie of accounts.
    pub(crate) const fn of(self, owner: Option<Address>) -> Self {
        Self { owner, ..self }
    }
}

impl NodeSource for LayeredNodes<'_> {
    fn node(&self, hash: &B256) -> Result<Vec<u8>, LedgerError> {
        let key = keys::trie_node(self.owner.as_ref(), hash);
        if let Some(node) = self.unwritten.and_then(|layer| layer.nodes.created.get(&key)) {
            return Ok(node.clone());
        }
        let row = if self.is_old {
            self.storage.get(Column::Trie, &key)
        } else {
            self.storage.get_local(Column::Trie, &key)
        };
        let row = row.during("read a trie node")?;
        let row = row.ok_or_else(|| LedgerError::missing_node(hash))?;
        Ok(records::decode_trie_node(&row)?.1.to_vec())
    }
}
