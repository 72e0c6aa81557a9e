//! Builds the state trie from the accounts and slots of a snapshot.
//!
//! A trie is ordered by the hashes of its keys. If leaves were inserted in another order, each batch would rewrite
//! nodes throughout the trie. The leaves are therefore sorted in a scratch storage first.

use std::sync::atomic::{AtomicBool, Ordering};

use alloy_trie::{EMPTY_ROOT_HASH, TrieAccount};
use althing_types::{Address, B256, HashFn};

use crate::error::StorageResultExt;
use crate::state::LayeredNodes;
use crate::storage::{Batch, Column, Entry, Storage};
use crate::trie::Trie;
use crate::{LedgerError, keys, records};

/// The maximum number of rows per write, and of trie leaves held in memory.
const ROWS: usize = 20_000;
const DURING: &str = "build the trie of a snapshot";

/// Builds the trie of the accounts and slots in `storage`, and writes its nodes there. Returns the state root, or
/// `None` if cancelled.
pub(super) fn build(
    storage: &dyn Storage,
    scratch: &dyn Storage,
    hash: HashFn,
    cancelled: &AtomicBool,
) -> Result<Option<B256>, LedgerError> {
    let rows = |entries| until(entries, cancelled);
    let mut sorted = Writer::to(scratch);
    let mut nodes = Writer::to(storage);
    for entry in rows(storage.iterate(Column::Slots, &[])) {
        let (key, value) = entry?;
        let (address, slot) = keys::parse_slot(&key).ok_or_else(malformed)?;
        let leaf = alloy_rlp::encode(records::decode_slot(&address, &slot, &value)?);
        let place = [address.as_slice(), hash(&slot.to_be_bytes::<32>()).as_slice()].concat();
        sorted.put(Column::Slots, &place, leaf)?;
    }
    sorted.flush()?;

    let mut slots = rows(scratch.iterate(Column::Slots, &[])).peekable();
    for entry in rows(storage.iterate(Column::Accounts, &[])) {
        let (key, value) = entry?;
        let address = Address::try_from(&key[..]).ok().ok_or_else(malformed)?;
        let account = records::decode_account(&address, &value)?.ok_or_else(malformed)?;
        let own = std::iter::from_fn(|| slots.next_if(|slot| !matches!(slot, Ok((of, _)) if !of.starts_with(&key))));
        let storage_root = insert_all(Some(address), own, &mut nodes, hash)?;
        let leaf = TrieAccount::new(account.nonce, account.balance, storage_root, account.code_hash);
        sorted.put(Column::Accounts, hash(&key).as_slice(), alloy_rlp::encode(leaf))?;
    }
    sorted.flush()?;

    let root = insert_all(None, rows(scratch.iterate(Column::Accounts, &[])), &mut nodes, hash)?;
    nodes.flush()?;
    if cancelled.load(Ordering::Relaxed) {
        return Ok(None);
    }
    Ok(Some(root))
}

fn until<'a>(
    entries: crate::storage::Entries<'a>,
    cancelled: &'a AtomicBool,
) -> impl Iterator<Item = Result<Entry, LedgerError>> + 'a {
    let entries = entries.take_while(move |_| !cancelled.load(Ordering::Relaxed));
    entries.map(|entry| entry.during(DURING))
}

/// Builds the storage trie of `owner`, or the trie of accounts, from `leaves` and returns its root. The last 32 bytes of each entry's key are its key in the trie.
fn insert_all(
    owner: Option<Address>,
    leaves: impl Iterator<Item = Result<Entry, LedgerError>>,
    writer: &mut Writer<'_>,
    hash: HashFn,
) -> Result<B256, LedgerError> {
    let mut leaves = leaves.peekable();
    let mut root = EMPTY_ROOT_HASH;
    let source = LayeredNodes::latest(writer.storage, None).of(owner);
    while leaves.peek().is_some() {
        if root != EMPTY_ROOT_HASH {
            // The next batch of leaves reads the rightmost nodes that the previous batch wrote.
            writer.flush()?;
        }
        let mut trie = Trie::at(root, &source, hash);
        for leaf in leaves.by_ref().take(ROWS) {
            let (key, value) = leaf?;
            trie.insert(
                &B256::from(key.last_chunk::<32>().ok_or_else(malformed)?),
                value.into_vec(),
            )?;
        }
        let sealed = trie.seal();
        root = sealed.root;
        for hash in sealed.replaced {
            writer
                .batch
                .delete(Column::Trie, keys::trie_node(owner.as_ref(), &hash));
        }
        for (hash, node) in sealed.created {
            // Height 0 lies before any block that can replace the node.
            let row = records::encode_trie_node(0, &node);
            writer.put(Column::Trie, &keys::trie_node(owner.as_ref(), &hash), row)?;
        }
    }
    Ok(root)
}

fn malformed() -> LedgerError {
    LedgerError::corrupt("state of a snapshot", "a row is malformed")
}

struct Writer<'a> {
    storage: &'a dyn Storage,
    batch: Batch,
}

impl<'a> Writer<'a> {
    fn to(storage: &'a dyn Storage) -> Self {
        let batch = Batch::default();
        Self { storage, batch }
    }

    fn put(&mut self, column: Column, key: &[u8], value: Vec<u8>) -> Result<(), LedgerError> {
        self.batch.put(column, key, value);
        if self.batch.len() < ROWS { Ok(()) } else { self.flush() }
    }

    fn flush(&mut self) -> Result<(), LedgerError> {
        self.storage.write(std::mem::take(&mut self.batch)).during(DURING)
    }
}
