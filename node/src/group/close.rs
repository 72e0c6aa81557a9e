//! Waits for the readers of a stopped group, which keep its ledger open.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::Group;

/// How long to wait for readers to release the ledger of a stopped group.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Waits until all other references to a stopped group are dropped, and closes its ledger on this thread. Returns false
/// on timeout. It repeats the stop notification, so that late subscribers release the group too.
pub(crate) fn wait_closed(mut group: Arc<Group>) -> bool {
    let deadline = Instant::now() + CLOSE_TIMEOUT;
    while let Err(shared) = Arc::try_unwrap(group) {
        shared.notify_stopped();
        if Instant::now() >= deadline {
            return false;
        }
        std::thread::sleep(POLL_INTERVAL);
        group = shared;
    }
    true
}
