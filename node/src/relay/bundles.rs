//! Connects the bundle relay to the peer network, a timer and the operator's RPC calls. A *bundle* holds an agency's
//! signed data: either its certificates and addresses, or what it says about one group.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_crypto::Suite;
use althing_network::{Inbound, NetworkEvent, NetworkHandle};
use althing_replication::bundles::{Bundle, Certifier, Refusal, Relay, TICK_MS};
use althing_rpc::backend::{BundleExchange, SignedBundle};
use althing_types::{AgencyKeyHash, B256, NodeId};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

/// The size at which no more bundles are added to a response to the operator.
const ANSWER_BYTES: usize = 128 << 10;
/// The minimum interval between log entries about rejected bundles from the operator, which resubmits them at every
/// poll.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// The maximum number of rejected bundles that are logged for one call.
/// The operator's own bundles come first.
const LOGGED_MAX: usize = 8;

/// The agencies' signed bundles that this node relays. They are kept only in memory; the
/// operator and the peers supply them again after a restart.
#[derive(Debug)]
pub struct Bundles {
    relay: Mutex<Relay>,
    /// The time at which the node last logged that it had rejected bundles from the operator.
    logged: Mutex<Option<Instant>>,
    network: NetworkHandle,
    suite: Arc<dyn Suite>,
}

impl Certifier for Bundles {
    type Error = althing_network::AgencyRefusal;

    fn suite(&self) -> &dyn Suite {
        self.suite.as_ref()
    }

    fn agency_key(&self, certificate: &str) -> Result<(NodeId, AgencyKeyHash), Self::Error> {
        self.network.verify_agency(certificate)
    }
}

impl Bundles {
    /// Creates the relay for agencies' signed bundles of certificates and addresses, and the task that passes network
    /// events and ticks to it. Spawn that task on the clients' runtime, because peers control how much work it does.
    pub(crate) fn connect(
        network: &NetworkHandle,
        suite: Arc<dyn Suite>,
        stop: CancellationToken,
    ) -> (Arc<Self>, impl Future<Output = ()> + Send + use<>) {
        let bundles = Arc::new(Self {
            relay: Mutex::default(),
            logged: Mutex::default(),
            network: network.clone(),
            suite,
        });
        (Arc::clone(&bundles), bundles.feed(stop))
    }

    /// Stores the bundles that the operator has `given`, and returns the
    /// stored ones whose digests are not in `known`, up to a size limit.
    pub(crate) fn exchange(&self, given: Vec<SignedBundle>, known: &BTreeSet<B256>) -> BundleExchange {
        let refused = given.into_iter().filter_map(|it| {
            let bundle = Bundle {
                certificate: String::from_utf8_lossy(&it.certificate).into_owned(),
                sequence: it.sequence,
                group: it.group,
                audience: it.audience,
                body: String::from_utf8_lossy(&it.body).into_owned(),
                signature: it.signature,
            };
            self.relay.lock().take(bundle, self).err()
        });
        let refused: Vec<_> = refused.collect();
        self.log_refusals(&refused);
        let refusals = refused.iter().map(ToString::to_string).collect();
        let relay = self.relay.lock();
        let held = relay.held();
        let mut bytes = 0;
        let unknown = held.iter().filter(|(digest, _)| !known.contains(digest));
        let fitting = unknown.take_while(|(_, it)| {
            let before = bytes;
            bytes += it.bytes();
            before < ANSWER_BYTES
        });
        let bundles = fitting.map(|(_, it)| SignedBundle {
            certificate: it.certificate.clone().into_bytes().into(),
            sequence: it.sequence,
            group: it.group,
            audience: it.audience.clone(),
            body: it.body.clone().into_bytes().into(),
            signature: it.signature,
        });
        BundleExchange {
            bundles: bundles.collect(),
            held: held.iter().map(|(digest, _)| *digest).collect(),
            refusals,
        }
    }

    fn log_refusals(&self, refused: &[Refusal]) {
        let mut logged = self.logged.lock();
        if refused.is_empty() || logged.is_some_and(|at| at.elapsed() < LOG_INTERVAL) {
            return;
        }
        *logged = Some(Instant::now());
        drop(logged);
        for refusal in refused.iter().take(LOGGED_MAX) {
            if matches!(refusal, Refusal::Old { .. }) {
                info!(event = "bundle_refused", peer = "operator", "{refusal}");
            } else {
                warn!(event = "bundle_refused", peer = "operator", "{refusal}");
            }
        }
    }

    async fn feed(self: Arc<Self>, stop: CancellationToken) {
        let arrived = Arc::new(Notify::new());
        let waker = Arc::clone(&arrived);
        let inbox = self.network.register_bundles(move || waker.notify_one());
        let mut events = self.network.events();
        let mut ticks = tokio::time::interval(Duration::from_millis(TICK_MS));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let started = Instant::now();
        let all_up = || self.network.peers().iter().for_each(|peer| self.peer_up(peer.node_id));
        all_up();
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                _ = ticks.tick() => self.tick(started.elapsed()),
                // One message at a time, so that a flood holds up neither the timer nor the clients on this thread.
                () = arrived.notified() => if inbox.serve(|frame| self.receive(&frame)) {
                    arrived.notify_one();
                    tokio::task::yield_now().await;
                },
                event = events.recv() => match event {
                    Ok(NetworkEvent::PeerUp { node_id, .. }) => self.peer_up(node_id),
                    Ok(_) => {}
                    Err(RecvError::Lagged(_)) => all_up(),
                    Err(RecvError::Closed) => return,
                },
            }
        }
    }

    fn peer_up(&self, peer: NodeId) {
        if let Some(identity) = self.network.identity_of(&peer) {
            self.relay.lock().peer_up(peer, identity.agency_key);
        }
    }

    fn tick(&self, now: Duration) {
        let mut relay = self.relay.lock();
        relay.retain_peers(|peer| self.network.identity_of(peer).is_some());
        for (peer, message) in relay.tick(now.as_millis() as u64) {
            // A lost message is made up for by the next periodic list of bundles.
            let _ = self.network.send_bundles(&peer, message.0);
        }
    }

    /// Handles a peer's message about bundles. A rejected bundle is only
    /// logged, because an honest peer may trust another root certificate or have a different clock.
    fn receive(&self, frame: &Inbound) {
        let Some(identity) = self.network.identity_of(&frame.peer) else {
            return;
        };
        let sender = (frame.peer, identity.agency_key);
        let received = self.relay.lock().receive(sender, &frame.payload, self);
        let peer = frame.peer.short();
        let agency = identity.agency;
        match received {
            Ok(()) => {}
            Err(old @ (Refusal::Old { .. } | Refusal::Crowded(_))) => {
                info!(event = "bundle_refused", peer, agency, "{old}")
            }
            Err(refusal) => warn!(event = "bundle_refused", peer, agency, "{refusal}"),
        }
    }
}
