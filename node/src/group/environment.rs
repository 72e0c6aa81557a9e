//! Builds the `Environment` through which a replica uses the real clock, storage and worker threads.

use std::sync::{Arc, LazyLock};

use althing_crypto::Suite;
use althing_execution::Workers;
use althing_ledger::{Engines, OpenOptions};
use althing_replica::GroupSpec;
use althing_replica::env::{Environment, Metrics};

use crate::os::clock::Clock;
use crate::os::cpu::thread_time;
use crate::release::Release;

/// The threads for parallel execution, which all groups share. The number of cores respects a container's limit.
static WORKERS: LazyLock<Option<Workers>> = LazyLock::new(|| {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    Workers::new(cores, thread_time)
});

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
        clock: Arc::new(clock),
        metrics: Arc::new(NoMetrics),
    }
}
