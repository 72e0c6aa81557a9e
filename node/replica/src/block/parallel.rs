//! Decides when a group may use the node's worker threads to execute transactions speculatively in parallel (ADR 0066).
//! A group whose speculative results were discarded executes serially for a while.

use std::time::Duration;

use althing_execution::{ParallelReport, Workers};
use parking_lot::Mutex;

/// After speculative execution has wasted CPU time, the group executes serially for this multiple of the wasted time.
///
/// The waste per block is bounded, but it is charged to no client, so without the pause one client could cause it in
/// every block.
const REST_FACTOR: u32 = 20;

/// A group's access to the worker threads for parallel execution. The default value has no workers, so execution is
/// serial.
#[derive(Debug, Default)]
pub(crate) struct Parallelism {
    workers: Option<&'static Workers>,
    rests_until: Mutex<Option<Duration>>,
}

/// Processor time of a block's execution on all threads, in seconds.
pub(crate) struct ExecutionTime {
    pub(crate) total: f64,
    /// The CPU time excluding discarded speculative work. Only this part is charged to the clients whose transactions
    /// are in the block.
    pub(crate) useful: f64,
}

impl Parallelism {
    pub(crate) fn on(workers: Option<&'static Workers>) -> Self {
        Self {
            workers,
            ..Self::default()
        }
    }

    /// Returns the worker threads for a block that starts at `now`, or `None` if the block must be executed serially.
    pub(crate) fn workers(&self, now: Duration) -> Option<&'static Workers> {
        let workers = self.workers?;
        if *self.rests_until.lock() > Some(now) {
            return None;
        }
        Some(workers)
    }

    /// Returns the CPU time of a finished block, and pauses parallel execution if the block wasted work. `own` is the
    /// time used on the calling thread, in seconds.
    pub(crate) fn record(&self, report: ParallelReport, own: f64, now: Duration) -> ExecutionTime {
        if !report.wasted.is_zero() {
            *self.rests_until.lock() = Some(now + report.wasted * REST_FACTOR);
        }
        let total = own + report.elsewhere.as_secs_f64();
        let useful = (total - report.wasted.as_secs_f64()).max(0.0);
        ExecutionTime { total, useful }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn waste_is_charged_to_no_client_and_followed_by_a_rest() {
        let workers = Box::leak(Box::new(Workers::new(2, || Duration::ZERO).unwrap()));
        let parallelism = Parallelism::on(Some(workers));
        let now = Duration::ZERO;
        assert!(parallelism.workers(now).is_some() && Parallelism::on(None).workers(now).is_none());
        let report = ParallelReport {
            wasted: Duration::from_secs(1),
            elsewhere: Duration::from_secs(2),
            ..ParallelReport::default()
        };
        let time = parallelism.record(report, 3.0, now);
        assert_eq!((time.total, time.useful), (5.0, 4.0));
        // A serial block does not end the rest.
        parallelism.record(ParallelReport::default(), 1.0, now);
        let has_workers = |seconds| parallelism.workers(now + Duration::from_secs(seconds)).is_some();
        assert_eq!([19, 20].map(has_workers), [false, true]);
    }
}
