//! Lets a Raft leader detect that it should resign. A leader with a stalled executor or a slow clock still sends
//! heartbeats, so its followers would never replace it.

use super::core::{Raft, Role};
use crate::Settings;

impl Raft {
    /// Returns whether this leader should resign because its executor is stalled or its clock is behind. It is always
    /// `false` if the other sealers are not a majority, because any successor would depend on this node.
    pub(super) fn is_unfit(&self) -> bool {
        self.sealers.len() > self.quorum() && (self.is_overdue() || self.is_clock_behind())
    }

    /// Returns whether this leader has waited too long for its executor.
    ///
    /// The limit grows with each election, so that a group of slow machines still gets its block. A timeout below the
    /// default does not lower it, because building a block takes no less time.
    fn is_overdue(&self) -> bool {
        let timeout_ms = self.settings.timeout_ms.max(Settings::default().timeout_ms);
        let limit_ms = 2 * Settings::with_timeout_ms(timeout_ms).round_ms(self.elections());
        let since_ms = self.height.waiting_since_ms;
        since_ms.is_some_and(|since_ms| self.now.monotonic_ms >= since_ms + limit_ms)
    }

    /// Returns whether a majority's clocks are more than `ahead_ms_max` ahead of this leader's. The leader must check
    /// this itself: followers cannot refuse an old timestamp, because a block that is proposed again has one.
    fn is_clock_behind(&self) -> bool {
        let Role::Leader { heard } = &self.role else {
            return false;
        };
        let ahead = heard.values().filter(|ms| **ms > self.settings.ahead_ms_max);
        ahead.count() >= self.quorum()
    }

    /// Resigns as leader and delays this node's next candidacy, so that another sealer can win. The node does campaign
    /// later, because it may hold the only block that can be proposed.
    pub(super) fn step_aside(&mut self) {
        self.aside_until_ms = self.now.monotonic_ms + 3 * self.backoff_ms(self.elections());
        self.resign();
    }
}
