//! A group's use of the node's threads for parallel execution (ADR 0066).

use std::time::Duration;

use althing_execution::{ParallelReport, Workers};
use parking_lot::Mutex;

/// A group rests from speculation for so many times the processor time that it has wasted. A block bounds its own waste, but that is in no
/// client's share, so one client could cause it in every block.
const REST_FACTOR: u32 = 20;

/// Serial by default.
#[derive(Debug, Default)]
pub(crate) struct Parallelism {
    workers: Option<&'static Workers>,
    rests_until: Mutex<Option<Duration>>,
}

/// Processor time of a block's execution on all threads, in seconds.
pub(crate) struct ExecutionTime {
    pub(crate) total: f64,
    /// Without discarded speculation, which must not be divided among the block's clients.
    pub(crate) useful: f64,
}

impl Parallelism {
    pub(crate) fn on(workers: Option<&'static Workers>) -> Self {
        Self {
            workers,
            ..Self::default()
        }
    }

    /// Those for a block that begins now.
    pub(crate) fn workers(&self, now: Duration) -> Option<&'static Workers> {
        self.workers.filter(|_| *self.rests_until.lock() <= Some(now))
    }

    /// Accounts for a block that has ended, of which `own` seconds were on the calling thread.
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
