//! Drops the rows of old blocks from the local disk.

use althing_types::Snapshots;

use super::changes::Changes;
use super::local_copy::LocalCopy;
use super::reader::{prefixed, required};
use crate::keys;
use crate::records::{StoredHeader, StoredReceipt};
use crate::storage::{Batch, Column, StorageError};

/// Headers stay for this many blocks more: `BLOCKHASH` and proofs of life read the last 256 on the execute thread.
const HEADERS_KEPT: u64 = 300;
/// The size of one batch.
const BLOCKS_MAX: u64 = 256;
const ROWS_MAX: usize = 20_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Horizon {
    /// `[storage] local_blocks`.
    pub(super) blocks: u64,
    pub(super) snapshots: Snapshots,
}

impl Horizon {
    /// The lowest height that stays. The hash of the whole state reads the history back to its block, until a block has marked it.
    fn first_kept(self, head: u64) -> u64 {
        let hashed_from = self.snapshots.pending(head).map_or(u64::MAX, |base| base + 1);
        (head + 1).saturating_sub(self.blocks).min(hashed_from)
    }

    /// Drops one batch, and returns whether more is due.
    pub(super) fn prune(self, copy: &LocalCopy, head: u64) -> Result<bool, StorageError> {
        let (first, kept) = (copy.link.disk.tie().oldest, self.first_kept(head));
        let (mut batch, mut height) = (Batch::default(), first);
        while height < kept.min(first + BLOCKS_MAX) && batch.len() < ROWS_MAX {
            drop_block(copy, height, &mut batch)?;
            height += 1;
        }
        copy.link.disk.write(batch, |tie| {
            (tie.oldest, tie.floor) = (height, tie.floor.max(height));
        })?;
        Ok(height < kept)
    }
}

/// After a takeover or an abandoned move out, the disk has only a part of a block's rows.
fn drop_block(copy: &LocalCopy, height: u64, batch: &mut Batch) -> Result<(), StorageError> {
    let (local, key) = (copy.local(), keys::height(height));
    let row = local.get(Column::Changes, &key)?;
    let row = row.map_or_else(|| required(&copy.link.reader, Column::Changes, &key), Ok)?;
    let changes = Changes::read(height, &row)?;
    for change in &changes.state {
        batch.delete(Column::History, keys::history(&change.key, height));
    }
    for row in changes.index() {
        batch.delete(Column::Meta, row.key.clone());
    }
    for (index, entry) in (0..).zip(prefixed(local, Column::Receipts, &[], &key)) {
        let (position, receipt) = entry?;
        let hash = StoredReceipt::read(height, index, &receipt)?.transaction_hash;
        batch.delete(Column::Transactions, hash.as_slice());
        batch.delete(Column::Receipts, position);
    }
    if let Some(header) = local.get(Column::Headers, &key)? {
        batch.delete(
            Column::BlockHashes,
            StoredHeader::read(height, &header)?.hash.as_slice(),
        );
    }
    // The consensus thread looks for a recovery in the block at which a sealer set begins.
    if local.get(Column::Meta, &keys::sealers(height))?.is_none() {
        batch.delete(Column::Bodies, key);
    }
    batch.delete(Column::Certificates, key);
    batch.delete(Column::Changes, key);
    // Block 0's header identifies the ledger.
    if height > HEADERS_KEPT {
        batch.delete(Column::Headers, keys::height(height - HEADERS_KEPT));
    }
    Ok(())
}
