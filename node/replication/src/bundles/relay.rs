//! Exchanges bundles with all peers, and limits the work and the traffic for each agency's peers.

use std::collections::{BTreeMap, VecDeque};

use althing_types::{AgencyKeyHash, B256, Bytes, NodeId};

use super::peer::Peer;
use super::store::{Certifier, Store, Verified};
use super::wire::{BUNDLE_BYTES_MAX, Bundle, Message, Refusal};

/// The interval at which [`Relay::tick`] must be called.
pub const TICK_MS: u64 = 200;
/// The maximum number of bundles that one tick sends to all the peers of one agency combined. It sends fewer if their
/// sizes add up to [`BUNDLE_BYTES_MAX`].
pub(super) const SENDS_MAX: usize = 8;
/// The maximum number of bundles from the peers of one agency that are verified per tick. The rest are dropped, and
/// their senders repeat them later.
pub(super) const CHECKS_MAX: usize = 2 * SENDS_MAX;

/// The state machine that stores the agencies' newest bundles and exchanges them with peers.
#[derive(Debug, Default)]
pub struct Relay {
    store: Store,
    peers: BTreeMap<NodeId, Peer>,
    /// The number of bundles verified in the current tick, by the agency of the peers that sent them.
    checks: BTreeMap<AgencyKeyHash, usize>,
    /// The number of bundles sent so far.
    turns: u64,
}

impl Relay {
    /// Returns the stored bundles with their digests in order of arrival, so that an agency that keeps signing new ones
    /// comes last.
    pub fn held(&self) -> Vec<(B256, &Bundle)> {
        let all = self.store.by_arrival();
        all.map(|it| (it.listed.digest, &it.bundle)).collect()
    }

    /// Verifies a bundle, and stores it if it is the newest for its agency key and group.
    ///
    /// # Errors
    ///
    /// Fails if the bundle is malformed or too large, its certificate or signature is invalid, a newer one is stored,
    /// or there is no room for it.
    pub fn take(&mut self, bundle: Bundle, certifier: &impl Certifier) -> Result<(), Refusal> {
        self.store.insert(Verified::new(bundle, certifier)?)
    }

    /// Registers a peer that has connected or reconnected, so that it is sent our list of bundles. Its own list is
    /// kept, because that may have arrived before this event.
    pub fn peer_up(&mut self, peer: NodeId, agency: AgencyKeyHash) {
        self.peer(peer, agency).forget_sent_list();
    }

    /// Forgets the peers that are gone.
    pub fn retain_peers(&mut self, is_connected: impl Fn(&NodeId) -> bool) {
        self.peers.retain(|peer, _| is_connected(peer));
    }

    /// Handles a list of bundles or a bundle from an authenticated peer. Fails if the message is malformed or the
    /// bundle is rejected.
    pub fn receive(
        &mut self,
        (peer, agency): (NodeId, AgencyKeyHash),
        bytes: &[u8],
        certifier: &impl Certifier,
    ) -> Result<(), Refusal> {
        let bundle = match Message::decode(bytes)? {
            Message::List(list) => {
                self.peer(peer, agency).set_list(&list);
                return Ok(());
            }
            Message::Bundle(bundle) => bundle,
        };
        // Several peers may send the same new bundle, which need not be verified again.
        let is_held = self.store.iter().any(|held| held.bundle == bundle);
        let checks = self.checks.entry(agency).or_default();
        if is_held || *checks >= CHECKS_MAX {
            return Ok(());
        }
        *checks += 1;
        let verified = Verified::new(bundle, certifier)?;
        // A peer that has a bundle without being in its audience must not learn whether there is a newer one.
        let listed = verified.is_for(agency).then_some(verified.listed);
        let outcome = self.store.insert(verified);
        if let Some(listed) = listed
            && matches!(outcome, Err(Refusal::Old { .. } | Refusal::Crowded(_)))
        {
            self.peer(peer, agency).decline(listed);
        }
        outcome
    }

    /// Returns the lists and bundles that are due to be sent, each with its recipient. The caller need not retry a
    /// message that the network drops.
    pub fn tick(&mut self, now_ms: u64) -> Vec<(NodeId, Bytes)> {
        self.checks.clear();
        let mut messages = vec![];
        for (id, peer) in &mut self.peers {
            if let Some(list) = peer.due_list(&self.store, now_ms) {
                messages.push((*id, Message::List(list).encode()));
            }
        }
        // The peers take turns, one bundle at a time, beginning with the one that has waited longest.
        let mut waiting: Vec<_> = self.peers.iter_mut().collect();
        waiting.sort_by_key(|(_, peer)| peer.last_turn);
        let mut waiting = VecDeque::from(waiting);
        let mut sent = BTreeMap::<AgencyKeyHash, (usize, usize)>::new();
        while let Some((id, peer)) = waiting.pop_front() {
            let (count, bytes) = sent.entry(peer.agency).or_default();
            if *count < SENDS_MAX
                && *bytes < BUNDLE_BYTES_MAX
                && let Some(next) = peer.next_bundle(&self.store, now_ms)
            {
                *count += 1;
                *bytes += next.bundle.bytes();
                self.turns += 1;
                peer.last_turn = self.turns;
                messages.push((*id, Message::Bundle(next.bundle.clone()).encode()));
                waiting.push_back((id, peer));
            }
        }
        messages
    }

    /// Returns the state of a peer, after recording the agency key under which it is now certified.
    fn peer(&mut self, peer: NodeId, agency: AgencyKeyHash) -> &mut Peer {
        let known = self.peers.entry(peer).or_default();
        known.agency = agency;
        known
    }
}
