//! The control loop, which takes namespaces from the queue and reconciles them.
//!
//! A reconciliation (`reconcile`) runs in *rounds*. Each round takes a snapshot of the namespace and plans (`state`),
//! tests replacement pods (`admission`), and writes what differs (`writes`). After a round that writes nothing, it
//! deletes outdated pods (`pods`), labels pods for the Services of groups (`endpoints`), submits governance
//! transactions (`votes`), enlarges volumes (`growth`) and writes the statuses (`statuses`).
//!
//! `round` and `replacement` decide, without I/O, what to write and which pods to delete. `backoff` delays retries.
//! `polling` queries the nodes in the background. `history` notices a copied namespace, and records first blocks.
//! `copy` reports on such a namespace in place of all the above. `key_backups` backs up the keys and records.

mod admission;
mod agents;
mod backoff;
mod backoff_key;
mod backup_pods;
mod bundles;
mod claim;
mod cluster_issuer;
mod context;
mod copy;
mod endpoints;
mod failures;
mod growth;
mod history;
mod key_backups;
mod keys;
mod pods;
mod polling;
mod quota;
mod reconcile;
mod replacement;
mod round;
mod snapshot;
mod state;
mod statuses;
mod stores;
#[cfg(test)]
mod testing;
mod unreadable;
mod user_secrets;
mod verification;
mod votes;
mod writes;
mod written;

pub use backoff::Backoff;
pub use cluster_issuer::ClusterIssuerCache;
pub use context::{Context, ForeignNamespaces, RetryStates};
pub use polling::poll_nodes;
pub use reconcile::reconcile;

use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::FutureExt;
use tokio::sync::Semaphore;
use tokio::task::block_in_place;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::metrics::Failure;

const PANIC_PAUSE: Duration = Duration::from_secs(30);

/// Reconciles namespaces from the queue until `stop` is cancelled, then waits for the reconciliations in progress. Up
/// to `concurrency` run at once.
pub async fn drive(context: Arc<Context>, concurrency: usize, stop: CancellationToken) {
    let permits = Arc::new(Semaphore::new(concurrency.max(1)));
    let tasks = TaskTracker::new();
    loop {
        let permit = tokio::select! {
            () = stop.cancelled() => break,
            permit = Arc::clone(&permits).acquire_owned() => permit,
        };
        let namespace = tokio::select! {
            () = stop.cancelled() => break,
            namespace = context.queue.next() => namespace,
        };
        let context = Arc::clone(&context);
        tasks.spawn(async move {
            let started = Instant::now();
            let next = isolate(Box::pin(reconcile(&context, &namespace))).await.unwrap_or_else(|_| {
                tracing::error!(%namespace, "the reconciliation panicked and will be retried; report this log as a bug");
                context.metrics.count_failure(Failure::Panic);
                context.queue.pause(&namespace, PANIC_PAUSE);
                None
            });
            context.metrics.record_duration(started.elapsed().as_secs_f64());
            context.queue.done(&namespace);
            if let Some(delay) = next {
                context.queue.push_after(&namespace, delay);
            }
            drop(permit);
        });
    }
    tasks.close();
    tasks.wait().await;
}

/// Runs a reconciliation without blocking other tasks, and catches its panics. An uncaught panic would leave the
/// namespace registered as running in the queue until the operator restarts.
async fn isolate<T>(work: impl Future<Output = T>) -> std::thread::Result<T> {
    let mut work = pin!(AssertUnwindSafe(work).catch_unwind());
    // A large namespace computes for seconds between two awaits, while watches and the Lease need the runtime's workers.
    poll_fn(|waker| block_in_place(|| work.as_mut().poll(waker))).await
}

#[cfg(test)]
mod tests {
    #[tokio::test(flavor = "multi_thread")]
    async fn task_continues_when_its_reconciliation_panics() {
        assert!(super::isolate(async { panic!("overflow") }).await.is_err());
    }
}
