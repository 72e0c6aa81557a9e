//! The token bucket behind the rate limits of peers and clients.

use std::time::Duration;

/// A token bucket that holds up to two seconds' worth of tokens, and whose balance may become negative. Callers pass
/// the current time as a duration since any fixed instant.
#[derive(Debug)]
pub struct Bucket {
    per_second: f64,
    level: f64,
    at: Duration,
}

impl Bucket {
    /// Creates a full bucket that gains `per_second` tokens each second (at least 1).
    pub fn new(per_second: u64, now: Duration) -> Self {
        let per_second = per_second.max(1) as f64;
        Self {
            per_second,
            level: 2.0 * per_second,
            at: now,
        }
    }

    /// Removes `cost` tokens, even if that makes the balance negative. Returns the time until the balance is no longer
    /// negative, which is zero if there were enough tokens.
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

    /// Returns the time until the token balance is no longer negative, without taking any tokens.
    pub fn debt(&mut self, now: Duration) -> Duration {
        self.take(0, now)
    }
}
