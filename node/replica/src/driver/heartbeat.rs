//! Schedules the empty blocks of an idle group (ADR 0038). Each node counts from its last block on its monotonic clock, so nodes need not
//! agree on the time.

/// The timer for the next heartbeat, an empty block that an idle group produces. All times are milliseconds on the
/// node's monotonic clock.
#[derive(Debug, Default)]
pub(super) struct Heartbeat {
    last_block_ms: u64,
    /// Whether the consensus was last told that a heartbeat (an idle group's periodic empty block) is due.
    is_due: bool,
}

impl Heartbeat {
    /// Creates a heartbeat timer that starts at `now_ms`, for a newly started consensus.
    pub(super) const fn new(now_ms: u64) -> Self {
        Self {
            last_block_ms: now_ms,
            is_due: false,
        }
    }

    /// Restarts the timer for an idle group's next empty block, because a block was decided or imported at `now_ms`.
    pub(super) const fn restart(&mut self, now_ms: u64) {
        self.last_block_ms = now_ms;
    }

    /// Returns the time at which the next heartbeat (an idle group's empty block) is due, or `None` if `period_ms` is
    /// 0, which disables heartbeats.
    fn due_ms(&self, period_ms: u64) -> Option<u64> {
        (period_ms > 0).then(|| self.last_block_ms.saturating_add(period_ms))
    }

    pub(super) fn is_due(&self, period_ms: u64, now_ms: u64) -> bool {
        self.due_ms(period_ms).is_some_and(|due| due <= now_ms)
    }

    /// Returns the time at which [`Self::update`] must next be called, or `None` if heartbeats are disabled or one is
    /// already reported as due.
    pub(super) fn wake_ms(&self, period_ms: u64) -> Option<u64> {
        if self.is_due { None } else { self.due_ms(period_ms) }
    }

    /// Returns whether a heartbeat (an idle group's periodic empty block) is due, or `None` if the answer has not
    /// changed since the last call.
    pub(super) fn update(&mut self, period_ms: u64, now_ms: u64) -> Option<bool> {
        let is_due = self.is_due(period_ms, now_ms);
        (std::mem::replace(&mut self.is_due, is_due) != is_due).then_some(is_due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heartbeat_is_due_from_a_period_after_a_block_until_the_next() {
        let mut heartbeat = Heartbeat::new(500);
        assert_eq!(
            (heartbeat.update(1_000, 1_499), heartbeat.wake_ms(1_000)),
            (None, Some(1_500))
        );
        assert_eq!(
            (heartbeat.update(1_000, 1_500), heartbeat.wake_ms(1_000)),
            (Some(true), None)
        );
        assert_eq!(heartbeat.update(1_000, 9_000), None);
        heartbeat.restart(9_000);
        assert_eq!(
            (heartbeat.update(1_000, 9_000), heartbeat.wake_ms(1_000)),
            (Some(false), Some(10_000))
        );
        assert_eq!((heartbeat.update(0, u64::MAX), heartbeat.wake_ms(0)), (None, None));
    }
}
