//! Decides which old blocks and states anybody still needs. Pruning and the local copy of an external database both obey it.

use std::sync::{Arc, Weak};

use althing_types::{Genesis, Snapshots};
use parking_lot::Mutex;

use super::Ledger;

/// The oldest data that must be kept. `u64::MAX` stands for none.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Needed {
    /// The height of the oldest snapshot that is hashed, served or backed up. Its state must be on the local disk.
    pub(crate) snapshot: u64,
    /// The height of the oldest block that is needed apart from a snapshot. It may be read from an external database.
    block: u64,
}

impl Needed {
    /// Returns the height of the oldest needed block, including those that come with the snapshot.
    fn first_block(self, genesis: &Genesis) -> u64 {
        let first = self.block.min(genesis.first_needed_with(self.snapshot));
        first.max(genesis.first_sealed())
    }
}

/// A guard against pruning. The ledger keeps the data that it names until all its clones are dropped.
#[derive(Clone, Debug)]
pub struct PruningGuard(Arc<Needed>);

impl PruningGuard {
    /// Returns the height that was passed to [`crate::Ledger::protect_from_pruning`], or `u64::MAX` for the guard of a snapshot.
    pub fn height(&self) -> u64 {
        self.0.block
    }
}

/// The guards of one ledger.
#[derive(Debug, Default)]
pub(crate) struct Guards(Mutex<Vec<Weak<Needed>>>);

impl Guards {
    fn add(&self, needed: Needed) -> PruningGuard {
        let guard = Arc::new(needed);
        let mut guards = self.0.lock();
        guards.retain(|other| other.strong_count() > 0);
        guards.push(Arc::downgrade(&guard));
        PruningGuard(guard)
    }

    /// Passes `act` what a ledger with this head and schedule of snapshots must keep: what a joining node needs, and what the
    /// guards name. No guard is added until `act` returns.
    pub(crate) fn with_needed<T>(&self, snapshots: Snapshots, head: u64, act: impl FnOnce(Needed) -> T) -> T {
        let newest = snapshots.newest(head);
        let of_chain = Needed {
            snapshot: newest.or_else(|| snapshots.pending(head)).unwrap_or(u64::MAX),
            // Until a snapshot is certified, a joining node executes every block.
            block: newest.map_or(0, |_| u64::MAX),
        };
        let guards = self.0.lock();
        let guarded = guards.iter().filter_map(Weak::upgrade);
        act(guarded.fold(of_chain, |all, one| Needed {
            snapshot: all.snapshot.min(one.snapshot),
            block: all.block.min(one.block),
        }))
    }
}

impl Ledger {
    /// Protects the blocks from `height` on from pruning until the returned guard is dropped. They may already be
    /// pruned, so check [`Ledger::oldest`] afterwards.
    pub fn protect_from_pruning(&self, height: u64) -> PruningGuard {
        self.inner.guards.add(Needed {
            snapshot: u64::MAX,
            block: height,
        })
    }

    /// Keeps the snapshot at `height` readable, with the blocks that come with it and all later ones, until the returned guard
    /// is dropped. Only the newest snapshot is certain to be complete at the time of the call.
    pub fn protect_snapshot(&self, height: u64) -> PruningGuard {
        self.inner.guards.add(Needed {
            snapshot: height,
            block: u64::MAX,
        })
    }

    /// Returns the lowest height that pruning must keep, for a joining node or a [`PruningGuard`]. This node needs no earlier
    /// block either, even to hash its state.
    pub fn first_needed(&self) -> u64 {
        self.with_first_needed(|first| first)
    }

    /// Passes [`Self::first_needed`] to `act`. No guard is added until `act` returns.
    pub(super) fn with_first_needed<T>(&self, act: impl FnOnce(u64) -> T) -> T {
        let head = self.head();
        let snapshots = self.genesis().snapshots_at(&head.section);
        let act = |needed: Needed| act(needed.first_block(self.genesis()));
        self.inner.guards.with_needed(snapshots, head.height, act)
    }

    pub(crate) fn guards(&self) -> Arc<Guards> {
        Arc::clone(&self.inner.guards)
    }
}
