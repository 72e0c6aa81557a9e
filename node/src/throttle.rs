//! A shortest pause between two things of one kind that a peer can cause.

use std::collections::BTreeMap;

/// Admits each key once per pause.
#[derive(Debug)]
pub(crate) struct Throttle<K> {
    pause_ms: u64,
    admitted_ms: BTreeMap<K, u64>,
}

impl<K: Ord> Throttle<K> {
    pub(crate) const fn new(pause_ms: u64) -> Self {
        Self {
            pause_ms,
            admitted_ms: BTreeMap::new(),
        }
    }

    /// Whether the pause of this key is over; if so, the next begins. A refusal does not prolong it.
    pub(crate) fn admits(&mut self, key: K, now_ms: u64) -> bool {
        let pauses = |since_ms: &u64| now_ms.saturating_sub(*since_ms) < self.pause_ms;
        if self.admitted_ms.get(&key).is_some_and(pauses) {
            return false;
        }
        self.admitted_ms.retain(|_, since_ms| pauses(since_ms));
        self.admitted_ms.insert(key, now_ms);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_is_admitted_after_its_pause_when_refused_meanwhile() {
        let mut throttle = Throttle::new(10);
        let admitted = [(1, 0), (1, 9), (2, 9), (1, 10)].map(|(key, now_ms)| throttle.admits(key, now_ms));
        assert_eq!(admitted, [true, false, true, true]);
    }
}
