//! Waits for the readers of a stopped group, which keep its ledger open.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::Group;

/// How long a request to stop waits for those who still read the ledger.
const CLOSED_WITHIN: Duration = Duration::from_secs(10);

/// The pause between two looks.
const PAUSE: Duration = Duration::from_millis(20);

/// Waits until all references to a stopped group are dropped; false on timeout. Repeats the stop notification for late subscribers.
pub(crate) fn wait_closed(group: Arc<Group>) -> bool {
    let held = Arc::downgrade(&group);
    drop(group);
    let deadline = Instant::now() + CLOSED_WITHIN;
    while let Some(group) = held.upgrade() {
        group.notify_stopped();
        drop(group);
        if Instant::now() >= deadline {
            return false;
        }
        std::thread::sleep(PAUSE);
    }
    true
}
