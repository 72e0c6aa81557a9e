//! The schedule of state snapshots, from which new nodes join, and the block fields that authenticate them
//! (spec/ledger.md 10).

use std::collections::BTreeMap;

use alloy_rlp::{RlpDecodable, RlpEncodable};

use crate::{B256, BLOCK_LIMIT_BLOCKS, HashFn, SealerSet};

/// A group's snapshot schedule. The state after every `interval`th block is a *snapshot*. The block a fifth of the
/// interval later *commits* to it by including its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Snapshots {
    interval: u64,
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
    /// Creates a schedule with a snapshot every `interval` blocks (at least 2).
    pub fn every(interval: u64) -> Self {
        Self {
            interval: interval.max(2),
        }
    }

    /// Returns the number of blocks from a snapshot to the block that includes its hash.
    pub fn delay(self) -> u64 {
        (self.interval / 5).max(1)
    }

    /// Returns whether a snapshot is taken of the state after the block at `height`.
    pub const fn is_at(self, height: u64) -> bool {
        height > 0 && height.is_multiple_of(self.interval)
    }

    /// Returns the height of the snapshot whose hash the block at `height` includes, or `None` if that block includes
    /// none.
    pub fn committed_by(self, height: u64) -> Option<u64> {
        height.checked_sub(self.delay()).filter(|base| self.is_at(*base))
    }

    /// Returns the height of the newest snapshot whose hash is included in a block up to `head`, if any.
    pub fn newest(self, head: u64) -> Option<u64> {
        let latest = head.checked_sub(self.delay())?;
        Some(latest - latest % self.interval).filter(|base| *base > 0)
    }

    /// Returns the height of the snapshot at or below `head` whose hash is not yet included in a block, if any.
    pub fn pending(self, head: u64) -> Option<u64> {
        let base = head - head % self.interval;
        (base > 0 && head - base < self.delay()).then_some(base)
    }

    /// Returns the oldest block that a node needs along with the state snapshot at height `base`. FISCO transactions
    /// from that block on may not have expired yet, so the node must know them to reject replays.
    pub fn first_block(base: u64) -> u64 {
        base.saturating_sub(BLOCK_LIMIT_BLOCKS) + 1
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
        assert_eq!([900, 1_000, 1_100].map(Snapshots::first_block), [1, 1, 101]);
    }
}
