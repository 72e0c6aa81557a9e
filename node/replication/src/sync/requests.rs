//! Rate limiting of peers' block requests. A request of 20 bytes can cause a response of megabytes, so each peer has one request at a time
//! and a pause after it.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_types::NodeId;

use super::peers::REQUEST_TIMEOUT_MS;

/// The maximum rate at which answers are sent to one peer, 16 MB/s. Executing blocks is slower, so an honest peer
/// seldom waits.
const BYTES_PER_MICROSECOND: u64 = 16;
/// The pause after answering a peer, as a multiple of the time that the answer took. It limits each peer to a fifth of
/// the thread.
const PAUSE_FACTOR: u32 = 4;
/// The longest pause after answering a peer. Without this cap, a slow disk could make the peer's next request time out.
const PAUSE_MAX: Duration = Duration::from_millis(REQUEST_TIMEOUT_MS / 2);

/// A rate-limited queue of peers' requests, which holds at most one per peer. All times are monotonic milliseconds.
#[derive(Debug)]
pub struct Requests<R> {
    /// Each peer's pending request, with the earliest time at which it may be answered.
    waiting: BTreeMap<NodeId, (u64, R)>,
    paused_until: BTreeMap<NodeId, u64>,
}

impl<R> Default for Requests<R> {
    fn default() -> Self {
        Self {
            waiting: BTreeMap::new(),
            paused_until: BTreeMap::new(),
        }
    }
}

impl<R> Requests<R> {
    /// Queues a peer's request. It replaces any earlier one, because an honest peer asks again only after abandoning
    /// that.
    pub fn push(&mut self, peer: NodeId, request: R, now: u64) {
        let due = self.paused_until.get(&peer).map_or(now, |until| now.max(*until));
        self.waiting.insert(peer, (due, request));
    }

    /// Returns the earliest time at which a queued request may be answered, or `None` if the queue is empty.
    pub fn next_due(&self) -> Option<u64> {
        self.waiting.values().map(|(due, _)| *due).min()
    }

    /// Takes the request that has been due longest.
    pub fn take_due(&mut self, now: u64) -> Option<(NodeId, R)> {
        let first = self.next_due().filter(|due| *due <= now)?;
        let (peer, (_, request)) = self.waiting.extract_if(.., |_, (due, _)| *due == first).next()?;
        Some((peer, request))
    }

    /// Drops the requests that their peers will have given up before an answer arrives.
    pub(super) fn drop_overdue(&mut self, now: u64) {
        self.waiting.retain(|_, (due, _)| now < *due + REQUEST_TIMEOUT_MS / 2);
    }

    /// Delays the peer's next request in proportion to the cost of the last answer, which had `bytes` bytes, was begun
    /// at `now` and lasted `took`.
    pub fn charge(&mut self, peer: NodeId, bytes: usize, took: Duration, now: u64) {
        let pause = Duration::from_micros(bytes as u64 / BYTES_PER_MICROSECOND).max(took * PAUSE_FACTOR);
        self.paused_until.retain(|_, until| *until > now);
        let busy_micros = u64::try_from((took + pause.min(PAUSE_MAX)).as_micros()).unwrap_or(u64::MAX);
        self.paused_until.insert(peer, now + busy_micros.div_ceil(1_000));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sync::Request;

    #[test]
    fn peer_gets_one_answer_after_its_pause_when_it_floods() {
        let [flooder, other] = [1, 2].map(|byte| NodeId::new([byte; 64]));
        let request = |from| Request { from, count: 1 };
        let now = 7;
        let ms = Duration::from_millis;
        for (bytes, took, pause) in [(4_000_000, 1, 250), (100, 10, 40), (100, 9_000, 2_000)] {
            let mut requests = Requests::default();
            requests.charge(flooder, bytes, ms(took), now);
            (1..=9).for_each(|from| requests.push(flooder, request(from), now));
            requests.push(other, request(1), now);
            assert_eq!(requests.take_due(now), Some((other, request(1))));
            assert_eq!(requests.take_due(now + took + pause - 1), None);
            assert_eq!(requests.take_due(now + took + pause), Some((flooder, request(9))));
            assert_eq!(requests.next_due(), None);
        }
    }
}
