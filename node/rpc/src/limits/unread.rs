//! Tracks each client's *backlog*: the responses that it has not read yet. They occupy the node's memory, so a client
//! with a large backlog must wait before more of its requests are handled.
//!
//! AMOP messages have a separate budget. Other parties send them, so they must not use up the room for responses.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use tokio::sync::Notify;

use crate::limits::permits::{ClientId, PerClient};

/// The bytes of unread responses above which a connection's next request must wait.
const CONNECTION_BYTES_MAX: usize = 4 << 20;
/// The limit on the bytes of unread responses for all connections of one client together.
const CLIENT_BYTES_MAX: usize = 64 << 20;
/// The limit on the bytes of unread AMOP messages for one connection. It has room for the largest message behind some
/// smaller ones.
const CONNECTION_MESSAGE_BYTES_MAX: usize = 6 << 20;
const CLIENT_MESSAGE_BYTES_MAX: usize = 32 << 20;
/// The bytes of unread AMOP messages that a connection may always have, even if its client's other connections have
/// used up their shared limit.
const OWN_MESSAGE_BYTES: usize = 16 << 10;
/// The allowance in bytes for the HTTP or WebSocket framing around responses.
const FRAMING: usize = 16 << 10;

/// Tracks unread responses per client.
#[derive(Debug, Default)]
pub(crate) struct ClientBacklogs(PerClient<ClientBacklog>);

#[derive(Debug, Default)]
struct ClientBacklog {
    bytes: AtomicUsize,
    message_bytes: AtomicUsize,
    taken: Notify,
}

/// A connection's unread responses, which count against its client until this is dropped.
#[derive(Debug, Default)]
pub(crate) struct ConnectionBacklog {
    bytes: AtomicUsize,
    message_bytes: AtomicUsize,
    /// The total bytes that the client has read on this connection, used to detect a stalled reader.
    taken: AtomicUsize,
    client: OnceLock<Arc<ClientBacklog>>,
}

impl ConnectionBacklog {
    /// Makes this connection's unread responses count towards its client's total. It must be called before the first
    /// response; later calls have no effect.
    pub(crate) fn bind_client(&self, client_id: &ClientId, answers: &ClientBacklogs) {
        self.client
            .get_or_init(|| answers.0.get_or_insert_with(client_id, ClientBacklog::default));
    }

    fn client(&self) -> &ClientBacklog {
        self.client.get_or_init(Arc::default)
    }

    /// Returns the total bytes that the client has read so far, or `None` if nothing is waiting to be read.
    pub(crate) fn progress(&self) -> Option<usize> {
        let waits = self.bytes.load(Ordering::Acquire) > 0 || self.message_bytes.load(Ordering::Acquire) > 0;
        waits.then(|| self.taken.load(Ordering::Acquire))
    }

    /// Adds a queued response of `bytes` bytes to the backlogs of the connection and its client.
    pub(crate) fn add(&self, bytes: usize) {
        self.bytes.fetch_add(bytes, Ordering::AcqRel);
        self.client().bytes.fetch_add(bytes, Ordering::AcqRel);
    }

    /// Raises the connection's count of unread response bytes to at least `bytes`, the size of a blocked write. This
    /// covers the errors that jsonrpsee generates itself, which are not otherwise counted and echo request ids of any
    /// length. Returns false if the count rose by more than `FRAMING` and the client is now over its limit.
    pub(crate) fn raise_to(&self, bytes: usize) -> bool {
        let unknown = bytes.saturating_sub(self.bytes.load(Ordering::Acquire));
        self.add(unknown);
        unknown <= FRAMING || self.client().bytes.load(Ordering::Acquire) <= CLIENT_BYTES_MAX
    }

    /// Counts `bytes` of notifications as unread by the client before they are queued for sending. Dropping the
    /// returned guard subtracts the bytes that were never queued.
    pub(crate) fn reserve(&self, bytes: usize) -> BacklogReservation<'_> {
        self.add(bytes);
        BacklogReservation { unread: self, bytes }
    }

    /// Subtracts bytes written to the socket from the count of unread responses, and wakes the requests that wait for
    /// room. `bytes` may include uncounted framing, so the count saturates at zero.
    pub(crate) fn release(&self, bytes: usize) {
        let less = |held: usize| Some(held.saturating_sub(bytes));
        let before = self.bytes.fetch_update(Ordering::AcqRel, Ordering::Acquire, less);
        let taken = before.unwrap_or_default().min(bytes);
        self.taken.fetch_add(taken, Ordering::AcqRel);
        self.client().bytes.fetch_sub(taken, Ordering::AcqRel);
        self.client().taken.notify_waiters();
    }

    /// Returns whether the connection and its client have few enough unread bytes to allow another response. Half of a
    /// client's limit is reserved for its connections that have read everything.
    pub(crate) fn has_capacity(&self) -> bool {
        let own = self.bytes.load(Ordering::Acquire);
        let budget = if own == 0 {
            CLIENT_BYTES_MAX
        } else {
            CLIENT_BYTES_MAX / 2
        };
        own <= CONNECTION_BYTES_MAX && self.client().bytes.load(Ordering::Acquire) <= budget
    }

    /// Returns whether this connection has more than `FRAMING` bytes of unread responses while its client is over its
    /// total limit on them, which blocks all of that client's connections.
    pub(crate) fn is_in_the_way(&self) -> bool {
        self.bytes.load(Ordering::Acquire) > FRAMING && self.client().bytes.load(Ordering::Acquire) > CLIENT_BYTES_MAX
    }

    /// Counts a message from another application (AMOP) as unread, or returns false if the connection or its client has
    /// too many unread message bytes. An answer to a request from this connection may use twice the usual limit.
    pub(crate) fn add_message(&self, bytes: usize, is_answer: bool) -> bool {
        let share = if is_answer { 2 } else { 1 };
        let counts = [&self.message_bytes, &self.client().message_bytes];
        let [own, all] = counts.map(|count| count.load(Ordering::Acquire) + bytes);
        let fits = own <= OWN_MESSAGE_BYTES
            || (own <= share * CONNECTION_MESSAGE_BYTES_MAX && all <= share * CLIENT_MESSAGE_BYTES_MAX);
        if fits {
            for count in counts {
                count.fetch_add(bytes, Ordering::AcqRel);
            }
        }
        fits
    }

    /// Subtracts `bytes` from the count of unread application messages (AMOP), once they are written to the socket.
    pub(crate) fn release_message(&self, bytes: usize) {
        self.message_bytes.fetch_sub(bytes, Ordering::AcqRel);
        self.client().message_bytes.fetch_sub(bytes, Ordering::AcqRel);
        self.taken.fetch_add(bytes, Ordering::AcqRel);
    }

    /// Waits until the backlog of unread responses has room for another one.
    pub(crate) async fn wait_for_capacity(&self) {
        loop {
            // Register before checking, so that a release in between is not missed.
            let taken = self.client().taken.notified();
            tokio::pin!(taken);
            taken.as_mut().enable();
            if self.has_capacity() {
                return;
            }
            taken.await;
        }
    }
}

/// The bytes of notifications that are counted as unread by the client but not yet queued for sending. Dropping this
/// subtracts any that remain.
pub(crate) struct BacklogReservation<'a> {
    unread: &'a ConnectionBacklog,
    bytes: usize,
}

impl BacklogReservation<'_> {
    /// Records that `bytes` of notifications were queued for sending, so that they count as unread until written, even
    /// after this guard is dropped.
    pub(crate) const fn hand_over(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_sub(bytes);
    }
}

impl Drop for BacklogReservation<'_> {
    fn drop(&mut self) {
        self.unread.release(self.bytes);
    }
}

impl Drop for ConnectionBacklog {
    fn drop(&mut self) {
        self.release(usize::MAX);
        self.release_message(self.message_bytes.load(Ordering::Acquire));
    }
}

#[cfg(test)]
mod tests {
    use futures::future::poll_immediate;

    use super::*;

    fn of(answers: &ClientBacklogs, address: &str) -> ConnectionBacklog {
        let unread = ConnectionBacklog::default();
        unread.bind_client(&ClientId::at(address.parse().unwrap()), answers);
        unread
    }

    #[tokio::test]
    async fn connection_waits_when_its_unread_responses_exceed_limit() {
        let answers = ClientBacklogs::default();
        let [slow, other] = [(); 2].map(|()| of(&answers, "10.0.0.1"));
        slow.add(CONNECTION_BYTES_MAX + 100);
        assert!(poll_immediate(slow.wait_for_capacity()).await.is_none());
        assert!(poll_immediate(other.wait_for_capacity()).await.is_some());
        slow.release(100);
        assert!(poll_immediate(slow.wait_for_capacity()).await.is_some());
    }

    #[tokio::test]
    async fn all_connections_of_a_client_share_what_may_wait() {
        let answers = ClientBacklogs::default();
        let held: Vec<ConnectionBacklog> = (0..20).map(|_| of(&answers, "10.0.0.1")).collect();
        held.iter().for_each(|connection| connection.add(CONNECTION_BYTES_MAX));
        let next = of(&answers, "10.0.0.1");
        assert!(poll_immediate(next.wait_for_capacity()).await.is_none());
        assert!(
            poll_immediate(of(&answers, "10.0.0.2").wait_for_capacity())
                .await
                .is_some()
        );
        drop(held);
        assert!(poll_immediate(next.wait_for_capacity()).await.is_some());
    }

    #[test]
    fn connections_with_a_backlog_leave_room_for_those_without() {
        let answers = ClientBacklogs::default();
        let deaf: Vec<ConnectionBacklog> = (0..20).map(|_| of(&answers, "10.0.0.1")).collect();
        for connection in &deaf {
            while connection.has_capacity() {
                connection.add(1 << 20);
            }
        }
        assert!(of(&answers, "10.0.0.1").has_capacity());
    }

    #[test]
    fn messages_are_bounded_and_take_no_room_from_answers() {
        let answers = ClientBacklogs::default();
        let all: Vec<ConnectionBacklog> = (0..10).map(|_| of(&answers, "10.0.0.1")).collect();
        let added = |it: &ConnectionBacklog| (0..9).filter(|_| it.add_message(4 << 20, false)).count();
        assert_eq!(
            all.iter().map(added).collect::<Vec<_>>(),
            [1, 1, 1, 1, 1, 1, 1, 1, 0, 0]
        );
        assert!(all.iter().all(ConnectionBacklog::has_capacity));
        assert!(all[0].progress().is_some());
        assert!(all[0].add_message(4 << 20, true) && all[9].add_message(100, false));
        drop(all);
        assert_eq!(added(&of(&answers, "10.0.0.1")), 1);
    }
}
