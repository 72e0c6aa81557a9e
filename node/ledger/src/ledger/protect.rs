//! Lets the readers of a ledger protect old blocks and snapshots from pruning.

use std::sync::Arc;

use super::Ledger;
use super::needed::{Guards, Needed, PruningGuard};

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
