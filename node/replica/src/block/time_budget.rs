//! The time that a leader may spend on filling a block (spec/ledger.md 2).

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use crate::env::Clock;

/// The time limits for filling one block, measured from the moment at which the leader starts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimeBudget {
    /// The time after which the leader starts no further transaction in the block.
    pub(crate) start: Duration,
    /// The time after which a transaction that is still running is interrupted.
    pub(crate) finish: Duration,
}

impl TimeBudget {
    /// Creates a budget that starts transactions for `ms` milliseconds and interrupts them after twice that time, so
    /// that a transaction is not interrupted merely because it started late.
    pub(crate) fn from_execution_ms(ms: u64) -> Self {
        let start = Duration::from_millis(ms);
        Self {
            start,
            finish: 2 * start,
        }
    }

    /// Runs `work` with the deadline for starting a transaction, and a flag that is set once `finish` has elapsed.
    pub(crate) fn run<T>(self, clock: &dyn Clock, work: impl FnOnce(Duration, &AtomicBool) -> T) -> T {
        let is_over = AtomicBool::new(false);
        let mut result = None;
        let timed = || result = Some(work(clock.monotonic() + self.start, &is_over));
        clock.run_with_timeout(self.finish, &is_over, Box::new(timed));
        result.expect("a clock runs the work that it is given")
    }
}
