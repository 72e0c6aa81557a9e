//! Aura's schedule: time is divided into steps, and each step belongs to one sealer, its primary (spec/ledger.md 3).

use std::num::NonZeroU64;

use crate::{NodeId, SealerSet};

/// The steps of one group. All times are milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Steps(NonZeroU64);

/// The reason why a block does not fit the schedule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StepError {
    #[error("its step {step} is not after its parent's step {parent}")]
    NotAfterParent { step: u64, parent: u64 },
    #[error("its author {} is not the primary of its step {step}", author.short())]
    NotThePrimary { step: u64, author: Box<NodeId> },
}

impl Steps {
    /// `None` for a duration of 0.
    pub fn new(duration_ms: u64) -> Option<Self> {
        NonZeroU64::new(duration_ms).map(Self)
    }

    pub const fn duration_ms(self) -> u64 {
        self.0.get()
    }

    /// The step that this time is in.
    pub fn at(self, unix_ms: u64) -> u64 {
        unix_ms / self.0
    }

    /// The first step that a child of a block with this time may have.
    pub fn after(self, parent_ms: u64) -> u64 {
        self.at(parent_ms).saturating_add(1)
    }

    pub const fn start_ms(self, step: u64) -> u64 {
        step.saturating_mul(self.0.get())
    }

    /// The sealer at position `step mod n`.
    pub fn primary(step: u64, sealers: &SealerSet) -> Option<&NodeId> {
        sealers.leader(step, 0)
    }

    /// The time that `author` gives a block when its clock shows `wall_ms`: the nearest in its latest step that has begun, or in its first
    /// step after the parent if that is later. `None` if it does not seal.
    pub fn block_ms(self, parent_ms: u64, wall_ms: u64, author: &NodeId, sealers: &SealerSet) -> Option<u64> {
        let position = sealers.index_of(author)? as u64;
        let n = sealers.len() as u64;
        let next = self.after(parent_ms);
        let first = next.saturating_add((position + n - next % n) % n);
        let rotations = self.at(wall_ms).saturating_sub(first) / n;
        let start_ms = self.start_ms(first + rotations * n);
        Some(wall_ms.clamp(start_ms, start_ms.saturating_add(self.duration_ms() - 1)))
    }

    /// The rule of validity, which needs no clock: voters and importers check it alike.
    pub fn check(self, parent_ms: u64, unix_ms: u64, author: &NodeId, sealers: &SealerSet) -> Result<(), StepError> {
        let step = self.at(unix_ms);
        let parent = self.at(parent_ms);
        if step <= parent {
            Err(StepError::NotAfterParent { step, parent })
        } else if Self::primary(step, sealers) == Some(author) {
            Ok(())
        } else {
            let author = Box::new(*author);
            Err(StepError::NotThePrimary { step, author })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(byte: u8) -> NodeId {
        NodeId::new([byte; 64])
    }

    fn five() -> (Steps, SealerSet) {
        (Steps::new(2_000).unwrap(), SealerSet::new((0..5).map(node).collect()))
    }

    #[test]
    fn block_has_the_latest_step_of_its_author() {
        let (steps, sealers) = five();
        // The parent is in step 10, and node 2 has the steps 12, 17, 22 and so on.
        for (wall_ms, expected) in [
            (0, 24_000),
            (24_500, 24_500),
            (33_999, 25_999),
            (34_000, 34_000),
            (3_600_000, 3_595_999),
        ] {
            assert_eq!(steps.block_ms(20_100, wall_ms, &node(2), &sealers), Some(expected));
            assert_eq!(steps.check(20_100, expected, &node(2), &sealers), Ok(()));
        }
        assert_eq!(steps.block_ms(20_100, 20_200, &node(0), &sealers), Some(30_000));
        assert_eq!(steps.block_ms(20_100, 20_200, &node(9), &sealers), None);
        assert!(steps.block_ms(u64::MAX, u64::MAX, &node(2), &sealers).is_some());
    }

    #[test]
    fn step_has_one_block_and_one_author() {
        let (steps, sealers) = five();
        let refusal = |unix_ms, author| steps.check(20_100, unix_ms, &node(author), &sealers).unwrap_err();
        assert_eq!(refusal(21_999, 0), StepError::NotAfterParent { step: 10, parent: 10 });
        assert!(matches!(refusal(22_000, 2), StepError::NotThePrimary { step: 11, .. }));
    }
}
