//! Per-peer rate limits, and ban durations after offences.

use std::time::Duration;

use althing_types::bucket::Bucket;

/// The longest single pause in reading from a peer that exceeds its rate limit. Pauses are short so that pings still
/// get through.
const MAX_PAUSE: Duration = Duration::from_millis(500);

/// The maximum number of times that a peer's ban duration doubles with repeated offences.
const MAX_DOUBLINGS: u32 = 6;

/// A rate limiter for incoming traffic, with token buckets for bytes and for frames that each allow a burst of two
/// seconds. Times are durations since any fixed moment.
#[derive(Debug)]
pub(crate) struct Budget {
    bytes: Bucket,
    frames: Bucket,
}

impl Budget {
    pub(crate) fn new(bytes_per_second: u64, frames_per_second: u64, now: Duration) -> Self {
        Self {
            bytes: Bucket::new(bytes_per_second, now),
            frames: Bucket::new(frames_per_second, now),
        }
    }

    /// Counts received bytes and frames. Returns how long to pause before reading more from the peer, or `None` if it
    /// is within its limits.
    pub(crate) fn charge(&mut self, bytes: usize, frames: usize, now: Duration) -> Option<Duration> {
        let pause = self.bytes.take(bytes, now).max(self.frames.take(frames, now));
        if pause.is_zero() {
            None
        } else {
            Some(pause.min(MAX_PAUSE))
        }
    }
}

/// The number of protocol violations by one peer, and the time until which it is banned.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Offences {
    count: u32,
    banned_until: Duration,
}

impl Offences {
    /// Records a protocol violation and bans the peer from `now` on. The first ban lasts for `penalty`, and the
    /// duration doubles with each further one, up to `MAX_DOUBLINGS` times.
    pub(crate) fn add(&mut self, penalty: Duration, now: Duration) {
        self.banned_until = now + penalty * 2_u32.pow(self.count.min(MAX_DOUBLINGS));
        self.count = self.count.saturating_add(1);
    }

    /// Returns the remaining duration of the peer's ban, which is zero if the ban has ended.
    pub(crate) const fn remaining(&self, now: Duration) -> Duration {
        self.banned_until.saturating_sub(now)
    }

    /// Returns whether the peer's last ban ended more than ten minutes ago, so that this record can be discarded.
    pub(crate) fn has_expired(&self, now: Duration) -> bool {
        now.saturating_sub(self.banned_until) > Duration::from_secs(600)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_peer_within_its_rate_is_never_paused() {
        let mut budget = Budget::new(1_000, 10, Duration::ZERO);
        for second in 1..100 {
            assert_eq!(budget.charge(1_000, 10, second * SECOND), None);
        }
    }

    #[test]
    fn a_peer_over_its_rate_is_paused_by_bytes_or_by_frames() {
        let mut budget = Budget::new(1_000, 10, Duration::ZERO);
        assert_eq!(budget.charge(2_000, 0, Duration::ZERO), None);
        assert_eq!(budget.charge(100, 0, Duration::ZERO), Some(Duration::from_millis(100)));
        assert_eq!(budget.charge(0, 23, Duration::ZERO), Some(Duration::from_millis(300)));
        assert_eq!(budget.charge(1 << 20, 0, Duration::ZERO), Some(MAX_PAUSE));
    }

    #[test]
    fn each_further_offence_doubles_the_penalty_up_to_a_bound() {
        let mut offences = Offences::default();
        for expected in [1, 2, 4, 8, 16, 32, 64, 64] {
            offences.add(SECOND, SECOND);
            assert_eq!(offences.remaining(SECOND), expected * SECOND);
        }
        assert!(!offences.has_expired(66 * SECOND));
        assert!(offences.has_expired(666 * SECOND));
    }
}
