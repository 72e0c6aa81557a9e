//! Fencing and retries for writes to an external database.
//!
//! A process *claims* the database by replacing the owner records of both *lanes*, votes and blocks. Every write is
//! conditional on its lane's record, so a former owner can no longer write. A write whose outcome is unknown is retried
//! until one attempt succeeds or the group halts.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use althing_crypto::Suite;

use super::disk::{Binding, Disk};
use super::monitor::Monitor;
use super::reader::StoreReader;
use crate::storage::{Batch, Lane, Owner, StorageError, Store, StoreError};

/// The number of consecutive database failures that are tolerated however long they take.
const FAILURES_MIN: u32 = 2;
/// The maximum number of attempts to take over an external database by replacing its fencing token, which changes
/// whenever the current owner writes.
const CLAIM_ATTEMPTS: u32 = 100;

/// An external database together with the local disk that holds its copy.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) store: Arc<dyn Store>,
    pub(super) reader: StoreReader,
    pub(super) disk: Disk,
    pub(super) monitor: Arc<Monitor>,
    /// How long the external database may keep failing before the group halts.
    pub(super) patience: Duration,
    pub(super) suite: Arc<dyn Suite>,
    /// The sequence number of the last confirmed write of consensus votes to the external database. It is saved to the
    /// local disk only once a second.
    pub(super) voted: AtomicU64,
}

/// The result of comparing the external database's fencing token with the one that the local disk has recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lineage {
    Own,
    /// The external database's fencing token is missing or predates this disk's last write, as after a restore of the
    /// database.
    Older,
    /// A process with another local disk has since taken exclusive write access to the external database.
    Other,
}

/// The exclusive right to write either blocks or votes to an external database.
#[derive(Debug)]
pub(super) struct Claim {
    link: Arc<Link>,
    lane: Lane,
    /// The fencing token that the last successful write stored.
    owner: Owner,
}

pub(super) fn fenced() -> StorageError {
    StorageError::Fenced(
        "another process has claimed this node's database, so this process neither votes nor commits, even after a restart; stop it. To \
         run the node on this machine again, stop the other process, move the group's data folder here away and keep it, and start this \
         process"
            .into(),
    )
}

/// Returns a non-zero random number. `RandomState` is seeded by the operating system.
fn random() -> u64 {
    RandomState::new().hash_one(0).max(1)
}

fn is_of_claim(owner: &Owner, claim: u64) -> bool {
    owner.holder.starts_with(&format!("{claim:016x}-"))
}

/// Determines whether the external database's fencing token `owner` was written by this disk's node, is outdated, or
/// shows a later takeover from another disk. Blocks and votes have separate tokens; pass that of the votes, which
/// decides who owns the database.
pub(super) fn lineage(binding: &Binding, owner: Option<&Owner>) -> Lineage {
    match owner {
        Some(owner) if is_of_claim(owner, binding.next_claim) => Lineage::Own,
        Some(owner) if is_of_claim(owner, binding.claim) && owner.sequence >= binding.sequence => Lineage::Own,
        Some(owner) if !is_of_claim(owner, binding.claim) && owner.epoch >= binding.epoch => Lineage::Other,
        _ => Lineage::Older,
    }
}

impl Link {
    /// Takes over the external database from the owner `seen`, and returns the exclusive rights to write votes and
    /// blocks, in that order. Afterwards no write of a former owner can take effect.
    ///
    /// The new fencing epoch is at least `unix_ms`, so that it also exceeds any epochs that a restore from a backup has
    /// erased.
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
        // This is checked after the blocks' owner record is read. Of two claimants, only the one that holds the votes
        // can thus end up with the blocks.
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
            "another process claims the database or writes to it at the same time; run this node only once".into(),
        ))
    }

    /// Verifies that the fencing token `found` still belongs to this process and is not older than `confirmed`, which
    /// must have been known before the read. Otherwise records a fault that stops all writes.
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
                let why = "the database lacks writes that it had confirmed, as after a restore or with a wrong uri";
                // The right store may come back, so only the next opening judges whether votes are lost.
                let remembered = self.disk.remember(|binding| {
                    if is_of_claim(confirmed, binding.claim) {
                        binding.sequence = binding.sequence.max(self.voted.load(Ordering::SeqCst));
                    }
                });
                match remembered {
                    Ok(()) => StorageError::Unavailable(format!(
                        "{why}; the group opens again, and abstains until it is safe if those writes are still missing"
                    )),
                    Err(_) => StorageError::Engine(format!("{why}; raise [storage] restored, then restart the node")),
                }
            }
        };
        Err(self.monitor.fail(error))
    }

    /// Returns whether the database has failed often enough, and long enough since `began`, to halt the group.
    pub(super) fn is_overdue(&self, began: Instant, failures: u32) -> bool {
        failures > FAILURES_MIN && began.elapsed() >= self.patience
    }
}

impl Claim {
    pub(super) const fn owner(&self) -> &Owner {
        &self.owner
    }

    /// Writes `batch` durably to the external database, retrying after failures. After an error, the batch may or may
    /// not be stored, and no more blocks or votes can be written.
    pub(super) fn write(&mut self, batch: &Batch) -> Result<(), StorageError> {
        let link = &*self.link;
        let began = Instant::now();
        let nothing = Batch::default();
        let mut from = self.owner.clone();
        let mut to = self.owner.clone();
        let mut failures = 0;
        loop {
            link.monitor.fault().map_or(Ok(()), Err)?;
            // Each attempt writes a different owner record, so at most one of several in flight can replace `from`.
            to.sequence += 1;
            // If an earlier attempt is visible, it has stored the batch. An empty write is still needed to be sure that
            // it is durable.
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
