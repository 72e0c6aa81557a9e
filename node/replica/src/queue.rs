//! The queue of events for one of a replica's tasks.

use std::sync::Arc;

use crossbeam_channel::{Receiver, Sender};

use crate::env::Host;
use crate::task::TaskKind;

/// The capacity of a bounded queue. Peers' messages wait in the network's own queues.
const EVENTS_MAX: usize = 1_024;

/// The receiving end of a [`Queue`]. Events are boxed, because a bounded channel allocates its whole capacity at once.
pub(crate) type Events<E> = Receiver<Box<E>>;

/// The sending end of a task's queue, which also wakes the task. Events for a task that has ended are dropped.
#[derive(Debug)]
pub(crate) struct Queue<E> {
    sender: Sender<Box<E>>,
    host: Arc<dyn Host>,
    task: TaskKind,
}

impl<E> Clone for Queue<E> {
    fn clone(&self) -> Self {
        Self::new(self.sender.clone(), &self.host, self.task)
    }
}

impl<E> Queue<E> {
    fn new(sender: Sender<Box<E>>, host: &Arc<dyn Host>, task: TaskKind) -> Self {
        let host = Arc::clone(host);
        Self { sender, host, task }
    }

    pub(crate) fn bounded(host: &Arc<dyn Host>, task: TaskKind) -> (Self, Events<E>) {
        let (sender, receiver) = crossbeam_channel::bounded(EVENTS_MAX);
        (Self::new(sender, host, task), receiver)
    }

    pub(crate) fn unbounded(host: &Arc<dyn Host>, task: TaskKind) -> (Self, Events<E>) {
        let (sender, receiver) = crossbeam_channel::unbounded();
        (Self::new(sender, host, task), receiver)
    }

    /// Queues an event and wakes the task. Blocks while the queue is full.
    pub(crate) fn send(&self, event: E) {
        let _ = self.sender.send(Box::new(event));
        self.host.wake(self.task);
    }

    /// Queues an event and wakes the task, or drops the event if the queue is at least half full. The other half is
    /// reserved for [`Self::send`], whose callers must not stall while the task waits for its disk.
    pub(crate) fn try_send(&self, event: E) {
        if self.sender.len() < EVENTS_MAX / 2 && self.sender.try_send(Box::new(event)).is_ok() {
            self.host.wake(self.task);
        }
    }

    /// Returns whether the queue is more than three quarters full. A task that sends many events should then pause, so
    /// that [`Self::send`] does not block.
    pub(crate) fn is_nearly_full(&self) -> bool {
        self.sender.len() > EVENTS_MAX * 3 / 4
    }
}
