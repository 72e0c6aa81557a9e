//! Opens a replica in the environment of this process.

use std::sync::{Arc, LazyLock};

use althing_crypto::Suite;
use althing_execution::Workers;
use althing_ledger::{Engines, OpenOptions};
use althing_replica::env::Environment;
use althing_replica::{GroupSpec, OpenGroupError, OpenReplica};

use super::store::open_copy;
use crate::clock::Clock;
use crate::cpu::thread_time;
use crate::metrics::Metrics;
use crate::release::Release;

/// The threads for parallel execution, which all groups share. The number of cores respects a container's limit.
static WORKERS: LazyLock<Option<Workers>> = LazyLock::new(|| {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    Workers::new(cores, thread_time)
});

/// Opens a group's ledger and vote log, on its disk or in its store.
pub(crate) fn open_replica(
    spec: GroupSpec,
    suite: Arc<dyn Suite>,
    engines: &Engines,
    metrics: Metrics,
    clock: Clock,
) -> Result<OpenReplica, OpenGroupError> {
    let env = Environment {
        suite,
        engines: engines.clone(),
        ledger_options: OpenOptions::default(),
        versions: Release::running().versions,
        workers: spec.config.enable_parallel.then(|| WORKERS.as_ref()).flatten(),
        clock: Arc::new(clock),
        metrics: Arc::new(metrics),
    };
    OpenReplica::open(spec, env, open_copy)
}
