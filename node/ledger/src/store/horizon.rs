//! Drops the rows of old blocks from the local disk.

use althing_types::Snapshots;

use super::changes::Changes;
use super::disk::Disk;
use super::local_copy::LocalCopy;
use super::reader::prefixed;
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
    /// The lowest height that stays. Reading a snapshot needs the history back to its block: for its hash, and then for joining nodes and
    /// backups. Those get as much time after the next mark as the hash has.
    fn first_kept(self, head: u64) -> u64 {
        let snapshots = self.snapshots;
        let served = snapshots
            .newest(head.saturating_sub(snapshots.delay()))
            .or_else(|| snapshots.newest(head));
        let base = served.or_else(|| snapshots.pending(head));
        (head + 1)
            .saturating_sub(self.blocks)
            .min(base.map_or(u64::MAX, |base| base + 1))
    }

    /// Makes a disk with a new ledger a copy: from now on, the store answers for all of its present blocks. Their indexes and old history
    /// are dropped at once, because no row of changes lists them.
    pub(super) fn begin(self, disk: &Disk, head: u64, oldest: u64) -> Result<(), StorageError> {
        disk.remember(|binding| {
            binding.is_copying = false;
            binding.needs_upload = false;
            binding.floor = head + 1;
            binding.oldest = oldest;
        })?;
        let kept = self.first_kept(head);
        disk.clear(Column::History, |key| {
            keys::parse_history(key).is_some_and(|(_, height)| height < kept)
        })?;
        disk.clear(Column::Meta, |key| keys::indexed_height(key).is_some())
    }

    /// Drops one batch, and returns whether more is due.
    pub(super) fn prune(self, copy: &LocalCopy, head: u64) -> Result<bool, StorageError> {
        let first = copy.link.disk.binding().oldest;
        let kept = self.first_kept(head);
        let mut batch = Batch::default();
        let mut height = first;
        while height < kept.min(first + BLOCKS_MAX) && batch.len() < ROWS_MAX {
            drop_block(copy, height, &mut batch)?;
            height += 1;
        }
        copy.link.disk.write(batch, |binding| {
            (binding.oldest, binding.floor) = (height, binding.floor.max(height));
        })?;
        Ok(height < kept)
    }
}

/// After a takeover or an upload, the disk has only a part of a block's rows.
fn drop_block(copy: &LocalCopy, height: u64, batch: &mut Batch) -> Result<(), StorageError> {
    let local = copy.local();
    let key = keys::height(height);
    let row = local.get(Column::Changes, &key)?;
    let changes = row
        .map(|row| Changes::read(height, &row))
        .transpose()?
        .unwrap_or_default();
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
    // The proof of a sealer set, which joining nodes ask for, may need a recovery from the block at which the set begins.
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
