//! Builds the `Environment` through which a replica uses the real clock, storage and worker threads.

use std::sync::{Arc, LazyLock};

use althing_crypto::Suite;
use althing_execution::Workers;
use althing_ledger::{Engines, OpenOptions};
use althing_replica::GroupSpec;
use althing_replica::env::{Environment, Metrics};
use rayon::{ThreadPool, ThreadPoolBuilder};

use crate::os::clock::Clock;
use crate::os::cpu::thread_time;
use crate::release::Release;

/// The maximum number of threads that verify peers' transactions. Four verify more than a group can execute.
const VERIFIERS_MAX: usize = 4;

/// The threads for parallel execution, which all groups share.
static WORKERS: LazyLock<Option<Workers>> = LazyLock::new(|| Workers::new(cores(), thread_time));

/// The threads that verify the signatures of peers' transactions, which all groups share. They are separate from rayon's
/// global pool, where a flood would delay the verification of blocks. For the same reason they get only half the cores.
static VERIFIERS: LazyLock<Option<ThreadPool>> = LazyLock::new(|| {
    let threads = Some((cores() / 2).min(VERIFIERS_MAX)).filter(|threads| *threads > 1)?;
    let builder = ThreadPoolBuilder::new().num_threads(threads);
    builder.thread_name(|number| format!("verify-{number}")).build().ok()
});

/// Returns the number of cores that the node may use, which respects a container's limit.
fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Creates the environment in which a group's ledger is opened and executed. Metrics are discarded unless the caller
/// replaces that field.
pub(crate) fn environment(spec: &GroupSpec, suite: &Arc<dyn Suite>, engines: Engines, clock: Clock) -> Environment {
    #[derive(Debug)]
    struct NoMetrics;
    impl Metrics for NoMetrics {}

    Environment {
        suite: Arc::clone(suite),
        engines,
        ledger_options: OpenOptions::default(),
        versions: Release::running().versions,
        workers: spec.config.enable_parallel.then(|| WORKERS.as_ref()).flatten(),
        verifiers: VERIFIERS.as_ref(),
        clock: Arc::new(clock),
        metrics: Arc::new(NoMetrics),
    }
}
