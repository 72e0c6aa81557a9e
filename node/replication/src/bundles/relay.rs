//! Stores the newest bundle of each agency, and sends each peer the bundles that it lacks, at a limited rate.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B512;
use althing_crypto::Suite;
use althing_types::{AgencyKeyHash, B256, Bytes, NodeId};

use super::wire::{AGENCIES_MAX, BUNDLE_BYTES_MAX, Bundle, Listed, Message};

/// The interval at which [`Relay::tick`] must be called. Each tick sends at most one bundle (an agency's signed
/// certificates and addresses) to all the peers of one agency combined.
pub const TICK_MS: u64 = 200;
/// The interval at which the list of stored bundles (agencies' signed certificates and addresses) is resent to each
/// peer, which makes up for any lost message.
pub(super) const REPEAT_MS: u64 = 10_000;
/// The maximum number of bundles (agencies' signed certificates and addresses) from the peers of one agency that are
/// verified per tick. The rest are dropped, and their senders repeat them later.
pub(super) const CHECKS_MAX: usize = 4;
/// The maximum rate at which one agency's bundles (signed certificates and addresses) are sent on each connection.
/// Together with the limit of one bundle a second, it restrains an agency that keeps signing new ones.
const BYTES_PER_MS: u64 = 4;
const PAUSE_MIN_MS: u64 = 1_000;

/// Verifies agency certificates against the consortium root certificates that the node trusts.
pub trait Certifier {
    /// The reason why a certificate is not accepted.
    type Error: std::fmt::Display;

    fn suite(&self) -> &dyn Suite;
    /// Returns the public key of a PEM agency certificate that is currently valid, or the reason why it is not
    /// accepted.
    fn agency_key(&self, certificate: &str) -> Result<NodeId, Self::Error>;
}

/// The reason why a bundle (an agency's signed certificates and addresses), or a message about bundles, is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("the message is neither a bundle nor a list of bundles: {0}")]
    Malformed(String),
    #[error("the bundle has {0} bytes; at most {BUNDLE_BYTES_MAX} are accepted")]
    Huge(usize),
    #[error("the bundle's certificate is not that of an agency of this consortium: {0}")]
    Stranger(String),
    #[error("the bundle is not signed by the key of its certificate")]
    Forged,
    #[error("the bundle has number {found}, and this node holds a newer one with number {held}")]
    Old { found: u64, held: u64 },
    #[error("this node holds the bundles of {AGENCIES_MAX} agencies already")]
    Full,
}

#[derive(Debug)]
struct Held {
    listed: Listed,
    bundle: Bundle,
    /// The value of the relay's change counter when this bundle (an agency's signed certificates and addresses) was
    /// stored, which orders bundles by arrival.
    arrival: u64,
}

#[derive(Debug, Default)]
struct Peer {
    agency: AgencyKeyHash,
    /// The sequence number and digest of the peer's bundle (signed certificates and addresses) for each agency key,
    /// from its last list and what it was sent since. It is `None` until the first list arrives, and no bundle is sent
    /// before then.
    has: Option<BTreeMap<B512, (u64, B256)>>,
    /// The relay's change counter and the time in milliseconds when this peer was last sent our list of bundles
    /// (agencies' signed certificates and addresses).
    told: Option<(u64, u64)>,
    /// For each agency key, the earliest time at which this peer may be sent another bundle (signed certificates and
    /// addresses) of that agency.
    next_ms: BTreeMap<B512, u64>,
    served_ms: u64,
}

/// The state machine that stores each agency's newest bundle (its signed certificates and node addresses) and exchanges
/// bundles with peers.
#[derive(Debug, Default)]
pub struct Relay {
    held: BTreeMap<B512, Held>,
    changes: u64,
    peers: BTreeMap<NodeId, Peer>,
    /// The number of bundles (agencies' signed certificates and addresses) verified in the current tick, by the agency
    /// of the peers that sent them.
    checks: BTreeMap<AgencyKeyHash, usize>,
}

impl Relay {
    /// Returns the stored bundles (agencies' signed certificates and addresses) with their digests in order of arrival,
    /// so that an agency that keeps signing new ones comes last.
    pub fn held(&self) -> Vec<(B256, &Bundle)> {
        let mut all: Vec<_> = self.held.values().collect();
        all.sort_by_key(|held| held.arrival);
        all.iter().map(|held| (held.listed.digest, &held.bundle)).collect()
    }

    /// Verifies a bundle (an agency's signed certificates and addresses) and stores it if it is the newest of its
    /// agency.
    ///
    /// # Errors
    ///
    /// Fails if the bundle is too large, its certificate or signature is invalid, a newer one is stored, or there is no
    /// room for another agency.
    pub fn take(&mut self, bundle: Bundle, certifier: &impl Certifier) -> Result<(), Refusal> {
        if bundle.bytes() > BUNDLE_BYTES_MAX {
            return Err(Refusal::Huge(bundle.bytes()));
        }
        let key = certifier
            .agency_key(&bundle.certificate)
            .map_err(|error| Refusal::Stranger(error.to_string()))?;
        let suite = certifier.suite();
        let hash = suite.hash_fn()(&bundle.signed());
        let verified = suite.verify_node(key.as_bytes(), &hash, bundle.signature.as_slice());
        verified.map_err(|_| Refusal::Forged)?;
        let listed = Listed {
            key: B512::new(*key.as_bytes()),
            sequence: bundle.sequence,
            digest: bundle.digest(),
        };
        match self.held.get(&listed.key).map(|held| held.listed) {
            Some(held) if held == listed => return Ok(()),
            Some(held) if held.version() > listed.version() => {
                let found = listed.sequence;
                let held = held.sequence;
                return Err(Refusal::Old { found, held });
            }
            None if self.held.len() >= AGENCIES_MAX => return Err(Refusal::Full),
            _ => {}
        }
        self.changes += 1;
        let arrival = self.changes;
        self.held.insert(
            listed.key,
            Held {
                listed,
                bundle,
                arrival,
            },
        );
        Ok(())
    }

    /// Registers a peer that has connected or reconnected, so that it is sent our list of bundles (agencies' signed
    /// certificates and addresses). Its own list is kept, because that may have arrived before this event.
    pub fn peer_up(&mut self, peer: NodeId, agency: AgencyKeyHash) {
        let known = self.peers.entry(peer).or_default();
        known.agency = agency;
        known.told = None;
    }

    /// Forgets the peers that are gone.
    pub fn retain_peers(&mut self, is_connected: impl Fn(&NodeId) -> bool) {
        self.peers.retain(|peer, _| is_connected(peer));
    }

    /// Handles a list of bundles (agencies' signed certificates and addresses) or a bundle from an authenticated peer.
    /// Fails if the message is malformed or the bundle is rejected.
    pub fn receive(
        &mut self,
        (peer, agency): (NodeId, AgencyKeyHash),
        bytes: &[u8],
        certifier: &impl Certifier,
    ) -> Result<(), Refusal> {
        match Message::decode(bytes)? {
            Message::List(list) => {
                let known = self.peers.entry(peer).or_default();
                known.agency = agency;
                known.has = Some(list.iter().map(|it| (it.key, it.version())).collect());
                Ok(())
            }
            // Several peers may send the same new bundle, which need not be verified again.
            Message::Bundle(bundle) if self.held.values().any(|held| held.bundle == bundle) => Ok(()),
            Message::Bundle(bundle) => {
                let checks = self.checks.entry(agency).or_default();
                if *checks >= CHECKS_MAX {
                    return Ok(());
                }
                *checks += 1;
                self.take(bundle, certifier)
            }
        }
    }

    /// Returns the lists and bundles (agencies' signed certificates and addresses) that are due to be sent, each with
    /// its recipient. The caller need not retry a message that the network drops.
    pub fn tick(&mut self, now_ms: u64) -> Vec<(NodeId, Bytes)> {
        self.checks.clear();
        let mut messages = vec![];
        let mut list = None;
        let mut served = BTreeSet::new();
        let mut peers: Vec<_> = self.peers.iter_mut().collect();
        peers.sort_by_key(|(_, peer)| peer.served_ms);
        for (id, peer) in peers {
            let is_told = |(changes, at_ms): (u64, u64)| changes == self.changes && now_ms < at_ms + REPEAT_MS;
            // A node that no operator has given a bundle sends one empty list, and is silent afterwards.
            if !peer
                .told
                .is_some_and(|told| is_told(told) || self.held.is_empty() && !peer.has_any())
            {
                peer.told = Some((self.changes, now_ms));
                let make = || Message::List(self.held.values().map(|held| held.listed).collect()).encode();
                messages.push((*id, list.get_or_insert_with(make).clone()));
            }
            if !served.contains(&peer.agency)
                && let Some(held) = peer.take_turn(&self.held, now_ms)
            {
                served.insert(peer.agency);
                messages.push((*id, Message::Bundle(held.bundle.clone()).encode()));
            }
        }
        messages
    }
}

impl Peer {
    fn has_any(&self) -> bool {
        self.has.as_ref().is_some_and(|has| !has.is_empty())
    }

    /// Selects the next bundle (an agency's signed certificates and addresses) to send to this peer and records it as
    /// sent. Of the bundles that the peer lacks, it is the one whose rate limit expired first.
    fn take_turn<'a>(&mut self, held: &'a BTreeMap<B512, Held>, now_ms: u64) -> Option<&'a Held> {
        let has = self.has.as_mut()?;
        let next_ms = |held: &Held| self.next_ms.get(&held.listed.key).copied().unwrap_or_default();
        let lacks = |held: &Held| has.get(&held.listed.key).is_none_or(|it| *it < held.listed.version());
        let due = held.values().filter(|held| lacks(held) && next_ms(held) <= now_ms);
        let chosen = due.min_by_key(|held| next_ms(held))?;
        has.insert(chosen.listed.key, chosen.listed.version());
        let pause_ms = (chosen.bundle.bytes() as u64 / BYTES_PER_MS).max(PAUSE_MIN_MS);
        self.next_ms.insert(chosen.listed.key, now_ms + pause_ms);
        self.served_ms = now_ms;
        Some(chosen)
    }
}
