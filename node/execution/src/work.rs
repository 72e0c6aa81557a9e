//! Meters *work*, a deterministic measure of execution time that limits transactions and blocks (ADR 0059).
//!
//! Work is counted separately from gas, which keeps Ethereum's prices. Contracts cannot read it, and cannot catch the
//! failure when it runs out.

use althing_types::{Bytes, HashFn};

use crate::evm_hash::error_output;

/// A resource limit that has been exceeded, which fails the whole transaction or call. Each variant holds the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Excess {
    /// The execution exceeded its limit on work (metered execution time).
    #[error(
        "work limit exceeded: it needs more than {0} units of work, and more gas does not help; divide it, or have the committee vote for a \
         longer consensus_timeout"
    )]
    Work(u64),
    #[error(
        "code limit exceeded: it loads more than {0} bytes of contracts; divide it, since no vote raises this limit"
    )]
    Code(u64),
    #[error(
        "memory limit exceeded: its call frames, loaded and written words, events and table rows take more than {0} bytes; \
         divide it, since no vote raises this limit"
    )]
    Memory(usize),
    #[error(
        "event limit exceeded: its events take more than {0} bytes in JSON; divide it, since no vote raises this limit"
    )]
    Events(usize),
}

impl Excess {
    /// Encodes the error message as `Error(string)` data for the receipt's output.
    pub(crate) fn output(self, hash: HashFn) -> Bytes {
        error_output(&self.to_string(), hash)
    }
}

/// Counts the work (metered execution time) of one transaction against its limit.
#[derive(Debug, Default)]
pub(crate) struct Meter {
    budget: u64,
    /// The remaining work (metered execution time). It is negative once any resource limit is exceeded, so the
    /// interpreter needs to test only this number.
    left: i64,
    /// The exceeded limit, if it is one other than work (metered execution time), such as memory.
    other: Option<Excess>,
}

impl Meter {
    pub(crate) fn new(budget: u64) -> Self {
        Self {
            budget,
            left: i64::try_from(budget).unwrap_or(i64::MAX),
            ..Self::default()
        }
    }

    /// Deducts `work` from the remaining budget, and returns whether the transaction may continue.
    #[inline]
    pub(crate) const fn count(&mut self, work: u64) -> bool {
        self.left = self.left.saturating_sub_unsigned(work);
        self.left >= 0
    }

    /// Adds `gas` units to the remaining work (metered execution time). Gas spent is normally deducted as work, so this
    /// cancels the deduction for an operation whose gas overstates its execution time. Does nothing once a limit is
    /// exceeded.
    pub(crate) const fn discount(&mut self, gas: u64) {
        if self.left >= 0 {
            self.left = self.left.saturating_add_unsigned(gas);
        }
    }

    /// Fails the transaction for exceeding a limit, and charges its whole budget of work (metered execution time). Only
    /// the first exceeded limit is reported.
    pub(crate) fn exceed(&mut self, excess: Excess) {
        if self.left >= 0 {
            self.left = -1;
            self.other = Some(excess);
        }
    }

    pub(crate) fn excess(&self) -> Option<Excess> {
        (self.left < 0).then(|| self.other.unwrap_or(Excess::Work(self.budget)))
    }

    pub(crate) fn left(&self) -> u64 {
        u64::try_from(self.left).unwrap_or_default()
    }

    /// Returns the work (metered execution time) used so far, which is at most the budget.
    pub(crate) fn used(&self) -> u64 {
        self.budget.saturating_sub(self.left())
    }
}
