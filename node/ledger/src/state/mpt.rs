//! The state root of `state: MPT`: Ethereum's secure trie of accounts, each with its trie of slots.

use alloy_trie::{EMPTY_ROOT_HASH, TrieAccount};
use althing_types::{Account, Address, B256, HashFn};

use super::layer::SlotChange;
use super::{Layer, LayeredNodes, TrieChanges};
use crate::trie::Trie;
use crate::{LedgerError, records};

/// Applies a block's changes to its parent's state trie. Returns the new root and the changes of the nodes.
pub(crate) fn trie_root(
    layer: &Layer,
    source: LayeredNodes<'_>,
    hash: HashFn,
) -> Result<(B256, TrieChanges), LedgerError> {
    let mut nodes = TrieChanges::default();
    let mut trie = Trie::at(layer.parent_root, &source, hash);
    let mut slots = layer.slots.chunk_by(|a, b| a.address == b.address).peekable();
    let mut accounts = layer.accounts.iter().peekable();
    // Merge the two sorted lists. An address may occur in either or both.
    loop {
        let of_account = accounts.peek().map(|change| change.address);
        let of_slots = slots
            .peek()
            .and_then(|changes| changes.first())
            .map(|change| change.address);
        let Some(address) = of_account.into_iter().chain(of_slots).min() else {
            break;
        };
        let account = accounts
            .next_if(|change| change.address == address)
            .map(|change| change.new);
        let slots = slots.next_if(|changes| changes.first().is_some_and(|change| change.address == address));
        let key = hash(address.as_slice());
        let old = trie.get(&key)?.map(|leaf| decode_leaf(&address, &leaf)).transpose()?;
        let mut leaf = with_account(&address, old, account.flatten())?;
        // The slots of a deleted account are cleared too, so that the nodes of its trie count as replaced.
        let slots = slots.unwrap_or_default();
        leaf.storage_root = storage_root(&address, leaf.storage_root, slots, source, hash, &mut nodes)?;
        if account == Some(None) {
            trie.remove(&key)?;
        } else {
            trie.insert(&key, alloy_rlp::encode(leaf))?;
        }
    }
    Ok((nodes.add(None, trie.seal()), nodes))
}

/// Decodes an account's leaf of the state trie.
pub(crate) fn decode_leaf(address: &Address, leaf: &[u8]) -> Result<TrieAccount, LedgerError> {
    records::decode(|| format!("trie leaf of account {address}"), leaf)
}

fn with_account(address: &Address, old: Option<TrieAccount>, new: Option<Account>) -> Result<TrieAccount, LedgerError> {
    let storage_root = old.as_ref().map_or(EMPTY_ROOT_HASH, |leaf| leaf.storage_root);
    match (new, old) {
        (Some(account), _) => Ok(TrieAccount::new(
            account.nonce,
            account.balance,
            storage_root,
            account.code_hash,
        )),
        (None, Some(leaf)) => Ok(leaf),
        (None, None) => Err(LedgerError::StorageWithoutAccount(*address)),
    }
}

fn storage_root(
    owner: &Address,
    root: B256,
    changes: &[SlotChange],
    source: LayeredNodes<'_>,
    hash: HashFn,
    nodes: &mut TrieChanges,
) -> Result<B256, LedgerError> {
    let source = source.of(Some(*owner));
    let mut trie = Trie::at(root, &source, hash);
    for change in changes {
        let key = hash(&change.slot.to_be_bytes::<32>());
        if change.new.is_zero() {
            trie.remove(&key)?;
        } else {
            trie.insert(&key, alloy_rlp::encode(change.new))?;
        }
    }
    Ok(nodes.add(Some(owner), trie.seal()))
}
