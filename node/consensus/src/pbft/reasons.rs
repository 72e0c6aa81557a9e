//! Tracks why a block is needed, such as pending transactions or a due heartbeat. Without a reason, an idle group
//! builds no block and runs no round timer.

use std::collections::BTreeMap;

use alloy_primitives::B256;

use crate::WorkReason;

/// The maximum number of pending transactions that are tracked as reasons to run the round timer. One is enough to run
/// it.
pub const WAITING_MAX: usize = 16;
/// The number of heights that may time out on this node and be decided without a pending transaction, before that
/// transaction stops keeping the round timer running. It is then probably executable on this node only, and would cause
/// empty blocks indefinitely.
///
/// Timeouts count per height, not per view: a view without a decision indicates a faulty leader or network, and the
/// timer must still run if the next leader fails too.
pub const TIMEOUTS_MAX: u8 = 3;

/// The reasons to produce a block that currently apply, such as pending transactions or a due heartbeat block.
#[derive(Debug, Default)]
pub(super) struct WorkReasons {
    is_released: bool,
    pool: bool,
    full: bool,
    heartbeat: bool,
    waiting: BTreeMap<B256, u8>,
}

impl WorkReasons {
    pub(super) fn set(&mut self, reason: WorkReason, on: bool) {
        self.is_released = true;
        match reason {
            WorkReason::Pool => self.pool = on,
            WorkReason::Full => self.full = on,
            WorkReason::Heartbeat => self.heartbeat = on,
            WorkReason::Waiting(transaction) if !on => {
                if self.waiting.remove(&transaction).is_some() {
                    // The pool made progress, so the remaining transactions start from zero.
                    self.waiting.values_mut().for_each(|timeouts| *timeouts = 0);
                }
            }
            WorkReason::Waiting(transaction) => {
                if self.waiting.len() < WAITING_MAX {
                    self.waiting.entry(transaction).or_default();
                }
            }
        }
    }

    /// Returns whether the host has reported on its transaction pool at least once, even as empty. The host withholds
    /// this report until a new group may begin to produce blocks (spec/ledger.md 3, "Abstention").
    pub(super) const fn is_released(&self) -> bool {
        self.is_released
    }

    /// Returns whether there is any reason to build a block.
    pub(super) fn can_build(&self) -> bool {
        self.pool || self.full || self.heartbeat || !self.waiting.is_empty()
    }

    /// Returns whether the pool has enough transactions to fill a block.
    pub(super) const fn full(&self) -> bool {
        self.full
    }

    /// Returns whether this node expects a block from the leader: an idle group's heartbeat block is due, or a
    /// forwarded transaction is pending and has seen fewer than `TIMEOUTS_MAX` timeouts.
    pub(super) fn wait_for_leader(&self) -> bool {
        self.heartbeat || self.waiting.values().any(|timeouts| *timeouts < TIMEOUTS_MAX)
    }

    /// Counts one timeout against every waiting transaction, when a height is decided after one of its rounds timed
    /// out. The host then clears the transactions that the block included.
    pub(super) fn count_timeout(&mut self) {
        for timeouts in self.waiting.values_mut() {
            *timeouts = timeouts.saturating_add(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_fruitless_rounds_retire_a_transaction_as_a_reason() {
        let mut reasons = WorkReasons::default();
        let stuck = B256::repeat_byte(1);
        reasons.set(WorkReason::Waiting(stuck), true);
        for round in 0..3 {
            assert!(reasons.wait_for_leader(), "round {round}");
            reasons.count_timeout();
            reasons.set(WorkReason::Waiting(stuck), true);
        }
        assert!(!reasons.wait_for_leader());
        reasons.set(WorkReason::Waiting(B256::repeat_byte(2)), true);
        assert!(reasons.wait_for_leader(), "another transaction is a reason of its own");
    }

    #[test]
    fn waiting_transactions_count_again_when_one_is_removed() {
        let [stuck, other] = [B256::repeat_byte(1), B256::repeat_byte(2)];
        let mut reasons = WorkReasons::default();
        for transaction in [stuck, other] {
            reasons.set(WorkReason::Waiting(transaction), true);
        }
        for _ in 0..3 {
            reasons.count_timeout();
        }
        assert!(!reasons.wait_for_leader());
        reasons.set(WorkReason::Waiting(B256::repeat_byte(3)), false);
        assert!(!reasons.wait_for_leader(), "a transaction nobody named changes nothing");
        reasons.set(WorkReason::Waiting(other), false);
        assert!(reasons.wait_for_leader());
    }

    #[test]
    fn waiting_transactions_are_bounded() {
        let mut reasons = WorkReasons::default();
        for n in 0..100 {
            reasons.set(WorkReason::Waiting(B256::repeat_byte(n)), true);
        }
        assert_eq!(reasons.waiting.len(), WAITING_MAX);
    }
}
