//! How many consortia may run at the same time: each is several processes, which mostly wait, and the machine may be small.

use std::sync::LazyLock;

use althing_e2e::Stopwatch;
use tokio::sync::{Semaphore, SemaphorePermit};

static ROOM: LazyLock<Semaphore> = LazyLock::new(|| {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    Semaphore::new(cores + 1)
});

/// Waits for a place; it is given back when dropped.
pub(crate) async fn enter() -> (SemaphorePermit<'static>, Stopwatch) {
    let place = ROOM.acquire().await.expect("the semaphore is never closed");
    // Rust's harness names each thread after its test.
    let case = std::thread::current().name().unwrap_or_default().to_owned();
    (place, Stopwatch::start(case))
}
