//! The token bucket behind the rate limits of peers and clients.

use std::time::Duration;

/// Holds two seconds' worth, and may go into debt. Times are durations since any fixed moment.
#[derive(Debug)]
pub struct Bucket {
    per_second: f64,
    level: f64,
    at: Duration,
}

impl Bucket {
    /// A full bucket.
    pub fn new(per_second: u64, now: Duration) -> Self {
        let per_second = per_second.max(1) as f64;
        Self {
            per_second,
            level: 2.0 * per_second,
            at: now,
        }
    }

    /// Takes `cost`, below zero if need be, and says how long until it is back at zero.
    pub fn take(&mut self, cost: usize, now: Duration) -> Duration {
        let earned = now.saturating_sub(self.at).as_secs_f64() * self.per_second;
        self.at = now;
        self.level = (self.level + earned).min(2.0 * self.per_second) - cost as f64;
        if self.level >= 0.0 {
            Duration::ZERO
        } else {
            Duration::from_secs_f64(-self.level / self.per_second)
        }
    }

    /// How long until it is back at zero.
    pub fn debt(&mut self, now: Duration) -> Duration {
        self.take(0, now)
    }
}
