//! Aura's schedule: time is divided into steps, and each step belongs to one sealer, its primary (spec/ledger.md 3).

use std::num::NonZeroU64;

use crate::{NodeId, SealerSet};

/// The schedule of an Aura group, which divides time into numbered steps of equal length with one proposer each. All
/// times are milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Steps(NonZeroU64);

/// The reason why a block violates Aura's step schedule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StepError {
    #[error("its step {step} is not after its parent's step {parent}")]
    NotAfterParent { step: u64, parent: u64 },
    #[error("its author {} is not the sealer scheduled for its step {step}", author.short())]
    NotThePrimary { step: u64, author: Box<NodeId> },
}

impl Steps {
    /// Creates a schedule with steps of `duration_ms` milliseconds, or returns `None` if the duration is 0.
    pub fn new(duration_ms: u64) -> Option<Self> {
        NonZeroU64::new(duration_ms).map(Self)
    }

    /// Returns the length of one step in milliseconds.
    pub const fn duration_ms(self) -> u64 {
        self.0.get()
    }

    /// Returns the number of the step that contains the time `unix_ms`.
    pub fn at(self, unix_ms: u64) -> u64 {
        unix_ms / self.0
    }

    /// Returns the earliest step allowed for a block whose parent has the time `parent_ms`.
    pub fn after(self, parent_ms: u64) -> u64 {
        self.at(parent_ms).saturating_add(1)
    }

    /// Returns the time at which `step` begins, in milliseconds since 1970.
    pub const fn start_ms(self, step: u64) -> u64 {
        step.saturating_mul(self.0.get())
    }

    /// Returns the sealer that proposes in `step`, which has the index `step mod n`, or `None` if there are no sealers.
    pub fn primary(step: u64, sealers: &SealerSet) -> Option<&NodeId> {
        sealers.leader(step, 0)
    }

    /// Returns the timestamp for a block that `author` proposes when its clock shows `wall_ms`, or `None` if it is not
    /// a sealer.
    ///
    /// The block belongs to the author's most recent step, or to its first step after the parent's if that is later.
    /// The result is `wall_ms`, clamped to that step.
    pub fn block_ms(self, parent_ms: u64, wall_ms: u64, author: &NodeId, sealers: &SealerSet) -> Option<u64> {
        let position = sealers.index_of(author)? as u64;
        let n = sealers.len() as u64;
        let next = self.after(parent_ms);
        let first = next.saturating_add((position + n - next % n) % n);
        let rotations = self.at(wall_ms).saturating_sub(first) / n;
        let start_ms = self.start_ms(first + rotations * n);
        Some(wall_ms.clamp(start_ms, start_ms.saturating_add(self.duration_ms() - 1)))
    }

    /// Checks a block's time and author against Aura's schedule. This needs no clock, so voting and importing nodes get
    /// the same result.
    ///
    /// # Errors
    ///
    /// Fails if the block's step is not after its parent's, or if `author` is not the proposer of that step.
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
