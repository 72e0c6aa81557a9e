//! Per-thread CPU time, which measures a stage independently of the machine's load.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// Must be read on the thread that started it.
#[derive(Debug)]
pub(crate) struct CpuTimer(Duration);

impl CpuTimer {
    pub(crate) fn start() -> Self {
        Self(thread_time())
    }

    /// Seconds of processor time since the start.
    pub(crate) fn seconds(&self) -> f64 {
        thread_time().saturating_sub(self.0).as_secs_f64()
    }
}

/// Processor time of the calling thread since its start.
pub(crate) fn thread_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_counts_and_only_on_its_own_thread() {
        let timer = CpuTimer::start();
        let sum = (0..20_000_000_u64).fold(0_u64, |sum, n| std::hint::black_box(sum ^ n));
        let worked = timer.seconds();
        assert!(worked > 0.0, "{sum}");
        let elsewhere = std::thread::spawn(|| CpuTimer::start().seconds()).join().unwrap();
        assert!(elsewhere < worked);
    }
}
