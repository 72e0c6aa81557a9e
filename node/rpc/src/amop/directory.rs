//! The subscribers of this node and of its peers, and the exchange that keeps the copies equal (spec/amop.md 2).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use althing_types::NodeId;

use super::message::{Connection, Outlet, Sent};
use super::quota::{Agency, Held, Quotas, Sender};
use super::topic::{Kind, Subscriber};
use super::wire::PeerMessage;

/// How often a peer is told which version of its topics this node has. That repairs every loss.
const CONFIRM_EVERY: Duration = Duration::from_secs(3);
/// The pause after a list, for each of its bytes: an application that keeps changing its topics causes 250 kB/s for each peer.
const PAUSE_PER_BYTE: Duration = Duration::from_micros(4);
/// Names that `getPeers` gives for one node.
const LISTED_MAX: usize = 1_024;
/// Their bytes as JSON, in which a control character takes six.
const LISTED_BYTES_MAX: usize = 64 << 10;

/// The numbers of one node's subscribers, by topic.
#[derive(Debug, Default)]
struct Topics {
    /// 0 for a node that never had any.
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

/// A subscription at this node.
#[derive(Debug)]
pub(super) struct Subscription {
    pub(super) connection: Connection,
    /// For a private topic, the topic on which the application takes challenges. SDKs replace it at every change of their list.
    pub(super) challenges: Option<String>,
}

#[derive(Debug)]
struct Peer {
    agency: Agency,
    topics: Topics,
    /// The entries that its quota is charged for.
    entries: usize,
    /// Whether it lacks this node's present list.
    stale: bool,
    announce_at: Duration,
    confirm_at: Duration,
}

#[derive(Debug)]
pub(super) struct Directory {
    own: NodeId,
    topics: Topics,
    /// Whether `topics` differs from its version.
    changed: bool,
    last_number: u64,
    subscriptions: BTreeMap<u64, Subscription>,
    by_connection: BTreeMap<Connection, BTreeMap<String, u64>>,
    peers: BTreeMap<NodeId, Peer>,
}

impl Directory {
    /// Numbers and versions count up from `start`, which is random, so that a restarted node repeats none.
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

    /// Replaces a connection's subscriptions, given with their topics for challenges. One that stays keeps its number.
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

    /// A subscription at this node.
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

    /// The first names of a node's topics.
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

    /// The nodes with subscribers of a topic, this one first.
    pub(super) fn nodes_with(&self, topic: &str) -> impl Iterator<Item = (NodeId, &BTreeSet<u64>)> {
        let peers = self.peers.iter().map(|(node, peer)| (*node, &peer.topics));
        let all = std::iter::once((self.own, &self.topics)).chain(peers);
        all.filter_map(move |(node, topics)| Some((node, topics.numbers.get(topic)?)))
    }

    pub(super) fn peers(&self) -> Vec<NodeId> {
        self.peers.keys().copied().collect()
    }

    /// `None` for a node that is not up.
    pub(super) fn sender(&self, node: NodeId) -> Option<Sender> {
        self.peers.get(&node).map(|peer| Sender::Peer(node, peer.agency))
    }

    pub(super) fn peer_up(&mut self, node: NodeId, agency: Agency) {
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

    /// Takes a peer's list. False if its agency has too many topics: then the peer has none, and will send the list again.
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
        (peer.entries, peer.topics.version) = (list.len(), version);
        for (topic, number) in list {
            peer.topics.numbers.entry(topic).or_default().insert(number);
        }
        peer.topics.list();
        true
    }

    /// Sends what is due to each peer.
    pub(super) fn exchange(&mut self, now: Duration, out: &mut impl Outlet) {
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
