//! The node's access to the system clocks. Pure code receives the time as an argument.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use althing_replica::env::{self, CpuTimer};

use crate::os::cpu::thread_time;

/// Returns the wall-clock time in seconds since 1970.
pub fn unix_seconds() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default()
        .as_secs()
}

/// The node's clocks: a monotonic one that starts at 0 with the node, and the wall clock.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    start: Instant,
}

impl Clock {
    /// Creates a clock whose monotonic time starts at 0 now.
    pub fn start() -> Self {
        Self { start: Instant::now() }
    }

    /// Returns the milliseconds since this clock was created, normally at the node's start.
    pub fn monotonic_ms(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Returns the wall-clock time in milliseconds since 1970.
    pub fn unix_ms(&self) -> u64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    }
}

impl env::Clock for Clock {
    fn monotonic(&self) -> Duration {
        self.start.elapsed()
    }

    fn unix_ms(&self) -> u64 {
        Self::unix_ms(self)
    }

    fn cpu_timer(&self) -> CpuTimer {
        CpuTimer::start(thread_time)
    }

    fn run_with_timeout(&self, timeout: Duration, is_over: &AtomicBool, work: Box<dyn FnOnce() + '_>) {
        std::thread::scope(|scope| {
            let (working, ended) = channel::<()>();
            scope.spawn(move || {
                if ended.recv_timeout(timeout) == Err(RecvTimeoutError::Timeout) {
                    is_over.store(true, Ordering::Relaxed);
                }
            });
            work();
            drop(working);
        });
    }
}

#[cfg(test)]
mod tests {
    use althing_replica::env::Clock as _;

    use super::*;

    #[test]
    fn timeout_is_signalled_only_to_work_that_outlasts_it() {
        let clock = Clock::start();
        let is_over = AtomicBool::new(false);
        clock.run_with_timeout(Duration::from_secs(3_600), &is_over, Box::new(|| ()));
        assert!(!is_over.load(Ordering::Relaxed));

        let wait_for_signal = || {
            while !is_over.load(Ordering::Relaxed) {
                assert!(clock.monotonic().as_secs() < 60, "no signal came");
                std::thread::yield_now();
            }
        };
        clock.run_with_timeout(Duration::from_millis(1), &is_over, Box::new(wait_for_signal));
    }
}
