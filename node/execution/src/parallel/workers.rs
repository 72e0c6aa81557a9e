//! The threads that speculate beside a block's own.

use std::sync::Mutex;
use std::time::Duration;

use rayon::{ThreadPool, ThreadPoolBuilder};

/// Results are adopted on one thread, which cannot keep up with more than these.
const THREADS_MAX: usize = 16;

/// Threads for all groups of a node. One window has them at a time, and a block that finds them taken goes on alone: no group waits for
/// another. They are not rayon's global pool, where a long window would delay the signatures and roots of other groups.
#[derive(Debug)]
pub struct Workers {
    pool: Mutex<ThreadPool>,
    threads: usize,
    pub(super) clock: fn() -> Duration,
}

impl Workers {
    /// None for one core, or if no thread can be started. `clock` gives the processor time of the calling thread, which is only reported.
    pub fn new(cores: usize, clock: fn() -> Duration) -> Option<Self> {
        let threads = cores.min(THREADS_MAX);
        let others = threads.checked_sub(1).filter(|others| *others > 0)?;
        let builder = ThreadPoolBuilder::new().num_threads(others);
        let pool = builder.thread_name(|number| format!("speculate-{number}")).build();
        Some(Self {
            pool: Mutex::new(pool.ok()?),
            threads,
            clock,
        })
    }

    /// With the caller's.
    pub(super) const fn threads(&self) -> usize {
        self.threads
    }

    /// Calls `job` with each thread's number; the caller's is 0. None while another block has the threads.
    pub(super) fn run<T: Default + Send>(&self, job: impl Fn(usize) -> T + Sync) -> Option<Vec<T>> {
        let pool = self.pool.try_lock().ok()?;
        let mut results: Vec<T> = std::iter::repeat_with(T::default).take(self.threads).collect();
        let (own, others) = results.split_first_mut()?;
        let job = &job;
        pool.in_place_scope(|scope| {
            for (number, result) in (1..).zip(others) {
                scope.spawn(move |_| *result = job(number));
            }
            *own = job(0);
        });
        Some(results)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_core_has_no_workers_and_taken_ones_are_not_awaited() {
        assert!(Workers::new(1, Duration::default).is_none());
        let workers = Workers::new(3, Duration::default).unwrap();
        let found = workers.run(|number| (number, workers.run(|_| ()).is_some()));
        assert_eq!(found.unwrap(), [(0, false), (1, false), (2, false)]);
    }
}
