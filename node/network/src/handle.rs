//! The network as its caller holds it.

use std::collections::{BTreeSet, HashMap};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use althing_types::{GroupId, NodeId, SealerSet};
use bytes::Bytes;
use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::sync::broadcast;
use tokio_util::sync::CancellationToken;

use crate::api::{
    BroadcastOutcome, Lane, MAX_GROUPS, MAX_SOFTWARE_BYTES, NetworkEvent, PeerIdentity, PeerInfo, SendOutcome,
    ServedGroup,
};
use crate::config::Config;
use crate::connection::Connection;
use crate::context::{NetworkContext, unix_ms};
use crate::frame::{CONTROL_GROUP, control};
use crate::inbox::Inbox;
use crate::metrics::Metrics;
use crate::refusal::{RefusalReason, RefusalRecord};
use crate::routes::Listener;
use crate::settings::{PeerAddress, Settings, SettingsError};
use crate::table::find_group;
use crate::tls::Credentials;
use crate::{dialer, listener};

/// Why the network cannot start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// A certificate, key or chain certificate cannot be used.
    #[error(transparent)]
    Settings(#[from] SettingsError),
    /// The address to listen at cannot be had.
    #[error("cannot listen for peers at {address}: {source}; {advice}")]
    Listen {
        /// The configured address.
        address: SocketAddr,
        source: std::io::Error,
        /// A suggested remedy.
        advice: &'static str,
    },
    /// The software version is too long to be sent to peers.
    #[error("the software version {found:?} is longer than {MAX_SOFTWARE_BYTES} bytes")]
    Software {
        /// The version.
        found: String,
    },
}

/// The immediate effects of a reload.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReloadOutcome {
    /// Our certificate now.
    pub identity: PeerIdentity,
    /// Peers whose live connections were closed because they are refused now.
    pub closed: Vec<NodeId>,
}

/// The start of the network.
#[derive(Debug)]
pub struct Network;

impl Network {
    /// Checks the settings, listens, and begins to dial. Has to be called within a Tokio runtime; metrics go into
    /// `registry` with names that begin with `althing_network_`.
    pub async fn start(
        config: Config,
        settings: Settings,
        registry: &mut Registry,
    ) -> Result<NetworkHandle, StartError> {
        if config.software.len() > MAX_SOFTWARE_BYTES {
            return Err(StartError::Software { found: config.software });
        }
        let credentials = Credentials::load(&settings, &config.edition, None, unix_ms() / 1_000)?;
        let failed = |source: std::io::Error| StartError::Listen {
            address: config.listen,
            advice: advice(source.kind()),
            source,
        };
        let listener = TcpListener::bind(config.listen).await.map_err(failed)?;
        let local = listener.local_addr().map_err(failed)?;
        let context = Arc::new(NetworkContext::new(
            config,
            local,
            credentials,
            Metrics::register(registry),
        ));
        context.spawn(listener::run(Arc::clone(&context), listener));
        context.spawn(monitor_connections(Arc::clone(&context)));
        let handle = NetworkHandle {
            context,
            dialers: Arc::default(),
            reloading: Arc::default(),
            runtime: tokio::runtime::Handle::current(),
        };
        handle.dial(settings.peers);
        Ok(handle)
    }
}

const fn advice(kind: std::io::ErrorKind) -> &'static str {
    match kind {
        std::io::ErrorKind::AddrInUse => {
            "another process has this port (perhaps this node, already running): stop it or choose another port"
        }
        std::io::ErrorKind::PermissionDenied => "ports below 1024 need a privilege: choose a port from 1024 up",
        std::io::ErrorKind::AddrNotAvailable => {
            "this machine has no such address: use one of its own, or 0.0.0.0 for all of them"
        }
        _ => "check the configured listen address and port",
    }
}

/// Checks the liveness of all connections: one task, however many peers.
async fn monitor_connections(context: Arc<NetworkContext>) {
    let timing = &context.config.timing;
    // Leave a peer enough time to answer a heartbeat.
    let idle = timing.idle.max(timing.heartbeat * 2);
    let mut ticks = tokio::time::interval((timing.heartbeat / 2).max(Duration::from_millis(10)));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = context.stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        let now = context.now_ms();
        for connection in context.table.connections() {
            connection.check_liveness(now, timing.heartbeat, idle);
        }
    }
}

/// A running network. Clones are the same network. Every method but [`shutdown`](Self::shutdown) returns at once and
/// may be called from any thread.
#[derive(Debug, Clone)]
pub struct NetworkHandle {
    context: Arc<NetworkContext>,
    dialers: Arc<Mutex<HashMap<PeerAddress, CancellationToken>>>,
    reloading: Arc<Mutex<()>>,
    runtime: tokio::runtime::Handle,
}

impl NetworkHandle {
    /// Our nodeID; it stays for as long as the network runs.
    pub fn node_id(&self) -> NodeId {
        self.context.own
    }

    /// The identity in this node's certificate.
    pub fn identity(&self) -> PeerIdentity {
        self.context.credentials.load().identity.clone()
    }

    /// SHA-256 of the chain certificates we trust.
    pub fn trust_hash(&self) -> [u8; 32] {
        *self.context.credentials.load().trust.hash()
    }

    /// The address peers are accepted at, with the port that was taken if 0 was configured.
    pub fn local_address(&self) -> SocketAddr {
        self.context.local
    }

    /// Opens the inbox of a module of a group. Frames that the module is too slow for are dropped and counted; registering again
    /// replaces the inbox.
    pub fn register(&self, group: GroupId, module: u16, listener: impl Listener) -> Inbox {
        self.context.routes.register(group, module, Arc::new(listener))
    }

    /// Opens the inbox for messages between applications (AMOP), which belong to the node and to none of its groups.
    pub fn register_amop(&self, listener: impl Listener) -> Inbox {
        self.context
            .routes
            .open(CONTROL_GROUP, control::AMOP, Arc::new(listener))
    }

    /// Queues such a message to one peer. It is written to the bulk lane when no frame of a group waits there.
    pub fn send_amop(&self, peer: &NodeId, payload: Bytes) -> SendOutcome {
        if payload.len() > self.context.config.limits.payload_bytes_of(control::AMOP) {
            return SendOutcome::TooLong;
        }
        let connection = self.context.table.connection(peer, Lane::Bulk);
        connection.map_or(SendOutcome::NotConnected, |connection| {
            let now = self.context.now();
            if !self.context.outgoing.lock().admit_amop(payload.len(), now) {
                return SendOutcome::OverBandwidth;
            }
            connection.queue.push_amop(payload)
        })
    }

    /// Opens the inbox for the agencies' bundles.
    pub fn register_bundles(&self, listener: impl Listener) -> Inbox {
        self.context
            .routes
            .open(CONTROL_GROUP, control::BUNDLES, Arc::new(listener))
    }

    /// Queues a message about bundles like one of applications, but under no bandwidth limit: the sender paces them itself.
    pub fn send_bundles(&self, peer: &NodeId, payload: Bytes) -> SendOutcome {
        let frame = crate::frame::Frame::control(control::BUNDLES, payload);
        let connection = self.context.table.connection(peer, Lane::Bulk);
        connection.map_or(SendOutcome::NotConnected, |connection| {
            connection.queue.push_last(frame)
        })
    }

    /// The key of an agency certificate in PEM that this node's trust and blacklist accept now, or the reason why they do not.
    pub fn verify_agency(&self, pem: &str) -> Result<NodeId, String> {
        let credentials = self.context.credentials.load();
        crate::agency::verify_agency(pem, &credentials.trust, &credentials.lists.blacklist, unix_ms() / 1_000)
    }

    /// The identity of a peer whose bulk lane is up.
    pub fn identity_of(&self, peer: &NodeId) -> Option<PeerIdentity> {
        let connection = self.context.table.connection(peer, Lane::Bulk)?;
        Some(connection.peer().identity.clone())
    }

    /// Sets the members of a group, and which of them seal; no members when this node leaves it. In a full table, sealers evict observers,
    /// and both evict other peers.
    pub fn set_members(&self, group: GroupId, members: &BTreeSet<NodeId>, sealers: &SealerSet) {
        self.context.table.set_members(group, members, sealers);
    }

    /// Announces the groups that this node serves, to current and future peers. Beyond [`MAX_GROUPS`] the
    /// highest numbers are left out. A group given twice counts once, with its first hash.
    pub fn set_groups(&self, mut groups: Vec<ServedGroup>) {
        groups.sort_by_key(|served| served.group);
        groups.dedup_by_key(|served| served.group);
        if groups.len() > MAX_GROUPS {
            tracing::warn!(
                groups = groups.len(),
                accepted = MAX_GROUPS,
                "more groups than can be announced"
            );
            groups.truncate(MAX_GROUPS);
        }
        self.context.groups.store(Arc::new(groups));
        for connection in self.context.table.connections() {
            self.context.announce(&connection);
        }
    }

    /// Queues a frame to one peer.
    pub fn send(&self, peer: &NodeId, lane: Lane, group: GroupId, module: u16, payload: Bytes) -> SendOutcome {
        if self.refuses_length(group, module, &payload) {
            return SendOutcome::TooLong;
        }
        match self.context.table.connection(peer, lane) {
            Some(connection) => self.push(&connection, group, module, payload),
            None => SendOutcome::NotConnected,
        }
    }

    /// Queues a frame to every peer that serves `group` with our genesis hash and is a recipient; the payload is shared, not copied. A
    /// group we do not serve ourselves, or a payload over its module's limit, is not sent.
    pub fn broadcast(
        &self,
        group: GroupId,
        lane: Lane,
        module: u16,
        payload: &Bytes,
        is_recipient: impl Fn(&NodeId) -> bool,
    ) -> BroadcastOutcome {
        let mut outcome = BroadcastOutcome::default();
        let groups = self.context.groups.load();
        let Some(served) = find_group(&groups, group) else {
            return outcome;
        };
        let too_long = self.refuses_length(group, module, payload);
        for connection in self.context.table.of_group(served, lane, is_recipient) {
            let queued = match connection {
                Some(connection) if !too_long => self.push(&connection, group, module, payload.clone()).is_queued(),
                _ => false,
            };
            if queued {
                outcome.queued += 1;
            } else {
                outcome.dropped += 1;
            }
        }
        outcome
    }

    /// A payload over the limit is a fault of its module. No retry mends it, so it must not pass in silence.
    fn refuses_length(&self, group: GroupId, module: u16, payload: &Bytes) -> bool {
        let bytes = payload.len();
        let accepted = self.context.config.limits.payload_bytes_of(module);
        if bytes > accepted && self.context.metrics.too_long.inc() == 0 {
            tracing::error!(%group, module, bytes, accepted, "a message is too long for a frame and is not sent; report this");
        }
        bytes > accepted
    }

    fn push(&self, connection: &Connection, group: GroupId, module: u16, payload: Bytes) -> SendOutcome {
        let now = self.context.now();
        self.context.outgoing.lock().charge(group.get(), payload.len(), now);
        let pushed = connection.queue.push(group.get(), module, payload);
        if pushed.lost > 0 {
            self.context
                .metrics
                .lane(connection.lane)
                .queue_drops
                .inc_by(pushed.lost);
        }
        pushed.outcome
    }

    /// The bytes that have come from a peer over its present connection of this lane, including those of an unfinished frame.
    pub fn received_bytes(&self, peer: &NodeId, lane: Lane) -> u64 {
        let connection = self.context.table.connection(peer, lane);
        connection.map_or(0, |connection| connection.received_bytes.load(Ordering::Relaxed))
    }

    /// The bytes that wait in the queue to a peer.
    pub fn queued_bytes(&self, peer: &NodeId, lane: Lane) -> usize {
        let connection = self.context.table.connection(peer, lane);
        connection.map_or(0, |connection| connection.queue.bytes())
    }

    /// Sets the outgoing bandwidth of a group that starts.
    pub fn set_bandwidth(&self, group: GroupId, bytes_per_second: Option<u64>) {
        let context = &self.context;
        context
            .outgoing
            .lock()
            .set_group(group.get(), bytes_per_second, context.now());
    }

    /// How long until the node and this group are within their outgoing bandwidth again. AMOP does not count.
    pub fn bandwidth_debt(&self, group: GroupId) -> Duration {
        self.context.outgoing.lock().debt(group.get(), self.context.now())
    }

    /// Every peer with a live connection, by nodeID.
    pub fn peers(&self) -> Vec<PeerInfo> {
        self.context.table.infos()
    }

    /// The peers with both lanes up that serve `group` with our genesis hash, by nodeID.
    pub fn peers_of(&self, group: GroupId) -> Vec<NodeId> {
        let groups = self.context.groups.load();
        find_group(&groups, group)
            .map(|served| self.context.table.members(served))
            .unwrap_or_default()
    }

    /// Subscribes to future peer events.
    pub fn events(&self) -> broadcast::Receiver<NetworkEvent> {
        self.context.table.events()
    }

    /// The latest refusals of either side, newest first.
    pub fn refusals(&self) -> Vec<RefusalRecord> {
        self.context.records()
    }

    /// The addresses of the configured peers, connected or not, ascending.
    pub fn configured_peers(&self) -> BTreeSet<String> {
        self.dialers.lock().keys().map(|peer| peer.address.clone()).collect()
    }

    /// The configured peers whose dials have failed for ten seconds or more, by address, each with the last reason.
    pub fn unreached(&self) -> Vec<(PeerAddress, String)> {
        let mut peers: Vec<_> = self.context.unreached.lock().clone().into_iter().collect();
        peers.sort_by(|(one, _), (other, _)| one.address.cmp(&other.address));
        peers
    }

    /// How many peers were refused for a reason.
    pub fn refused(&self, reason: RefusalReason) -> u64 {
        self.context.metrics.refused_count(reason)
    }

    /// Cuts off a peer whose frames a module found to be what no honest node sends; it stays out for a while, longer
    /// each time.
    pub fn punish(&self, peer: &NodeId) {
        self.context.record_offence(*peer);
        for lane in Lane::ALL {
            if let Some(connection) = self.context.table.connection(peer, lane) {
                connection.close("the peer sent an invalid message");
            }
        }
    }

    /// Uses other settings from now on: new handshakes and live peers are shown the new certificate, live connections of
    /// peers that the new lists or chain certificates refuse are closed at once, peers no longer listed are not dialled
    /// again. Settings that cannot be used change nothing.
    ///
    /// A live peer whose certificate has merely run out since it was shown stays until it reconnects: cutting it here would
    /// make a reload cost a quorum that a forgotten renewal has not yet cost.
    pub fn reload(&self, settings: Settings) -> Result<ReloadOutcome, SettingsError> {
        let reloading = self.reloading.lock();
        let time = unix_ms() / 1_000;
        let credentials = Credentials::load(&settings, &self.context.config.edition, Some(self.context.own), time)?;
        let credentials = Arc::new(credentials);
        self.context.credentials.store(Arc::clone(&credentials));
        let closed = self.context.close_refused(|connection| {
            let direction = self.context.direction(connection.origin);
            credentials.recheck(&connection.peer(), time, direction)
        });
        self.context.broadcast_certificates(&credentials);
        self.dial(settings.peers);
        drop(reloading);
        Ok(ReloadOutcome {
            identity: credentials.identity.clone(),
            closed,
        })
    }

    /// Dials exactly `peers`: dialers of the same address go on, others end.
    fn dial(&self, peers: Vec<PeerAddress>) {
        let mut dialers = self.dialers.lock();
        dialers.retain(|peer, stop| {
            let stays = peers.contains(peer);
            if !stays {
                stop.cancel();
            }
            stays
        });
        for peer in peers {
            if !dialers.contains_key(&peer) {
                let stop = self.context.stop.child_token();
                dialers.insert(peer.clone(), stop.clone());
                self.context
                    .tasks
                    .spawn_on(dialer::run(Arc::clone(&self.context), peer, stop), &self.runtime);
            }
        }
    }

    /// Stops dialling and accepting, and closes all connections. The port is free when it returns.
    pub async fn shutdown(&self) {
        self.context.stop.cancel();
        self.context.tasks.close();
        self.context.tasks.wait().await;
    }
}
