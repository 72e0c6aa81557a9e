//! Network metrics. Labels are bounded: reasons, lanes and directions, never a peer's name.

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::api::Lane;
use crate::refusal::RefusalReason;

#[derive(Clone, PartialEq, Eq, Hash, Debug, EncodeLabelSet)]
struct ReasonLabel {
    reason: RefusalReason,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, EncodeLabelSet)]
struct LaneLabel {
    lane: &'static str,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, EncodeLabelSet)]
struct FlowLabels {
    direction: &'static str,
    lane: &'static str,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, EncodeLabelSet)]
struct CauseLabel {
    cause: &'static str,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, EncodeLabelSet)]
struct ResultLabel {
    result: &'static str,
}

/// The traffic metrics of one lane (consensus or bulk). The handles are cached, because looking them up by label for
/// every frame would be too slow.
#[derive(Clone, Debug)]
pub(crate) struct LaneMetrics {
    pub(crate) received_bytes: Counter,
    pub(crate) received_frames: Counter,
    pub(crate) sent_bytes: Counter,
    pub(crate) sent_frames: Counter,
    pub(crate) queue_drops: Counter,
    pub(crate) connections: Gauge,
}

/// The network's Prometheus metrics.
#[derive(Clone, Debug)]
pub(crate) struct Metrics {
    refused: Family<ReasonLabel, Counter>,
    consensus: LaneMetrics,
    bulk: LaneMetrics,
    pub(crate) peers: Gauge,
    pub(crate) dials_ok: Counter,
    pub(crate) dials_failed: Counter,
    pub(crate) dials_refused: Counter,
    pub(crate) dials_self: Counter,
    pub(crate) inbound_full: Counter,
    pub(crate) inbound_unclaimed: Counter,
    pub(crate) throttled: Counter,
    pub(crate) too_long: Counter,
    pub(crate) genesis_differs: Counter,
}

impl Metrics {
    /// Creates all metrics with the value zero and adds them to `registry`.
    pub(crate) fn register(registry: &mut Registry) -> Self {
        let refused = Family::<ReasonLabel, Counter>::default();
        for reason in RefusalReason::ALL {
            drop(refused.get_or_create(&ReasonLabel { reason }));
        }
        registry.register(
            "althing_network_refused",
            "Peers refused or disconnected, by reason",
            refused.clone(),
        );
        let (consensus, bulk) = register_lanes(registry);
        let peers = Gauge::default();
        registry.register(
            "althing_network_peers",
            "Connected peers, counting only those with both the consensus and the bulk connection open",
            peers.clone(),
        );
        let dials = Family::<ResultLabel, Counter>::default();
        registry.register(
            "althing_network_dials",
            "Attempts to connect to peers, by result: ok, failed (no answer, or cut off), refused (by either side), self (the address is \
             this node's own)",
            dials.clone(),
        );
        let dial = |result| {
            let counter = dials.get_or_create(&ResultLabel { result });
            counter.clone()
        };
        let dropped = Family::<CauseLabel, Counter>::default();
        registry.register(
            "althing_network_inbound_drops",
            "Messages from peers that were dropped, by cause: full (this node processes them too slowly), unclaimed (no part of this node \
             handles them)",
            dropped.clone(),
        );
        let drop_of = |cause| {
            let counter = dropped.get_or_create(&CauseLabel { cause });
            counter.clone()
        };
        let throttled = Counter::default();
        registry.register(
            "althing_network_throttled",
            "Times that this node paused reading from a peer that exceeded the rate limit for blocks and transactions",
            throttled.clone(),
        );
        let too_long = Counter::default();
        registry.register(
            "althing_network_too_long",
            "Messages to peers that were not sent because they exceed the maximum message size",
            too_long.clone(),
        );
        let genesis_differs = Counter::default();
        registry.register(
            "althing_network_genesis_differs",
            "Times that a peer announced one of this node's groups with a different genesis hash",
            genesis_differs.clone(),
        );
        Self {
            refused,
            consensus,
            bulk,
            peers,
            dials_ok: dial("ok"),
            dials_failed: dial("failed"),
            dials_refused: dial("refused"),
            dials_self: dial("self"),
            inbound_full: drop_of("full"),
            inbound_unclaimed: drop_of("unclaimed"),
            throttled,
            too_long,
            genesis_differs,
        }
    }

    pub(crate) fn refused(&self, reason: RefusalReason) {
        self.refused.get_or_create(&ReasonLabel { reason }).inc();
    }

    pub(crate) fn refused_count(&self, reason: RefusalReason) -> u64 {
        self.refused.get_or_create(&ReasonLabel { reason }).get()
    }

    pub(crate) const fn lane(&self, lane: Lane) -> &LaneMetrics {
        match lane {
            Lane::Consensus => &self.consensus,
            Lane::Bulk => &self.bulk,
        }
    }
}

fn register_lanes(registry: &mut Registry) -> (LaneMetrics, LaneMetrics) {
    let bytes = Family::<FlowLabels, Counter>::default();
    registry.register(
        "althing_network_bytes",
        "Bytes exchanged with peers, by direction and lane: consensus (votes and proposals) or bulk (blocks and transactions)",
        bytes.clone(),
    );
    let frames = Family::<FlowLabels, Counter>::default();
    registry.register(
        "althing_network_frames",
        "Messages exchanged with peers, by direction and lane (the consensus or the bulk connection)",
        frames.clone(),
    );
    let drops = Family::<LaneLabel, Counter>::default();
    registry.register(
        "althing_network_queue_drops",
        "Messages dropped because the send queue to a peer was full, by lane (the consensus or the bulk connection)",
        drops.clone(),
    );
    let connections = Family::<LaneLabel, Gauge>::default();
    registry.register(
        "althing_network_connections",
        "Open connections to peers, by lane. Each peer has a consensus connection for votes and a bulk connection for blocks and transactions",
        connections.clone(),
    );
    // Use one statement per lookup: the guard that a family returns can block its next lookup until it is dropped.
    let flow = |family: &Family<FlowLabels, Counter>, direction, lane| {
        let counter = family.get_or_create(&FlowLabels { direction, lane });
        counter.clone()
    };
    let lane = |lane: Lane| {
        let lane = lane.as_str();
        let queue_drops = drops.get_or_create(&LaneLabel { lane }).clone();
        let connections = connections.get_or_create(&LaneLabel { lane }).clone();
        LaneMetrics {
            received_bytes: flow(&bytes, "received", lane),
            received_frames: flow(&frames, "received", lane),
            sent_bytes: flow(&bytes, "sent", lane),
            sent_frames: flow(&frames, "sent", lane),
            queue_drops,
            connections,
        }
    };
    (lane(Lane::Consensus), lane(Lane::Bulk))
}
