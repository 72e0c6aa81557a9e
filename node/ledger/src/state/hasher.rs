//! Hashes the state of each snapshot on a background thread (ADR 0039).
//!
//! With a snapshot interval of K, the hash of the state after block n·K is first needed in block n·K + K/5, so the
//! chain continues meanwhile. One scan of the state is called a *walk*.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use althing_types::{B256, GroupId, HashFn, Snapshots};
use parking_lot::Mutex;
use tracing::{info, info_span, warn};

use super::full::full_state_hash;
use crate::error::StorageResultExt;
use crate::storage::{Batch, Column, Storage};
use crate::{LedgerError, keys};

type WalkResult = Result<Option<B256>, LedgerError>;

#[derive(Debug)]
enum Walk {
    Running(JoinHandle<WalkResult>),
    Failed,
    Done { hash: B256, is_stored: bool },
}

/// Computes the hashes of a ledger's snapshots, one at a time. Dropping it cancels and joins its thread, so that the
/// database can be reopened.
#[derive(Debug)]
pub(crate) struct StateHasher {
    group: GroupId,
    storage: Arc<dyn Storage>,
    hash: HashFn,
    uses_thread: bool,
    /// The height of the latest snapshot to be hashed, and the progress of that computation.
    walk: Mutex<Option<(u64, Walk)>>,
    cancelled: Arc<AtomicBool>,
    /// How long the latest complete walk took.
    took: Arc<Mutex<Duration>>,
}

impl StateHasher {
    pub(crate) fn new(group: GroupId, storage: Arc<dyn Storage>, hash: HashFn, uses_thread: bool) -> Self {
        Self {
            group,
            storage,
            hash,
            uses_thread,
            walk: Mutex::new(None),
            cancelled: Arc::default(),
            took: Arc::default(),
        }
    }

    /// Starts hashing the snapshot that a block after `head` will commit to, unless this has already started or the
    /// hash is stored.
    pub(crate) fn start(&self, snapshots: Snapshots, head: u64) {
        let Some(base) = snapshots.pending(head) else {
            return;
        };
        let mut walk = self.walk.lock();
        if walk.as_ref().is_some_and(|(of, _)| *of == base) {
            return;
        }
        // If there is neither a stored result nor a thread, `hash_of` computes the hash itself and reports any error.
        if let Ok(Some(hash)) = self.stored(base) {
            *walk = Some((base, Walk::Done { hash, is_stored: true }));
            return;
        }
        if !self.uses_thread {
            return;
        }
        let storage = Arc::clone(&self.storage);
        let hash = self.hash;
        let cancelled = Arc::clone(&self.cancelled);
        let took = Arc::clone(&self.took);
        let span = info_span!("state_hash", group = %self.group, height = base);
        let thread = std::thread::Builder::new().name("state-hash".to_owned());
        let spawned = thread.spawn(move || {
            let _entered = span.enter();
            let began = Instant::now();
            let walked = full_state_hash(storage.as_ref(), base, hash, &cancelled);
            match &walked {
                Ok(None) => {}
                Ok(Some(_)) => {
                    *took.lock() = began.elapsed();
                    info!(seconds = began.elapsed().as_secs(), "the whole state is hashed");
                }
                Err(error) => {
                    warn!("the whole state could not be hashed, which is tried again when the hash is due: {error}")
                }
            }
            walked
        });
        *walk = spawned.ok().map(|thread| (base, Walk::Running(thread)));
    }

    /// Returns the duration of the latest walk, or zero if none has ended yet.
    pub(crate) fn latest_duration(&self) -> Duration {
        *self.took.lock()
    }

    /// Returns the hash of the whole state after the committed block `base`. Waits for the background thread, or
    /// computes the hash itself if that has no result.
    pub(crate) fn hash_of(&self, base: u64) -> Result<B256, LedgerError> {
        let mut walk = self.walk.lock();
        let walked = match walk.take() {
            Some((of, done @ Walk::Done { hash, .. })) if of == base => {
                *walk = Some((of, done));
                return Ok(hash);
            }
            Some((of, Walk::Running(thread))) if of == base => {
                if !thread.is_finished() {
                    warn!(group = %self.group, height = base, "the next block waits until the whole state is hashed; if this warning \
                        appears on a node that is in sync, vote for a longer snapshot_interval");
                }
                thread.join().ok().and_then(Result::ok).flatten()
            }
            _ => None,
        };
        let hash = match walked {
            Some(hash) => hash,
            None => {
                full_state_hash(self.storage.as_ref(), base, self.hash, &AtomicBool::new(false))?.unwrap_or_default()
            }
        };
        *walk = Some((base, Walk::Done { hash, is_stored: false }));
        Ok(hash)
    }

    /// Adds a newly finished state hash to a block's batch, so that it is not recomputed after a restart. Does not wait
    /// for the background thread.
    pub(crate) fn store(&self, batch: &mut Batch) {
        let mut walk = self.walk.lock();
        let is_finished = |(_, walk): &mut (u64, Walk)| matches!(walk, Walk::Running(thread) if thread.is_finished());
        if let Some((base, Walk::Running(thread))) = walk.take_if(is_finished) {
            let hash = thread.join().ok().and_then(Result::ok).flatten();
            *walk = Some((
                base,
                hash.map_or(Walk::Failed, |hash| Walk::Done { hash, is_stored: false }),
            ));
        }
        if let Some((base, Walk::Done { hash, is_stored })) = &mut *walk
            && !std::mem::replace(is_stored, true)
        {
            batch.put(
                Column::Meta,
                keys::STATE_HASH,
                [&keys::height(*base)[..], hash.as_slice()].concat(),
            );
        }
    }

    fn stored(&self, base: u64) -> Result<Option<B256>, LedgerError> {
        let record = self.storage.get(Column::Meta, keys::STATE_HASH);
        let record = record.during("read the hash of the state")?.unwrap_or_default();
        let hash = record.strip_prefix(&keys::height(base));
        Ok(hash.and_then(|hash| B256::try_from(hash).ok()))
    }
}

impl Drop for StateHasher {
    fn drop(&mut self) {
        self.cancelled.store(true, Ordering::Relaxed);
        if let Some((_, Walk::Running(thread))) = self.walk.get_mut().take() {
            let _ = thread.join();
        }
    }
}
