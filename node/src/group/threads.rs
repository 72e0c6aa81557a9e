//! Runs each task of a replica on a thread of its own.

use std::io;
use std::thread::JoinHandle;
use std::time::Duration;

use althing_replica::env::Host;
use althing_replica::task::{NextPoll, Task, TaskFactory, TaskKind};
use althing_types::events::GroupEvent;
use althing_types::{B256, GroupId};
use crossbeam_channel::{Receiver, Sender, bounded};
use parking_lot::Mutex;

use super::subscribers::Subscribers;
use crate::os::clock::Clock;

/// The node's implementation of a replica's [`Host`], which runs each task on its own thread.
#[derive(Debug)]
pub(super) struct ThreadHost {
    chain_id: u64,
    group: GroupId,
    clock: Clock,
    /// One wake-up channel for each kind of task. It buffers one signal, so that a wake-up during a poll is not lost.
    wake_ups: [(Sender<()>, Receiver<()>); TaskKind::ALL.len()],
    running: Mutex<Vec<JoinHandle<()>>>,
    pub(super) subscribers: Subscribers,
}

impl ThreadHost {
    pub(super) fn new(chain_id: u64, group: GroupId, clock: Clock) -> Self {
        Self {
            chain_id,
            group,
            clock,
            wake_ups: TaskKind::ALL.map(|_| bounded(1)),
            running: Mutex::default(),
            subscribers: Subscribers::default(),
        }
    }

    /// Waits until all tasks have ended.
    pub(super) fn join(&self) {
        // The lock is released for each wait, because a task may still start another.
        for thread in std::iter::from_fn(|| self.running.lock().pop()) {
            let name = thread.thread().name().unwrap_or_default().to_owned();
            if thread.join().is_err() {
                tracing::error!("the thread {name} had ended with a panic");
            }
        }
    }
}

impl Host for ThreadHost {
    fn spawn(&self, kind: TaskKind, create: TaskFactory) -> io::Result<()> {
        let Self {
            chain_id, group, clock, ..
        } = *self;
        let woken = self.wake_ups[kind as usize].1.clone();
        let builder = std::thread::Builder::new().name(format!("{}-{group}", kind.name()));
        let thread = builder.spawn(move || {
            // Every line of the log names the consortium, by its chain id, and the group.
            let _span = tracing::error_span!("ledger", chain = chain_id, %group).entered();
            run(create(), &woken, clock);
        })?;
        let mut running = self.running.lock();
        running.retain(|thread| !thread.is_finished());
        running.push(thread);
        Ok(())
    }

    fn wake(&self, kind: TaskKind) {
        let _ = self.wake_ups[kind as usize].0.try_send(());
    }

    fn publish(&self, events: &mut dyn Iterator<Item = GroupEvent>) {
        self.subscribers.notify(events);
    }

    fn random(&self) -> io::Result<B256> {
        let mut number = B256::ZERO;
        getrandom::fill(number.as_mut_slice()).map_err(io::Error::other)?;
        Ok(number)
    }
}

fn run(mut task: Box<dyn Task>, woken: &Receiver<()>, clock: Clock) {
    loop {
        match task.poll() {
            NextPoll::Now => drop(woken.try_recv()),
            NextPoll::At(at_ms) => {
                let left = Duration::from_millis(at_ms.saturating_sub(clock.monotonic_ms()));
                let _ = woken.recv_timeout(left);
            }
            NextPoll::WhenWoken => drop(woken.recv()),
            NextPoll::Never => return,
        }
    }
}
