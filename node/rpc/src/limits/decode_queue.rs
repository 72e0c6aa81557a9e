//! Makes clients take turns to have their requests decoded, so that a client with many connections gets no more
//! processor time than a client with one.
//!
//! jsonrpsee decodes requests on the runtime threads that serve all clients. Tokio lets a task read 128 times before it
//! runs the next, so fifty full sockets could keep all other clients waiting for seconds. This is not a rate limit: on
//! an idle runtime, the next turn comes at once.

use std::sync::Arc;

use tokio::sync::Mutex;
use tokio_util::task::AbortOnDropHandle;

use crate::limits::permits::{ClientId, PerClient};

/// The bytes of requests that a client may have decoded before it must yield to other tasks.
const TURN_BYTES: usize = 32 << 10;
/// The fixed decoding cost that is charged for each HTTP request or frame, expressed in bytes of payload.
const FRAME_BYTES: usize = 512;

/// The per-client queues in which requests wait for their turn to be decoded.
#[derive(Debug, Default)]
pub(crate) struct DecodeQueues(PerClient<Mutex<usize>>);

impl DecodeQueues {
    /// Returns the decode queue that all connections of this client share.
    pub(crate) fn queue(&self, client_id: &ClientId) -> DecodeQueue {
        DecodeQueue {
            owed: self.0.get_or_insert_with(client_id, Mutex::default),
        }
    }
}

/// The queue in which one client's requests wait to be decoded, in order of arrival.
#[derive(Debug)]
pub(crate) struct DecodeQueue {
    /// The client's accumulated decoding cost, in bytes. For every `TURN_BYTES` of it, the client's next request must
    /// first yield once to other tasks.
    owed: Arc<Mutex<usize>>,
}

impl DecodeQueue {
    /// Charges the client for decoding a complete request. Returns a task to await before decoding, or `None` if
    /// decoding may start at once.
    ///
    /// The wait is a separate task because jsonrpsee may stop polling a connection, which must not block the client's
    /// queue.
    pub(crate) fn charge(&self, bytes: usize, frames: usize) -> Option<AbortOnDropHandle<()>> {
        let cost = bytes + frames * FRAME_BYTES;
        if let Ok(mut owed) = self.owed.try_lock()
            && *owed < TURN_BYTES
        {
            *owed += cost;
            return None;
        }
        let owed = Arc::clone(&self.owed);
        Some(AbortOnDropHandle::new(tokio::spawn(async move {
            let mut owed = owed.lock().await;
            while *owed >= TURN_BYTES {
                tokio::task::yield_now().await;
                *owed -= TURN_BYTES;
            }
            *owed += cost;
        })))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use super::*;

    const CONNECTIONS: usize = 50;
    const TURNS: usize = 100;

    fn queue(turns: &DecodeQueues, address: &str) -> DecodeQueue {
        turns.queue(&ClientId::at(address.parse().unwrap()))
    }

    async fn request(queue: &DecodeQueue, bytes: usize, frames: usize) {
        if let Some(turn) = queue.charge(bytes, frames) {
            turn.await.unwrap();
        }
    }

    /// The number of such requests that many connections of one client get through while another client takes [`TURNS`] turns.
    async fn passed(bytes: usize, frames: usize) -> usize {
        let turns = DecodeQueues::default();
        let passed = Arc::new(AtomicUsize::new(0));
        for _ in 0..CONNECTIONS {
            let queue = queue(&turns, "10.0.0.1");
            let passed = Arc::clone(&passed);
            tokio::spawn(async move {
                for _ in 0..TURNS {
                    request(&queue, bytes, frames).await;
                    passed.fetch_add(1, Ordering::Relaxed);
                }
            });
        }
        let other = queue(&turns, "10.0.0.2");
        for _ in 0..TURNS {
            request(&other, TURN_BYTES, 0).await;
        }
        passed.load(Ordering::Relaxed)
    }

    #[tokio::test]
    async fn client_gets_no_more_turns_when_it_has_many_connections() {
        let passed = passed(TURN_BYTES, 0).await;
        assert!((TURNS / 2..=2 * TURNS).contains(&passed), "{passed}");
    }

    #[tokio::test]
    async fn client_waits_for_its_frames_when_they_are_empty() {
        let passed = passed(0, 10 * TURN_BYTES / FRAME_BYTES).await;
        assert!((1..=TURNS / 2).contains(&passed), "{passed}");
    }

    #[tokio::test]
    async fn queue_moves_on_when_a_waiting_connection_is_not_polled() {
        let queue = queue(&DecodeQueues::default(), "10.0.0.1");
        assert!(queue.charge(TURN_BYTES, 1).is_none());
        let _stopped = queue.charge(TURN_BYTES, 1).unwrap();
        let next = tokio::time::timeout(Duration::from_secs(60), request(&queue, 1, 1));
        next.await.unwrap();
    }
}
