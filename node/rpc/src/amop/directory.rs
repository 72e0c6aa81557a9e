//! Tracks which topics have subscribers on this node and on its peers (spec/amop.md 2).
//!
//! Each node sends its whole, versioned topic list to its peers when it changes. Peers periodically report the version
//! that they have, so that a lost list is sent again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use althing_types::{AgencyKeyHash, NodeId};

use super::message::{Connection, RouterOutput, Sent};
use super::quota::{Held, Quotas, Sender};
use super::topic::{Kind, Subscriber};
use super::wire::PeerMessage;

/// How often this node reports to each peer which version of that peer's topic list it has. The peer resends an
/// outdated list.
const CONFIRM_EVERY: Duration = Duration::from_secs(3);
/// The delay before the next topic list is sent to a peer, per byte of the last one. It limits this traffic to 250 kB/s
/// per peer, however often topics change.
const PAUSE_PER_BYTE: Duration = Duration::from_micros(4);
/// The maximum number of topic names that `getPeers` returns for one node.
const LISTED_MAX: usize = 1_024;
/// The maximum size of the topic names that `getPeers` returns for one node. It is measured as JSON, where a control
/// character takes six bytes.
const LISTED_BYTES_MAX: usize = 64 << 10;

/// One node's topic list, with the ids of the subscriptions to each topic.
#[derive(Debug, Default)]
struct Topics {
    /// The version of the topic list, or 0 if the node has never announced one.
    version: u64,
    numbers: BTreeMap<String, BTreeSet<u64>>,
    listed: Arc<[String]>,
}

impl Topics {
    fn list(&mut self) {
        let mut bytes = 0;
        let fits = |name: &&String| {
            bytes += serde_json::to_string(name).map_or(LISTED_BYTES_MAX, |json| json.len() + 1);
            bytes <= LISTED_BYTES_MAX
        };
        self.listed = self.numbers.keys().take(LISTED_MAX).take_while(fits).cloned().collect();
    }
}

/// One local connection's subscription to one topic.
#[derive(Debug)]
pub(super) struct Subscription {
    pub(super) connection: Connection,
    /// For a private topic, the auxiliary topic on which the application receives authentication challenges. SDKs
    /// choose a new one whenever their topic list changes.
    pub(super) challenges: Option<String>,
}

#[derive(Debug)]
struct Peer {
    agency: AgencyKeyHash,
    topics: Topics,
    /// The number of topic list entries that are charged to this peer's quota.
    entries: usize,
    /// Whether this node's current topic list still has to be sent to the peer.
    stale: bool,
    announce_at: Duration,
    confirm_at: Duration,
}

/// The subscriptions of this node's applications, and the topic lists of its peers.
#[derive(Debug)]
pub(super) struct Directory {
    own: NodeId,
    topics: Topics,
    /// Whether `topics` has changed since its version number was last assigned.
    changed: bool,
    last_number: u64,
    subscriptions: BTreeMap<u64, Subscription>,
    by_connection: BTreeMap<Connection, BTreeMap<String, u64>>,
    peers: BTreeMap<NodeId, Peer>,
}

impl Directory {
    /// Creates an empty directory. Subscription ids and list versions count up from a value derived from `start`, which
    /// should be random so that a restarted node does not reuse them.
    pub(super) fn new(own: NodeId, start: u64) -> Self {
        Self {
            own,
            topics: Topics::default(),
            changed: false,
            last_number: start >> 1,
            subscriptions: BTreeMap::new(),
            by_connection: BTreeMap::new(),
            peers: BTreeMap::new(),
        }
    }

    const fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Replaces a connection's subscriptions with the keys of `wanted`. For a private topic, the value is the auxiliary
    /// topic on which the application receives authentication challenges. A subscription that remains keeps its id.
    pub(super) fn subscribe(&mut self, connection: Connection, wanted: BTreeMap<&str, Option<&str>>) {
        let mut old = self.by_connection.remove(&connection).unwrap_or_default();
        let mut new = BTreeMap::new();
        for (topic, challenges) in wanted {
            let number = old.remove(topic).unwrap_or_else(|| self.add(topic));
            let challenges = challenges.map(str::to_owned);
            self.subscriptions
                .insert(number, Subscription { connection, challenges });
            new.insert(topic.to_owned(), number);
        }
        for (topic, number) in old {
            self.remove(&topic, number);
        }
        if !new.is_empty() {
            self.by_connection.insert(connection, new);
        }
    }

    fn add(&mut self, topic: &str) -> u64 {
        let number = self.next_number();
        let numbers = self.topics.numbers.entry(topic.to_owned()).or_default();
        self.changed |= numbers.is_empty() || Kind::of(topic) == Kind::Private;
        numbers.insert(number);
        number
    }

    fn remove(&mut self, topic: &str, number: u64) {
        self.subscriptions.remove(&number);
        let Some(numbers) = self.topics.numbers.get_mut(topic) else {
            return;
        };
        numbers.remove(&number);
        self.changed |= numbers.is_empty() || Kind::of(topic) == Kind::Private;
        if numbers.is_empty() {
            self.topics.numbers.remove(topic);
        }
    }

    /// Returns the local subscription with this id, if it exists.
    pub(super) fn subscription(&self, number: u64) -> Option<&Subscription> {
        self.subscriptions.get(&number)
    }

    pub(super) fn subscribes(&self, connection: Connection, topic: &str) -> bool {
        let topics = self.by_connection.get(&connection);
        topics.is_some_and(|topics| topics.contains_key(topic))
    }

    pub(super) fn subscription_count(&self) -> usize {
        self.subscriptions.len()
    }

    fn topics_of(&self, node: &NodeId) -> Option<&Topics> {
        if *node == self.own {
            return Some(&self.topics);
        }
        self.peers.get(node).map(|peer| &peer.topics)
    }

    /// Returns the topic names of this node or a peer for `getPeers`, sorted and truncated to the size limits.
    pub(super) fn listed(&self, node: &NodeId) -> Arc<[String]> {
        self.topics_of(node)
            .map(|topics| Arc::clone(&topics.listed))
            .unwrap_or_default()
    }

    pub(super) fn has(&self, topic: &str, subscriber: Subscriber) -> bool {
        let numbers = self
            .topics_of(&subscriber.node)
            .and_then(|topics| topics.numbers.get(topic));
        numbers.is_some_and(|numbers| numbers.contains(&subscriber.number))
    }

    /// Returns the nodes that have subscribers to `topic`, each with its subscription ids. The local node comes first.
    pub(super) fn nodes_with(&self, topic: &str) -> impl Iterator<Item = (NodeId, &BTreeSet<u64>)> {
        let peers = self.peers.iter().map(|(node, peer)| (*node, &peer.topics));
        let all = std::iter::once((self.own, &self.topics)).chain(peers);
        all.filter_map(move |(node, topics)| Some((node, topics.numbers.get(topic)?)))
    }

    pub(super) fn peers(&self) -> Vec<NodeId> {
        self.peers.keys().copied().collect()
    }

    /// Returns the identity under which a peer's messages are charged to quotas, or `None` if the peer is not
    /// connected.
    pub(super) fn sender(&self, node: NodeId) -> Option<Sender> {
        self.peers.get(&node).map(|peer| Sender::Peer(node, peer.agency))
    }

    pub(super) fn peer_up(&mut self, node: NodeId, agency: AgencyKeyHash) {
        self.peers.entry(node).or_insert_with(|| Peer {
            agency,
            topics: Topics::default(),
            entries: 0,
            stale: self.topics.version != 0,
            announce_at: Duration::ZERO,
            confirm_at: Duration::ZERO,
        });
    }

    pub(super) fn peer_down(&mut self, node: NodeId, quotas: &mut Quotas) {
        if let Some(peer) = self.peers.remove(&node) {
            quotas.release(Sender::Peer(node, peer.agency), Held::topics(peer.entries));
        }
    }

    pub(super) fn held_by(&mut self, node: &NodeId, version: u64) {
        if let Some(peer) = self.peers.get_mut(node) {
            peer.stale = version != self.topics.version;
        }
    }

    /// Replaces the stored topic list of a peer. Returns false if the peer is unknown or the list exceeds a quota. In
    /// the latter case the peer is left without topics, and will resend the list.
    pub(super) fn learn(&mut self, node: NodeId, version: u64, list: Vec<(String, u64)>, quotas: &mut Quotas) -> bool {
        let Some(peer) = self.peers.get_mut(&node) else {
            return false;
        };
        let sender = Sender::Peer(node, peer.agency);
        quotas.release(sender, Held::topics(std::mem::take(&mut peer.entries)));
        peer.topics = Topics::default();
        if !quotas.hold(sender, Held::topics(list.len())) {
            return false;
        }
        peer.entries = list.len();
        peer.topics.version = version;
        for (topic, number) in list {
            peer.topics.numbers.entry(topic).or_default().insert(number);
        }
        peer.topics.list();
        true
    }

    /// Sends this node's topic list to the peers that lack it, and periodically reports to each peer which version of
    /// its list this node has.
    pub(super) fn exchange(&mut self, now: Duration, out: &mut impl RouterOutput) {
        if std::mem::take(&mut self.changed) {
            self.topics.version = self.next_number();
            self.topics.list();
            self.peers.values_mut().for_each(|peer| peer.stale = true);
        }
        let mut encoded = None;
        for (node, peer) in &mut self.peers {
            if peer.stale && now >= peer.announce_at {
                let list = encoded.get_or_insert_with(|| announcement(&self.topics).encode());
                peer.announce_at = now + PAUSE_PER_BYTE * u32::try_from(list.len()).unwrap_or(u32::MAX);
                peer.stale = out.send(node, list.clone()) != Sent::Queued;
            }
            if now >= peer.confirm_at {
                peer.confirm_at = now + CONFIRM_EVERY;
                let version = peer.topics.version;
                out.send(node, PeerMessage::Held { version }.encode());
            }
        }
    }
}

fn announcement(own: &Topics) -> PeerMessage {
    let mut topics = Vec::new();
    for (topic, numbers) in &own.numbers {
        if Kind::of(topic) == Kind::Private {
            topics.extend(numbers.iter().map(|number| (topic.clone(), *number)));
        } else {
            topics.push((topic.clone(), Subscriber::ANY));
        }
    }
    PeerMessage::Topics {
        version: own.version,
        topics,
    }
}
