//! Paces a loop that polls the nodes or the cluster, and tells the user what it waits for.

use std::time::{Duration, Instant};

use crate::terminal::output;
use anyhow::ensure;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The state of one polling loop with a time limit.
pub struct Wait {
    started: Instant,
    limit: Duration,
    /// The reason that was printed last.
    shown: String,
}

impl Wait {
    /// Begins a loop that may take `limit`.
    pub fn new(limit: Duration) -> Self {
        Self {
            started: Instant::now(),
            limit,
            shown: String::new(),
        }
    }

    /// Prints `reason` if it has changed, and sleeps until the next attempt. Fails with `reason` after the time limit.
    pub async fn pause(&mut self, reason: String) -> anyhow::Result<()> {
        ensure!(
            self.started.elapsed() < self.limit,
            "timed out after {:?}: {reason}",
            self.limit
        );
        if reason != self.shown {
            output::line_to_stderr(&format!("waiting: {reason}"));
            self.shown = reason;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        Ok(())
    }
}
