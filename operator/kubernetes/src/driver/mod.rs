//! Takes namespaces from the queue and reconciles them.

mod admission;
mod backoff;
mod backoff_key;
mod claim;
mod context;
mod endpoints;
mod failures;
mod keys;
mod pods;
mod polling;
mod quota;
mod reconcile;
mod snapshot;
mod state;
mod statuses;
mod votes;
mod writes;
mod written;

pub use backoff::Backoff;
pub use context::{Context, ForeignNamespaces, RetryStates};
pub use polling::poll_nodes;
pub use reconcile::reconcile;

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;

use tokio::sync::Semaphore;
use tokio::task::block_in_place;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// Works until `stop`; what is under way is finished.
pub async fn drive(context: Arc<Context>, concurrency: usize, stop: CancellationToken) {
    let permits = Arc::new(Semaphore::new(concurrency.max(1) + 1));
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
            // A large namespace computes for seconds between two awaits, while watches and the Lease need the runtime's workers.
            let mut reconciliation = pin!(reconcile(&context, &namespace));
            let next = poll_fn(|waker| block_in_place(|| reconciliation.as_mut().poll(waker))).await;
            context.metrics.record_duration(started.elapsed().as_secs_f64());
            context.queue.charge(&namespace, started.elapsed());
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
