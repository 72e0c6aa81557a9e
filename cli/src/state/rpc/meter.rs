//! Shows how far a long step of the conversion has come.

use std::time::{Duration, Instant};

use crate::terminal::progress::Progress;

/// The interval at which a line is printed if standard error is not a terminal.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);

/// Reports progress on standard error, and removes its spinner when dropped.
pub(super) struct Meter {
    progress: Progress,
    reported: Instant,
}

impl Meter {
    pub(super) fn new() -> Self {
        Self {
            progress: Progress::new(),
            reported: Instant::now(),
        }
    }

    /// Shows that `done` of the `total` items of `step` are done.
    pub(super) fn show(&mut self, step: &str, done: u64, total: u64) {
        let text = format!("{step}: {done} of {total}");
        self.progress.step(&text);
        if self.reported.elapsed() >= REPORT_INTERVAL {
            self.reported = Instant::now();
            self.progress.waiting(&text);
        }
    }

    /// Prints a permanent line.
    pub(super) fn say(&mut self, text: &str) {
        self.progress.done(text);
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        self.progress.finish();
    }
}
