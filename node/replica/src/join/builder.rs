//! Builds a ledger from the parts of a snapshot: state chunks, contract code, table rows and recent blocks. Every part
//! is verified against the snapshot's *commitment*, the hashes that the sealers certified in a later block.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use alloy_primitives::keccak256;
use althing_execution::governance_from_slots;
use althing_ledger::storage::Storage;
use althing_ledger::{Ledger, LedgerError, ProvenSealers, Staging};
use althing_replication::snapshot::{SealerHistory, WholeBlock};
use althing_types::{B256, Bytes, SealerSet, SnapshotCommitment};

use super::JoinError;
use super::blocks::Descent;
use crate::halt_reason::HaltReason;

/// Builds a ledger from the parts of a snapshot. The target storage holds a usable ledger only after
/// [`Builder::finish`].
pub(crate) struct Builder<'a> {
    origin: &'a Ledger,
    staging: Staging,
    sealer_history: &'a SealerHistory,
    commitment: SnapshotCommitment,
    /// The height of the snapshot.
    pub(crate) height: u64,
    /// The cursor over the blocks that still have to be verified and stored, newest first.
    pub(crate) descent: Descent,
    /// The hash of the sealer set that follows the snapshot, as stated in the snapshot's block. It is `None` until that
    /// block has arrived.
    next_sealers: Option<B256>,
}

impl<'a> Builder<'a> {
    /// Starts to build a ledger in `storage`. `origin` is an existing ledger of this node and group, which provides
    /// block 0. The caller must have verified `commitment`, the snapshot's certified hashes. The new ledger gets the
    /// blocks in `heights`, the last of which is the snapshot's block.
    pub(crate) fn new(
        origin: &'a Ledger,
        storage: Arc<dyn Storage>,
        sealer_history: &'a SealerHistory,
        commitment: SnapshotCommitment,
        heights: std::ops::RangeInclusive<u64>,
    ) -> Self {
        let (first, height) = heights.into_inner();
        Self {
            origin,
            staging: Staging::new(origin.clone(), storage, height),
            sealer_history,
            commitment,
            height,
            descent: Descent {
                height,
                hash: commitment.block,
                first,
                uses_all_cores: true,
            },
            next_sealers: None,
        }
    }

    /// Checks the concatenated hashes of all state chunks, `joined`, against the snapshot's certified state hash.
    pub(crate) fn check_chunk_hashes(&self, joined: &[u8]) -> Result<(), JoinError> {
        if self.origin.suite().hash_fn()(joined) == self.commitment.state {
            return Ok(());
        }
        Err(JoinError::refused(format!(
            "the chunks of its state at block {} do not have the certified hash",
            self.height
        )))
    }

    /// Stores chunks of the snapshot's state without verifying them. The caller must pass their hashes to
    /// [`Self::check_chunk_hashes`], before or afterwards.
    pub(crate) fn put_chunks(&self, chunks: &[Bytes]) -> Result<(), LedgerError> {
        self.staging.put_chunks(chunks)
    }

    /// Checks and stores contract code and the rows of tables, each under its hash.
    pub(crate) fn put_values(&self, hashes: &[B256], values: &[Bytes]) -> Result<(), JoinError> {
        // A genesis of the SM edition chooses one of the two hashes.
        let is_false = |(hash, value): &(&B256, &Bytes)| {
            keccak256(value) != **hash && self.origin.suite().hash_fn()(value) != **hash
        };
        if let Some((hash, _)) = hashes.iter().zip(values).find(is_false) {
            return Err(JoinError::refused(format!(
                "its code or table row {hash} does not have that hash"
            )));
        }
        Ok(self.staging.put_values(hashes, values)?)
    }

    /// Returns the hashes of the contract code and table rows that the state refers to and that are not stored yet. A
    /// hash may appear more than once.
    pub(crate) fn missing_values(&self) -> impl Iterator<Item = Result<B256, LedgerError>> {
        let if_missing = |hash| Ok((!self.staging.has_value(&hash)?).then_some(hash));
        self.staging
            .named_values()
            .filter_map(move |named| named.and_then(if_missing).transpose())
    }

    /// Verifies and stores the next batch of old blocks, newest first, and advances [`Self::descent`].
    pub(crate) fn put_blocks(&mut self, sent: Vec<WholeBlock>) -> Result<(), JoinError> {
        let blocks = self.descent.take(self.origin, sent, |certificate| {
            Ok(self.sealer_history.check_certificate(certificate)?)
        })?;
        self.next_sealers = self
            .next_sealers
            .or_else(|| blocks.first().map(|old| old.block.section.next_sealers));
        Ok(self.staging.put_blocks(blocks)?)
    }

    /// Completes the ledger: builds the state trie if the group uses one, and makes the snapshot's block the head.
    /// `scratch` is temporary space for sorting.
    pub(crate) fn finish(self, scratch: &dyn Storage, stopped: &AtomicBool) -> Result<(), JoinError> {
        let sets = self.sealer_sets()?;
        if self.staging.needs_trie() && !self.staging.build_trie(scratch, stopped)? {
            return Err(JoinError::Stopped);
        }
        Ok(self.staging.finish(self.commitment.state, &sets, self.descent.first)?)
    }

    /// Returns the history of sealer sets to store in the new ledger, ending with the set for the block after the
    /// snapshot.
    fn sealer_sets(&self) -> Result<Vec<ProvenSealers>, JoinError> {
        let height = self.height;
        let initial = &self.origin.genesis().sealers;
        let changes = self.sealer_history.changes(height);
        let mut sets: Vec<_> = changes
            .map(|(first, sealers, proof)| ProvenSealers {
                first,
                sealers: sealers.clone(),
                proof: proof.to_vec(),
            })
            .collect();
        let is_named = |sealers: &SealerSet| Some(sealers.hash(self.origin.suite().hash_fn())) == self.next_sealers;
        if is_named(sets.last().map_or(initial, |set| &set.sealers)) {
            return Ok(sets);
        }
        // The commitment covers only the sets that have decided a block. A recovery may even have replaced the next
        // set, so read it from the state.
        let governance = governance_from_slots(|address, slot| Ok(self.staging.slot(address, slot)?))
            .map_err(HaltReason::storage)?;
        let sealers = governance.map(|governance| governance.sealers()).filter(is_named);
        let sealers =
            sealers.ok_or_else(|| JoinError::refused(format!("it does not prove the sealers after block {height}")))?;
        sets.retain(|set| set.first <= height);
        if !is_named(sets.last().map_or(initial, |set| &set.sealers)) {
            sets.push(ProvenSealers {
                first: height + 1,
                sealers,
                proof: Vec::new(),
            });
        }
        Ok(sets)
    }
}
