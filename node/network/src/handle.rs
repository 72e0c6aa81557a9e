//! The public interface of the network: starting and stopping it, sending and receiving frames, inspecting peers and
//! reloading the settings.

use std::collections::{BTreeSet, HashMap};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use althing_types::{Address, AgencyKeyHash, GroupId, NodeId, SealerSet};
use bytes::Bytes;
use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::sync::broadcast;
use tokio_util::sync::CancellationToken;

use crate::agency::AgencyRefusal;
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
use crate::settings::{DialTarget, Settings, SettingsError};
use crate::table::find_group;
use crate::tls::Credentials;
use crate::{dialer, listener};

/// Why the network cannot start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The node's certificate, its private key or a root certificate is unusable.
    #[error(transparent)]
    Settings(#[from] SettingsError),
    /// The listen address cannot be bound.
    #[error("cannot listen for peers at {address}: {source}; {advice}")]
    Listen {
        /// The configured listen address that could not be bound.
        address: SocketAddr,
        source: std::io::Error,
        /// A suggested remedy.
        advice: &'static str,
    },
    /// The software version is too long to be sent to peers.
    #[error("the software version {found:?} is longer than {MAX_SOFTWARE_BYTES} bytes")]
    Software {
        /// The software version string that is too long.
        found: String,
    },
}

/// The immediate effects of reloading the network's settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReloadOutcome {
    /// This node's identity according to the newly loaded certificate.
    pub identity: PeerIdentity,
    /// The peers that were disconnected because the new settings refuse them.
    pub closed: Vec<NodeId>,
}

/// The entry point for starting the peer-to-peer network, with `Network::start`.
#[derive(Debug)]
pub struct Network;

impl Network {
    /// Validates the settings, starts to listen for peers and begins to dial the configured ones. It must be called
    /// within a Tokio runtime. Metrics are added to `registry` with the prefix `althing_network_`.
    ///
    /// # Errors
    ///
    /// Fails if the certificates or the key are unusable, the listen address cannot be bound, or the software version
    /// is too long.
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

/// Periodically pings quiet connections and closes unresponsive ones. A single task does this for all peers.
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

/// A handle to a running network. Clones refer to the same network. Every method except [`shutdown`](Self::shutdown)
/// returns without waiting for a peer, and may be called from any thread.
#[derive(Debug, Clone)]
pub struct NetworkHandle {
    context: Arc<NetworkContext>,
    dialers: Arc<Mutex<HashMap<DialTarget, CancellationToken>>>,
    reloading: Arc<Mutex<()>>,
    runtime: tokio::runtime::Handle,
}

impl NetworkHandle {
    /// Returns this node's nodeID, which never changes while the network runs.
    pub fn node_id(&self) -> NodeId {
        self.context.own
    }

    /// Returns the identity in this node's current certificate.
    pub fn identity(&self) -> PeerIdentity {
        self.context.credentials.load().identity.clone()
    }

    /// Returns the SHA-256 hash of the root certificates that this node trusts.
    pub fn trust_hash(&self) -> [u8; 32] {
        *self.context.credentials.load().trust.hash()
    }

    /// Returns the address on which the node listens for peers, with the actual port if port 0 was configured.
    pub fn local_address(&self) -> SocketAddr {
        self.context.local
    }

    /// Returns an inbox that receives the frames addressed to `module` of `group`, replacing any earlier one. If the
    /// inbox is read too slowly, frames are dropped and counted.
    pub fn register(&self, group: GroupId, module: u16, listener: impl Listener) -> Inbox {
        self.context.routes.register(group, module, Arc::new(listener))
    }

    /// Opens the inbox for messages between applications (AMOP), which belong to the node and to none of its groups.
    pub fn register_amop(&self, listener: impl Listener) -> Inbox {
        self.context
            .routes
            .open(CONTROL_GROUP, control::AMOP, Arc::new(listener))
    }

    /// Queues a message between applications (AMOP) for one peer. It is sent on the bulk-data connection when no ledger
    /// traffic is waiting there.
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

    /// Opens the inbox for the messages with which nodes exchange the agencies' bundles (their signed public data).
    pub fn register_bundles(&self, listener: impl Listener) -> Inbox {
        self.context
            .routes
            .open(CONTROL_GROUP, control::BUNDLES, Arc::new(listener))
    }

    /// Queues a message about the agencies' bundles (their signed public data) for one peer, with the lowest priority.
    /// No bandwidth limit applies, because the caller paces these messages itself.
    pub fn send_bundles(&self, peer: &NodeId, payload: Bytes) -> SendOutcome {
        let frame = crate::frame::Frame::control(control::BUNDLES, payload);
        let connection = self.context.table.connection(peer, Lane::Bulk);
        connection.map_or(SendOutcome::NotConnected, |connection| {
            connection.queue.push_last(frame)
        })
    }

    /// Verifies an agency's PEM certificate against the current root certificates and blacklist, and returns its public
    /// key with that key's hash.
    ///
    /// # Errors
    ///
    /// Returns the reason if the certificate is not a valid CA certificate directly below a trusted root, or is
    /// blacklisted.
    pub fn verify_agency(&self, pem: &str) -> Result<(NodeId, AgencyKeyHash), AgencyRefusal> {
        let credentials = self.context.credentials.load();
        crate::agency::verify_agency(pem, &credentials.trust, &credentials.lists.blacklist, unix_ms() / 1_000)
    }

    /// Returns the verified identity of a peer, or `None` if it is not connected on the bulk-data connection.
    pub fn identity_of(&self, peer: &NodeId) -> Option<PeerIdentity> {
        let connection = self.context.table.connection(peer, Lane::Bulk)?;
        Some(connection.peer().identity.clone())
    }

    /// Returns the governance account to which the current settings assign an agency's CA key, if they list the key.
    pub fn account_of(&self, key: &AgencyKeyHash) -> Option<Address> {
        let credentials = self.context.credentials.load();
        let entry = credentials.lists.agency_keys.iter().find(|it| it.key == *key);
        entry.map(|it| it.account)
    }

    /// Sets the members and sealers of a group. Pass no members when this node leaves the group.
    ///
    /// The group is announced to its members. They also have priority when the peer limit is reached: a sealer can take
    /// an observer's place, and either can take a non-member's.
    pub fn set_members(&self, group: GroupId, members: &BTreeSet<NodeId>, sealers: &SealerSet) {
        self.context.table.set_members(group, members, sealers);
        self.context.announce_to_all();
    }

    /// Sets whether a group is announced to every peer, which suits a group that also serves non-members.
    pub fn set_public(&self, group: GroupId, is_public: bool) {
        if is_public {
            self.context.public_groups.lock().insert(group);
            self.context.announce_to_all();
        } else {
            self.context.public_groups.lock().remove(&group);
        }
    }

    /// Returns whether this node has announced `group` to a connected peer.
    pub fn is_announced_to(&self, group: GroupId, peer: &NodeId) -> bool {
        let connection = self.context.table.connection(peer, Lane::Consensus);
        connection.is_some_and(|connection| find_group(&connection.announced.lock(), group).is_some())
    }

    /// Sets the groups that this node serves. Beyond [`MAX_GROUPS`] the highest numbers are left out. A group given
    /// twice counts once, with its first hash.
    ///
    /// Unless a group is [public](Self::set_public), it is announced only to its [members](Self::set_members) and to
    /// peers that announce it with the same genesis hash.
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
        self.context.announce_to_all();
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

    /// Queues a frame for every peer that `is_recipient` selects and that runs `group` with the same genesis hash as
    /// this node. The payload is shared, not copied.
    ///
    /// Nothing is sent if this node does not run the group or the payload exceeds its module's limit.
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

    /// Returns whether an outgoing payload exceeds its module's size limit. That is a bug in the caller which no retry
    /// can fix, so it is counted, and logged the first time.
    fn refuses_length(&self, group: GroupId, module: u16, payload: &Bytes) -> bool {
        let bytes = payload.len();
        let accepted = self.context.config.limits.payload_bytes_of(module);
        if bytes > accepted && self.context.metrics.too_long.inc() == 0 {
            tracing::error!(%group, module, bytes, accepted, "a message to a peer is too long for a frame and is not sent; report this as \
                a bug");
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

    /// Returns the number of bytes received over the current connection to `peer` on `lane`, including an incomplete
    /// frame, or 0 without a connection.
    pub fn received_bytes(&self, peer: &NodeId, lane: Lane) -> u64 {
        let connection = self.context.table.connection(peer, lane);
        connection.map_or(0, |connection| connection.received_bytes.load(Ordering::Relaxed))
    }

    /// Returns the size in bytes of the groups' frames that wait to be sent to `peer` on `lane`.
    pub fn queued_bytes(&self, peer: &NodeId, lane: Lane) -> usize {
        let connection = self.context.table.connection(peer, lane);
        connection.map_or(0, |connection| connection.queue.bytes())
    }

    /// Sets a group's limit on outgoing bandwidth when the group starts. `None` means no limit.
    pub fn set_bandwidth(&self, group: GroupId, bytes_per_second: Option<u64>) {
        let context = &self.context;
        context
            .outgoing
            .lock()
            .set_group(group.get(), bytes_per_second, context.now());
    }

    /// Returns how long it will take until both the node and this group are within their outgoing bandwidth limits
    /// again. Application (AMOP) messages are not counted.
    pub fn bandwidth_debt(&self, group: GroupId) -> Duration {
        self.context.outgoing.lock().debt(group.get(), self.context.now())
    }

    /// Returns all peers with at least one open connection, sorted by nodeID.
    pub fn peers(&self) -> Vec<PeerInfo> {
        self.context.table.infos()
    }

    /// Returns the fully connected peers that run `group` with the same genesis hash as this node, sorted by nodeID.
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

    /// Returns the recent connection refusals, both by this node and by its peers, newest first.
    pub fn refusals(&self) -> Vec<RefusalRecord> {
        self.context.records()
    }

    /// Returns the addresses of all configured peers, whether or not they are connected.
    pub fn configured_peers(&self) -> BTreeSet<String> {
        self.dialers.lock().keys().map(|peer| peer.address.clone()).collect()
    }

    /// Returns the configured peers that have been unreachable for at least ten seconds, each with the latest error,
    /// sorted by address.
    pub fn unreached(&self) -> Vec<(DialTarget, String)> {
        let mut peers: Vec<_> = self.context.unreached.lock().clone().into_iter().collect();
        peers.sort_by(|(one, _), (other, _)| one.address.cmp(&other.address));
        peers
    }

    /// Returns how many times this node has refused a peer for `reason`.
    pub fn refused(&self, reason: RefusalReason) -> u64 {
        self.context.metrics.refused_count(reason)
    }

    /// Disconnects and temporarily bans a peer that sent a message which no honest node sends. Repeated offences
    /// lengthen the ban.
    pub fn punish(&self, peer: &NodeId) {
        self.context.record_offence(*peer);
        for lane in Lane::ALL {
            if let Some(connection) = self.context.table.connection(peer, lane) {
                connection.close("the peer sent an invalid message");
            }
        }
    }

    /// Applies new settings without a restart. Connected peers are sent the new certificate, peers that the new lists
    /// or root certificates refuse are disconnected at once, and peers that are no longer configured are not dialled
    /// again.
    ///
    /// A peer whose certificate has merely expired since it was presented stays connected. Otherwise a reload could
    /// turn a forgotten renewal into a loss of quorum.
    ///
    /// # Errors
    ///
    /// Fails if the settings are unusable, in which case nothing changes.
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

    /// Starts and stops dialer tasks so that exactly `peers` are dialled. The dialers of unchanged entries keep
    /// running.
    fn dial(&self, peers: Vec<DialTarget>) {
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
