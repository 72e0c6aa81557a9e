//! The sleep of a thread that must not delay a stop.

use std::time::{Duration, Instant};

/// How soon a waiting thread notices a stop or a request.
pub(crate) const GLANCE: Duration = Duration::from_millis(200);

/// Returns false as soon as `is_stopped`.
pub(crate) fn pause(time: Duration, is_stopped: impl Fn() -> bool) -> bool {
    let began = Instant::now();
    while let Some(left) = time.checked_sub(began.elapsed()).filter(|_| !is_stopped()) {
        std::thread::sleep(left.min(GLANCE));
    }
    !is_stopped()
}
