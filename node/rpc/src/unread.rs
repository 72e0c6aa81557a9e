//! Answers that a client has not taken yet. They lie in this node's memory, so that a client with many of them waits for the next.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use tokio::sync::Notify;

use crate::shares::{Asker, PerClient};

/// Bytes of answers that may wait for one connection before it is answered again.
const OF_CONNECTION: usize = 4 << 20;
/// The same for all connections of one client together.
const OF_CLIENT: usize = 64 << 20;
/// Bytes that the transport puts around answers at most.
const FRAMING: usize = 16 << 10;

/// Tracks unread responses per client.
#[derive(Debug, Default)]
pub(crate) struct UnreadAnswers(PerClient<OfClient>);

#[derive(Debug, Default)]
struct OfClient {
    bytes: AtomicUsize,
    taken: Notify,
}

/// A connection's unread responses, which count against its client until this is dropped.
#[derive(Debug, Default)]
pub(crate) struct Unread {
    bytes: AtomicUsize,
    /// All that was ever taken.
    taken: AtomicUsize,
    client: OnceLock<Arc<OfClient>>,
}

impl Unread {
    /// Says whose connection it is; before any answer, and once.
    pub(crate) fn is_of(&self, asker: &Asker, answers: &UnreadAnswers) {
        self.client
            .get_or_init(|| answers.0.get_or_insert_with(asker, OfClient::default));
    }

    fn client(&self) -> &OfClient {
        self.client.get_or_init(Arc::default)
    }

    /// How much was ever taken, while something waits.
    pub(crate) fn progress(&self) -> Option<usize> {
        let waits = self.bytes.load(Ordering::Acquire) > 0;
        waits.then(|| self.taken.load(Ordering::Acquire))
    }

    /// An answer of so many bytes is on its way.
    pub(crate) fn add(&self, bytes: usize) {
        self.bytes.fetch_add(bytes, Ordering::AcqRel);
        self.client().bytes.fetch_add(bytes, Ordering::AcqRel);
    }

    /// The transport waits to write so many bytes. Its own errors were never added, and they repeat a request's id of any length. Returns
    /// false when such an answer takes the client beyond its budget.
    pub(crate) fn raise_to(&self, bytes: usize) -> bool {
        let unknown = bytes.saturating_sub(self.bytes.load(Ordering::Acquire));
        self.add(unknown);
        unknown <= FRAMING || self.client().bytes.load(Ordering::Acquire) <= OF_CLIENT
    }

    /// As `add`, for notifications that may never be sent.
    pub(crate) fn reserve(&self, bytes: usize) -> Unsent<'_> {
        self.add(bytes);
        Unsent { unread: self, bytes }
    }

    /// The client took so many bytes, with whatever the transport put around the answers.
    pub(crate) fn taken(&self, bytes: usize) {
        let less = |held: usize| Some(held.saturating_sub(bytes));
        let before = self.bytes.fetch_update(Ordering::AcqRel, Ordering::Acquire, less);
        let taken = before.unwrap_or_default().min(bytes);
        self.taken.fetch_add(taken, Ordering::AcqRel);
        self.client().bytes.fetch_sub(taken, Ordering::AcqRel);
        self.client().taken.notify_waiters();
    }

    /// Whether the client may be given another answer now.
    pub(crate) fn has_room(&self) -> bool {
        self.bytes.load(Ordering::Acquire) <= OF_CONNECTION && self.client().bytes.load(Ordering::Acquire) <= OF_CLIENT
    }

    /// Waits until the client may be given another answer.
    pub(crate) async fn room(&self) {
        loop {
            // Registered before the look, so that what is taken in between is not missed.
            let taken = self.client().taken.notified();
            tokio::pin!(taken);
            taken.as_mut().enable();
            if self.has_room() {
                return;
            }
            taken.await;
        }
    }
}

/// Notifications that count as unread and that the transport does not have yet; the rest is given back when this is dropped.
pub(crate) struct Unsent<'a> {
    unread: &'a Unread,
    bytes: usize,
}

impl Unsent<'_> {
    /// The transport has so many bytes of them now.
    pub(crate) const fn hand_over(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_sub(bytes);
    }
}

impl Drop for Unsent<'_> {
    fn drop(&mut self) {
        self.unread.taken(self.bytes);
    }
}

impl Drop for Unread {
    fn drop(&mut self) {
        self.taken(usize::MAX);
    }
}

#[cfg(test)]
mod tests {
    use futures::future::poll_immediate;

    use super::*;

    fn of(answers: &UnreadAnswers, address: &str) -> Unread {
        let unread = Unread::default();
        unread.is_of(&Asker::at(address.parse().unwrap()), answers);
        unread
    }

    #[tokio::test]
    async fn who_takes_no_answers_waits_for_the_next() {
        let answers = UnreadAnswers::default();
        let [slow, other] = [(); 2].map(|()| of(&answers, "10.0.0.1"));
        slow.add(OF_CONNECTION + 100);
        assert!(poll_immediate(slow.room()).await.is_none());
        assert!(poll_immediate(other.room()).await.is_some());
        slow.taken(100);
        assert!(poll_immediate(slow.room()).await.is_some());
    }

    #[tokio::test]
    async fn all_connections_of_a_client_share_what_may_wait() {
        let answers = UnreadAnswers::default();
        let held: Vec<Unread> = (0..20).map(|_| of(&answers, "10.0.0.1")).collect();
        held.iter().for_each(|connection| connection.add(OF_CONNECTION));
        let next = of(&answers, "10.0.0.1");
        assert!(poll_immediate(next.room()).await.is_none());
        assert!(poll_immediate(of(&answers, "10.0.0.2").room()).await.is_some());
        drop(held);
        assert!(poll_immediate(next.room()).await.is_some());
    }
}
