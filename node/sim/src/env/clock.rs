//! Simulated time: a queue of events. Equal times are served in the order they were queued, so a run is a function of
//! its seed.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;
use std::sync::atomic::{self, AtomicU64};

#[derive(Debug)]
struct Due<E> {
    at_ms: u64,
    order: u64,
    event: E,
}

impl<E> PartialEq for Due<E> {
    fn eq(&self, other: &Self) -> bool {
        (self.at_ms, self.order) == (other.at_ms, other.order)
    }
}

impl<E> Eq for Due<E> {}

impl<E> PartialOrd for Due<E> {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<E> Ord for Due<E> {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at_ms, self.order).cmp(&(other.at_ms, other.order))
    }
}

/// The simulated time, which the event queue sets and all nodes read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Time(Arc<AtomicU64>);

impl Time {
    /// Milliseconds since the run began.
    pub(crate) fn now_ms(&self) -> u64 {
        self.0.load(atomic::Ordering::Relaxed)
    }

    fn set(&self, now_ms: u64) {
        self.0.store(now_ms, atomic::Ordering::Relaxed);
    }
}

/// The current time and the scheduled events.
#[derive(Debug)]
pub(crate) struct Clock<E> {
    pub(crate) time: Time,
    order: u64,
    queue: BinaryHeap<Reverse<Due<E>>>,
}

impl<E> Default for Clock<E> {
    fn default() -> Self {
        Self {
            time: Time::default(),
            order: 0,
            queue: BinaryHeap::new(),
        }
    }
}

impl<E> Clock<E> {
    /// Milliseconds since the run began.
    pub(crate) fn now_ms(&self) -> u64 {
        self.time.now_ms()
    }

    /// Queues an event.
    pub(crate) fn after(&mut self, ms: u64, event: E) {
        self.order += 1;
        self.queue.push(Reverse(Due {
            at_ms: self.now_ms() + ms,
            order: self.order,
            event,
        }));
    }

    /// Returns the next event up to `until_ms`, and advances the time.
    pub(crate) fn next(&mut self, until_ms: u64) -> Option<E> {
        if self.queue.peek().is_none_or(|due| due.0.at_ms > until_ms) {
            self.time.set(until_ms);
            return None;
        }
        let Reverse(due) = self.queue.pop()?;
        self.time.set(due.at_ms);
        Some(due.event)
    }
}
