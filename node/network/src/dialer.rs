//! Keeps both connections (consensus and bulk) to one configured peer open.
//!
//! Each attempt resolves the peer's host name again and tries its addresses in turn. Failures are retried with
//! exponential back-off.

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
use crate::settings::DialTarget;
use crate::tls::HandshakeFailure;

/// The maximum number of resolved IP addresses that are tried for one host name.
const MAX_ADDRESSES: usize = 16;

/// How long a peer must have stayed connected for the redial back-off to be reset.
const STABLE: Duration = Duration::from_secs(5);

/// How long to wait before redialling an address that turned out to be this node's own. It is retried because the host
/// name may later point elsewhere.
const OWN_ADDRESS_PAUSE: Duration = Duration::from_secs(300);

/// Exponential back-off between dials, doubling from `min` to `max`. Each pause is randomly shortened by up to half, so
/// that two nodes that lose their connection do not redial simultaneously.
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

/// Limits the logging of failed dials: an unreachable peer is logged after a grace period, and then once a minute.
#[derive(Debug, Default)]
struct DialFailures {
    since: Option<Instant>,
    logged_at: Option<Instant>,
}

impl DialFailures {
    /// How long dials may fail before the first warning. Nodes that start together cannot reach each other at first.
    const GRACE_PERIOD: Duration = Duration::from_secs(10);
    const PAUSE: Duration = Duration::from_secs(60);

    /// Records a failed dial, and returns whether it should be logged.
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

/// The result of trying the addresses of one configured peer.
enum DialRound {
    Known(NodeId),
    OwnAddress,
    Failed(String),
}

/// Connects to `peer`, and reconnects whenever necessary, until `stop` is cancelled.
pub(crate) async fn run(context: Arc<NetworkContext>, peer: DialTarget, stop: CancellationToken) {
    tokio::select! {
        () = stop.cancelled() => {}
        () = keep_connected(&context, &peer) => {}
    }
    context.unreached.lock().remove(&peer);
}

async fn keep_connected(context: &Arc<NetworkContext>, peer: &DialTarget) {
    let timing = &context.config.timing;
    let mut backoff = Backoff::new(timing.redial_min, timing.redial_max);
    let mut known = peer.node_id;
    let mut up_since: Option<Instant> = None;
    // Dials since the last pause. Only one per lane is allowed, so that a peer that hangs up at once does not cause a
    // busy loop.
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
            // Both ends lose a connection at the same moment. The random pause makes simultaneous dials unlikely.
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

/// Returns which of a peer's two connections (consensus or bulk data) to dial next, or `None` if both are open. If the
/// peer's nodeID is not known yet, the consensus connection comes first.
fn missing_lane(context: &NetworkContext, known: Option<NodeId>) -> Option<Lane> {
    let Some(node_id) = known else {
        return Some(Lane::Consensus);
    };
    Lane::ALL
        .into_iter()
        .find(|lane| context.table.connection(&node_id, *lane).is_none())
}

async fn dial_name(context: &Arc<NetworkContext>, peer: &DialTarget, lane: Lane) -> DialRound {
    let addresses = match resolve(&peer.address, context.config.timing.handshake).await {
        Ok(addresses) => addresses,
        Err(error) => {
            context.metrics.dials_failed.inc();
            return DialRound::Failed(format!("its name does not resolve: {error}"));
        }
    };
    let mut why = "its name has no address".to_owned();
    for address in addresses {
        match dial(context, peer, address, lane).await {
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

/// Resolves a `host:port` to the addresses that may be dialled.
pub(crate) async fn resolve(name: &str, timeout: Duration) -> std::io::Result<Vec<SocketAddr>> {
    let resolved = tokio::time::timeout(timeout, tokio::net::lookup_host(name)).await??;
    resolved.take(MAX_ADDRESSES).map(check_address).collect()
}

/// Rejects link-local and cloud metadata addresses. Other agencies choose their nodes' addresses, and cloud providers
/// serve a machine's credentials at such addresses.
fn check_address(address: SocketAddr) -> std::io::Result<SocketAddr> {
    match address.ip().to_canonical() {
        std::net::IpAddr::V4(ip) if ip.is_link_local() => Err(std::io::Error::other(format!(
            "{ip} is link-local, and is never dialled"
        ))),
        std::net::IpAddr::V6(ip) if ip.is_unicast_link_local() || ip.segments()[..2] == [0xfd00, 0xec2] => {
            Err(std::io::Error::other(format!(
                "{ip} is link-local or a cloud provider's metadata address, and is never dialled"
            )))
        }
        _ => Ok(address),
    }
}

fn is_own_address(context: &NetworkContext, refusal: &Refusal) -> bool {
    refusal.reason == RefusalReason::IdentityMismatch && refusal.node_id == Some(context.own)
}

/// Records a failed dial in the metrics and returns a description of the failure.
fn report(context: &NetworkContext, address: SocketAddr, failure: HandshakeFailure) -> String {
    match failure {
        HandshakeFailure::Refused(refusal) => {
            context.metrics.dials_refused.inc();
            context.refuse(&refusal, address.ip(), Direction::Outbound);
            format!("this node refuses the peer at {address}: {}", refusal.reason)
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
