//! The heights at which a group hashes its whole state, and what its blocks say about them (spec/ledger.md 10).

use std::collections::BTreeMap;

use alloy_rlp::{RlpDecodable, RlpEncodable};

use crate::{B256, BLOCK_LIMIT_BLOCKS, HashFn, SealerSet};

/// A group's schedule. The state after every `interval`th block is a *snapshot*, and a block a fifth of the interval later *marks* it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Snapshots {
    interval: u64,
}

/// The numbers of transactions up to and including a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Totals {
    pub transactions: u64,
    pub failed: u64,
}

/// A block's statement about the snapshot that it marks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct SnapshotCommitment {
    /// The hash of the snapshot's block.
    pub block: B256,
    /// The hash of the hashes of its chunks.
    pub state: B256,
    /// The [`sealer_history_hash`] of all blocks up to the snapshot's.
    pub sealers: B256,
}

/// Hashes the sets of sealers of a chain. Each comes with the first height that it decides.
///
/// A set that repeats its predecessor is left out, and so is one that the next replaces at the same height.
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
    pub fn every(interval: u64) -> Self {
        Self {
            interval: interval.max(2),
        }
    }

    /// The blocks between a snapshot and its mark.
    pub fn delay(self) -> u64 {
        (self.interval / 5).max(1)
    }

    /// Whether the state after this block is a snapshot.
    pub const fn is_at(self, height: u64) -> bool {
        height > 0 && height.is_multiple_of(self.interval)
    }

    /// The snapshot that the block of this height marks.
    pub fn committed_by(self, height: u64) -> Option<u64> {
        height.checked_sub(self.delay()).filter(|base| self.is_at(*base))
    }

    /// The newest snapshot that a chain with this head has marked.
    pub fn newest(self, head: u64) -> Option<u64> {
        let latest = head.checked_sub(self.delay())?;
        Some(latest - latest % self.interval).filter(|base| *base > 0)
    }

    /// The snapshot that a chain with this head has reached and not marked yet.
    pub fn pending(self, head: u64) -> Option<u64> {
        let base = head - head % self.interval;
        (base > 0 && head - base < self.delay()).then_some(base)
    }

    /// The oldest block that comes with the snapshot of this height: the next block may not repeat a `randomid` from there on.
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
