//! Drops the rows of old blocks from the local copy of an external database. The *horizon* is the number of recent
//! blocks that the copy keeps.

use althing_types::Snapshots;

use super::changes::Changes;
use super::disk::Disk;
use super::local_copy::LocalCopy;
use super::reader::{prefixed, snapshots_at};
use crate::keys;
use crate::ledger::Guards;
use crate::records::{ReceiptRecord, StoredHeader};
use crate::storage::{Batch, Column, StorageError};

/// The number of blocks by which headers outlast the other block data in the local copy of an external database.
/// Execution reads the last 256 headers, for `BLOCKHASH` and to check nodes' proofs of liveness.
const HEADERS_KEPT: u64 = 300;
/// The maximum number of blocks that are dropped from the local copy of an external database in one batch.
const BLOCKS_MAX: u64 = 256;
const ROWS_MAX: usize = 20_000;

/// The policy that determines which recent blocks stay in the local copy of an external database.
#[derive(Clone, Copy, Debug)]
pub(super) struct Horizon {
    /// The number of recent blocks to keep on the local disk (`[storage] local_blocks`).
    pub(super) blocks: u64,
    /// The schedule of snapshots in the genesis.
    pub(super) snapshots: Snapshots,
    /// The height of the genesis block.
    pub(super) genesis_height: u64,
}

impl Horizon {
    /// Returns the lowest height that must stay in the local copy of an external database.
    ///
    /// The copy keeps the configured number of recent blocks, and all blocks since the newest state snapshot, because
    /// hashing, serving or backing it up needs the values that they replaced. `guards` can name an older snapshot.
    fn first_kept(self, disk: &Disk, head: u64, guards: &Guards) -> Result<u64, StorageError> {
        let snapshots = snapshots_at(&*disk.storage, head, self.snapshots)?;
        let after_snapshot = guards.with_needed(snapshots, head, |needed| needed.snapshot.saturating_add(1));
        Ok((head + 1).saturating_sub(self.blocks).min(after_snapshot))
    }

    /// Turns a newly built or uploaded ledger into a local copy, which relies on the external database for all blocks
    /// up to `head`. Their indexes and old history are dropped at once, because no `Changes` record lists them for
    /// later removal.
    pub(super) fn begin(self, disk: &Disk, head: u64, oldest: u64) -> Result<(), StorageError> {
        disk.remember(|binding| {
            binding.is_copying = false;
            binding.needs_upload = false;
            binding.floor = head + 1;
            binding.oldest = oldest;
        })?;
        let kept = self.first_kept(disk, head, &Guards::default())?;
        disk.clear(Column::History, |key| {
            keys::parse_history(key).is_some_and(|(_, height)| height < kept)
        })?;
        disk.clear(Column::Meta, |key| keys::indexed_height(key).is_some())
    }

    /// Drops one batch of old blocks from the local disk, and returns whether more remain to be dropped.
    pub(super) fn prune(self, copy: &LocalCopy, head: u64, guards: &Guards) -> Result<bool, StorageError> {
        let first = copy.link.disk.binding().oldest.max(self.genesis_height);
        let kept = self.first_kept(&copy.link.disk, head, guards)?;
        let mut batch = Batch::default();
        let mut height = first;
        while height < kept.min(first + BLOCKS_MAX) && batch.len() < ROWS_MAX {
            drop_block(copy, height, self.genesis_height, &mut batch)?;
            height += 1;
        }
        copy.link.disk.write(batch, |binding| {
            // A floor of 0 means that the disk has dropped nothing.
            if height > self.genesis_height {
                binding.oldest = height;
                binding.floor = binding.floor.max(height);
            }
        })?;
        Ok(height < kept)
    }
}

/// Adds the deletions of one block's local rows to `batch`. If the ledger was rebuilt from the external database or
/// uploaded to it, some of these rows are already absent.
fn drop_block(copy: &LocalCopy, height: u64, genesis_height: u64, batch: &mut Batch) -> Result<(), StorageError> {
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
        let hash = ReceiptRecord::read(height, index, &receipt)?.transaction_hash;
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
    // The header of the genesis block identifies the ledger.
    if height > genesis_height + HEADERS_KEPT {
        batch.delete(Column::Headers, keys::height(height - HEADERS_KEPT));
    }
    Ok(())
}
