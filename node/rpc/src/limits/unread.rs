//! Tracks each connection's *backlog*: the responses that its client has not read yet. The backlog holds their memory
//! from the node's budget, and a connection with a large backlog must wait before more of its requests are handled.
//!
//! AMOP messages have a separate budget. Other parties send them, so they must not use up the room for responses.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::limits::permits::{ClientId, PerClient};
use crate::limits::response_budget::{Account, Reservation, ResponseBudget, SHORT_BYTES};

/// The bytes of unread responses above which a connection's next request must wait.
const CONNECTION_BYTES_MAX: usize = 4 << 20;
/// The limit on the bytes of unread AMOP messages for one connection. It has room for the largest message behind some
/// smaller ones.
const CONNECTION_MESSAGE_BYTES_MAX: usize = 6 << 20;
const CLIENT_MESSAGE_BYTES_MAX: usize = 32 << 20;
/// The bytes of unread AMOP messages that a connection may always have, even if its client's other connections have
/// used up their shared limit.
const OWN_MESSAGE_BYTES: usize = 16 << 10;

/// The budgets that the backlogs of all connections share.
#[derive(Debug)]
pub(crate) struct ClientBacklogs {
    responses: ResponseBudget,
    /// The bytes of each client's unread AMOP messages.
    message_bytes: PerClient<AtomicUsize>,
}

impl ClientBacklogs {
    /// Creates the budgets of a node whose responses have at most `response_bytes`.
    pub(crate) fn new(response_bytes: u32) -> Self {
        Self {
            responses: ResponseBudget::new(response_bytes),
            message_bytes: PerClient::default(),
        }
    }
}

/// A connection's unread responses, which count against its client and the node until this is dropped.
#[derive(Debug, Default)]
pub(crate) struct ConnectionBacklog {
    responses: Mutex<Responses>,
    /// Notified when bytes of responses have been written to the socket.
    written: Notify,
    /// The connection's account in the budget for responses. It is unset until the client is known.
    account: OnceLock<Arc<Account>>,
    message_bytes: AtomicUsize,
    /// The total bytes of AMOP messages that have been written to the socket.
    message_bytes_written: AtomicUsize,
    client_message_bytes: OnceLock<Arc<AtomicUsize>>,
}

#[derive(Debug, Default)]
struct Responses {
    /// The total bytes that have been queued on this connection.
    queued: usize,
    /// The total bytes that have been written to the socket.
    written: usize,
    /// The memory of each response, with the value of `written` at which it has been sent. A response stays in memory as
    /// a whole until its last byte is written.
    memory: VecDeque<(usize, Reservation)>,
}

impl ConnectionBacklog {
    /// Makes this connection's responses count towards its client's share, and returns its account. A connection keeps
    /// the client of the first call.
    pub(crate) fn bind_client(&self, client_id: &ClientId, backlogs: &ClientBacklogs) -> Arc<Account> {
        self.client_message_bytes.get_or_init(|| {
            backlogs
                .message_bytes
                .get_or_insert_with(client_id, AtomicUsize::default)
        });
        Arc::clone(self.account.get_or_init(|| backlogs.responses.account(client_id)))
    }

    /// Returns the connection's account in the budget for responses, or `None` if its client is not known yet.
    pub(crate) fn account(&self) -> Option<&Arc<Account>> {
        self.account.get()
    }

    fn client_message_bytes(&self) -> &AtomicUsize {
        self.client_message_bytes.get_or_init(Arc::default)
    }

    /// Returns the bytes of responses that are queued and not yet written to the socket.
    pub(crate) fn bytes(&self) -> usize {
        let responses = self.responses.lock();
        responses.queued - responses.written
    }

    /// Returns the total bytes that the client has read so far, or `None` if nothing is waiting to be read.
    pub(crate) fn progress(&self) -> Option<usize> {
        let waits = self.bytes() > 0 || self.message_bytes.load(Ordering::Acquire) > 0;
        waits.then(|| self.responses.lock().written + self.message_bytes_written.load(Ordering::Acquire))
    }

    /// Adds a queued response of `bytes` bytes to the backlog, and keeps its `memory` until it is sent.
    pub(crate) fn push(&self, bytes: usize, memory: Option<Reservation>) {
        let mut responses = self.responses.lock();
        responses.queued += bytes;
        let end = responses.queued;
        responses.memory.extend(memory.map(|memory| (end, memory)));
    }

    /// Subtracts bytes written to the socket from the count of unread responses, and wakes the requests that wait for
    /// room. `bytes` may include uncounted framing, so the count saturates at zero.
    pub(crate) fn release(&self, bytes: usize) {
        let mut responses = self.responses.lock();
        responses.written = responses.queued.min(responses.written + bytes);
        drop(responses);
        self.written.notify_waiters();
    }

    /// Returns the memory of the responses that have been written completely to the budget. Call it after a flush: the
    /// count of written bytes includes framing, so it reaches a response's end while the transport still holds it.
    pub(crate) fn release_memory(&self) {
        let mut responses = self.responses.lock();
        let written = responses.written;
        while responses.memory.pop_front_if(|(end, _)| *end <= written).is_some() {}
    }

    /// Returns whether the connection has few enough unread bytes to allow another response. When memory is scarce, it
    /// is left to the connections that have read nearly everything.
    pub(crate) fn has_capacity(&self) -> bool {
        let bytes = self.bytes();
        bytes <= SHORT_BYTES || (bytes <= CONNECTION_BYTES_MAX && !self.account().is_some_and(|it| it.is_tight()))
    }

    /// Counts a message from another application (AMOP) as unread, or returns false if the connection or its client has
    /// too many unread message bytes. An answer to a request from this connection may use twice the usual limit.
    pub(crate) fn add_message(&self, bytes: usize, is_answer: bool) -> bool {
        let share = if is_answer { 2 } else { 1 };
        let counts = [&self.message_bytes, self.client_message_bytes()];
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
        self.client_message_bytes().fetch_sub(bytes, Ordering::AcqRel);
        self.message_bytes_written.fetch_add(bytes, Ordering::AcqRel);
    }

    /// Waits until the backlog of unread responses has room for another one.
    pub(crate) async fn wait_for_capacity(&self) {
        loop {
            // Register before checking, so that a release in between is not missed.
            let written = self.written.notified();
            tokio::pin!(written);
            written.as_mut().enable();
            if self.has_capacity() {
                return;
            }
            written.await;
        }
    }
}

impl Drop for ConnectionBacklog {
    fn drop(&mut self) {
        self.release_message(self.message_bytes.load(Ordering::Acquire));
    }
}

#[cfg(test)]
mod tests {
    use althing_types::config::RpcConfig;
    use futures::future::poll_immediate;

    use super::*;

    fn of(answers: &ClientBacklogs, address: &str) -> ConnectionBacklog {
        let unread = ConnectionBacklog::default();
        unread.bind_client(&ClientId::at(address.parse().unwrap()), answers);
        unread
    }

    fn backlogs() -> ClientBacklogs {
        ClientBacklogs::new(RpcConfig::RESPONSE_BYTES_DEFAULT)
    }

    fn push(backlog: &ConnectionBacklog, bytes: usize) {
        let mut memory = backlog.account().unwrap().reservation();
        assert!(memory.try_resize(bytes));
        backlog.push(bytes, Some(memory));
    }

    #[tokio::test]
    async fn connection_waits_when_its_unread_responses_exceed_limit() {
        let answers = backlogs();
        let [slow, other] = [(); 2].map(|()| of(&answers, "10.0.0.1"));
        push(&slow, CONNECTION_BYTES_MAX + 100);
        assert!(poll_immediate(slow.wait_for_capacity()).await.is_none());
        assert!(poll_immediate(other.wait_for_capacity()).await.is_some());
        slow.release(100);
        assert!(poll_immediate(slow.wait_for_capacity()).await.is_some());
    }

    #[test]
    fn response_holds_all_its_memory_until_its_last_byte_is_written() {
        let slow = of(&backlogs(), "10.0.0.1");
        let bytes = 40 << 20;
        push(&slow, bytes);
        for (written, is_held) in [(bytes - 1, true), (1, false)] {
            slow.release(written);
            slow.release_memory();
            assert_eq!(slow.account().unwrap().is_tight(), is_held);
        }
    }

    #[test]
    fn connection_counts_towards_its_client_even_if_it_was_sent_a_refusal_first() {
        let answers = backlogs();
        let refused = ConnectionBacklog::default();
        refused.release(100);
        refused.bind_client(&ClientId::at("10.0.0.1".parse().unwrap()), &answers);
        push(&refused, 40 << 20);
        assert!(of(&answers, "10.0.0.1").account().unwrap().is_tight());
    }

    #[test]
    fn connections_with_a_backlog_leave_room_for_those_without() {
        let answers = backlogs();
        let deaf: Vec<ConnectionBacklog> = (0..20).map(|_| of(&answers, "10.0.0.1")).collect();
        for connection in &deaf {
            while connection.has_capacity() {
                push(connection, 1 << 20);
            }
        }
        let next = of(&answers, "10.0.0.1");
        assert!(next.has_capacity());
        push(&next, 16 << 20);
    }

    #[test]
    fn messages_are_bounded_and_take_no_room_from_answers() {
        let answers = backlogs();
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
