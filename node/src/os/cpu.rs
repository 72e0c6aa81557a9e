//! Per-thread processor time, which measures the cost of work independently of the machine's load.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// Returns the processor time that the calling thread has used since it started.
pub(crate) fn thread_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use althing_replica::env::CpuTimer;

    use super::*;

    #[test]
    fn work_counts_and_only_on_its_own_thread() {
        let timer = CpuTimer::start(thread_time);
        let sum = (0..20_000_000_u64).fold(0_u64, |sum, n| std::hint::black_box(sum ^ n));
        let worked = timer.seconds();
        assert!(worked > 0.0, "{sum}");
        let elsewhere = std::thread::spawn(|| CpuTimer::start(thread_time).seconds())
            .join()
            .unwrap();
        assert!(elsewhere < worked);
    }
}
