//! Verifies a block's body and receipts against the Merkle roots in its header, because an external database has no
//! checksum that the node could trust.

use althing_crypto::Suite;
use althing_types::Block;

use super::reader::missing;
use crate::records::{BodyRecord, StoredHeader, StoredReceipt};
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
