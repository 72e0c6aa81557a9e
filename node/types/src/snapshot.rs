//! The schedule of state snapshots, from which new nodes join, and the block fields that authenticate them
//! (spec/ledger.md 10).

use std::collections::BTreeMap;

use alloy_rlp::{RlpDecodable, RlpEncodable};

use crate::{B256, HashFn, SealerSet};

/// A group's snapshot schedule. The state after every `interval`th block is a *snapshot*. The block a fifth of the
/// interval later *commits* to it by including its hash.
///
/// A vote can change the interval (ADR 0039), after which every block carries the schedule. A block's schedule describes
/// the heights from the last change up to the next block. For an earlier height, use the schedule of that block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Snapshots {
    interval: u64,
    /// The height from which the interval counts: that of the genesis block, or of the block that changed it.
    since: u64,
    /// The height of the last snapshot below `since`, or 0 if the interval has never changed.
    previous: u64,
}

/// The total and the failed number of transactions in the chain, up to and including one block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Totals {
    pub transactions: u64,
    pub failed: u64,
}

/// The hashes with which a later block authenticates a state snapshot, so that a joining node can verify what it
/// downloads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct SnapshotCommitment {
    /// The hash of the block at which the snapshot was taken.
    pub block: B256,
    /// The hash over the hashes of all chunks of the snapshot's state.
    pub state: B256,
    /// The [`sealer_history_hash`] of all sealer sets up to the snapshot's block.
    pub sealers: B256,
}

/// Hashes the history of a chain's sealer sets. Each set is given with the first height that it decides.
///
/// A set is skipped if it equals its predecessor, or if a later entry has the same height.
pub fn sealer_history_hash<'a>(sets: impl IntoIterator<Item = (u64, &'a SealerSet)>, hash: HashFn) -> B256 {
    let mut sets = Vec::from_iter(BTreeMap::from_iter(sets));
    sets.dedup_by_key(|(_, sealers)| *sealers);
    let mut bytes = Vec::new();
    for (first, sealers) in sets {
        bytes.extend(first.to_be_bytes());
        bytes.extend(sealers.hash(hash));
    }
    hash(&bytes)
}

impl Snapshots {
    /// Creates the schedule of a genesis, with a snapshot every `interval` blocks (at least 2).
    pub const fn every(interval: u64) -> Self {
        Self {
            interval,
            since: 0,
            previous: 0,
        }
    }

    /// Returns this schedule for a ledger whose genesis block has this `height`.
    #[must_use]
    pub const fn counted_from(self, height: u64) -> Self {
        Self { since: height, ..self }
    }

    /// Returns the number of blocks between two snapshots.
    pub fn interval(self) -> u64 {
        // A peer's block may carry any number.
        self.interval.max(2)
    }

    /// Returns the number of blocks from a snapshot to the block that includes its hash.
    pub fn delay(self) -> u64 {
        (self.interval() / 5).max(1)
    }

    /// Returns the schedule of the block at `height`, given that this is its parent's and the group wants `interval`.
    ///
    /// A change waits until the latest snapshot is committed. It also waits for the group's first snapshot, whose height
    /// a joining node must know from the genesis alone.
    #[must_use]
    pub fn next(self, height: u64, interval: u64) -> Self {
        let is_settled = self.pending(height).is_none() && self.committed_by(height).is_none();
        match self.newest(height) {
            Some(previous) if is_settled && interval != self.interval => Self {
                interval,
                since: height,
                previous,
            },
            _ => self,
        }
    }

    /// Returns whether a snapshot is taken of the state after the block at `height`.
    pub fn is_at(self, height: u64) -> bool {
        self.at_or_below(height) == Some(height)
    }

    /// Returns the height of the last snapshot under the current interval that is at or below `height`.
    fn at_or_below(self, height: u64) -> Option<u64> {
        let base = height - height.checked_sub(self.since)? % self.interval();
        (base > self.since).then_some(base)
    }

    /// Returns the height of the first snapshot above `height` under the current interval.
    pub fn after(self, height: u64) -> u64 {
        let base = self.at_or_below(height).unwrap_or(self.since);
        base.saturating_add(self.interval())
    }

    /// Returns the height of the snapshot whose hash the block at `height` includes, or `None` if that block includes
    /// none.
    pub fn committed_by(self, height: u64) -> Option<u64> {
        height.checked_sub(self.delay()).filter(|base| self.is_at(*base))
    }

    /// Returns the height of the newest snapshot whose hash is included in a block up to `head`, if any.
    pub fn newest(self, head: u64) -> Option<u64> {
        let current = self.at_or_below(head.saturating_sub(self.delay()));
        current.or(Some(self.previous)).filter(|base| *base > 0)
    }

    /// Returns the height of the snapshot at or below `head` whose hash is not yet included in a block, if any.
    pub fn pending(self, head: u64) -> Option<u64> {
        self.at_or_below(head).filter(|base| head - base < self.delay())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_is_pending_until_a_block_commits_to_it() {
        let snapshots = Snapshots::every(100);
        for (head, pending, committed_base, newest) in [
            (20, None, None, None),
            (100, Some(100), None, None),
            (119, Some(100), None, None),
            (120, None, Some(100), Some(100)),
            (219, Some(200), None, Some(100)),
            (221, None, None, Some(200)),
        ] {
            let found = (snapshots.pending(head), snapshots.committed_by(head));
            assert_eq!(
                (found, snapshots.newest(head)),
                ((pending, committed_base), newest),
                "{head}"
            );
        }
    }

    /// Returns the snapshots and the blocks that commit to them, in a chain whose group wants `interval(height)`.
    fn run(blocks: u64, interval: impl Fn(u64) -> u64) -> Vec<(u64, u64)> {
        let mut parent = Snapshots::every(interval(0));
        let mut taken = Vec::new();
        let mut committed: Vec<(u64, u64)> = Vec::new();
        for height in 1..=blocks {
            let own = parent.next(height, interval(height));
            let of_block = |schedule: Snapshots| (schedule.is_at(height), schedule.committed_by(height));
            assert_eq!(of_block(own), of_block(parent), "{height}");
            taken.extend(own.is_at(height).then_some(height));
            committed.extend(own.committed_by(height).map(|base| (base, height)));
            assert_eq!(own.newest(height), committed.last().map(|(base, _)| *base), "{height}");
            assert_eq!(own.pending(height).as_slice(), &taken[committed.len()..], "{height}");
            assert!(own.after(height) > height && own.is_at(own.after(height)));
            parent = own;
        }
        committed
    }

    #[test]
    fn interval_changes_only_between_a_commitment_and_the_next_snapshot() {
        let from = |first: u64, interval: u64| move |height| if height < first { 100 } else { interval };
        assert_eq!(run(800, from(150, 500)), [(100, 120), (650, 750)]);
        for first in [1, 100, 120, 121] {
            assert_eq!(run(800, from(first, 500)), [(100, 120), (621, 721)], "{first}");
        }
        assert_eq!(
            run(245, from(200, 10)),
            [(100, 120), (200, 220), (231, 233), (241, 243)]
        );
        assert!(run(3_000, |height| 10 + height / 37 * 7 % 50).len() > 20);
    }
}
