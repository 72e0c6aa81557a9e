//! Measures how many bytes each namespace contributes to a watch, to find namespaces that delay the others.
//!
//! The memory budget does not limit this traffic, because it ignores repeated changes, managed fields and most Events.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The bytes that one namespace may contribute to a list, or to the changes within one `WINDOW`. Beyond that, it is
/// moved to a separate watch.
const BYTES_MAX: usize = 4 << 20;
// A namespace that stays below it cannot make a page too long.
const _: () = assert!(2 * BYTES_MAX < crate::response::LINE_BYTES_MAX);
/// The minimum traffic that is counted for an object, which also limits the number of pages that a namespace can fill.
const OBJECT_BYTES_MIN: usize = 2 << 10;
const WINDOW: Duration = Duration::from_secs(2);

/// The bytes that each namespace has contributed to a watch, in the latest list and in recent changes.
#[derive(Default)]
pub(super) struct Traffic {
    listed: BTreeMap<String, usize>,
    changed: BTreeMap<String, usize>,
    window_end: Option<Instant>,
}

impl Traffic {
    pub(super) fn count_listed(&mut self, namespace: String, bytes: usize) {
        *self.listed.entry(namespace).or_default() += bytes.max(OBJECT_BYTES_MIN);
    }

    pub(super) fn count_change(&mut self, namespace: String, bytes: usize, now: Instant) {
        if self.window_end.is_none_or(|end| end <= now) {
            self.changed.clear();
            self.window_end = Some(now + WINDOW);
        }
        *self.changed.entry(namespace).or_default() += bytes.max(OBJECT_BYTES_MIN);
    }

    pub(super) fn is_excessive(&self, namespace: &str) -> bool {
        self.listed.get(namespace).max(self.changed.get(namespace)) > Some(&BYTES_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_are_excessive_only_when_they_share_a_window() {
        let mut traffic = Traffic::default();
        let start = Instant::now();
        let verdicts = [0, 2, 4, 5].map(|second| {
            traffic.count_change("tenant".into(), 3 << 20, start + Duration::from_secs(second));
            traffic.is_excessive("tenant")
        });
        assert_eq!(verdicts, [false, false, false, true]);
        assert!(!traffic.is_excessive("trade"));
    }
}
