//! Snapshots: what blocks say about them, reading them for a peer, and making a ledger of one (spec/ledger.md 10).
//!
//! ```text
//! member:  latest values + history ─▶ SnapshotIndex ─▶ chunks
//! joiner:  chunks, code, blocks ─▶ Staging (a storage of its own) ─▶ trie ─▶ finish ─▶ opened as any ledger ◀─ older blocks
//! ```
//!
//! Invariant: nothing here checks a certificate or a hash of what it is given. The caller has done so.

mod index;
mod old_blocks;
mod staging;
mod trie;

use althing_types::snapshot::sealer_history_hash;
use althing_types::{B256, HashFn};
use althing_types::{Receipt, SealerSet, SnapshotCommitment, Totals};

use super::{Inner, Ledger};
use crate::error::StorageResultExt;
use crate::storage::Column;
use crate::storage::Storage;
use crate::{LedgerError, keys};

pub use index::SnapshotIndex;
pub use old_blocks::{OldBlock, has_receipts};
pub use staging::Staging;

/// A set of sealers that begins before a snapshot.
#[derive(Clone, Debug)]
pub struct ProvenSealers {
    /// The first height that it decides.
    pub first: u64,
    pub sealers: SealerSet,
    /// Kept for the next node that joins, because this ledger lacks the block. It may be empty if that is the snapshot's block.
    pub proof: Vec<u8>,
}

impl Inner {
    /// The mark that the block of this height must carry. Waits for the hash of the state.
    pub(super) fn mark(&self, height: u64) -> Result<Option<SnapshotCommitment>, LedgerError> {
        let Some(base) = self.genesis.snapshots().marked_by(height) else {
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
    /// The totals that the section of the next block must carry, if it has these receipts.
    pub fn next_totals(&self, receipts: &[Receipt]) -> Option<Totals> {
        let head = self.head();
        self.genesis().snapshots().is_at(head.height + 1).then(|| Totals {
            transactions: head.transactions_total + receipts.len() as u64,
            failed: head.failed_total + receipts.iter().filter(|it| !it.succeeded()).count() as u64,
        })
    }

    /// The heights above `after` at which a set of sealers begins, ascending.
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

    /// [`ProvenSealers::proof`] of the set that begins at this height, if it came with a snapshot.
    pub fn sealer_proof(&self, first: u64) -> Result<Option<Vec<u8>>, LedgerError> {
        let stored = self.inner.storage.get(Column::Meta, &proof_key(first));
        stored.during("read the proof of a change of sealers")
    }
}

fn proof_key(first: u64) -> Vec<u8> {
    [keys::SEALER_PROOFS, &keys::height(first)].concat()
}

/// Returns the [`sealer_history_hash`] of the blocks up to this height.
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
