//! Tracks peers' announcements to derive this node's lag and the peer to fetch from. Pure; time is passed in.

use std::collections::BTreeMap;

use althing_types::{FaultModel, NodeId, SealerSet};

use super::message::{BLOCKS_PER_REQUEST, Request, Status};

/// How long an answer may take before another peer is asked, milliseconds.
pub(super) const REQUEST_TIMEOUT_MS: u64 = 4_000;

/// A request under way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Pending {
    peer: NodeId,
    request: Request,
    deadline_ms: u64,
}

/// The sync state of a group's peers.
#[derive(Debug, Default)]
pub struct SyncPeers {
    fault_model: FaultModel,
    statuses: BTreeMap<NodeId, Status>,
    /// How far each peer's clock is ahead of this node's, milliseconds.
    offsets: BTreeMap<NodeId, i64>,
    pending: Option<Pending>,
    /// Requests made so far.
    requests: usize,
    /// The end of the back-off for each peer that timed out or sent a wrong response.
    backoff: BTreeMap<NodeId, u64>,
}

impl SyncPeers {
    pub fn new(fault_model: FaultModel) -> Self {
        Self {
            fault_model,
            ..Self::default()
        }
    }

    /// Records a peer's status, received at local wall time `unix_ms`.
    pub fn announced(&mut self, peer: NodeId, status: Status, unix_ms: u64) {
        let signed = |ms: u64| i64::try_from(ms).unwrap_or(i64::MAX);
        self.offsets
            .insert(peer, signed(status.unix_ms).saturating_sub(signed(unix_ms)));
        self.statuses.insert(peer, status);
    }

    /// The offset of the sealers' median clock, this node's included, from this node's clock. One false or delayed status does not distort
    /// it.
    pub fn clock_offset_ms(&self, sealers: &SealerSet) -> i64 {
        let offsets = self.offsets.iter().filter(|(peer, _)| sealers.contains(peer));
        let mut offsets: Vec<i64> = offsets.map(|(_, offset)| *offset).chain([0]).collect();
        offsets.sort_unstable();
        offsets.get((offsets.len() - 1) / 2).copied().unwrap_or(0)
    }

    /// Handles a disconnection.
    pub fn lost(&mut self, peer: &NodeId) {
        self.statuses.remove(peer);
        self.offsets.remove(peer);
        self.pending.take_if(|pending| pending.peer == *peer);
    }

    /// Drops the announcements of the peers that `stays` rejects.
    pub fn retain(&mut self, stays: impl Fn(&NodeId) -> bool) {
        self.statuses.retain(|peer, _| stays(peer));
        self.offsets.retain(|peer, _| stays(peer));
    }

    /// The latest announcement of each connected peer.
    pub fn statuses(&self) -> &BTreeMap<NodeId, Status> {
        &self.statuses
    }

    /// The (f + 1)-th highest status among the sealers. Up to f may claim a false height, so an honest sealer has reached this one.
    pub fn highest(&self, sealers: &SealerSet) -> Option<Status> {
        let announced = self.statuses.iter().filter(|(peer, _)| sealers.contains(peer));
        let mut announced: Vec<Status> = announced.map(|(_, status)| *status).collect();
        announced.sort_by_key(|status| std::cmp::Reverse(status.height));
        announced.get(self.fault_model.faults_tolerated(sealers.len())).copied()
    }

    /// The peers that claim more blocks than this node has and are not in back-off. Non-sealers are returned only if no sealer qualifies,
    /// because the sealers may have changed. While the sealers confirm this node's height, one failed non-sealer excludes all of them,
    /// because an agency can create identities at no cost.
    pub fn ahead(&self, own_height: u64, sealers: &SealerSet, now_ms: u64) -> Vec<(NodeId, Status)> {
        let in_backoff = |peer: &NodeId| self.backoff.get(peer).is_some_and(|until| *until > now_ms);
        let ahead = self.statuses.iter().map(|(peer, status)| (*peer, *status));
        let ahead = ahead.filter(|(peer, status)| status.height > own_height && !in_backoff(peer));
        let (known, others): (Vec<_>, Vec<_>) = ahead.partition(|(peer, _)| sealers.contains(peer));
        let is_confirmed = self.highest(sealers).is_some_and(|it| it.height <= own_height);
        let has_other_failed = || {
            self.backoff
                .keys()
                .any(|peer| in_backoff(peer) && !sealers.contains(peer))
        };
        if !known.is_empty() || (is_confirmed && has_other_failed()) {
            known
        } else {
            others
        }
    }

    /// The next request, if this node is behind and none is under way.
    pub fn next_request(&mut self, own_height: u64, sealers: &SealerSet, now_ms: u64) -> Option<(NodeId, Request)> {
        if let Some(pending) = self.pending {
            if now_ms < pending.deadline_ms {
                return None;
            }
            self.failed(&pending.peer, now_ms);
        }
        self.backoff.retain(|_, until| *until > now_ms);
        let candidates = self.ahead(own_height, sealers, now_ms);
        // Round-robin, so that a peer with short or slow responses does not get all requests.
        let (peer, status) = candidates.get(self.requests % candidates.len().max(1))?;
        self.requests = self.requests.wrapping_add(1);
        let count = (status.height - own_height).min(BLOCKS_PER_REQUEST);
        let request = Request {
            from: own_height + 1,
            count,
        };
        let peer = *peer;
        self.pending = Some(Pending {
            peer,
            request,
            deadline_ms: now_ms + REQUEST_TIMEOUT_MS,
        });
        Some((peer, request))
    }

    /// Whether this peer was asked for blocks.
    pub fn is_asked(&self, peer: &NodeId) -> bool {
        self.pending.is_some_and(|pending| pending.peer == *peer)
    }

    /// Completes the request to this peer and returns whether `heights` match it. A wrong or empty response starts a back-off.
    pub fn answered(&mut self, peer: &NodeId, heights: &[u64], now_ms: u64) -> bool {
        let Some(Pending { request, .. }) = self.pending.take_if(|pending| pending.peer == *peer) else {
            return false;
        };
        let asked = (request.from..request.from + request.count).take(heights.len());
        let fits = !heights.is_empty() && asked.eq(heights.iter().copied());
        if !fits {
            self.failed(peer, now_ms);
        }
        fits
    }

    /// Starts a back-off after a wrong response or a timeout.
    pub fn failed(&mut self, peer: &NodeId, now_ms: u64) {
        self.pending.take_if(|pending| pending.peer == *peer);
        self.backoff.insert(*peer, now_ms + 2 * REQUEST_TIMEOUT_MS);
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
