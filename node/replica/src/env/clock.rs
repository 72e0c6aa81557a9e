//! A replica's access to time.

use std::fmt::Debug;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The clocks of a node.
pub trait Clock: Debug + Send + Sync {
    /// Returns the time since a fixed moment, such as the start of the process. It never decreases.
    fn monotonic(&self) -> Duration;

    /// Returns the wall-clock time in milliseconds since the Unix epoch. It may jump in both directions.
    fn unix_ms(&self) -> u64;

    /// Starts to measure the processor time of the calling thread.
    fn cpu_timer(&self) -> CpuTimer;

    /// Runs `work` on the calling thread, and sets `is_over` if it is still running after `timeout`.
    fn run_with_timeout(&self, timeout: Duration, is_over: &AtomicBool, work: Box<dyn FnOnce() + '_>);

    /// Returns [`Clock::monotonic`] in milliseconds.
    fn monotonic_ms(&self) -> u64 {
        u64::try_from(self.monotonic().as_millis()).unwrap_or(u64::MAX)
    }

    /// Returns the time that has passed since an earlier value of [`Clock::monotonic`].
    fn elapsed(&self, since: Duration) -> Duration {
        self.monotonic().saturating_sub(since)
    }
}

/// Measures processor time, which does not depend on the machine's load. It must be read on the thread that started it.
#[derive(Debug)]
pub struct CpuTimer {
    thread_time: fn() -> Duration,
    start: Duration,
}

impl CpuTimer {
    /// Starts a timer. `thread_time` returns the processor time that the calling thread has used.
    pub fn start(thread_time: fn() -> Duration) -> Self {
        Self {
            thread_time,
            start: thread_time(),
        }
    }

    /// Returns the CPU time that the thread has used since the timer started, in seconds.
    pub fn seconds(&self) -> f64 {
        (self.thread_time)().saturating_sub(self.start).as_secs_f64()
    }
}
