//! Consensus settings from genesis, votes and the node's configuration.

use althing_types::Steps;

/// The timeouts and intervals of a consensus state machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// How long round 0 may last, in milliseconds (genesis `timeout`, or what was voted on since). Each later view of a height lasts half as long
    /// again, up to `timeout_ms_max`.
    pub timeout_ms: u64,
    /// The longest round, in milliseconds.
    pub timeout_ms_max: u64,
    /// How long a round may last while its leader is disconnected or timed out when it last led, until a proposal is
    /// seen.
    pub timeout_ms_absent: u64,
    /// The minimum average time from one proposal to the next, in milliseconds (ADR 0040).
    pub seal_pause_ms: u64,
    /// How many of those pauses a quiet group can save, to make that many blocks without waiting.
    pub block_burst: u64,
    /// How often an unanswered round change, or a vote of a later view, is sent again, in milliseconds.
    pub resend_ms: u64,
    /// How far ahead of this node's clock a proposal's time may be, in milliseconds.
    pub ahead_ms_max: u64,
    /// How far behind this node's clock a new block's time may be, in milliseconds. Raft trusts its leader, and ignores this.
    pub behind_ms_max: u64,
    /// Aura's fixed time slots, from the genesis; `None` for other protocols. When set, it replaces `seal_pause_ms`.
    pub steps: Option<Steps>,
}

impl Default for Settings {
    /// Returns the default timings that spec/ledger.md 2 and 3 specify, without a burst of blocks.
    fn default() -> Self {
        Self {
            timeout_ms: 3_000,
            timeout_ms_max: 60_000,
            timeout_ms_absent: 300,
            seal_pause_ms: 100,
            block_burst: 0,
            resend_ms: 1_000,
            ahead_ms_max: 15_000,
            behind_ms_max: 3_600_000,
            steps: None,
        }
    }
}

impl Settings {
    /// Returns the default settings with the given timeout for view 0, clamped to between 1 ms and `timeout_ms_max`.
    pub fn with_timeout_ms(timeout_ms: u64) -> Self {
        let base = Self::default();
        Self {
            timeout_ms: timeout_ms.clamp(1, base.timeout_ms_max),
            ..base
        }
    }

    /// Returns the timeout of `view` in milliseconds: `timeout_ms × 1.5^view`, at most `timeout_ms_max`.
    pub fn round_ms(&self, view: u64) -> u64 {
        let mut ms = self.timeout_ms.min(self.timeout_ms_max);
        for _ in 0..view {
            if ms >= self.timeout_ms_max {
                break;
            }
            ms = (ms + ms.div_ceil(2)).min(self.timeout_ms_max);
        }
        ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_timeout_grows_by_half_per_view_from_3_s_to_60_s() {
        let settings = Settings::default();
        let rounds: Vec<u64> = (0..5).map(|view| settings.round_ms(view)).collect();
        assert_eq!(rounds, [3_000, 4_500, 6_750, 10_125, 15_188]);
        assert_eq!(settings.round_ms(8), 60_000);
        assert_eq!(
            settings.round_ms(u64::MAX),
            60_000,
            "a huge view costs no more than a small one"
        );
        assert_eq!(Settings::with_timeout_ms(0).round_ms(0), 1);
    }
}
