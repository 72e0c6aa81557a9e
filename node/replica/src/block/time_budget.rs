//! The time that a leader may spend on filling a block (spec/ledger.md 2).

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use crate::env::Clock;

#[derive(Clone, Copy, Debug)]
pub(crate) struct TimeBudget {
    /// No transaction begins after this long.
    pub(crate) start: Duration,
    /// A running transaction is interrupted after this long.
    pub(crate) finish: Duration,
}

impl TimeBudget {
    /// The last transaction may take as long again, so that a late start alone does not interrupt it.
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
