//! Verifies rows against the Merkle roots in their block's header, or against the hash in their key, because an external database has no
//! checksum that the node could trust.

use althing_crypto::Suite;
use althing_types::Block;

use super::reader::missing;
use crate::records::{self, BodyRecord, StoredHeader, StoredReceipt};
use crate::storage::{Column, Entries, Entry, StorageError};
use crate::{has_receipts, keys};

/// Decodes a block body and verifies its transactions against the header. The senders are not verified, because that
/// would require recovering every signature.
pub(super) fn body(suite: &dyn Suite, header: &StoredHeader, row: &[u8]) -> Result<BodyRecord, StorageError> {
    let height = header.header.number;
    let body = BodyRecord::read(height, row)?;
    let raw: Vec<Vec<u8>> = body.transactions.iter().map(|it| it.to_vec()).collect();
    if raw.len() != header.transactions as usize || suite.ordered_root(&raw) != header.header.transactions_root {
        return Err(StorageError::Corrupt(format!(
            "the transactions of block {height} are not those of its header"
        )));
    }
    Ok(body)
}

/// Takes a block's receipts from the front of `rows`, verifies them and the body against the header, and returns them.
pub(super) fn receipts(
    suite: &dyn Suite,
    header: &StoredHeader,
    body_row: &[u8],
    rows: &mut Entries<'_>,
) -> Result<Vec<Entry>, StorageError> {
    let height = header.header.number;
    let hash = suite.hash_fn();
    let body = body(suite, header, body_row)?;
    let changed = || StorageError::Corrupt(format!("the receipts of block {height} are not those of its header"));
    let mut taken = Vec::new();
    let mut transactions = Vec::new();
    let mut receipts = Vec::new();
    let mut logs = 0_u64;
    for index in 0..header.transactions {
        let position = keys::position(height, index);
        let found = rows.next().transpose()?.filter(|(key, _)| key[..] == position);
        let (key, value) = found.ok_or_else(|| missing(Column::Receipts, &position))?;
        let stored = StoredReceipt::read(height, index, &value)?;
        let transaction = body.transaction(height, index, hash)?.ok_or_else(changed)?;
        if stored.transaction_hash != transaction.hash() || stored.first_log_index != logs {
            return Err(changed());
        }
        logs += stored.receipt.logs.len() as u64;
        taken.push((key, value));
        transactions.push(transaction);
        receipts.push(stored.receipt);
    }
    let block = Block {
        header: header.header.clone(),
        section: header.section.clone(),
        transactions,
    };
    if !has_receipts(suite, &block, &receipts) {
        return Err(changed());
    }
    Ok(taken)
}

/// Returns the part of a row of [`Column::Code`] or [`Column::Trie`] that the hash in its key covers.
pub(super) fn hashed_part(column: Column, row: &[u8]) -> &[u8] {
    match column {
        Column::Trie => records::decode_trie_node(row).map_or(&[], |(_, node)| node),
        _ => row,
    }
}

/// Returns whether a row of [`Column::Code`] or [`Column::Trie`] has the hash with which its key ends.
pub(super) fn has_its_hash(suite: &dyn Suite, column: Column, key: &[u8], row: &[u8]) -> bool {
    let bytes = hashed_part(column, row);
    // A genesis of the SM edition chooses one of the two hashes for code.
    key.ends_with(suite.hash_fn()(bytes).as_slice()) || key.ends_with(alloy_primitives::keccak256(bytes).as_slice())
}
