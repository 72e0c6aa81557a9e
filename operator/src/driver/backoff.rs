//! Exponential back-off for failed operations. The delay doubles from one second to five minutes, and is forgotten once
//! the operation succeeds.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy_primitives::{B256, keccak256};
use althing_planner::health::status::{ObjectRef, Progress};
use jiff::Timestamp;

use super::backoff_key::BackoffKey;

/// The delay before the first retry of a failed operation.
const DELAY_MIN: Duration = Duration::from_secs(1);
/// The maximum delay between retries of a failed operation.
const DELAY_MAX: Duration = Duration::from_secs(300);

/// The failed operations of one namespace, each with the time at which it may be retried.
#[derive(Clone, Debug, Default)]
pub struct Backoff(BTreeMap<BackoffKey, BackoffEntry>);

#[derive(Clone, Debug)]
struct BackoffEntry {
    /// The digest of the content whose write failed. Different content is tried without delay.
    content: B256,
    count: u32,
    until: Timestamp,
    status: Option<(ObjectRef, Progress)>,
}

impl Backoff {
    /// Returns whether the operation `key` may be attempted now. A delay applies only to the `content` that failed, so
    /// corrected content is tried at once.
    pub(super) fn is_due(&self, key: &BackoffKey, content: &str, now: Timestamp) -> bool {
        let entry = self.0.get(key);
        entry.is_none_or(|entry| now >= entry.until || entry.content != keccak256(content))
    }

    /// Records a failure of the operation `key`. This doubles its retry delay, or resets the delay if `content` has
    /// changed. `status` is reported on its manifest until the entry is removed.
    pub(super) fn record_failure(
        &mut self,
        key: BackoffKey,
        content: &str,
        now: Timestamp,
        status: Option<(ObjectRef, Progress)>,
    ) {
        let content = keccak256(content);
        let before = self.0.get(&key).filter(|entry| entry.content == content);
        let count = before.map_or(0, |entry| entry.count);
        let pause = DELAY_MIN.saturating_mul(1 << count.min(16)).min(DELAY_MAX);
        let entry = BackoffEntry {
            content,
            count: count.saturating_add(1),
            until: now + pause,
            status,
        };
        self.0.insert(key, entry);
    }

    /// Returns the statuses to report for the recorded failures, each with the affected manifest.
    pub(super) fn statuses(&self) -> impl Iterator<Item = &(ObjectRef, Progress)> {
        self.0.values().filter_map(|entry| entry.status.as_ref())
    }

    /// Returns whether no failure is recorded.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Forgets the failures of operations for which `is_wanted` returns `false`.
    pub(super) fn retain(&mut self, is_wanted: impl Fn(&BackoffKey) -> bool) {
        self.0.retain(|key, _| is_wanted(key));
    }

    /// Returns the time until the earliest retry is due, or `None` if no failure is recorded.
    pub(super) fn next(&self, now: Timestamp) -> Option<Duration> {
        let first = self.0.values().map(|entry| entry.until).min()?;
        Some(Duration::try_from(first.duration_since(now)).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::health::status::{NotReadyCause, Reason};
    use althing_planner::name::NodeName;

    use super::*;

    fn key(name: &str) -> BackoffKey {
        BackoffKey::Child {
            kind: "Service",
            name: name.to_owned(),
        }
    }

    #[test]
    fn pauses_double_up_to_five_minutes_and_success_forgets_them() {
        let now = Timestamp::UNIX_EPOCH;
        let mut backoff = Backoff::default();
        let mut pauses = vec![];
        for _ in 0..11 {
            backoff.record_failure(key("x"), "", now, None);
            pauses.push(backoff.next(now).unwrap().as_secs());
        }
        assert_eq!(pauses, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
        assert!(!backoff.is_due(&key("x"), "", now) && backoff.is_due(&key("y"), "", now));
        assert!(
            backoff.is_due(&key("x"), "corrected", now),
            "another content is tried at once"
        );
        backoff.retain(|_| false);
        assert!(backoff.is_due(&key("x"), "", now) && backoff.next(now).is_none());
    }

    #[test]
    fn the_reason_of_a_failure_is_reported_until_it_is_over() {
        let status = |text: &str| {
            let progress = Progress::Reconciling(NotReadyCause::new(Reason::ApplyRefused, text));
            (ObjectRef::Node(NodeName::new("n").unwrap()), progress)
        };
        let mut backoff = Backoff::default();
        backoff.record_failure(key("x"), "", Timestamp::UNIX_EPOCH, Some(status("first")));
        backoff.record_failure(key("x"), "", Timestamp::UNIX_EPOCH, Some(status("second")));
        assert_eq!(backoff.statuses().collect::<Vec<_>>(), [&status("second")]);
        backoff.retain(|found| *found != key("x"));
        assert_eq!(backoff.statuses().count(), 0);
    }
}
