//! Compares a copied state with the certified chain, in passes over the local disk that hold nothing in memory.

use std::hash::{BuildHasher, Hash, RandomState};

use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Address, B256, HashFn, U256};

use super::changes::{Changes, state_column};
use super::link::Link;
use super::reader::required;
use crate::error::StorageResultExt;
use crate::keys;
use crate::records::{self, encode_slot};
use crate::state::LayeredNodes;
use crate::storage::{Column, Storage, StorageError};
use crate::trie::leaves;

pub(super) fn wrong(why: impl Into<String>) -> StorageError {
    StorageError::Corrupt(why.into())
}

/// Tells whether two passes met the same items, in any order. Its key is random, so rows cannot be made to cancel out.
#[derive(Default)]
pub(super) struct Balance {
    key: RandomState,
    sum: u64,
}

impl Balance {
    fn add(&mut self, item: impl Hash) {
        self.sum = self.sum.wrapping_add(self.key.hash_one(item));
    }

    fn remove(&mut self, item: impl Hash) {
        self.sum = self.sum.wrapping_sub(self.key.hash_one(item));
    }

    /// Notes the new values of a block, for [`Self::settle`].
    pub(super) fn expect(&mut self, height: u64, changes: &Changes) {
        for change in &changes.state {
            self.add((&change.key[..], height, &change.new[..]));
        }
    }

    /// Requires that each new value is the next old value of its key, or else its latest. Returns how many of these keys have a row.
    pub(super) fn settle(mut self, link: &Link) -> Result<u64, StorageError> {
        let local = &*link.disk.storage;
        let (mut history, mut rows) = (local.iterate(Column::History, &[]), 0);
        let mut current = history.next().transpose()?;
        while let Some((at, _)) = current {
            link.monitor.go_on()?;
            let (key, height) = keys::parse_history(&at).ok_or_else(|| wrong("a changed key is malformed"))?;
            current = history.next().transpose()?;
            match &current {
                Some((next, old)) if keys::parse_history(next).is_some_and(|(next, _)| next == key) => {
                    self.remove((key, height, &old[..]));
                }
                _ => {
                    let latest = local.get(state_column(key), key)?;
                    rows += u64::from(latest.is_some());
                    self.remove((key, height, &latest.unwrap_or_default()[..]));
                }
            }
        }
        if self.sum != 0 {
            return Err(wrong(
                "its accounts or slots are not those that the changes of the last blocks leave",
            ));
        }
        Ok(rows)
    }
}

/// Checks a row of the latest state as it is copied. The code is on the disk before the accounts.
pub(super) fn check_row(
    local: &dyn Storage,
    hash: HashFn,
    column: Column,
    key: &[u8],
    value: &[u8],
) -> Result<(), StorageError> {
    let is_right = match column {
        // A genesis of the SM edition chooses one of the two for code.
        Column::Code => hash(value)[..] == *key || alloy_primitives::keccak256(value)[..] == *key,
        Column::Trie => hash(value)[..] == *key,
        Column::Accounts => match Address::try_from(key).map(|address| records::decode_account(&address, value)) {
            Ok(Ok(Some(account))) => {
                account.code_hash == EMPTY_CODE_HASH
                    || required(local, Column::Code, &account.code_hash[..]).map(|_| true)?
            }
            _ => false,
        },
        _ => key.len() == keys::SLOT_BYTES,
    };
    is_right.then_some(()).ok_or_else(|| {
        let key = alloy_primitives::hex::encode_prefixed(key);
        wrong(format!("row {key} of {} is changed", column.name()))
    })
}

/// Requires that the trie of `root` is complete, and has exactly the disk's accounts and slots.
pub(super) fn check_trie(
    local: &dyn Storage,
    root: B256,
    hash: HashFn,
    go_on: &dyn Fn() -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    let (mut balance, go_on) = (Balance::default(), || go_on().during("check the trie"));
    let nodes = LayeredNodes {
        storage: local,
        above: &[],
    };
    leaves(root, &nodes, &mut |account, leaf| {
        go_on()?;
        let leaf: alloy_trie::TrieAccount = records::decode(|| "trie leaf of an account".into(), leaf)?;
        balance.add((account, leaf.nonce, leaf.balance, leaf.code_hash));
        leaves(leaf.storage_root, &nodes, &mut |slot, leaf| {
            let value: U256 = records::decode(|| "trie leaf of a slot".into(), leaf)?;
            balance.add((account, slot, &encode_slot(&value)[..]));
            go_on()
        })
    })?;
    for entry in local.iterate(Column::Accounts, &[]) {
        go_on()?;
        let (key, value) = entry?;
        if let Some(account) = records::decode_account(&Address::ZERO, &value)? {
            balance.remove((&hash(&key)[..], account.nonce, account.balance, account.code_hash));
        }
    }
    for entry in local.iterate(Column::Slots, &[]) {
        go_on()?;
        let (key, value) = entry?;
        let (account, slot) = key.split_at_checked(keys::ACCOUNT_BYTES).unwrap_or_default();
        balance.remove((&hash(account)[..], &hash(slot)[..], &value[..]));
    }
    if balance.sum != 0 {
        return Err(wrong("its accounts or slots are not those of the head's trie"));
    }
    Ok(())
}
