//! Claims of a store, and writes under them. All rules of fencing and of unknown outcomes are here.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use althing_crypto::Suite;

use super::disk::{Binding, Disk};
use super::monitor::Monitor;
use super::reader::StoreReader;
use crate::storage::{Batch, Lane, Owner, StorageError, Store, StoreError};

/// Failures in a row that never halt a group, however long they took.
const FAILURES_MIN: u32 = 2;
/// Attempts to claim a lane whose owner keeps writing.
const CLAIM_ATTEMPTS: u32 = 100;

/// A store with the disk that copies it.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) store: Arc<dyn Store>,
    pub(super) reader: StoreReader,
    pub(super) disk: Disk,
    pub(super) monitor: Arc<Monitor>,
    /// For how long a store may fail before the group halts.
    pub(super) patience: Duration,
    pub(super) suite: Arc<dyn Suite>,
    /// The sequence of the last confirmed write of votes, which the disk learns only once a second.
    pub(super) voted: AtomicU64,
}

/// How an owner record relates to a disk's claims.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lineage {
    Own,
    /// From before the disk's last write.
    Older,
    /// A later claim of another disk.
    Other,
}

/// The right to write one lane.
#[derive(Debug)]
pub(super) struct Claim {
    link: Arc<Link>,
    lane: Lane,
    /// The record of the last write that returned.
    owner: Owner,
}

pub(super) fn fenced() -> StorageError {
    StorageError::Fenced(
        "another process has claimed this node's store, so this one neither votes nor commits, also after a restart; stop it. To \
         return to this machine, stop the other process, move the group's data folder here away and keep it, and start this one"
            .into(),
    )
}

/// Each `RandomState` has keys from the operating system.
fn random() -> u64 {
    RandomState::new().hash_one(0).max(1)
}

fn is_of_claim(owner: &Owner, claim: u64) -> bool {
    owner.holder.starts_with(&format!("{claim:016x}-"))
}

/// Judges the owner record of the lane of votes, which decides who owns a store.
pub(super) fn lineage(binding: &Binding, owner: Option<&Owner>) -> Lineage {
    match owner {
        Some(owner) if is_of_claim(owner, binding.next_claim) => Lineage::Own,
        Some(owner) if is_of_claim(owner, binding.claim) && owner.sequence >= binding.sequence => Lineage::Own,
        Some(owner) if !is_of_claim(owner, binding.claim) && owner.epoch >= binding.epoch => Lineage::Other,
        _ => Lineage::Older,
    }
}

impl Link {
    /// Claims the lanes of votes and of blocks from the holder of `seen`. When it returns, no earlier write can still happen.
    ///
    /// Epochs follow the clock, so that a claim of a restored store is still above the claims that the restore has undone.
    pub(super) fn claim(self: &Arc<Self>, seen: Option<&Owner>, unix_ms: u64) -> Result<(Claim, Claim), StorageError> {
        self.disk.remember(|binding| {
            if binding.next_claim == 0 {
                binding.next_claim = random();
            }
        })?;
        let binding = self.disk.binding();
        let owner = Owner {
            epoch: unix_ms.max(seen.map_or(0, |seen| seen.epoch).max(binding.epoch) + 1),
            sequence: 0,
            // The second part tells apart two processes whose disks are clones.
            holder: format!("{:016x}-{:016x}", binding.next_claim, random()),
        };
        let holder = |owner: Option<&Owner>| owner.map(|owner| owner.holder.clone());
        let votes = self.claim_lane(Lane::Votes, &owner, |found| Ok(holder(found) == holder(seen)))?;
        // Asked after the record of blocks is read: of two claimants, only the one that holds the votes can take the blocks last.
        let holds_votes = |_: Option<&Owner>| Ok(self.store.owner(Lane::Votes)?.as_ref() == Some(&owner));
        Ok((votes, self.claim_lane(Lane::Blocks, &owner, holds_votes)?))
    }

    fn claim_lane(
        self: &Arc<Self>,
        lane: Lane,
        owner: &Owner,
        may_take: impl Fn(Option<&Owner>) -> Result<bool, StoreError>,
    ) -> Result<Claim, StorageError> {
        for _ in 0..CLAIM_ATTEMPTS {
            let found = self.store.owner(lane)?;
            if !may_take(found.as_ref())? || self.monitor.is_stopped() {
                break;
            }
            let began = Instant::now();
            match self.store.write(lane, found.as_ref(), owner, &Batch::default()) {
                Err(StoreError::OwnerChanged) => continue,
                written => written?,
            }
            self.monitor.wrote(lane, began.elapsed());
            let link = Arc::clone(self);
            let owner = owner.clone();
            return Ok(Claim { link, lane, owner });
        }
        Err(StorageError::Unavailable(
            "another process claims the store or writes to it at the same time; run this node only once".into(),
        ))
    }

    /// Requires that the record which was found continues `confirmed`, which was known before the read. Otherwise it ends all writing.
    pub(super) fn still_own(&self, confirmed: &Owner, found: Option<Owner>) -> Result<Owner, StorageError> {
        let error = match found {
            Some(found) if found.holder == confirmed.holder && found.sequence >= confirmed.sequence => {
                return Ok(found);
            }
            Some(found) if found.holder != confirmed.holder && found.epoch >= confirmed.epoch => {
                // If the disk fails, the next opening still finds the other claim in the store.
                let _ = self.disk.remember(|binding| binding.is_fenced = true);
                fenced()
            }
            _ => {
                let why = "the store lacks writes that it had confirmed, as after a restore or with a wrong uri";
                // The right store may come back, so only the next opening judges whether votes are lost.
                let remembered = self.disk.remember(|binding| {
                    if is_of_claim(confirmed, binding.claim) {
                        binding.sequence = binding.sequence.max(self.voted.load(Ordering::SeqCst));
                    }
                });
                match remembered {
                    Ok(()) => StorageError::Unavailable(format!(
                        "{why}; the group opens again, and abstains until it is safe if they are still missing"
                    )),
                    Err(_) => StorageError::Engine(format!("{why}; raise [storage] restored, then restart the node")),
                }
            }
        };
        Err(self.monitor.fail(error))
    }

    /// Whether a store that has failed this often since `began` halts the group.
    pub(super) fn is_overdue(&self, began: Instant, failures: u32) -> bool {
        failures > FAILURES_MIN && began.elapsed() >= self.patience
    }
}

impl Claim {
    pub(super) const fn owner(&self) -> &Owner {
        &self.owner
    }

    /// Returns when the batch is durable. After an error it may be stored or not, and neither lane takes another.
    pub(super) fn write(&mut self, batch: &Batch) -> Result<(), StorageError> {
        let link = &*self.link;
        let began = Instant::now();
        let nothing = Batch::default();
        let mut from = self.owner.clone();
        let mut to = self.owner.clone();
        let mut failures = 0;
        loop {
            link.monitor.fault().map_or(Ok(()), Err)?;
            // Each attempt has a record of its own, so of several that are under way at most one follows `from`.
            to.sequence += 1;
            // A visible attempt holds the batch, but may not be durable before another write has succeeded.
            let rows = if from == self.owner { batch } else { &nothing };
            let error = match link.store.write(self.lane, Some(&from), &to, rows) {
                Ok(()) => break,
                Err(StoreError::OwnerChanged) => match link.store.owner(self.lane) {
                    Ok(found) => match link.still_own(&self.owner, found)? {
                        found if found == from => StoreError::OwnerChanged,
                        found => {
                            from = found;
                            continue;
                        }
                    },
                    Err(error) => error,
                },
                Err(error) => error,
            };
            let error = StorageError::from(error);
            link.monitor.write_failed(&error);
            failures += 1;
            let pause = (link.patience / 600 * failures).min(link.patience / 30);
            if link.is_overdue(began, failures) || !link.monitor.pause(pause) {
                return Err(link.monitor.fail(error));
            }
        }
        if self.lane == Lane::Votes {
            link.voted.store(to.sequence, Ordering::SeqCst);
        }
        link.monitor.wrote(self.lane, began.elapsed());
        self.owner = to;
        Ok(())
    }
}
