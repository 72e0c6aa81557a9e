//! Tracks peers' announcements to derive this node's lag and the peer to fetch from.

use std::collections::BTreeMap;

use althing_types::{FaultModel, NodeId, SealerSet};

use super::message::{BLOCKS_PER_REQUEST, MESSAGE_BYTES_MAX, Request, Status};

/// How long a peer has to start answering a request for blocks. It is also the minimum wait before a second peer is
/// asked.
pub(super) const REQUEST_TIMEOUT_MS: u64 = 4_000;
/// The longest wait before the same blocks are requested from a second peer, however slow the last answer was.
const SECOND_PEER_MS_MAX: u64 = 60_000;
/// The minimum transfer rate, 256 kbit/s, below which a request for blocks is abandoned.
const BYTES_PER_MS_MIN: u64 = 32;
/// The longest time without data from a peer before a request for blocks is abandoned. All received bytes extend the
/// deadline, so a burst of transactions could otherwise cause minutes of waiting for an answer that was dropped.
const SILENCE_MS_MAX: u64 = 15_000;
/// The longest total wait for requested blocks. It ends the request to a peer that keeps extending the deadline by
/// sending other data.
const ANSWER_MS_MAX: u64 = REQUEST_TIMEOUT_MS + MESSAGE_BYTES_MAX as u64 / BYTES_PER_MS_MIN;

/// The number of failed requests for one height after which non-sealers are asked for a while. The sealers that a
/// lagging node knows may all have been removed since, and waiting until all are in back-off would not work: with three
/// silent sealers, the first one's back-off ends by the time the last has timed out.
const FAILURES_PER_TURN: u64 = 3;

/// A request for blocks that has not been answered yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Pending {
    request: Request,
    sent_ms: u64,
    /// The time at which the request is abandoned. Bytes that arrive from the peer extend it.
    deadline_ms: u64,
    /// The count of bytes received from the peer at the last progress check; `None` before the first check.
    received: Option<u64>,
    /// Whether another peer has answered first.
    overtaken: bool,
}

/// The sync state of a group's peers.
#[derive(Debug, Default)]
pub(super) struct SyncPeers {
    fault_model: FaultModel,
    statuses: BTreeMap<NodeId, Status>,
    /// How far each peer's clock is ahead of this node's, milliseconds.
    offsets: BTreeMap<NodeId, i64>,
    pending: BTreeMap<NodeId, Pending>,
    /// The duration in milliseconds of the last successful block request that no other peer answered first.
    answer_ms: u64,
    /// The number of block requests made so far, which rotates the choice of peer.
    requests: usize,
    /// The end of the back-off for each peer that timed out or sent a wrong response.
    backoff: BTreeMap<NodeId, u64>,
    /// This node's height when it last looked for a peer to ask.
    own_height: u64,
    /// The number of failed block requests at the current height since non-sealers were last preferred.
    failures: u64,
    /// The time until which blocks are requested from non-sealers in preference to sealers.
    non_sealers_until_ms: u64,
}

impl SyncPeers {
    pub(super) fn new(fault_model: FaultModel) -> Self {
        Self {
            fault_model,
            ..Self::default()
        }
    }

    /// Records a peer's status, received at local wall time `unix_ms`.
    pub(super) fn announced(&mut self, peer: NodeId, status: Status, unix_ms: u64) {
        let signed = |ms: u64| i64::try_from(ms).unwrap_or(i64::MAX);
        self.offsets
            .insert(peer, signed(status.unix_ms).saturating_sub(signed(unix_ms)));
        self.statuses.insert(peer, status);
    }

    /// Returns whether `status` differs from the peer's previous one in nothing but its time.
    pub(super) fn is_repeated(&self, peer: &NodeId, status: Status) -> bool {
        let unix_ms = status.unix_ms;
        let previous = self.statuses.get(peer);
        previous.is_some_and(|previous| Status { unix_ms, ..*previous } == status)
    }

    /// Returns how many milliseconds the median of the sealers' clocks, including this node's, is ahead of this node's
    /// clock. One false or delayed status does not distort it.
    pub(super) fn clock_offset_ms(&self, sealers: &SealerSet) -> i64 {
        let offsets = self.offsets.iter().filter(|(peer, _)| sealers.contains(peer));
        let mut offsets: Vec<i64> = offsets.map(|(_, offset)| *offset).chain([0]).collect();
        offsets.sort_unstable();
        offsets.get((offsets.len() - 1) / 2).copied().unwrap_or(0)
    }

    /// Forgets the status and the pending request of a peer that has disconnected.
    pub(super) fn lost(&mut self, peer: &NodeId) {
        self.statuses.remove(peer);
        self.offsets.remove(peer);
        self.pending.remove(peer);
    }

    /// Drops the announcements of the peers that `stays` rejects.
    pub(super) fn retain(&mut self, stays: impl Fn(&NodeId) -> bool) {
        self.statuses.retain(|peer, _| stays(peer));
        self.offsets.retain(|peer, _| stays(peer));
    }

    /// Returns the latest announcement of each connected peer.
    pub(super) fn statuses(&self) -> &BTreeMap<NodeId, Status> {
        &self.statuses
    }

    /// Returns the highest status that the sealers announce, after skipping as many as may be lying. At least one
    /// honest sealer has therefore reached its height. Returns `None` if too few have announced.
    pub(super) fn highest(&self, sealers: &SealerSet) -> Option<Status> {
        let announced = self.statuses.iter().filter(|(peer, _)| sealers.contains(peer));
        let mut announced: Vec<Status> = announced.map(|(_, status)| *status).collect();
        announced.sort_by_key(|status| std::cmp::Reverse(status.height));
        announced.get(self.fault_model.liars_tolerated(sealers.len())).copied()
    }

    /// Returns the peers from which the next block can be fetched: those that claim to have it and are not in back-off.
    ///
    /// Non-sealers are returned only if no sealer qualifies or several have failed, because the sealers may have
    /// changed. While the sealers confirm this node's height, one failed non-sealer excludes all of them, because an
    /// agency can create identities at no cost.
    pub(super) fn ahead(&self, own_height: u64, sealers: &SealerSet, now_ms: u64) -> Vec<(NodeId, Status)> {
        let in_backoff = |peer: &NodeId| self.backoff.get(peer).is_some_and(|until| *until > now_ms);
        let ahead = self.statuses.iter().map(|(peer, status)| (*peer, *status));
        let ahead = ahead.filter(|(peer, status)| status.has_block(own_height + 1) && !in_backoff(peer));
        let (known, others): (Vec<_>, Vec<_>) = ahead.partition(|(peer, _)| sealers.contains(peer));
        let is_confirmed = self.highest(sealers).is_some_and(|it| it.height <= own_height);
        let has_other_failed = || {
            self.backoff
                .keys()
                .any(|peer| in_backoff(peer) && !sealers.contains(peer))
        };
        let prefers_others = known.is_empty() || (now_ms < self.non_sealers_until_ms && !others.is_empty());
        if !prefers_others || (is_confirmed && has_other_failed()) {
            known
        } else {
            others
        }
    }

    /// Chooses a peer and the blocks to request from it, and records the request as pending. Returns `None` if no
    /// usable peer is ahead, or an earlier request is still expected to be answered.
    pub(super) fn next_request(
        &mut self,
        own_height: u64,
        sealers: &SealerSet,
        now_ms: u64,
    ) -> Option<(NodeId, Request)> {
        if std::mem::replace(&mut self.own_height, own_height) != own_height {
            self.failures = 0;
        }
        let stalled = self.pending.iter().filter(|(_, pending)| pending.deadline_ms <= now_ms);
        for peer in stalled.map(|(peer, _)| *peer).collect::<Vec<_>>() {
            self.failed(&peer, now_ms);
        }
        self.backoff.retain(|_, until| *until > now_ms);
        if self.expects_answer(own_height + 1, now_ms) {
            return None;
        }
        let mut candidates = self.ahead(own_height, sealers, now_ms);
        candidates.retain(|(peer, _)| !self.is_asked(peer));
        // Round-robin, so that a peer with short or slow responses does not get all requests.
        let &(peer, status) = candidates.get(self.requests % candidates.len().max(1))?;
        self.requests = self.requests.wrapping_add(1);
        let request = Request {
            from: own_height + 1,
            count: (status.height - own_height).min(BLOCKS_PER_REQUEST),
        };
        let pending = Pending {
            request,
            sent_ms: now_ms,
            deadline_ms: now_ms + REQUEST_TIMEOUT_MS,
            received: None,
            overtaken: false,
        };
        self.pending.insert(peer, pending);
        Some((peer, request))
    }

    /// Returns whether to keep waiting for the blocks from height `from` instead of asking another peer.
    ///
    /// A peer that delays its answer on purpose cannot be told from a slow link. After twice the duration of the last
    /// answer, another peer is therefore asked too, and the first to finish wins. Each further wait is four times as
    /// long, because the peers may share the slow link.
    fn expects_answer(&self, from: u64, now_ms: u64) -> bool {
        let awaited = || {
            let pending = self.pending.values();
            pending.filter(|pending| pending.request.from == from && !pending.overtaken)
        };
        let first_ms = (2 * self.answer_ms).clamp(REQUEST_TIMEOUT_MS, SECOND_PEER_MS_MAX);
        let wait_ms = awaited().skip(1).fold(first_ms, |wait_ms, _| wait_ms.saturating_mul(4));
        awaited().any(|pending| now_ms < pending.sent_ms.saturating_add(wait_ms))
    }

    /// Extends the deadlines of pending requests according to the bytes that have arrived. `count` returns a running
    /// total of the bytes received from a peer; only its increase matters.
    pub(super) fn measure(&mut self, now_ms: u64, count: impl Fn(&NodeId) -> u64) {
        for (peer, pending) in &mut self.pending {
            let count = count(peer);
            let new = count.saturating_sub(pending.received.replace(count).unwrap_or(count));
            let latest_ms = (now_ms + SILENCE_MS_MAX).min(pending.sent_ms + ANSWER_MS_MAX);
            pending.deadline_ms = (pending.deadline_ms + new / BYTES_PER_MS_MIN).min(latest_ms);
        }
    }

    /// Returns whether a request for blocks to `peer` is pending.
    pub(super) fn is_asked(&self, peer: &NodeId) -> bool {
        self.pending.contains_key(peer)
    }

    /// Completes the request to this peer and returns whether `heights` match it. A wrong or empty response starts a back-off.
    pub(super) fn answered(&mut self, peer: &NodeId, heights: &[u64], now_ms: u64) -> bool {
        let Some(pending) = self.pending.remove(peer) else {
            return false;
        };
        let Request { from, count } = pending.request;
        let fits = !heights.is_empty() && (from..from + count).take(heights.len()).eq(heights.iter().copied());
        if !fits {
            self.failed(peer, now_ms);
        } else if !pending.overtaken {
            self.answer_ms = now_ms.saturating_sub(pending.sent_ms);
            let others = self.pending.values_mut().filter(|other| other.request.from <= from);
            others.for_each(|other| other.overtaken = true);
        }
        fits
    }

    /// Starts a back-off after a wrong response or a timeout.
    pub(super) fn failed(&mut self, peer: &NodeId, now_ms: u64) {
        self.pending.remove(peer);
        self.backoff.insert(*peer, now_ms + 2 * REQUEST_TIMEOUT_MS);
        // The failures of the non-sealers must not prolong their own turn.
        if now_ms >= self.non_sealers_until_ms + REQUEST_TIMEOUT_MS {
            self.failures += 1;
        }
        if self.failures == FAILURES_PER_TURN {
            self.failures = 0;
            self.non_sealers_until_ms = now_ms + FAILURES_PER_TURN * REQUEST_TIMEOUT_MS;
        }
    }
}

#[cfg(test)]
mod tests {
    use althing_types::B256;

    use super::*;

    fn node(byte: u8) -> NodeId {
        NodeId::new([byte; 64])
    }

    fn status(height: u64, begun: bool) -> Status {
        Status {
            height,
            hash: B256::ZERO,
            begun,
            unix_ms: 0,
            abstains_through: 0,
            can_sign: true,
            available: Default::default(),
            distance: None,
        }
    }

    fn four() -> SealerSet {
        SealerSet::new((1..=4).map(node).collect())
    }

    #[test]
    fn new_identity_is_not_asked_when_another_outsider_just_failed() {
        let mut peers = SyncPeers::default();
        peers.announced(node(9), status(1 << 40, true), 0);
        peers.failed(&node(8), 0);
        assert_eq!(peers.ahead(10, &four(), 0).len(), 1, "the sealers may all have changed");
        for sealer in [2, 3] {
            peers.announced(node(sealer), status(10, true), 0);
        }
        assert!(peers.ahead(10, &four(), 0).is_empty());
        assert_eq!(peers.ahead(10, &four(), 2 * REQUEST_TIMEOUT_MS).len(), 1);
    }

    #[test]
    fn a_peer_that_does_not_answer_is_not_asked_again_at_once() {
        let mut peers = SyncPeers::default();
        peers.announced(node(2), status(100, true), 0);
        peers.announced(node(3), status(100, true), 0);
        let (first, request) = peers.next_request(0, &four(), 0).unwrap();
        assert_eq!(
            request,
            Request {
                from: 1,
                count: BLOCKS_PER_REQUEST
            }
        );
        assert_eq!(peers.next_request(0, &four(), 10), None, "one request at a time");
        let (second, _) = peers.next_request(0, &four(), REQUEST_TIMEOUT_MS).unwrap();
        assert_ne!(first, second);
    }

    /// Node 1 is at height 0, and these peers are far ahead.
    fn behind(ahead: &[u8]) -> SyncPeers {
        let mut peers = SyncPeers::default();
        for peer in ahead {
            peers.announced(node(*peer), status(100, true), 0);
        }
        peers
    }

    /// The seconds at which requests are sent, while each asked peer delivers so many bytes a second and finishes nothing.
    fn requests_within(peers: &mut SyncPeers, height: u64, seconds: std::ops::Range<u64>, rate: u64) -> Vec<u64> {
        let asks = |second: &u64| {
            peers.measure(second * 1_000, |_| second * rate);
            let asked = peers.next_request(height, &four(), second * 1_000);
            peers.measure(second * 1_000, |_| second * rate);
            asked.is_some()
        };
        seconds.filter(asks).collect()
    }

    #[test]
    fn silent_sealers_and_silent_non_sealers_do_not_starve_each_other() {
        let mut peers = behind(&[2, 3, 4, 7, 8, 9]);
        let asked: Vec<NodeId> = (0..240)
            .filter_map(|second| Some(peers.next_request(0, &four(), second * 1_000)?.0))
            .collect();
        for peer in [2, 3, 4, 7, 8, 9] {
            assert!(
                asked[asked.len() / 2..].contains(&node(peer)),
                "node {peer} is not asked"
            );
        }
    }

    #[test]
    fn late_answer_is_taken_when_the_line_is_slow() {
        // 4 MiB at 2 Mbit/s.
        let mut peers = behind(&[2]);
        assert_eq!(requests_within(&mut peers, 0, 0..17, 250_000), [0]);
        assert!(peers.answered(&node(2), &[1], 17_000));
    }

    #[test]
    fn second_peer_is_asked_later_when_the_last_answer_was_slow() {
        let mut peers = behind(&[2, 3]);
        assert_eq!(requests_within(&mut peers, 0, 0..30, 125_000), [0, 4]);
        assert!(peers.answered(&node(2), &[1], 30_000) && peers.answered(&node(3), &[1], 31_000));
        assert_eq!(requests_within(&mut peers, 1, 31..60, 250_000), [31]);
    }

    #[test]
    fn dripping_peer_is_overtaken_and_not_asked_meanwhile() {
        let mut peers = behind(&[2, 3]);
        assert_eq!(requests_within(&mut peers, 0, 0..5, 40_000), [0, 4]);
        for height in 1..5 {
            assert!(peers.answered(&node(3), &[height], 4_100));
            assert_eq!(peers.next_request(height, &four(), 4_100).unwrap().0, node(3));
        }
    }

    #[test]
    fn request_ends_when_other_bytes_keep_coming_instead() {
        let mut peers = behind(&[2]);
        assert_eq!(requests_within(&mut peers, 0, 0..300, 1 << 20).len(), 2);
    }

    #[test]
    fn only_peer_is_asked_again_when_a_burst_came_and_no_answer() {
        let mut peers = behind(&[2]);
        assert_eq!(requests_within(&mut peers, 0, 0..2, 7 << 20), [0]);
        assert_eq!(requests_within(&mut peers, 0, 2..25, 0), [24]);
    }

    #[test]
    fn another_peer_is_asked_when_an_answer_is_old_or_short() {
        for (heights, fits) in [(&[3][..], false), (&[], false), (&[6, 8], false), (&[6], true)] {
            let mut peers = SyncPeers::default();
            peers.announced(node(2), status(100, true), 0);
            peers.announced(node(3), status(100, true), 0);
            let (first, _) = peers.next_request(5, &four(), 0).unwrap();
            assert_eq!(peers.answered(&first, heights, 0), fits, "{heights:?}");
            assert_ne!(peers.next_request(5, &four(), 0).unwrap().0, first, "{heights:?}");
        }
    }

    #[test]
    fn a_clock_off_the_median_is_seen_and_one_liar_is_not() {
        let mut peers = SyncPeers::default();
        let at = |unix_ms| Status {
            unix_ms,
            ..status(0, true)
        };
        peers.announced(node(2), at(90_000), 10_000);
        peers.announced(node(3), at(10_001), 10_000);
        peers.announced(node(8), at(90_000), 10_000);
        peers.announced(node(9), at(90_000), 10_000);
        assert_eq!(
            peers.clock_offset_ms(&four()),
            1,
            "one sealer lies, and nobody else is asked"
        );
        peers.announced(node(3), at(20_000), 10_000);
        peers.announced(node(4), at(20_000), 10_000);
        assert_eq!(
            peers.clock_offset_ms(&four()),
            10_000,
            "three peers agree that this clock is late"
        );
    }

    #[test]
    fn a_height_that_one_honest_sealer_has_is_believed() {
        let mut peers = SyncPeers::default();
        let height = |peers: &SyncPeers| peers.highest(&four()).map(|status| status.height);
        peers.announced(node(9), status(1 << 40, true), 0);
        assert_eq!(height(&peers), None, "a stranger says so");
        assert_eq!(peers.next_request(5, &four(), 0).unwrap().0, node(9), "it may be right");
        peers.failed(&node(9), 0);
        peers.announced(node(2), status(1 << 40, true), 0);
        peers.announced(node(3), status(7, true), 0);
        assert_eq!(height(&peers), Some(7), "one of four may lie");
        peers.failed(&node(2), 0);
        assert_eq!(peers.next_request(5, &four(), 0).unwrap().0, node(3));
    }

    #[test]
    fn a_node_at_the_height_of_all_others_asks_for_nothing() {
        let mut peers = SyncPeers::default();
        peers.announced(node(2), status(5, true), 0);
        assert_eq!(peers.next_request(5, &four(), 0), None);
    }
}
