//! Limits the traffic with the API server that one namespace causes. All namespaces share that server and the watches (ADR 0051).
//!
//! This is a leaky bucket that may go into debt, because the size of a response is known only afterwards.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Requests of one namespace in flight at the same time.
pub(crate) const CONCURRENCY: usize = 8;
/// The charge for a request besides its body: authorization, admission and a write to etcd.
pub(super) const REQUEST_BYTES: usize = 8 << 10;
/// Requests and responses together.
const BYTES_PER_SECOND: u64 = 2 << 20;
/// The debt up to which a request is sent at once.
const BURST: Duration = Duration::from_millis(500);

/// The moment at which each namespace is out of debt.
#[derive(Debug, Default)]
pub(super) struct RateLimiter(Mutex<HashMap<String, Instant>>);

impl RateLimiter {
    /// Adds bytes to the debt of a namespace. Returns how long they have to wait for its earlier debt.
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
