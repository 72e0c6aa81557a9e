//! The time that a leader may spend on filling a block (spec/ledger.md 2).

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

#[derive(Clone, Copy, Debug)]
pub(super) struct TimeBudget {
    /// No transaction begins after this long.
    pub(super) start: Duration,
    /// A running transaction is interrupted after this long.
    pub(super) finish: Duration,
}

impl TimeBudget {
    /// The last transaction may take as long again, so that a late start alone does not interrupt it.
    pub(super) fn from_execution_ms(ms: u64) -> Self {
        let start = Duration::from_millis(ms);
        Self {
            start,
            finish: 2 * start,
        }
    }

    /// Runs `work` with the deadline for starting a transaction, and a flag that is set once `finish` has elapsed.
    pub(super) fn run<T>(self, work: impl FnOnce(Instant, &AtomicBool) -> T) -> T {
        let is_over = AtomicBool::new(false);
        std::thread::scope(|scope| {
            let (working, ended) = channel::<()>();
            let is_over = &is_over;
            scope.spawn(move || {
                if ended.recv_timeout(self.finish) == Err(RecvTimeoutError::Timeout) {
                    is_over.store(true, Ordering::Relaxed);
                }
            });
            let done = work(Instant::now() + self.start, is_over);
            drop(working);
            done
        })
    }
}
