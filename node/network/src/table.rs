//! The table of connected peers. It holds at most one connection per nodeID and lane, whichever side dialled. It also
//! evicts less important peers when it is full, and publishes an event when a peer connects or disconnects.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use althing_types::{AgencyKeyHash, GroupId, NodeId, SealerSet};
use parking_lot::RwLock;
use tokio::sync::{broadcast, watch};

use crate::api::{Lane, NetworkEvent, PeerInfo, ServedGroup};
use crate::connection::{Connection, Origin};
use crate::hello::Hello;
use crate::metrics::Metrics;

/// The number of peer events that are buffered for a subscriber that lags behind.
const EVENTS: usize = 1_024;

/// The connected peers and their connections, keyed by nodeID.
#[derive(Debug)]
pub(crate) struct PeerTable {
    own: NodeId,
    max_peers: usize,
    peers: RwLock<HashMap<NodeId, Peer>>,
    /// The members of each of this node's groups, with their priority for a connection slot.
    members: RwLock<BTreeMap<GroupId, BTreeMap<NodeId, Rank>>>,
    events: broadcast::Sender<NetworkEvent>,
    /// A counter that increases whenever a connection is added or removed. Dialers watch it to know when to redial.
    changed: watch::Sender<u64>,
    metrics: Metrics,
}

/// A peer's priority for a connection slot when the peer limit is reached, from lowest to highest. Its highest rank in
/// any group applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    NonMember,
    Observer,
    /// The peer is a sealer of a group in which this node is not a sealer.
    Sealer,
    /// The peer and this node are sealers of the same group, so the quorum depends on this connection.
    FellowSealer,
}

#[derive(Debug)]
struct Peer {
    consensus: Option<Arc<Connection>>,
    bulk: Option<Arc<Connection>>,
    groups: Vec<ServedGroup>,
    software: String,
    protocol: u16,
    trust_hash: [u8; 32],
    since_unix_ms: u64,
}

impl Peer {
    fn new(hello: &Hello, since_unix_ms: u64) -> Self {
        let Hello {
            software, trust_hash, ..
        } = hello.clone();
        Self {
            consensus: None,
            bulk: None,
            groups: Vec::new(),
            software,
            protocol: 0,
            trust_hash,
            since_unix_ms,
        }
    }

    const fn lane(&self, lane: Lane) -> Option<&Arc<Connection>> {
        match lane {
            Lane::Consensus => self.consensus.as_ref(),
            Lane::Bulk => self.bulk.as_ref(),
        }
    }

    const fn lane_mut(&mut self, lane: Lane) -> &mut Option<Arc<Connection>> {
        match lane {
            Lane::Consensus => &mut self.consensus,
            Lane::Bulk => &mut self.bulk,
        }
    }

    fn connections(&self) -> impl Iterator<Item = &Arc<Connection>> {
        Lane::ALL.into_iter().filter_map(|lane| self.lane(lane))
    }

    const fn is_up(&self) -> bool {
        self.consensus.is_some() && self.bulk.is_some()
    }

    fn serves(&self, served: &ServedGroup) -> bool {
        self.groups.binary_search(served).is_ok()
    }
}

/// The result of adding a connection to the table.
#[derive(Debug)]
pub(crate) enum Admission {
    /// The connection was added, and is now the one in use for its peer and kind of traffic (consensus or bulk data).
    Admitted,
    /// The given connection already exists for this peer and kind of traffic (consensus or bulk data). The caller must
    /// ping it, and refuse the new one only if it answers.
    Occupied(Arc<Connection>),
    /// The peer limit is reached, and no connected peer can be evicted.
    TooManyPeers,
}

/// Returns whether a new connection replaces an existing one to the same peer without pinging that one first.
///
/// This happens only between the same two processes. If one side dialled both connections, it knows that the first is
/// dead. If both sides dialled at once, both keep the connection dialled by the smaller nodeID. A different process
/// with the same nodeID never replaces a connection without a ping.
fn takes_over(existing: Origin, new: Origin, own: &NodeId, peer: &NodeId) -> bool {
    existing.instance == new.instance
        && (existing.dialled_by_us == new.dialled_by_us || new.dialled_by_us == (own < peer))
}

/// Selects a peer to evict for `incoming` from `peers`, which all have `rank`: the newest peer of the agency that has
/// the most.
///
/// Returns `None` unless `incoming` has a higher rank, or `peers` are non-members and the newcomer's agency would still
/// have fewer of them. An agency therefore cannot evict others by certifying more nodes.
fn eviction_candidate<'a>(
    peers: impl Iterator<Item = &'a Peer>,
    rank: Rank,
    incoming: &IncomingPeer,
) -> Option<&'a Peer> {
    let mut agencies: BTreeMap<AgencyKeyHash, Vec<&Peer>> = BTreeMap::new();
    for peer in peers {
        let live = peer.connections().find(|connection| !connection.stop.is_cancelled());
        if let Some(connection) = live {
            agencies
                .entry(connection.peer().identity.agency_key)
                .or_default()
                .push(peer);
        }
    }
    let of_newcomer = agencies.get(&incoming.agency).map_or(0, Vec::len);
    let largest = agencies.into_values().max_by_key(Vec::len)?;
    let may_evict = incoming.rank > rank || (rank == Rank::NonMember && largest.len() > of_newcomer + 1);
    if !may_evict {
        return None;
    }
    largest.into_iter().max_by_key(|peer| peer.since_unix_ms)
}

/// A peer that connects when the peer limit is reached, and for which another may be evicted.
struct IncomingPeer {
    agency: AgencyKeyHash,
    rank: Rank,
}

impl PeerTable {
    pub(crate) fn new(own: NodeId, max_peers: usize, metrics: Metrics) -> Self {
        let (events, _) = broadcast::channel(EVENTS);
        let (changed, _) = watch::channel(0);
        Self {
            own,
            max_peers,
            peers: RwLock::default(),
            members: RwLock::default(),
            events,
            changed,
            metrics,
        }
    }

    pub(crate) fn events(&self) -> broadcast::Receiver<NetworkEvent> {
        self.events.subscribe()
    }

    pub(crate) fn changes(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    /// Returns whether `node` is a member of at least one of this node's groups.
    pub(crate) fn is_member(&self, node: &NodeId) -> bool {
        self.rank(node) > Rank::NonMember
    }

    /// Returns whether `node` is a member of `group`.
    pub(crate) fn is_member_of(&self, group: GroupId, node: &NodeId) -> bool {
        let groups = self.members.read();
        groups.get(&group).is_some_and(|members| members.contains_key(node))
    }

    /// Returns whether a connected peer has announced this group with the same genesis hash.
    pub(crate) fn has_announced(&self, node: &NodeId, served: &ServedGroup) -> bool {
        self.peers.read().get(node).is_some_and(|peer| peer.serves(served))
    }

    fn rank(&self, node: &NodeId) -> Rank {
        let groups = self.members.read();
        let ranks = groups.values().filter_map(|members| members.get(node).copied());
        ranks.max().unwrap_or(Rank::NonMember)
    }

    /// Sets the members and sealers of a group, which determine the peers' priority for connection slots. An empty
    /// `members` removes the group.
    pub(crate) fn set_members(&self, group: GroupId, members: &BTreeSet<NodeId>, sealers: &SealerSet) {
        let sealer = if sealers.contains(&self.own) {
            Rank::FellowSealer
        } else {
            Rank::Sealer
        };
        let rank = |node| if sealers.contains(node) { sealer } else { Rank::Observer };
        let members: BTreeMap<_, _> = members.iter().map(|node| (*node, rank(node))).collect();
        if self.members.read().get(&group) != Some(&members) {
            let mut groups = self.members.write();
            if members.is_empty() {
                groups.remove(&group);
            } else {
                groups.insert(group, members);
            }
        }
    }

    /// Adds a connection, unless its peer already has one of that kind (consensus or bulk data) which it may not
    /// replace. If the table is full, a less important peer is evicted where possible.
    pub(crate) fn admit(&self, connection: &Arc<Connection>, hello: &Hello, protocol: u16, unix_ms: u64) -> Admission {
        let node_id = connection.node_id;
        let mut peers = self.peers.write();
        if !peers.contains_key(&node_id) && peers.len() >= self.max_peers {
            let incoming = IncomingPeer {
                agency: connection.peer().identity.agency_key,
                rank: self.rank(&node_id),
            };
            let ranked: Vec<_> = peers.iter().map(|(id, peer)| (self.rank(id), peer)).collect();
            let candidate = |rank| {
                let of_rank = ranked.iter().filter(|(it, _)| *it == rank);
                eviction_candidate(of_rank.map(|(_, peer)| *peer), rank, &incoming)
            };
            let Some(evicted) = [Rank::NonMember, Rank::Observer, Rank::Sealer]
                .into_iter()
                .find_map(candidate)
            else {
                return Admission::TooManyPeers;
            };
            for connection in evicted.connections() {
                connection.close("the peer limit is reached: this peer is disconnected to make room for a sealer, a group member or a \
                    node of another agency");
            }
        }
        let peer = peers.entry(node_id).or_insert_with(|| Peer::new(hello, unix_ms));
        let was_up = peer.is_up();
        let slot = peer.lane_mut(connection.lane);
        let replaced = match slot {
            Some(existing) if existing.stop.is_cancelled() => slot.take(),
            Some(existing) if takes_over(existing.origin, connection.origin, &self.own, &node_id) => {
                existing.close("a newer connection to the same peer process replaces this connection");
                slot.take()
            }
            Some(existing) => return Admission::Occupied(Arc::clone(existing)),
            None => None,
        };
        *slot = Some(Arc::clone(connection));
        peer.software.clone_from(&hello.software);
        peer.protocol = protocol;
        peer.trust_hash = hello.trust_hash;
        if connection.lane == Lane::Consensus {
            peer.groups.clear();
        }
        let lane = &self.metrics.lane(connection.lane).connections;
        if replaced.is_none() {
            lane.inc();
        }
        self.publish_admission(node_id, peer, was_up);
        Admission::Admitted
    }

    fn publish_admission(&self, node_id: NodeId, peer: &Peer, was_up: bool) {
        if was_up {
            drop(self.events.send(NetworkEvent::PeerDown { node_id }));
        } else if peer.is_up() {
            self.metrics.peers.inc();
        }
        if peer.is_up() {
            let identity = peer.connections().next().map(|connection| connection.peer());
            let (agency, name) = identity
                .map(|peer| (peer.identity.agency.clone(), peer.identity.name.clone()))
                .unwrap_or_default();
            tracing::info!(
                peer = node_id.short(),
                agency,
                name,
                software = peer.software,
                peer_protocol = peer.protocol,
                "peer up"
            );
            drop(self.events.send(NetworkEvent::PeerUp {
                node_id,
                groups: peer.groups.clone(),
            }));
        }
        self.changed.send_modify(|tick| *tick += 1);
    }

    /// Removes a closed connection from the table, unless another one has already replaced it.
    pub(crate) fn remove(&self, connection: &Connection) {
        let node_id = connection.node_id;
        let mut peers = self.peers.write();
        let Some(peer) = peers.get_mut(&node_id) else { return };
        let was_up = peer.is_up();
        let slot = peer.lane_mut(connection.lane);
        if slot.as_ref().is_none_or(|live| live.id != connection.id) {
            return;
        }
        *slot = None;
        self.metrics.lane(connection.lane).connections.dec();
        if was_up {
            self.metrics.peers.dec();
            tracing::info!(peer = node_id.short(), "peer down");
            drop(self.events.send(NetworkEvent::PeerDown { node_id }));
        }
        if peer.connections().next().is_none() {
            peers.remove(&node_id);
        }
        self.changed.send_modify(|tick| *tick += 1);
    }

    /// Stores the groups that a peer has announced, unless `connection` has been replaced in the meantime.
    pub(crate) fn set_groups(&self, connection: &Connection, groups: Vec<ServedGroup>) {
        let node_id = connection.node_id;
        let mut peers = self.peers.write();
        let Some(peer) = peers.get_mut(&node_id) else { return };
        let live = peer.lane(connection.lane).is_some_and(|live| live.id == connection.id);
        if live && peer.groups != groups {
            peer.groups.clone_from(&groups);
            if peer.is_up() {
                drop(self.events.send(NetworkEvent::GroupsChanged { node_id, groups }));
            }
        }
    }

    /// Stores the hash of the root certificates that a peer now trusts, and returns whether it has changed.
    pub(crate) fn set_trust(&self, node_id: &NodeId, trust_hash: [u8; 32]) -> bool {
        let mut peers = self.peers.write();
        let stored = peers.get_mut(node_id).map(|peer| &mut peer.trust_hash);
        stored.is_some_and(|stored| std::mem::replace(stored, trust_hash) != trust_hash)
    }

    /// Returns the open connection to a peer on `lane`, if any.
    pub(crate) fn connection(&self, node_id: &NodeId, lane: Lane) -> Option<Arc<Connection>> {
        let peers = self.peers.read();
        peers
            .get(node_id)?
            .lane(lane)
            .filter(|connection| !connection.stop.is_cancelled())
            .cloned()
    }

    /// Returns the connections to all peers, both for consensus and for bulk data.
    pub(crate) fn connections(&self) -> Vec<Arc<Connection>> {
        self.peers
            .read()
            .values()
            .flat_map(Peer::connections)
            .cloned()
            .collect()
    }

    /// Returns one entry for each peer that runs the group and that `is_recipient` selects: its connection on `lane`,
    /// or `None` if it has none.
    pub(crate) fn of_group(
        &self,
        served: &ServedGroup,
        lane: Lane,
        is_recipient: impl Fn(&NodeId) -> bool,
    ) -> Vec<Option<Arc<Connection>>> {
        let peers = self.peers.read();
        peers
            .iter()
            .filter(|(id, peer)| is_recipient(id) && peer.serves(served))
            .map(|(_, peer)| peer.lane(lane).cloned())
            .collect()
    }

    /// Returns the peers that have both connections (consensus and bulk data) open and announce this group, sorted by
    /// nodeID.
    pub(crate) fn members(&self, served: &ServedGroup) -> Vec<NodeId> {
        let peers = self.peers.read();
        let members = peers.iter().filter(|(_, peer)| peer.is_up() && peer.serves(served));
        let mut members: Vec<NodeId> = members.map(|(node_id, _)| *node_id).collect();
        members.sort_unstable();
        members
    }

    /// Returns a description of every connected peer, sorted by nodeID.
    pub(crate) fn infos(&self) -> Vec<PeerInfo> {
        let peers = self.peers.read();
        let mut infos: Vec<PeerInfo> = peers
            .iter()
            .filter_map(|(node_id, peer)| info(*node_id, peer))
            .collect();
        infos.sort_unstable_by_key(|info| info.node_id);
        infos
    }
}

fn info(node_id: NodeId, peer: &Peer) -> Option<PeerInfo> {
    let oldest = peer.connections().min_by_key(|connection| connection.id)?;
    let verified = oldest.peer();
    let identity = &verified.identity;
    Some(PeerInfo {
        node_id,
        agency: identity.agency.clone(),
        name: identity.name.clone(),
        not_after: peer
            .connections()
            .map(|connection| connection.peer().identity.not_after)
            .max()
            .unwrap_or(0),
        issuer: identity.issuer,
        address: oldest.address,
        lanes: peer.connections().map(|connection| connection.lane).collect(),
        groups: peer.groups.clone(),
        software: peer.software.clone(),
        protocol: peer.protocol,
        trust_hash: peer.trust_hash,
        since_unix_ms: peer.since_unix_ms,
    })
}

/// Finds the group with this number in `groups`, regardless of its genesis hash.
pub(crate) fn find_group(groups: &[ServedGroup], group: GroupId) -> Option<&ServedGroup> {
    groups.iter().find(|served| served.group == group)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SMALL: NodeId = NodeId::new([1; 64]);
    const LARGE: NodeId = NodeId::new([2; 64]);

    fn origin(instance: u64, dialled_by_us: bool) -> Origin {
        Origin {
            instance,
            dialled_by_us,
        }
    }

    #[test]
    fn smaller_node_id_wins_when_both_ends_dial_at_once() {
        for (own, peer) in [(SMALL, LARGE), (LARGE, SMALL)] {
            let ours = origin(1, true);
            let theirs = origin(1, false);
            let ours_wins = own == SMALL;
            assert_eq!(takes_over(theirs, ours, &own, &peer), ours_wins);
            assert_eq!(takes_over(ours, theirs, &own, &peer), !ours_wins);
        }
    }

    #[test]
    fn redial_replaces_lost_connection_of_the_same_process() {
        for dialled_by_us in [true, false] {
            assert!(takes_over(
                origin(1, dialled_by_us),
                origin(1, dialled_by_us),
                &SMALL,
                &LARGE
            ));
        }
    }

    #[test]
    fn another_process_under_a_live_identity_never_takes_over() {
        for (existing, new) in [(true, true), (true, false), (false, true), (false, false)] {
            assert!(!takes_over(origin(1, existing), origin(2, new), &SMALL, &LARGE));
        }
    }
}
