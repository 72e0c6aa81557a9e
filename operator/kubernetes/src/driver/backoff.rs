//! How long an object that failed is left alone: doubling from a second to five minutes, forgotten on success.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy_primitives::{B256, keccak256};
use althing_operator::status::{ObjectRef, Progress};
use jiff::Timestamp;

use super::backoff_key::BackoffKey;

/// The first pause.
const FIRST: Duration = Duration::from_secs(1);
/// The longest pause.
const LONGEST: Duration = Duration::from_secs(300);

/// The failures of the objects of one namespace.
#[derive(Clone, Debug, Default)]
pub struct Backoff(BTreeMap<BackoffKey, Failures>);

#[derive(Clone, Debug)]
struct Failures {
    /// The digest of the content that was refused.
    content: B256,
    count: u32,
    until: Timestamp,
    told: Option<(ObjectRef, Progress)>,
}

impl Backoff {
    /// Whether the object may be tried now with this content. A pause belongs to the content that was refused: what was corrected is
    /// tried at once.
    pub(super) fn is_open(&self, key: &BackoffKey, content: &str, now: Timestamp) -> bool {
        let failures = self.0.get(key);
        failures.is_none_or(|failures| now >= failures.until || failures.content != keccak256(content))
    }

    /// It failed; and what people are told of it, on which object, until it succeeds.
    pub(super) fn failed(
        &mut self,
        key: BackoffKey,
        content: &str,
        now: Timestamp,
        told: Option<(ObjectRef, Progress)>,
    ) {
        let content = keccak256(content);
        let before = self.0.get(&key).filter(|failures| failures.content == content);
        let count = before.map_or(0, |failures| failures.count);
        let pause = FIRST.saturating_mul(1 << count.min(16)).min(LONGEST);
        let failures = Failures {
            content,
            count: count.saturating_add(1),
            until: now + pause,
            told,
        };
        self.0.insert(key, failures);
    }

    /// The user-facing status of each failure, by object.
    pub(super) fn told(&self) -> impl Iterator<Item = &(ObjectRef, Progress)> {
        self.0.values().filter_map(|failures| failures.told.as_ref())
    }

    /// Whether nothing has failed lately.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Forgets objects that are not wanted any more.
    pub(super) fn retain(&mut self, is_wanted: impl Fn(&BackoffKey) -> bool) {
        self.0.retain(|key, _| is_wanted(key));
    }

    /// How long until the first object may be tried again.
    pub(super) fn next(&self, now: Timestamp) -> Option<Duration> {
        let first = self.0.values().map(|failures| failures.until).min()?;
        Some(Duration::try_from(first.duration_since(now)).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use althing_operator::name::NodeName;
    use althing_operator::status::{Obstacle, Reason};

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
            backoff.failed(key("x"), "", now, None);
            pauses.push(backoff.next(now).unwrap().as_secs());
        }
        assert_eq!(pauses, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
        assert!(!backoff.is_open(&key("x"), "", now) && backoff.is_open(&key("y"), "", now));
        assert!(
            backoff.is_open(&key("x"), "corrected", now),
            "another content is tried at once"
        );
        backoff.retain(|_| false);
        assert!(backoff.is_open(&key("x"), "", now) && backoff.next(now).is_none());
    }

    #[test]
    fn the_reason_of_a_failure_is_told_until_it_is_over() {
        let told = |text: &str| {
            let progress = Progress::Reconciling(Obstacle::new(Reason::ApplyRefused, text));
            (ObjectRef::Node(NodeName::new("n").unwrap()), progress)
        };
        let mut backoff = Backoff::default();
        backoff.failed(key("x"), "", Timestamp::UNIX_EPOCH, Some(told("first")));
        backoff.failed(key("x"), "", Timestamp::UNIX_EPOCH, Some(told("second")));
        assert_eq!(backoff.told().collect::<Vec<_>>(), [&told("second")]);
        backoff.retain(|found| *found != key("x"));
        assert_eq!(backoff.told().count(), 0);
    }
}
