//! Keeps both lanes to one configured address up: resolves its name on every dial, tries every address, backs off.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_types::NodeId;
use rand::RngExt as _;
use tokio_util::sync::CancellationToken;

use crate::api::Lane;
use crate::context::NetworkContext;
use crate::handshake::{DialOutcome, dial};
use crate::refusal::{Direction, Refusal, RefusalReason};
use crate::settings::PeerAddress;
use crate::tls::HandshakeFailure;

/// Addresses tried of one name, at most.
const MAX_ADDRESSES: usize = 16;

/// A connection that lived this long ends the back-off; one that is lost sooner goes on with it.
const STABLE: Duration = Duration::from_secs(5);

/// How long an address that is our own is left alone: names may move.
const OWN_ADDRESS_PAUSE: Duration = Duration::from_secs(300);

/// The pauses between dials: doubling from `min` to `max`, each at random between half and all of it, so that nodes
/// that lost each other at once do not meet again at once.
#[derive(Debug)]
struct Backoff {
    min: Duration,
    max: Duration,
    next: Duration,
}

impl Backoff {
    const fn new(min: Duration, max: Duration) -> Self {
        Self { min, max, next: min }
    }

    fn pause(&mut self) -> Duration {
        let whole = self.next;
        self.next = (whole * 2).min(self.max);
        whole.mul_f64(rand::rng().random_range(0.5..=1.0))
    }

    const fn reset(&mut self) {
        self.next = self.min;
    }
}

/// A peer that cannot be reached is logged after a grace period, and then once a minute.
#[derive(Debug, Default)]
struct DialFailures {
    since: Option<Instant>,
    logged_at: Option<Instant>,
}

impl DialFailures {
    /// Peers that start together do not answer each other at first.
    const GRACE_PERIOD: Duration = Duration::from_secs(10);
    const PAUSE: Duration = Duration::from_secs(60);

    /// Whether a dial that failed now is logged.
    fn is_due(&mut self, now: Instant) -> bool {
        let since = *self.since.get_or_insert(now);
        let is_due = match self.logged_at {
            None => now.duration_since(since) >= Self::GRACE_PERIOD,
            Some(logged_at) => now.duration_since(logged_at) >= Self::PAUSE,
        };
        if is_due {
            self.logged_at = Some(now);
        }
        is_due
    }
}

/// The result of one round of dialling.
enum DialRound {
    Known(NodeId),
    OwnAddress,
    Failed(String),
}

/// Dials until `stop`.
pub(crate) async fn run(context: Arc<NetworkContext>, peer: PeerAddress, stop: CancellationToken) {
    tokio::select! {
        () = stop.cancelled() => {}
        () = keep_connected(&context, &peer) => {}
    }
    context.unreached.lock().remove(&peer);
}

async fn keep_connected(context: &Arc<NetworkContext>, peer: &PeerAddress) {
    let timing = &context.config.timing;
    let mut backoff = Backoff::new(timing.redial_min, timing.redial_max);
    let mut known = peer.node_id;
    let mut up_since: Option<Instant> = None;
    // Dials since the last pause: one for each lane, so that a peer that hangs up at once is not dialled in a circle.
    let mut dials = 0;
    let mut unreached = DialFailures::default();
    let mut changes = context.table.changes();
    loop {
        changes.mark_unchanged();
        let Some(lane) = missing_lane(context, known) else {
            up_since.get_or_insert_with(Instant::now);
            unreached = DialFailures::default();
            context.unreached.lock().remove(peer);
            if changes.changed().await.is_err() {
                return;
            }
            continue;
        };
        let lost = up_since.take();
        if lost.is_some() || dials == Lane::ALL.len() {
            if lost.is_some_and(|since| since.elapsed() >= STABLE) {
                backoff.reset();
            }
            dials = 0;
            // Both ends lose a connection at the same moment; apart in time they seldom dial at the same moment.
            tokio::time::sleep(backoff.pause()).await;
            continue;
        }
        dials += 1;
        match dial_name(context, peer, lane).await {
            DialRound::Known(node_id) => known = Some(node_id),
            DialRound::OwnAddress => tokio::time::sleep(OWN_ADDRESS_PAUSE).await,
            DialRound::Failed(why) => {
                if unreached.is_due(Instant::now()) {
                    tracing::warn!(peer = peer.address, "this peer cannot be reached: {why}");
                }
                if unreached.logged_at.is_some() {
                    context.unreached.lock().insert(peer.clone(), why);
                }
                // A different peer may be at this address now.
                known = peer.node_id;
                dials = 0;
                tokio::time::sleep(backoff.pause()).await;
            }
        }
    }
}

/// The first lane to this peer that is down; to an unknown one the first of all.
fn missing_lane(context: &NetworkContext, known: Option<NodeId>) -> Option<Lane> {
    let Some(node_id) = known else {
        return Some(Lane::Consensus);
    };
    Lane::ALL
        .into_iter()
        .find(|lane| context.table.connection(&node_id, *lane).is_none())
}

async fn dial_name(context: &Arc<NetworkContext>, peer: &PeerAddress, lane: Lane) -> DialRound {
    let addresses = match resolve(&peer.address, context.config.timing.handshake).await {
        Ok(addresses) => addresses,
        Err(error) => {
            context.metrics.dials_failed.inc();
            return DialRound::Failed(format!("its name does not resolve: {error}"));
        }
    };
    let mut why = "its name has no address".to_owned();
    for address in addresses {
        match dial(context, address, peer.node_id, lane).await {
            Ok(DialOutcome::Connected(node_id)) => {
                context.metrics.dials_ok.inc();
                return DialRound::Known(node_id);
            }
            Ok(DialOutcome::AlreadyConnected(node_id)) => return DialRound::Known(node_id),
            Err(HandshakeFailure::Refused(refusal)) if is_own_address(context, &refusal) => {
                tracing::debug!(peer = peer.address, "this address is our own");
                context.metrics.dials_self.inc();
                return DialRound::OwnAddress;
            }
            Err(failure) => why = report(context, address, failure),
        }
    }
    DialRound::Failed(why)
}

async fn resolve(name: &str, timeout: Duration) -> std::io::Result<Vec<SocketAddr>> {
    let resolved = tokio::time::timeout(timeout, tokio::net::lookup_host(name)).await??;
    resolved.take(MAX_ADDRESSES).map(check_address).collect()
}

/// A partner chooses its address, and clouds serve the credentials of a machine at link-local ones.
fn check_address(address: SocketAddr) -> std::io::Result<SocketAddr> {
    match address.ip().to_canonical() {
        std::net::IpAddr::V4(ip) if ip.is_link_local() => Err(std::io::Error::other(format!(
            "{ip} is link-local, and is never dialled"
        ))),
        std::net::IpAddr::V6(ip) if ip.is_unicast_link_local() || ip.segments()[..2] == [0xfd00, 0xec2] => Err(
            std::io::Error::other(format!("{ip} is link-local or the cloud's own, and is never dialled")),
        ),
        _ => Ok(address),
    }
}

fn is_own_address(context: &NetworkContext, refusal: &Refusal) -> bool {
    refusal.reason == RefusalReason::IdentityMismatch && refusal.node_id == Some(context.own)
}

/// Counts a failure, and returns its reason.
fn report(context: &NetworkContext, address: SocketAddr, failure: HandshakeFailure) -> String {
    match failure {
        HandshakeFailure::Refused(refusal) => {
            context.metrics.dials_refused.inc();
            context.refuse(&refusal, address.ip(), Direction::Outbound);
            format!("{address} is refused here: {}", refusal.reason)
        }
        HandshakeFailure::RefusedByPeer(refusal) => {
            context.metrics.dials_refused.inc();
            context.refused_by_peer(&refusal, address.ip());
            format!("{address} refuses this node: {}", refusal.reason)
        }
        HandshakeFailure::Lost(error) => {
            context.metrics.dials_failed.inc();
            format!("{address}: {error}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreachable_peer_is_logged_once_a_minute() {
        let mut unreached = DialFailures::default();
        let start = Instant::now();
        let logged_at: Vec<_> = (0..140)
            .filter(|second| unreached.is_due(start + Duration::from_secs(*second)))
            .collect();
        assert_eq!(logged_at, [10, 70, 130]);
    }

    #[test]
    fn pauses_double_with_jitter_up_to_a_bound_and_start_again() {
        let [min, max] = [Duration::from_millis(100), Duration::from_millis(500)];
        let mut backoff = Backoff::new(min, max);
        for whole in [100, 200, 400, 500, 500] {
            let whole = Duration::from_millis(whole);
            let pause = backoff.pause();
            assert!(pause >= whole / 2 && pause <= whole, "{pause:?} of {whole:?}");
        }
        backoff.reset();
        assert!(backoff.pause() <= min);
    }

    #[tokio::test]
    async fn metadata_address_is_refused_in_both_families() {
        for (address, is_allowed) in [
            ("169.254.169.254:80", false),
            ("[::ffff:169.254.169.254]:80", false),
            ("10.0.0.1:30300", true),
        ] {
            let resolved = resolve(address, Duration::from_secs(1)).await;
            assert_eq!(resolved.is_ok(), is_allowed, "{address}: {resolved:?}");
        }
    }
}
