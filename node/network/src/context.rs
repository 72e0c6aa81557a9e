//! State shared by the listener, dialers, connections and handle.

use std::collections::{BTreeSet, HashMap};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use althing_types::{GroupId, NodeId};
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::api::{Lane, ServedGroup};
use crate::budget::Offences;
use crate::certificate_update::CertificateUpdate;
use crate::config::Config;
use crate::connection::{Connection, Origin};
use crate::frame::control;
use crate::hello::{Hello, encode_groups};
use crate::metrics::Metrics;
use crate::non_members::NonMemberQuotas;
use crate::outgoing::Outgoing;
use crate::refusal::{Direction, Refusal, RefusalRecord};
use crate::routes::Routes;
use crate::settings::DialTarget;
use crate::table::{PeerTable, find_group};
use crate::tls::Credentials;

/// The maximum number of distinct connection refusals that are kept for `althing doctor`.
const MAX_RECORDS: usize = 128;

/// The maximum number of peers whose protocol violations are remembered. Only peers with a valid certificate are
/// recorded.
const MAX_OFFENDERS: usize = 4_096;

/// The interval at which a repeated connection refusal or genesis mismatch is logged again, in milliseconds.
const LOG_AGAIN_MS: u64 = 60_000;

/// The state that the network's listener, dialers, connections and handle share.
#[derive(Debug)]
pub(crate) struct NetworkContext {
    pub(crate) config: Config,
    pub(crate) own: NodeId,
    pub(crate) local: SocketAddr,
    pub(crate) credentials: ArcSwap<Credentials>,
    pub(crate) groups: ArcSwap<Vec<ServedGroup>>,
    /// The groups that are announced to every peer.
    pub(crate) public_groups: Mutex<BTreeSet<GroupId>>,
    pub(crate) table: PeerTable,
    pub(crate) routes: Routes,
    pub(crate) non_members: NonMemberQuotas,
    pub(crate) outgoing: Mutex<Outgoing>,
    pub(crate) metrics: Metrics,
    pub(crate) stop: CancellationToken,
    pub(crate) tasks: TaskTracker,
    /// Configured peers whose dials keep failing, and the last reason.
    pub(crate) unreached: Mutex<HashMap<DialTarget, String>>,
    instance: u64,
    started: Instant,
    connections: AtomicU64,
    records: Mutex<Vec<RefusalRecord>>,
    offenders: Mutex<HashMap<NodeId, Offences>>,
    /// The minute in which a genesis mismatch of a peer and group was last logged.
    logged_mismatches: Mutex<HashMap<(NodeId, GroupId), u64>>,
}

impl NetworkContext {
    pub(crate) fn new(config: Config, local: SocketAddr, credentials: Credentials, metrics: Metrics) -> Self {
        let own = credentials.identity.node_id;
        Self {
            own,
            local,
            groups: ArcSwap::default(),
            public_groups: Mutex::default(),
            table: PeerTable::new(own, config.limits.peers, metrics.clone()),
            routes: Routes::new(config.limits.inbound_bytes),
            non_members: NonMemberQuotas::default(),
            outgoing: Mutex::new(Outgoing::new(config.limits.outgoing_bytes_per_second)),
            credentials: ArcSwap::from_pointee(credentials),
            config,
            metrics,
            stop: CancellationToken::new(),
            tasks: TaskTracker::new(),
            unreached: Mutex::default(),
            instance: rand::random(),
            started: Instant::now(),
            connections: AtomicU64::new(0),
            records: Mutex::default(),
            offenders: Mutex::default(),
            logged_mismatches: Mutex::default(),
        }
    }

    /// Returns the monotonic time since the network started.
    pub(crate) fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Returns the monotonic time since the network started, in milliseconds.
    pub(crate) fn now_ms(&self) -> u64 {
        u64::try_from(self.now().as_millis()).unwrap_or(u64::MAX)
    }

    pub(crate) fn next_connection(&self) -> u64 {
        self.connections.fetch_add(1, Ordering::Relaxed)
    }

    /// Builds this node's hello message for a new connection on `lane`.
    pub(crate) fn hello(&self, lane: Lane, credentials: &Credentials) -> Hello {
        Hello {
            protocols: self.config.protocols.clone(),
            lane,
            node_id: self.own,
            instance: self.instance,
            trust_hash: *credentials.trust.hash(),
            software: self.config.software.clone(),
        }
    }

    /// Sends this node's certificates and the hash of its trusted roots to every peer, after a reload.
    pub(crate) fn broadcast_certificates(&self, credentials: &Credentials) {
        for connection in self.table.connections() {
            self.send_certificates(&connection, credentials);
        }
    }

    /// Sends this node's current certificates to one peer. They go over both of its connections (consensus and bulk
    /// data), because each keeps its own copy of the certificates.
    pub(crate) fn send_certificates_to_peer(&self, node_id: &NodeId, credentials: &Credentials) {
        for connection in Lane::ALL
            .into_iter()
            .filter_map(|lane| self.table.connection(node_id, lane))
        {
            self.send_certificates(&connection, credentials);
        }
    }

    /// Sends this node's current certificates over one connection. If they do not fit into a control frame, a warning
    /// is logged instead.
    pub(crate) fn send_certificates(&self, connection: &Connection, credentials: &Credentials) {
        match CertificateUpdate::of(credentials).encode() {
            Some(payload) => connection.queue.push_control(control::CERTIFICATE_UPDATE, payload),
            None => {
                tracing::warn!(
                    "this node's new certificates are too long to be sent over open connections; peers see them when they reconnect"
                )
            }
        }
    }

    /// Sends the list of the groups that the peer may know of, if it has changed. Only the consensus connection carries
    /// that list.
    ///
    /// A peer may know of a group if the group is public, if it is a member, or if it has itself announced the group
    /// with the same genesis hash. Two nodes therefore find each other as soon as either lists the other as a member,
    /// which a joining node or one that is far behind depends on.
    pub(crate) fn announce(&self, connection: &Connection) {
        if connection.lane != Lane::Consensus {
            return;
        }
        // The lock is held until the frame is queued, so that an older list never follows a newer one.
        let mut announced = connection.announced.lock();
        let peer = &connection.node_id;
        // An announcement is withdrawn only when the group stops. Otherwise two nodes could answer each other's
        // announcements and withdrawals for ever, and a removed member could be cut off before it learns of its removal.
        let may_know = |served: &&ServedGroup| {
            announced.binary_search(served).is_ok()
                || self.public_groups.lock().contains(&served.group)
                || self.table.is_member_of(served.group, peer)
                || self.table.has_announced(peer, served)
        };
        let groups: Vec<_> = self.groups.load().iter().filter(may_know).copied().collect();
        if groups != *announced {
            connection.queue.push_groups(encode_groups(&groups));
            *announced = groups;
        }
    }

    /// Brings every peer's list of this node's groups up to date.
    pub(crate) fn announce_to_all(&self) {
        for connection in self.table.connections() {
            self.announce(&connection);
        }
    }

    /// Counts and logs each group that a peer announces with the same number as a local group but a different genesis
    /// hash.
    pub(crate) fn report_genesis_mismatch(&self, node_id: &NodeId, announced: &[ServedGroup]) {
        for own in self.groups.load().iter() {
            match find_group(announced, own.group) {
                Some(theirs) if theirs.genesis_hash != own.genesis_hash => {
                    self.metrics.genesis_differs.inc();
                    if !self.should_log_mismatch(*node_id, own.group) {
                        continue;
                    }
                    tracing::warn!(
                        peer = node_id.short(), group = %own.group, ours = %own.genesis_hash, theirs = %theirs.genesis_hash,
                        "a peer serves another ledger under the same group number: its genesis differs; compare group.N.genesis on both nodes"
                    );
                }
                _ => {}
            }
        }
    }

    /// Returns whether to log a genesis mismatch now. Each peer and group is logged once a minute, because a peer can
    /// repeat its announcement at will.
    fn should_log_mismatch(&self, peer: NodeId, group: GroupId) -> bool {
        let minute = unix_ms() / LOG_AGAIN_MS;
        let mut logged = self.logged_mismatches.lock();
        logged.retain(|_, at| *at == minute);
        logged.insert((peer, group), minute).is_none()
    }

    pub(crate) const fn direction(&self, origin: Origin) -> Direction {
        if origin.dialled_by_us {
            Direction::Outbound
        } else {
            Direction::Inbound
        }
    }

    /// Records that this node refused a peer: in the metrics, in the list of recent refusals and, with a rate limit, in
    /// the log.
    pub(crate) fn refuse(&self, refusal: &Refusal, address: IpAddr, direction: Direction) {
        self.metrics.refused(refusal.reason);
        if self.record_refusal(refusal, address, direction, false) {
            let peer = refusal.node_id.map(|node_id| node_id.short());
            tracing::warn!(peer, %address, reason = %refusal.reason, detail = refusal.detail, event = "peer_refused", "peer refused");
        }
    }

    /// Records that a peer refused this node: in the list of recent refusals and, with a rate limit, in the log.
    pub(crate) fn refused_by_peer(&self, refusal: &Refusal, address: IpAddr) {
        if self.record_refusal(refusal, address, Direction::Outbound, true) {
            tracing::warn!(%address, reason = %refusal.reason, detail = refusal.detail, event = "refused_by_peer", "refused by a peer");
        }
    }

    /// Adds a connection refusal to the list of recent ones. Returns whether to log it, which is the case if it is new
    /// or the first repetition in this minute.
    fn record_refusal(&self, refusal: &Refusal, address: IpAddr, direction: Direction, by_peer: bool) -> bool {
        let now = unix_ms();
        let same = |record: &&mut RefusalRecord| {
            record.refusal.reason == refusal.reason
                && record.refusal.node_id == refusal.node_id
                && (record.address, record.direction, record.by_peer) == (address, direction, by_peer)
        };
        let mut records = self.records.lock();
        if let Some(record) = records.iter_mut().find(same) {
            // A repetition is logged only if it falls into a different minute than the previous one.
            let again = now / LOG_AGAIN_MS != record.last_unix_ms / LOG_AGAIN_MS;
            record.count += 1;
            record.last_unix_ms = now;
            record.refusal = refusal.clone();
            return again;
        }
        if records.len() >= MAX_RECORDS {
            let oldest = records
                .iter()
                .enumerate()
                .min_by_key(|(_, record)| record.last_unix_ms)
                .map(|(at, _)| at);
            if let Some(at) = oldest {
                records.swap_remove(at);
            }
        }
        let refusal = refusal.clone();
        records.push(RefusalRecord {
            refusal,
            address,
            direction,
            by_peer,
            count: 1,
            last_unix_ms: now,
        });
        true
    }

    pub(crate) fn records(&self) -> Vec<RefusalRecord> {
        let mut records = self.records.lock().clone();
        records.sort_unstable_by_key(|record| std::cmp::Reverse(record.last_unix_ms));
        records
    }

    /// Records a protocol violation by a peer, which bans it temporarily.
    pub(crate) fn record_offence(&self, node_id: NodeId) {
        let now = self.now();
        let mut offenders = self.offenders.lock();
        offenders.retain(|_, offences| !offences.has_expired(now));
        if offenders.len() < MAX_OFFENDERS || offenders.contains_key(&node_id) {
            offenders
                .entry(node_id)
                .or_default()
                .add(self.config.timing.penalty, now);
        }
    }

    /// Returns the remaining duration of a peer's ban, or zero if it is not banned.
    pub(crate) fn penalty(&self, node_id: &NodeId) -> Duration {
        let offenders = self.offenders.lock();
        offenders
            .get(node_id)
            .map_or(Duration::ZERO, |offences| offences.remaining(self.now()))
    }

    /// Closes every connection for which `keep` returns an error, and returns the affected peers.
    pub(crate) fn close_refused(&self, keep: impl Fn(&Connection) -> Result<(), Refusal>) -> Vec<NodeId> {
        let mut closed = Vec::new();
        for connection in self.table.connections() {
            if let Err(refusal) = keep(&connection) {
                self.refuse(&refusal, connection.address.ip(), self.direction(connection.origin));
                connection.close(&refusal.to_string());
                closed.push(connection.node_id);
            }
        }
        closed.sort_unstable();
        closed.dedup();
        closed
    }

    /// Spawns a task that shutdown waits for.
    pub(crate) fn spawn(self: &Arc<Self>, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(task);
    }
}

/// Returns the wall-clock time in milliseconds since the Unix epoch.
pub(crate) fn unix_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
