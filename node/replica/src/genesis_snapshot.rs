//! Submits the chunks of a genesis snapshot to the group, from the node's own account (spec/ledger.md 11).

use althing_execution::InvalidReason;
use althing_execution::genesis_snapshot::{LOADER, Progress, missing_chunks};
use althing_types::state_transfer::LoadStatus;
use althing_types::{BLOCK_LIMIT_BLOCKS, Bytes, StateError};

use crate::replica::Replica;
use crate::txpool::{Origin, PoolError};

/// The number of chunks that a sender submits before it waits for them. That many fill about one block.
const CHUNKS_AT_ONCE: usize = 32;

impl Replica {
    /// Returns how much of its genesis snapshot the group has, or `None` if it has all of it or its genesis names none.
    pub fn loading(&self) -> Result<Option<Progress>, StateError> {
        if self.ledger().genesis().snapshot.is_none() {
            return Ok(None);
        }
        let progress = Progress::of(&self.ledger().state_latest())?;
        Ok(Some(progress).filter(|it| !it.is_complete()))
    }

    /// Returns the chunks to send next, of a snapshot with `count` chunks. The search begins at `first` and wraps around, so
    /// that several senders can work on different parts.
    pub fn load_status(&self, first: u64, count: u64) -> Result<LoadStatus, StateError> {
        let state = self.ledger().state_latest();
        let first = first.min(count);
        Ok(LoadStatus {
            loaded: Progress::of(&state)?.loaded,
            missing: missing_chunks(&state, (first..count).chain(0..first), CHUNKS_AT_ONCE)?,
        })
    }

    /// Signs and submits the transaction that loads one chunk. It is no error if the chunk is pending or loaded already, or
    /// the pool is full: senders repeat a chunk that stays missing.
    ///
    /// # Errors
    ///
    /// Fails if `call` is no chunk of the group's snapshot, or the pool refuses it.
    pub fn submit_chunk(&self, call: Bytes) -> Result<(), PoolError> {
        let Some(snapshot) = self.ledger().genesis().snapshot else {
            return Err(InvalidReason::Other("the group's genesis names no snapshot".to_owned()).into());
        };
        // With a fixed salt, a chunk has one randomid, so the pool takes it once however often it is submitted.
        let block_limit = self.ledger().head().height + BLOCK_LIMIT_BLOCKS / 2;
        let raw = self.context.account.call(LOADER, call, &snapshot.hash, block_limit);
        match self.pool().submit(vec![raw], Origin::OWN, self.ledger()).remove(0) {
            Ok(_) | Err(PoolError::AlreadyKnown | PoolError::Full | PoolError::RandomIdWaits(_)) => Ok(()),
            Err(PoolError::Invalid(InvalidReason::ChunkLoaded | InvalidReason::RandomIdUsed(_))) => Ok(()),
            Err(other) => Err(other),
        }
    }
}
