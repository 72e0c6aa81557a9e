//! Prevents relay attacks on the authentication of private topics (ADR 0070).
//!
//! A subscriber proves that it holds a key by signing a publisher's *challenge*. An impostor could forward the
//! challenge to a real key holder. To stop this, each challenge must be announced by its hash, the *commitment*, for
//! longer than its answer may take. An impostor can announce the text only after receiving it, and so gets the holder's
//! signature too late. Each of the two nodes needs only its own clock.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy_primitives::keccak256;
use althing_types::NodeId;

use super::quota::{Held, Quotas, Sender};
use super::topic::Body;

/// The time that a private topic's subscriber has to sign an authentication challenge. A challenge's hash must also be
/// announced at least this long before delivery, so an impostor that relays the challenge to a real key holder gets the
/// signature too late.
pub(super) const ANSWER_WITHIN: Duration = Duration::from_secs(2);
/// How long a publisher's node delays an authentication challenge after announcing its hash to the subscriber's node.
/// That node requires a gap of `ANSWER_WITHIN`; the extra half second allows for network jitter. The two durations
/// together must fit into the SDKs' timeout of 5 s.
pub(super) const REVEAL_AFTER: Duration = Duration::from_millis(2_500);
const KEPT_FOR: Duration = Duration::from_secs(5);

pub(super) type Commitment = [u8; 32];

/// Returns the hash with which a subscriber's authentication challenge is announced before delivery. It covers the
/// topic, which names the subscriber, so it cannot be reused for another subscriber.
pub(super) fn commitment(challenge: &Body) -> Commitment {
    keccak256(challenge.bytes()).0
}

/// The hashes of the authentication challenges that peers are about to send to local subscribers, with their arrival
/// times. Each counts as a pending request in the peer's quota.
#[derive(Debug, Default)]
pub(super) struct Commitments(BTreeMap<(NodeId, Commitment), (Sender, Duration)>);

impl Commitments {
    /// Records a challenge hash that a peer has announced. Returns false if the peer is over its quota.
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

    /// Returns whether `peer` announced the hash of this challenge at least `ANSWER_WITHIN` ago, so that it may be
    /// delivered.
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
