//! Runs the asynchronous database drivers behind the blocking `Store` interface.

use std::sync::LazyLock;
use std::time::Duration;

use althing_ledger::storage::StoreError;
use tokio::runtime::{Builder, Runtime};

use crate::rules::unreachable;

/// The runtime that drives the sockets and timers of all external databases. It has two threads, so that a vote can be
/// sent while a block is being encrypted.
static RUNTIME: LazyLock<std::io::Result<Runtime>> = LazyLock::new(|| {
    let mut builder = Builder::new_multi_thread();
    builder.worker_threads(2).thread_name("store").enable_all().build()
});

/// Blocks until `call` completes, or fails after `time`. The future is polled on the calling thread, so that encoding
/// one request does not delay others.
pub(crate) fn wait<T>(
    address: &str,
    time: Duration,
    call: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    let no_threads = |error| {
        StoreError::Refused(format!(
            "the threads for databases did not start: {error}; restart the node"
        ))
    };
    let _entered = RUNTIME.as_ref().map_err(no_threads)?.enter();
    // `Runtime::block_on` panics on a thread of another runtime. There, the calling task's budget would also run out and never be renewed.
    let call = tokio::task::unconstrained(tokio::time::timeout(time, Box::pin(call)));
    futures::executor::block_on(call)
        .unwrap_or_else(|_| Err(unreachable(address, format!("no answer in {} s", time.as_secs()))))
}
