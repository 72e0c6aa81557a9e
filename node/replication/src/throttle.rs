//! Rate limits for actions that a peer can trigger.

use std::collections::{BTreeMap, BTreeSet};

/// A rate limiter that admits each key at most once per interval.
#[derive(Debug)]
pub struct Throttle<K> {
    pause_ms: u64,
    admitted_ms: BTreeMap<K, u64>,
}

impl<K: Ord> Throttle<K> {
    /// Creates a rate limiter that admits each key at most once in `pause_ms` milliseconds.
    pub const fn new(pause_ms: u64) -> Self {
        Self {
            pause_ms,
            admitted_ms: BTreeMap::new(),
        }
    }

    /// Returns whether `key` may act now, and if so starts its next waiting interval. A refusal does not prolong the
    /// interval.
    pub fn admits(&mut self, key: K, now_ms: u64) -> bool {
        let pauses = |since_ms: &u64| now_ms.saturating_sub(*since_ms) < self.pause_ms;
        if self.admitted_ms.get(&key).is_some_and(pauses) {
            return false;
        }
        self.admitted_ms.retain(|_, since_ms| pauses(since_ms));
        self.admitted_ms.insert(key, now_ms);
        true
    }
}

/// A rate limiter that queues a key until its waiting interval is over, instead of refusing it.
#[derive(Debug)]
pub struct ThrottledQueue<K> {
    throttle: Throttle<K>,
    waiting: BTreeSet<K>,
}

impl<K: Ord + Copy> ThrottledQueue<K> {
    /// Creates a queue that releases each key at most once in `pause_ms` milliseconds.
    pub const fn new(pause_ms: u64) -> Self {
        Self {
            throttle: Throttle::new(pause_ms),
            waiting: BTreeSet::new(),
        }
    }

    /// Queues `key`, unless it is queued already.
    pub fn push(&mut self, key: K) {
        self.waiting.insert(key);
    }

    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Removes and returns the queued keys whose waiting interval is over.
    pub fn take_due(&mut self, now_ms: u64) -> impl Iterator<Item = K> {
        let throttle = &mut self.throttle;
        self.waiting.extract_if(.., move |key| throttle.admits(*key, now_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queue_yields_a_key_once_when_pushed_during_its_pause() {
        let mut queue = ThrottledQueue::new(10);
        let pushed = [0, 1, 2].map(|now_ms| {
            queue.push(1);
            queue.take_due(now_ms).count()
        });
        assert_eq!(pushed, [1, 0, 0]);
        assert_eq!([10, 20].map(|now_ms| queue.take_due(now_ms).count()), [1, 0]);
    }

    #[test]
    fn key_is_admitted_after_its_pause_when_refused_meanwhile() {
        let mut throttle = Throttle::new(10);
        let admitted = [(1, 0), (1, 9), (2, 9), (1, 10)].map(|(key, now_ms)| throttle.admits(key, now_ms));
        assert_eq!(admitted, [true, false, true, true]);
    }
}
