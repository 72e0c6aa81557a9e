//! The thread pool for speculative execution.

use std::sync::{Mutex, TryLockError};
use std::time::Duration;

use rayon::{ThreadPool, ThreadPoolBuilder};

use super::weight::HEAVY;

/// The maximum number of threads for parallel execution. A single thread validates their results, and cannot keep up
/// with more.
const THREADS_MAX: usize = 16;

/// The thread pool for parallel execution, shared by all groups of a node.
///
/// One block uses it at a time. A block that finds it busy continues serially, so no group waits for another. It is
/// separate from rayon's global pool, where it would delay other groups' signature checks and Merkle roots.
#[derive(Debug)]
pub struct Workers {
    pool: Mutex<ThreadPool>,
    threads: usize,
    pub(super) clock: fn() -> Duration,
    /// The mean processor time of a transaction from which it is executed speculatively.
    pub(super) heavy: Duration,
}

impl Workers {
    /// Starts a pool for `cores` processors. Returns `None` if there is only one, or if threads cannot be started.
    /// `clock` returns the calling thread's processor time, which decides whether speculation pays. No result depends on it.
    pub fn new(cores: usize, clock: fn() -> Duration) -> Option<Self> {
        let threads = cores.min(THREADS_MAX);
        let others = threads.checked_sub(1).filter(|others| *others > 0)?;
        let builder = ThreadPoolBuilder::new().num_threads(others);
        let pool = builder.thread_name(|number| format!("speculate-{number}")).build();
        Some(Self {
            pool: Mutex::new(pool.ok()?),
            threads,
            clock,
            heavy: HEAVY,
        })
    }

    /// Makes the pool speculate on light transactions too. That is slower, and lets tests compare the results of any block.
    #[must_use]
    pub fn eager(self) -> Self {
        let heavy = Duration::ZERO;
        Self { heavy, ..self }
    }

    /// Returns the number of threads that execute in parallel, including the calling thread.
    pub(super) const fn threads(&self) -> usize {
        self.threads
    }

    /// Runs `job` in parallel once for each thread number, with 0 on the calling thread, and returns the results.
    /// Returns `None` if another block is using the pool.
    pub(super) fn run<T: Default + Send>(&self, job: impl Fn(usize) -> T + Sync) -> Option<Vec<T>> {
        let pool = match self.pool.try_lock() {
            Ok(pool) => pool,
            // The threads survive a job that panics.
            Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
            Err(TryLockError::WouldBlock) => return None,
        };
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

    #[test]
    fn panic_of_a_worker_reaches_the_caller_and_leaves_the_pool_usable() {
        let workers = Workers::new(2, Duration::default).unwrap();
        let failing = std::panic::AssertUnwindSafe(|| workers.run(|number| assert_eq!(number, 0)));
        assert!(std::panic::catch_unwind(failing).is_err());
        assert_eq!(workers.run(|number| number), Some(vec![0, 1]));
    }
}
