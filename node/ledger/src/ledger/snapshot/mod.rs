//! State snapshots, from which a new node can join without executing every block (spec/ledger.md 10).
//!
//! A snapshot is the state after a block, divided into chunks. A later block carries a commitment to it, which the
//! specification calls its *mark*. This module computes commitments, reads chunks for peers, and builds a ledger from
//! received chunks.
//!
//! ```text
//! member:  latest values + history ─▶ SnapshotIndex ─▶ chunks
//! joiner:  chunks, code, blocks ─▶ Staging (a storage of its own) ─▶ trie ─▶ finish ─▶ opened as any ledger ◀─ older blocks
//! ```
//!
//! The caller must verify the hashes and certificates of everything that it passes in.

mod index;
mod old_blocks;
mod staging;
mod trie;

use althing_types::snapshot::sealer_history_hash;
use althing_types::{B256, HashFn};
use althing_types::{SealerSet, SnapshotCommitment, Snapshots};

use super::{Inner, Ledger};
use crate::error::StorageResultExt;
use crate::storage::Column;
use crate::storage::Storage;
use crate::{LedgerError, keys};

pub use index::SnapshotIndex;
pub use old_blocks::{OldBlock, has_receipts};
pub use staging::Staging;

/// A sealer set in the history that leads up to a snapshot, with the proof of the change to it.
#[derive(Clone, Debug)]
pub struct ProvenSealers {
    /// The height of the first block that these sealers decide.
    pub first: u64,
    pub sealers: SealerSet,
    /// The encoded proof of the change to this sealer set. A ledger built from a state snapshot lacks the block that
    /// made the change, so it stores the proof for nodes that join later. It may be empty if the snapshot's own block
    /// made the change.
    pub proof: Vec<u8>,
}

impl Inner {
    fn snapshots(&self) -> Snapshots {
        self.genesis.snapshots_at(&self.head.read().section)
    }

    /// Starts to hash the snapshot that a later block will commit to, if there is one.
    pub(super) fn hash_pending_snapshot(&self) {
        let height = self.head.read().height;
        self.hasher.start(self.snapshots(), height);
    }

    /// Returns the snapshot commitment (the hash of an earlier state snapshot) that the block at `height` must carry,
    /// or `None` if none is due. Blocks until the snapshot's state has been hashed.
    pub(super) fn commitment(
        &self,
        schedule: Snapshots,
        height: u64,
    ) -> Result<Option<SnapshotCommitment>, LedgerError> {
        let Some(base) = schedule.committed_by(height) else {
            return Ok(None);
        };
        let head = self.head.read().height;
        let header = self.header_record(base)?.ok_or(LedgerError::Stale { base, head })?;
        Ok(Some(SnapshotCommitment {
            block: header.hash,
            state: self.hasher.hash_of(base)?,
            sealers: sealer_history(&*self.storage, base, self.hash)?,
        }))
    }
}

impl Ledger {
    /// Returns the schedule of snapshots that applies at the head and the next block.
    pub fn snapshots(&self) -> Snapshots {
        self.inner.snapshots()
    }

    /// Returns the height of the newest snapshot that a block of this ledger commits to, if any.
    pub fn newest_snapshot(&self) -> Option<u64> {
        let head = self.head();
        self.genesis().snapshots_at(&head.section).newest(head.height)
    }

    /// Returns the height of the block that commits to the snapshot at `base`, or will. Returns `None` if the ledger has
    /// no snapshot at that height.
    pub fn commitment_height(&self, base: u64) -> Result<Option<u64>, LedgerError> {
        let snapshots = self.header(base)?.map(|it| self.genesis().snapshots_at(&it.section));
        Ok(snapshots.filter(|it| it.is_at(base)).map(|it| base + it.delay()))
    }

    /// Returns the commitment to the snapshot at `base`, or `None` if no block of this ledger has one.
    pub fn commitment_to(&self, base: u64) -> Result<Option<SnapshotCommitment>, LedgerError> {
        let committing = self.commitment_height(base)?.map(|height| self.header(height));
        Ok(committing.transpose()?.flatten().and_then(|it| it.section.snapshot))
    }

    /// Returns how long the latest hashing of the whole state took, or zero if this process has not hashed a state yet.
    pub fn state_hash_duration(&self) -> std::time::Duration {
        self.inner.hasher.latest_duration()
    }

    /// Returns the heights above `after` at which a new sealer set takes effect, in ascending order.
    pub fn sealer_changes(&self, after: u64) -> Result<Vec<u64>, LedgerError> {
        let next = self.head().height + 1;
        let mut heights = Vec::new();
        for entry in self.inner.storage.iterate(Column::Meta, &keys::sealers(next)) {
            let (key, _) = entry.during("read the sealers")?;
            let inverted = key.strip_prefix(keys::SEALERS).and_then(keys::leading_height);
            match inverted.map(|inverted| !inverted) {
                Some(first) if first > after => heights.push(first),
                _ => break,
            }
        }
        heights.reverse();
        Ok(heights)
    }

    /// Returns the [`ProvenSealers::proof`] of the sealer set that takes effect at height `first`, or `None` if that
    /// set was not received with a snapshot.
    pub fn sealer_proof(&self, first: u64) -> Result<Option<Vec<u8>>, LedgerError> {
        let stored = self.inner.storage.get(Column::Meta, &proof_key(first));
        stored.during("read the proof of a change of sealers")
    }
}

fn proof_key(first: u64) -> Vec<u8> {
    [keys::SEALER_PROOFS, &keys::height(first)].concat()
}

/// Returns the hash of all sealer sets that took effect up to `height`, each with its first height
/// ([`sealer_history_hash`]).
pub(crate) fn sealer_history(storage: &dyn Storage, height: u64, hash: HashFn) -> Result<B256, LedgerError> {
    let mut sets = Vec::new();
    for entry in storage.iterate(Column::Meta, &keys::sealers(height)) {
        let (key, value) = entry.during("read the sealers")?;
        let Some(inverted) = key.strip_prefix(keys::SEALERS).and_then(keys::leading_height) else {
            break;
        };
        sets.push((!inverted, crate::records::decode_sealers(&value)?));
    }
    Ok(sealer_history_hash(
        sets.iter().map(|(first, sealers)| (*first, sealers)),
        hash,
    ))
}
