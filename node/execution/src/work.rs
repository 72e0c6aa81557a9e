//! The second meter. Contracts see gas, at Ethereum's prices. *Work* measures the time that they take, and it alone bounds transactions and
//! blocks (ADR 0059). No instruction reads it, and no call frame can catch its end.

use althing_types::{Bytes, HashFn};

use crate::evm_hash::error_output;
use crate::prices::{CODE_BYTES_OF_ONE, MEMORY_BYTES_MAX};

/// A limit that ends a transaction or a call as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Excess {
    /// With the work that it was allowed.
    #[error(
        "work limit exceeded: it needs more than {0} units of work, and more gas does not help; divide it, or have the committee vote for a \
         longer consensus_timeout"
    )]
    Work(u64),
    #[error(
        "code limit exceeded: it loads more than {CODE_BYTES_OF_ONE} bytes of contracts; divide it, since no vote raises this limit"
    )]
    Code,
    #[error(
        "memory limit exceeded: its call frames, loaded and written words, events and table rows take more than {MEMORY_BYTES_MAX} bytes; \
         divide it, since no vote raises this limit"
    )]
    Memory,
    /// Only under a recorder, which then gives no trace.
    #[error("its trace is too long")]
    Trace,
}

impl Excess {
    /// The message as the receipt's output.
    pub(crate) fn output(self, hash: HashFn) -> Bytes {
        error_output(&self.to_string(), hash)
    }
}

/// The work of one transaction.
#[derive(Debug, Default)]
pub(crate) struct Meter {
    budget: u64,
    /// Negative after any excess, so that the interpreter's loop tests one number.
    left: i64,
    /// An excess of something other than work.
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

    /// Counts work, and returns whether the transaction may go on.
    #[inline]
    pub(crate) const fn count(&mut self, work: u64) -> bool {
        self.left = self.left.saturating_sub_unsigned(work);
        self.left >= 0
    }

    /// Makes up for gas that is about to be counted as work and takes less time.
    pub(crate) const fn discount(&mut self, gas: u64) {
        if self.left >= 0 {
            self.left = self.left.saturating_add_unsigned(gas);
        }
    }

    /// Ends the transaction, which then counts with all of its budget. The first excess is the one that is reported.
    pub(crate) fn exceed(&mut self, excess: Excess) {
        if self.left >= 0 {
            (self.left, self.other) = (-1, Some(excess));
        }
    }

    pub(crate) fn excess(&self) -> Option<Excess> {
        (self.left < 0).then(|| self.other.unwrap_or(Excess::Work(self.budget)))
    }

    pub(crate) fn left(&self) -> u64 {
        u64::try_from(self.left).unwrap_or_default()
    }

    /// Never more than the budget.
    pub(crate) fn used(&self) -> u64 {
        self.budget.saturating_sub(self.left())
    }
}
