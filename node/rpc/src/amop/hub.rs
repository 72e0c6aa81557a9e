//! Wraps the pure AMOP router with a lock, a clock, metrics, and callbacks that send to applications and peers.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use althing_types::{AgencyKeyHash, NodeId};
use bytes::Bytes;
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::message::{Connection, Event, FromApplication, RouterOutput, Sent, ToApplication};
use super::router::Router;

/// The interval at which [`Amop::tick`] must be called.
pub const TICK: Duration = Duration::from_millis(100);

type ToPeers = Box<dyn Fn(&NodeId, Bytes) -> Sent + Send>;
type ToConnection = Box<dyn Fn(ToApplication) -> bool + Send>;

/// A node's broker for AMOP, FISCO's topic-based messaging between applications. Callbacks given to it run under its
/// lock, so they must not block or call back into it.
pub struct Amop {
    state: Mutex<(Router, Outputs)>,
    started: Instant,
    connections: AtomicU64,
    subscriptions: Gauge,
    requests: Gauge,
}

impl std::fmt::Debug for Amop {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Amop").finish_non_exhaustive()
    }
}

struct Outputs {
    peers: ToPeers,
    applications: HashMap<u64, ToConnection>,
    events: Family<[(&'static str, &'static str); 1], Counter>,
}

impl RouterOutput for Outputs {
    fn push(&mut self, connection: Connection, message: ToApplication) -> bool {
        let pushed = self
            .applications
            .get(&connection.number)
            .is_some_and(|push| push(message));
        if !pushed {
            self.count(Event::NotRead);
        }
        pushed
    }

    fn send(&mut self, peer: &NodeId, payload: Bytes) -> Sent {
        (self.peers)(peer, payload)
    }

    fn count(&mut self, event: Event) {
        let name = match event {
            Event::Answered => "answered",
            Event::Multicast => "multicast",
            Event::NoSubscriber => "no_subscriber",
            Event::Unanswered => "unanswered",
            Event::Refused => "refused",
            Event::NotRead => "not_read",
            Event::Malformed => "malformed",
            Event::TopicsRefused => "topics_refused",
            Event::KeyAccepted => "key_accepted",
            Event::KeyRejected => "key_rejected",
        };
        self.events.get_or_create(&[("event", name)]).inc();
    }
}

impl Amop {
    /// Creates the broker for the node `own` and registers its metrics. `send` must queue a message to a peer without
    /// blocking.
    pub fn new(own: NodeId, send: impl Fn(&NodeId, Bytes) -> Sent + Send + 'static, registry: &mut Registry) -> Self {
        let outputs = Outputs {
            peers: Box::new(send),
            applications: HashMap::new(),
            events: Family::default(),
        };
        let subscriptions = Gauge::default();
        let requests = Gauge::default();
        registry.register(
            "althing_amop_events",
            "Outcomes of AMOP messages (FISCO's messaging between applications) and of key checks for private topics, by event",
            outputs.events.clone(),
        );
        registry.register(
            "althing_amop_subscriptions",
            "AMOP subscriptions of this node's applications",
            subscriptions.clone(),
        );
        registry.register(
            "althing_amop_requests",
            "AMOP requests that wait for an answer",
            requests.clone(),
        );
        Self {
            state: Mutex::new((Router::new(own, rand::random()), outputs)),
            started: Instant::now(),
            connections: AtomicU64::new(0),
            subscriptions,
            requests,
        }
    }

    fn with<T>(&self, work: impl FnOnce(&mut Router, Duration, &mut Outputs) -> T) -> T {
        let (router, outputs) = &mut *self.state.lock();
        work(router, self.started.elapsed(), outputs)
    }

    /// Registers a connected peer. Peers of one agency share a quota.
    pub fn peer_up(&self, peer: NodeId, agency: AgencyKeyHash) {
        self.with(|router, _, _| router.directory.peer_up(peer, agency));
    }

    /// Removes a disconnected peer and its topics. Requests that were waiting for it move on to the next subscriber.
    pub fn peer_down(&self, peer: NodeId) {
        self.with(|router, now, out| router.on_peer_down(peer, now, out));
    }

    /// Returns the peers that are registered as connected.
    pub fn peers(&self) -> Vec<NodeId> {
        self.with(|router, _, _| router.directory.peers())
    }

    /// Decodes and routes an AMOP message from a peer.
    pub fn receive(&self, peer: NodeId, payload: Bytes) {
        self.with(|router, now, out| router.on_peer(peer, payload, now, out));
    }

    /// Does the periodic work: times out unanswered requests, announces topics to peers, and asks publishers to
    /// authenticate the subscribers of private topics.
    pub fn tick(&self) {
        self.with(|router, now, out| {
            router.on_tick(now, out);
            self.subscriptions.set(router.directory.subscription_count() as i64);
            self.requests.set(router.requests.len() as i64);
        });
    }

    /// Returns the sorted topics of this node or of a peer, truncated to 1,024 names and 64 KiB of JSON.
    pub fn topics_of(&self, node: &NodeId) -> Arc<[String]> {
        self.with(|router, _, _| router.directory.listed(node))
    }

    /// Registers an application's connection. Connections with the same `client` number share a quota. `push` must
    /// queue a message for the connection, or return false if there is no room.
    pub(crate) fn connect(
        self: &Arc<Self>,
        client: u64,
        push: impl Fn(ToApplication) -> bool + Send + 'static,
    ) -> Application {
        let number = self.connections.fetch_add(1, Ordering::Relaxed);
        self.with(|_, _, out| out.applications.insert(number, Box::new(push)));
        Application {
            amop: Arc::clone(self),
            connection: Connection { number, client },
        }
    }
}

/// One connection's handle to the AMOP broker. Dropping it removes the connection's subscriptions, its pending requests
/// and the subscribers that it has authenticated.
#[derive(Debug)]
pub(crate) struct Application {
    amop: Arc<Amop>,
    connection: Connection,
}

impl Application {
    pub(crate) fn receive(&self, message: FromApplication) {
        self.amop
            .with(|router, now, out| router.on_application(self.connection, message, now, out));
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        self.amop.with(|router, now, out| {
            router.on_disconnect(self.connection, now, out);
            out.applications.remove(&self.connection.number)
        });
    }
}
