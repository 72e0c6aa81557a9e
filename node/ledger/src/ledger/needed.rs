//! Decides which old blocks and states anybody still needs. Pruning and the local copy of an external database both obey it.

use std::sync::{Arc, Weak};

use althing_types::{Genesis, Snapshots};
use parking_lot::Mutex;

/// The oldest data that must be kept. `u64::MAX` stands for none.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Needed {
    /// The height of the oldest snapshot that is hashed, served or backed up. Its state must be on the local disk.
    pub(crate) snapshot: u64,
    /// The height of the oldest block that is needed apart from a snapshot. It may be read from an external database.
    pub(super) block: u64,
}

impl Needed {
    /// Returns the height of the oldest needed block, including those that come with the snapshot.
    pub(super) fn first_block(self, genesis: &Genesis) -> u64 {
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
    pub(super) fn add(&self, needed: Needed) -> PruningGuard {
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
