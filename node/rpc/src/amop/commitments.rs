//! Keeps a subscriber from passing its challenge on to a holder of the key (ADR 0070).
//!
//! A challenge must be announced by its hash for longer than its answer may take. An application that learns the text by being challenged
//! can announce it only then, and gets a holder's signature too late. Each of the two nodes needs only its own clock.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy_primitives::keccak256;
use althing_types::NodeId;

use super::quota::{Held, Quotas, Sender};
use super::topic::Body;

/// The time for the answer to a challenge, and so the least age of its commitment.
pub(super) const ANSWER_WITHIN: Duration = Duration::from_secs(2);
/// The sender's node keeps a challenge so long. The half second is for a commitment that travels more slowly than its challenge. With the
/// answer, this must fit into the 5 s that SDKs wait.
pub(super) const REVEAL_AFTER: Duration = Duration::from_millis(2_500);
const KEPT_FOR: Duration = Duration::from_secs(5);

pub(super) type Commitment = [u8; 32];

/// Covers the topic, which names the subscriber. A commitment that is passed on is thus useless for any other.
pub(super) fn commitment(challenge: &Body) -> Commitment {
    keccak256(challenge.bytes()).0
}

/// The commitments of peers, with the time of their arrival. Each counts as a waiting request.
#[derive(Debug, Default)]
pub(super) struct Commitments(BTreeMap<(NodeId, Commitment), (Sender, Duration)>);

impl Commitments {
    /// False if the peer is over its quota.
    pub(super) fn add(
        &mut self,
        key: (NodeId, Commitment),
        sender: Sender,
        now: Duration,
        quotas: &mut Quotas,
    ) -> bool {
        if !self.0.contains_key(&key) && quotas.spend(sender, 1, 0, now) && quotas.hold(sender, Held::request(0)) {
            self.0.insert(key, (sender, now));
        }
        self.0.contains_key(&key)
    }

    /// Whether this peer announced the challenge early enough.
    pub(super) fn permit(&self, peer: NodeId, challenge: &Body, now: Duration) -> bool {
        let found = self.0.get(&(peer, commitment(challenge)));
        found.is_some_and(|(_, at)| now >= *at + ANSWER_WITHIN)
    }

    pub(super) fn forget_old(&mut self, now: Duration, quotas: &mut Quotas) {
        for (_, (sender, _)) in self.0.extract_if(.., |_, (_, at)| now >= *at + KEPT_FOR) {
            quotas.release(sender, Held::request(0));
        }
    }
}
