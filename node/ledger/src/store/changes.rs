//! The per-block record in [`Column::Changes`], which lists the rows that a block wrote under keys that do not begin
//! with its height.
//!
//! It allows those rows to be dropped from the local copy, or written again to an external database that has lost the
//! block.

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_crypto::Suite;
use althing_types::{B256, Bytes};

use super::proven;
use super::reader::required;
use crate::records::{self, ReceiptRecord, StoredHeader};
use crate::storage::Batches;
use crate::storage::{Batch, Column, Storage, StorageError};
use crate::{LedgerError, keys};

/// The state, metadata, code and trie nodes that one block wrote. Blocks that were committed before the ledger moved
/// into an external database have no such record.
#[derive(Clone, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Changes {
    /// The changed accounts followed by the changed slots, each in key order.
    pub state: Vec<StateChange>,
    pub meta: Vec<MetaRow>,
    /// The keys that the block wrote in [`Column::Code`].
    pub code: Vec<B256>,
    /// The keys that the block wrote in [`Column::Trie`].
    pub nodes: Vec<Bytes>,
}

/// The encoded value of an account or slot before and after a block. An empty value means that the row does not exist.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct StateChange {
    pub key: Bytes,
    pub old: Bytes,
    pub new: Bytes,
}

/// A write to [`Column::Meta`].
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct MetaRow {
    pub key: Bytes,
    pub value: Bytes,
}

pub(super) const fn state_column(key: &[u8]) -> Column {
    if key.len() == keys::ACCOUNT_BYTES {
        Column::Accounts
    } else {
        Column::Slots
    }
}

impl Changes {
    /// Decodes the stored changes of the block at `height`. Fails if the row is corrupt.
    pub fn read(height: u64, row: &[u8]) -> Result<Self, LedgerError> {
        records::decode(|| format!("changes of block {height}"), row)
    }

    /// If `batch` commits a new block, derives that block's `Changes` from it and appends them to it.
    pub(super) fn add_to(batch: &mut Batch) {
        // Migrations, snapshots and backfills write headers too, but commit no new block.
        if !writes_record(batch, keys::HEAD)
            || writes_record(batch, keys::OLDEST)
            || writes_record(batch, keys::MIGRATION)
        {
            return;
        }
        let mut changes = Self::default();
        let mut height = None;
        let mut old = Bytes::new();
        for operation in batch.operations() {
            let key = || Bytes::copy_from_slice(&operation.key);
            let value = || Bytes::from(operation.value.clone().unwrap_or_default());
            match operation.column {
                Column::Headers => height = keys::leading_height(&operation.key),
                // A layer writes each old value right before the new one.
                Column::History => old = value(),
                Column::Accounts | Column::Slots => changes.state.push(StateChange {
                    key: key(),
                    old: std::mem::take(&mut old),
                    new: value(),
                }),
                Column::Meta => changes.meta.push(MetaRow {
                    key: key(),
                    value: value(),
                }),
                Column::Code => changes.code.extend(B256::try_from(&operation.key[..])),
                Column::Trie => changes.nodes.push(key()),
                _ => {}
            }
        }
        if let Some(height) = height {
            batch.put(Column::Changes, keys::height(height), alloy_rlp::encode(changes));
        }
    }

    /// Returns the rows that the block added to the log and account indexes.
    pub(super) fn index(&self) -> impl Iterator<Item = &MetaRow> {
        self.meta.iter().filter(|row| keys::indexed_height(&row.key).is_some())
    }

    pub(super) fn put_history(&self, height: u64, batch: &mut Batch) {
        for change in &self.state {
            batch.put(Column::History, keys::history(&change.key, height), change.old.clone());
        }
    }

    /// Adds a block's certificate and receipts, read from `source`, and all its index rows to `batch`.
    pub(super) fn put_results(
        &self,
        source: &dyn Storage,
        suite: &dyn Suite,
        header: &StoredHeader,
        batch: &mut Batch,
    ) -> Result<(), StorageError> {
        let height = header.header.number;
        let key = keys::height(height);
        batch.put(Column::BlockHashes, header.hash.as_slice(), key);
        if header.section.genesis.is_none() {
            batch.put(Column::Certificates, key, required(source, Column::Certificates, &key)?);
        }
        let body = required(source, Column::Bodies, &key)?;
        let mut rows = source.iterate(Column::Receipts, &keys::position(height, 0));
        for (index, (position, receipt)) in (0..).zip(proven::receipts(suite, header, &body, &mut rows)?) {
            let hash = ReceiptRecord::read(height, index, &receipt)?.transaction_hash;
            batch.put(Column::Transactions, hash.as_slice(), position.clone());
            batch.put(Column::Receipts, position, receipt);
        }
        for row in self.index() {
            batch.put(Column::Meta, row.key.clone(), row.value.clone());
        }
        Ok(())
    }
}

/// Reconstructs from `source` the batch that committed the block at `height`, and returns it with the block's header.
pub(super) fn block_batch(
    source: &dyn Storage,
    suite: &dyn Suite,
    height: u64,
) -> Result<(Batch, StoredHeader), StorageError> {
    let key = keys::height(height);
    let mut batch = Batch::default();
    let mut copy = |column, key: &[u8]| {
        let value = required(source, column, key)?;
        batch.put(column, key, value.clone());
        Ok::<_, StorageError>(value)
    };
    let header = StoredHeader::read(height, &copy(Column::Headers, &key)?)?.verify(suite.hash_fn())?;
    let changes = Changes::read(height, &copy(Column::Changes, &key)?)?;
    copy(Column::Bodies, &key)?;
    for hash in &changes.code {
        copy(Column::Code, hash.as_slice())?;
    }
    for key in &changes.nodes {
        copy(Column::Trie, key)?;
    }
    changes.put_history(height, &mut batch);
    changes.put_results(source, suite, &header, &mut batch)?;
    for MetaRow { key, value } in changes.meta {
        batch.put(Column::Meta, key, value);
    }
    for StateChange { key, new, .. } in changes.state {
        if new.is_empty() {
            batch.delete(state_column(&key), key);
        } else {
            batch.put(state_column(&key), key, new);
        }
    }
    Ok((batch, header))
}

/// Returns whether a batch writes this key of [`Column::Meta`].
pub(super) fn writes_record(batch: &Batch, key: &[u8]) -> bool {
    batch
        .operations()
        .iter()
        .any(|it| it.column == Column::Meta && it.key == key)
}

/// Rebuilds the state history of the blocks above `height` in `target`, from their `Changes` records. Returns false if
/// the first of these blocks has no such record.
pub(crate) fn copy_history(store: &dyn Storage, height: u64, target: &dyn Storage) -> Result<bool, StorageError> {
    let first = keys::height(height + 1);
    if store.get(Column::Changes, &first)?.is_none() {
        return Ok(false);
    }
    let mut batches = Batches::new(|batch| target.write(batch));
    for (height, entry) in (height + 1..).zip(store.iterate(Column::Changes, &first)) {
        for change in Changes::read(height, &entry?.1)?.state {
            batches.add(Column::History, &keys::history(&change.key, height), Some(&change.old))?;
        }
    }
    batches.flush().map(|()| true)
}
