//! The work queue of namespaces. Changes are debounced, and a namespace is never reconciled by two tasks at once.

use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::Notify;

/// How long changes of one namespace are gathered before it is reconciled.
const DEBOUNCE: Duration = Duration::from_millis(100);

/// The queue of namespaces that wait for a reconciliation, each with the time at which it is due.
#[derive(Debug, Default)]
pub struct Queue {
    inner: Mutex<QueueState>,
    changed: Notify,
}

/// The scheduling state of the work queue. Its methods take the time as an argument and never read the clock.
#[derive(Debug, Default)]
struct QueueState {
    due: HashMap<String, Instant>,
    running: HashSet<String>,
    /// The namespaces whose due time is fixed, so that new changes do not bring it forward.
    paused: HashSet<String>,
}

/// The result of asking the queue for the next namespace to reconcile.
#[derive(Clone, Debug, PartialEq, Eq)]
enum NextWork {
    /// This namespace is due, and has now been marked as running.
    Run(String),
    /// No namespace is due before this time.
    Wait(Instant),
    /// No namespace can be handed out until one is enqueued or a reconciliation finishes.
    Idle,
}

impl QueueState {
    fn push(&mut self, namespace: &str, due: Instant) {
        let known = self.due.entry(namespace.to_owned()).or_insert(due);
        if !self.paused.contains(namespace) {
            *known = due.min(*known);
        }
    }

    fn pause(&mut self, namespace: &str, until: Instant) {
        self.due.insert(namespace.to_owned(), until);
        self.paused.insert(namespace.to_owned());
    }

    fn next(&mut self, now: Instant) -> NextWork {
        let waiting = self.due.iter().filter(|(name, _)| !self.running.contains(*name));
        let first = waiting
            .min_by_key(|(_, due)| **due)
            .map(|(name, due)| (name.clone(), *due));
        match first {
            Some((name, due)) if due <= now => {
                self.due.remove(&name);
                self.paused.remove(&name);
                self.running.insert(name.clone());
                NextWork::Run(name)
            }
            Some((_, due)) => NextWork::Wait(due),
            None => NextWork::Idle,
        }
    }

    fn done(&mut self, namespace: &str) {
        self.running.remove(namespace);
    }
}

impl Queue {
    fn inner(&self) -> MutexGuard<'_, QueueState> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Schedules a reconciliation of a namespace that has changed, after a short debounce delay.
    pub fn push(&self, namespace: &str) {
        self.push_after(namespace, DEBOUNCE);
    }

    /// Schedules a reconciliation of a namespace after `delay`. An earlier due time is kept, and so is that of a paused
    /// namespace.
    pub fn push_after(&self, namespace: &str, delay: Duration) {
        self.inner().push(namespace, Instant::now() + delay);
        self.changed.notify_one();
    }

    /// Schedules the next reconciliation of a namespace after `delay`, and keeps changes from triggering it sooner.
    /// Call this while the namespace is being reconciled.
    pub fn pause(&self, namespace: &str, delay: Duration) {
        self.inner().pause(namespace, Instant::now() + delay);
    }

    /// Waits for a namespace that is due and not being reconciled, and returns it. The caller must call [`Queue::done`]
    /// afterwards.
    pub async fn next(&self) -> String {
        loop {
            let next = self.inner().next(Instant::now());
            match next {
                NextWork::Run(namespace) => return namespace,
                NextWork::Wait(due) => {
                    let _ = tokio::time::timeout_at(due.into(), self.changed.notified()).await;
                }
                NextWork::Idle => self.changed.notified().await,
            }
        }
    }

    /// Marks the reconciliation of a namespace as finished, so that the queue can hand it out again.
    pub fn done(&self, namespace: &str) {
        self.inner().done(namespace);
        self.changed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::PATIENCE;

    fn run(namespace: &str) -> NextWork {
        NextWork::Run(namespace.to_owned())
    }

    #[test]
    fn changes_that_come_together_are_one_reconciliation() {
        let mut waiting = QueueState::default();
        let start = Instant::now();
        for millisecond in 0..100 {
            waiting.push("a", start + DEBOUNCE + Duration::from_millis(millisecond));
        }
        assert_eq!(waiting.next(start), NextWork::Wait(start + DEBOUNCE));
        assert_eq!(waiting.next(start + DEBOUNCE), run("a"));
        waiting.done("a");
        assert_eq!(
            waiting.next(start + 100 * DEBOUNCE),
            NextWork::Idle,
            "nothing else changed"
        );
    }

    #[test]
    fn a_namespace_runs_once_at_a_time_and_no_change_is_lost() {
        let mut waiting = QueueState::default();
        let start = Instant::now();
        waiting.push("a", start);
        assert_eq!(waiting.next(start), run("a"));
        waiting.push("a", start);
        waiting.push("b", start + DEBOUNCE);
        assert_eq!(waiting.next(start + DEBOUNCE), run("b"), "a is being worked on");
        waiting.done("a");
        assert_eq!(waiting.next(start + DEBOUNCE), run("a"), "a changed meanwhile");
    }

    #[test]
    fn a_sooner_moment_replaces_a_later_one() {
        let mut waiting = QueueState::default();
        let start = Instant::now();
        waiting.push("a", start + 6000 * DEBOUNCE);
        waiting.push("a", start + DEBOUNCE);
        assert_eq!(waiting.next(start), NextWork::Wait(start + DEBOUNCE));
    }

    #[test]
    fn changes_wait_when_their_namespace_is_paused() {
        let mut waiting = QueueState::default();
        let start = Instant::now();
        let end = start + 10 * DEBOUNCE;
        waiting.push("a", start);
        waiting.pause("a", end);
        waiting.push("a", start);
        assert_eq!(
            [waiting.next(start), waiting.next(end)],
            [NextWork::Wait(end), run("a")]
        );
        waiting.done("a");
        waiting.push("a", end + 10 * DEBOUNCE);
        waiting.push("a", end);
        assert_eq!(waiting.next(end), run("a"));
    }

    /// The answer to a task that begins to wait before `change`.
    async fn next_after(queue: Queue, change: impl FnOnce(&Queue)) -> String {
        let next = async { tokio::time::timeout(PATIENCE, queue.next()).await.unwrap() };
        let change = async { change(&queue) };
        tokio::join!(biased; next, change).0
    }

    #[tokio::test]
    async fn a_waiting_task_gets_what_is_pushed_after_a_pause() {
        let queue = Queue::default();
        let started = Instant::now();
        queue.push_after("later", Duration::from_secs(3600));
        assert_eq!(next_after(queue, |queue| queue.push("sooner")).await, "sooner");
        assert!(started.elapsed() >= DEBOUNCE);
    }

    #[tokio::test]
    async fn a_waiting_task_gets_a_namespace_that_changed_while_it_ran() {
        let queue = Queue::default();
        queue.push_after("a", Duration::ZERO);
        assert_eq!(queue.next().await, "a");
        queue.push_after("a", Duration::ZERO);
        assert_eq!(next_after(queue, |queue| queue.done("a")).await, "a");
    }
}
