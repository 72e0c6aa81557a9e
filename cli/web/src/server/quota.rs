//! Limits what one person can make the server do at the same time.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::guard::Refusal;

/// The numbers of requests of each kind that a person may still start.
#[derive(Debug)]
pub(super) struct Quota {
    streams: Arc<Semaphore>,
    pages: Arc<Semaphore>,
    exports: Arc<Semaphore>,
}

/// A kind of request that holds resources while it lasts.
#[derive(Clone, Copy, Debug)]
pub(super) enum Usage {
    /// The event stream that keeps a tab up to date.
    Stream,
    Page,
    Export,
}

impl Quota {
    /// Creates the quota of a personal console, which has only one user.
    pub(super) fn of_owner() -> Self {
        Self::new(64, 64, 4)
    }

    /// Creates the quota of one person on a shared console, for all their browsers together.
    pub(super) fn of_viewer() -> Self {
        Self::new(16, 8, 2)
    }

    fn new(streams: usize, pages: usize, exports: usize) -> Self {
        let [streams, pages, exports] = [streams, pages, exports].map(|count| Arc::new(Semaphore::new(count)));
        Self {
            streams,
            pages,
            exports,
        }
    }

    /// Counts a request until the result is dropped, or refuses it.
    pub(super) fn take(&self, usage: Usage) -> Result<OwnedSemaphorePermit, Refusal> {
        let left = match usage {
            Usage::Stream => &self.streams,
            Usage::Page => &self.pages,
            Usage::Export => &self.exports,
        };
        Arc::clone(left).try_acquire_owned().map_err(|_| Refusal::Busy)
    }
}
