//! The units of work of a replica, which its host schedules.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

/// The tasks of a replica. At most one of each kind runs at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TaskKind {
    /// Builds, executes and writes blocks.
    Executor,
    /// Writes a decided block while the executor works on the next one.
    Writer,
    /// Runs the consensus protocol and writes the vote log.
    Consensus,
    /// Exchanges heights and blocks with peers, and searches for forks.
    Sync,
    /// Exchanges transactions with peers.
    Gossip,
    /// Deletes the blocks that are older than the configured retention period.
    Prune,
    /// Answers the requests of nodes that join from a snapshot.
    SnapshotService,
    /// Scans the state of one snapshot to index its chunks for serving, and then ends.
    SnapshotIndex,
    /// Fetches a snapshot, the headers below the trusted checkpoint, and old blocks.
    Join,
}

impl TaskKind {
    /// All kinds. The position of each is `kind as usize`.
    pub const ALL: [Self; 9] = [
        Self::Executor,
        Self::Writer,
        Self::Consensus,
        Self::Sync,
        Self::Gossip,
        Self::Prune,
        Self::SnapshotService,
        Self::SnapshotIndex,
        Self::Join,
    ];

    /// Returns a short name of the task, for thread names and log messages.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Executor => "execute",
            Self::Writer => "write",
            Self::Consensus => "consensus",
            Self::Sync => "sync",
            Self::Gossip => "gossip",
            Self::Prune => "prune",
            Self::SnapshotService => "snapshot",
            Self::SnapshotIndex => "state-hash",
            Self::Join => "join",
        }
    }
}

/// When a task must be polled again at the latest. A wake-up always ends the wait, and an early poll is harmless.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextPoll {
    /// Poll the task again immediately, because more work is waiting.
    Now,
    /// Poll the task again at this time of the monotonic clock, in milliseconds.
    At(u64),
    /// The task has no deadline, and needs another poll only when it is woken.
    WhenWoken,
    /// The task has ended. The host must drop it, and not poll it again.
    Never,
}

impl NextPoll {
    pub(crate) const fn new(has_work: bool, deadline_ms: Option<u64>) -> Self {
        match deadline_ms {
            _ if has_work => Self::Now,
            Some(at_ms) => Self::At(at_ms),
            None => Self::WhenWoken,
        }
    }
}

/// A state machine that does its work in steps.
pub trait Task {
    /// Performs the next step of work, and returns when to poll again. It may block on the disk, but never on a timer
    /// or a peer.
    fn poll(&mut self) -> NextPoll;
}

/// Creates a task on the thread that will poll it.
pub type TaskFactory = Box<dyn FnOnce() -> Box<dyn Task> + Send>;

/// A task that is written as an `async` function, for long sequences such as the download of a snapshot. It may await only its [`Timer`].
pub(crate) struct AsyncTask {
    future: Pin<Box<dyn Future<Output = ()>>>,
    timer: Timer,
}

impl AsyncTask {
    pub(crate) fn new<F: Future<Output = ()> + 'static>(run: impl FnOnce(Timer) -> F) -> Self {
        let timer = Timer::default();
        let future = Box::pin(run(timer.clone()));
        Self { future, timer }
    }
}

impl Task for AsyncTask {
    fn poll(&mut self) -> NextPoll {
        match self.future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(()) => NextPoll::Never,
            Poll::Pending if self.timer.deadline_ms.get() == u64::MAX => NextPoll::WhenWoken,
            Poll::Pending => NextPoll::At(self.timer.deadline_ms.get()),
        }
    }
}

/// Lets the function of an [`AsyncTask`] return control to the host.
#[derive(Clone, Default)]
pub(crate) struct Timer {
    deadline_ms: Rc<Cell<u64>>,
}

impl Timer {
    /// Waits until this time of the monotonic clock, or until the task is woken.
    pub(crate) async fn wait_until(&self, deadline_ms: u64) {
        self.deadline_ms.set(deadline_ms);
        let mut result = Poll::Pending;
        poll_fn(|_| std::mem::replace(&mut result, Poll::Ready(()))).await;
    }
}
