//! An interruptible sleep for background threads, so that they do not delay a shutdown.

use std::time::{Duration, Instant};

/// The interval at which a sleeping thread checks for a stop or a request.
pub(crate) const GLANCE: Duration = Duration::from_millis(200);

/// Sleeps for `time`, waking early if `is_stopped` becomes true. Returns false if it was stopped.
pub(crate) fn pause(time: Duration, is_stopped: impl Fn() -> bool) -> bool {
    let began = Instant::now();
    while let Some(left) = time.checked_sub(began.elapsed())
        && !is_stopped()
    {
        std::thread::sleep(left.min(GLANCE));
    }
    !is_stopped()
}
