//! Limits the traffic with the API server that one namespace causes. All namespaces share that server and the watches (ADR 0051).
//!
//! This is a leaky bucket that may go into debt, because the size of a response is known only afterwards.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The maximum number of concurrent API server requests for one namespace.
pub(crate) const CONCURRENCY: usize = 8;
/// The bytes that the rate limiter charges for each request in addition to its body. They account for authorisation,
/// admission and a write to etcd.
pub(super) const REQUEST_BYTES: usize = 8 << 10;
/// The sustained traffic that one namespace may cause, counting both requests and responses.
const BYTES_PER_SECOND: u64 = 2 << 20;
/// The burst allowance. Requests are not delayed while a namespace is at most this far ahead of its sustained rate.
const BURST: Duration = Duration::from_millis(500);

/// Limits the API server traffic of each namespace. It stores, by namespace, the time at which the traffic charged so
/// far will have drained from the leaky bucket.
#[derive(Debug, Default)]
pub(super) struct RateLimiter(Mutex<HashMap<String, Instant>>);

impl RateLimiter {
    /// Charges `bytes` of traffic to a namespace. Returns how long the caller must wait before sending them, which
    /// depends only on earlier charges.
    pub(super) fn charge(&self, namespace: &str, bytes: usize, now: Instant) -> Duration {
        let mut debts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        debts.retain(|_, end| *end > now);
        let end = debts.entry(namespace.to_owned()).or_insert(now);
        let delay = end.saturating_duration_since(now + BURST);
        *end += Duration::from_micros(bytes as u64 * 1_000_000 / BYTES_PER_SECOND);
        delay
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_waits_only_when_its_own_namespace_is_in_debt() {
        let limiter = RateLimiter::default();
        let start = Instant::now();
        let send = |namespace, second| {
            limiter
                .charge(namespace, 1 << 20, start + Duration::from_secs(second))
                .as_millis()
        };
        assert_eq!([0; 4].map(|second| send("tenant", second)), [0, 0, 500, 1000]);
        assert_eq!(send("trade", 0), 0);
        assert_eq!(
            [60; 3].map(|second| send("tenant", second)),
            [0, 0, 500],
            "idle time earns no credit"
        );
    }
}
