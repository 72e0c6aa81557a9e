//! A leader stays until it fails, and its heartbeats hide two failures from the followers. So it looks for them itself.

use super::core::{Raft, Role};
use crate::Settings;

impl Raft {
    /// Only where the others are a majority, because no successor could do without this node otherwise.
    pub(super) fn is_unfit(&self) -> bool {
        self.sealers.len() > self.quorum() && (self.is_overdue() || self.is_clock_behind())
    }

    /// The limit grows with each election, so that a group of slow machines still gets its block. A short timeout does not shorten the
    /// work of a block, and so does not shorten the limit.
    fn is_overdue(&self) -> bool {
        let timeout_ms = self.settings.timeout_ms.max(Settings::default().timeout_ms);
        let limit_ms = 2 * Settings::with_timeout_ms(timeout_ms).round_ms(self.elections());
        let since_ms = self.height.waiting_since_ms;
        since_ms.is_some_and(|since_ms| self.now.monotonic_ms >= since_ms + limit_ms)
    }

    /// Followers cannot refuse an old time, because a block that is proposed again has one.
    fn is_clock_behind(&self) -> bool {
        let Role::Leader { heard } = &self.role else {
            return false;
        };
        let ahead = heard.values().filter(|ms| **ms > self.settings.ahead_ms_max);
        ahead.count() >= self.quorum()
    }

    /// Resigns, and leaves the next election to the others. It does stand later, because it may hold the only block that can be proposed.
    pub(super) fn step_aside(&mut self) {
        self.aside_until_ms = self.now.monotonic_ms + 3 * self.backoff_ms(self.elections());
        self.resign();
    }
}
