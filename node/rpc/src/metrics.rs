//! RPC metrics: requests by method and outcome, their duration, open connections and waits for receipts.

use std::sync::atomic::AtomicI64;
use std::time::Duration;

use prometheus_client::encoding::{EncodeLabelSet, EncodeLabelValue, LabelValueEncoder};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{Registry, Unit};

/// The metric label for all unknown methods, so that clients cannot create arbitrary label values.
pub(crate) const OTHER: &str = "other";

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RequestLabels {
    method: &'static str,
    outcome: RequestOutcome,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct MethodLabels {
    method: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RefusalLabels {
    reason: ConnectionRefusal,
}

/// How a request ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum RequestOutcome {
    /// The request returned a result.
    Ok,
    /// The request returned an error other than a timeout.
    Error,
    /// The request missed its deadline.
    Timeout,
}

impl EncodeLabelValue for RequestOutcome {
    fn encode(&self, encoder: &mut LabelValueEncoder<'_>) -> std::fmt::Result {
        let name = match self {
            Self::Ok => "ok",
            Self::Error => "error",
            Self::Timeout => "timeout",
        };
        name.encode(encoder)
    }
}

/// Why a connection was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum ConnectionRefusal {
    /// The connection limit of the server or of this client has been reached.
    Full,
    /// The TLS handshake failed or took too long.
    Handshake,
}

impl EncodeLabelValue for ConnectionRefusal {
    fn encode(&self, encoder: &mut LabelValueEncoder<'_>) -> std::fmt::Result {
        let name = match self {
            Self::Full => "full",
            Self::Handshake => "handshake",
        };
        name.encode(encoder)
    }
}

/// Why the node ended a FISCO SDK connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum ChannelFault {
    Malformed,
    Oversized,
    Unfinished,
    Idle,
    /// The client stopped reading, or its certificate is no longer accepted.
    Aborted,
}

/// The Prometheus metrics of the RPC server.
#[derive(Clone, Debug)]
pub(crate) struct Metrics {
    requests: Family<RequestLabels, Counter>,
    seconds: Family<MethodLabels, Histogram, fn() -> Histogram>,
    refused: Family<RefusalLabels, Counter>,
    tokens_refused: Family<[(&'static str, &'static str); 1], Counter>,
    channel_faults: Family<[(&'static str, &'static str); 1], Counter>,
    /// The number of open connections on the port for FISCO's SDKs. `connections` includes them.
    pub(crate) channel_connections: Gauge<i64, AtomicI64>,
    pub(crate) channel_filters: Gauge<i64, AtomicI64>,
    pub(crate) channel_receipts: Counter,
    /// The number of open connections on the JSON-RPC and FISCO SDK ports together.
    pub(crate) connections: Gauge<i64, AtomicI64>,
    /// The number of pending transactions for whose receipts a request is currently waiting.
    pub(crate) receipts_waiting: Gauge<i64, AtomicI64>,
    /// Counts the receipt requests that did not wait for their pending transaction, because too many others were
    /// waiting.
    pub(crate) receipts_not_waited: Counter,
}

fn histogram() -> Histogram {
    Histogram::new(exponential_buckets(0.000_05, 4.0, 10))
}

impl Metrics {
    /// Creates the metrics and registers them with the prefix `althing_rpc`.
    pub(crate) fn register(registry: &mut Registry) -> Self {
        let registry = registry.sub_registry_with_prefix("althing_rpc");
        let metrics = Self {
            requests: Family::default(),
            seconds: Family::new_with_constructor(histogram as fn() -> Histogram),
            refused: Family::default(),
            tokens_refused: Family::default(),
            channel_faults: Family::default(),
            channel_connections: Gauge::default(),
            channel_filters: Gauge::default(),
            channel_receipts: Counter::default(),
            connections: Gauge::default(),
            receipts_waiting: Gauge::default(),
            receipts_not_waited: Counter::default(),
        };
        registry.register(
            "requests",
            "JSON-RPC requests by method and outcome",
            metrics.requests.clone(),
        );
        registry.register_with_unit(
            "request",
            "Time to answer a JSON-RPC request after parsing it, excluding any wait for a transaction receipt",
            Unit::Seconds,
            metrics.seconds.clone(),
        );
        registry.register(
            "connections_refused",
            "Client connections refused, by reason: full (a connection limit was reached), handshake \
            (TLS failed)",
            metrics.refused.clone(),
        );
        registry.register(
            "tokens_refused",
            "Requests whose bearer token was refused, by reason",
            metrics.tokens_refused.clone(),
        );
        registry.register(
            "connections",
            "Open client connections on the JSON-RPC and channel ports",
            metrics.connections.clone(),
        );
        registry.register(
            "receipts_waiting",
            "Pending transactions for whose receipt a client's request is waiting",
            metrics.receipts_waiting.clone(),
        );
        registry.register(
            "receipts_not_waited",
            "Receipt requests that did not wait for their pending transaction, because too many requests were already waiting",
            metrics.receipts_not_waited.clone(),
        );
        registry.register(
            "channel_connections",
            "Open connections on the channel port, which serves FISCO's SDKs",
            metrics.channel_connections.clone(),
        );
        registry.register(
            "channel_closed",
            "Channel connections that the node ended, by reason",
            metrics.channel_faults.clone(),
        );
        registry.register(
            "channel_filters",
            "Active contract event filters of clients on the channel port",
            metrics.channel_filters.clone(),
        );
        registry.register(
            "channel_receipts",
            "Receipts pushed to channel connections",
            metrics.channel_receipts.clone(),
        );
        metrics
    }

    /// Counts a FISCO SDK connection that the node ended.
    pub(crate) fn channel_fault(&self, fault: ChannelFault) {
        let reason = match fault {
            ChannelFault::Malformed => "malformed",
            ChannelFault::Oversized => "oversized",
            ChannelFault::Unfinished => "unfinished",
            ChannelFault::Idle => "idle",
            ChannelFault::Aborted => "aborted",
        };
        self.channel_faults.get_or_create(&[("reason", reason)]).inc();
    }

    /// Records the outcome and duration of a request.
    pub(crate) fn observe(&self, method: &'static str, outcome: RequestOutcome, took: Duration) {
        self.requests.get_or_create(&RequestLabels { method, outcome }).inc();
        self.seconds
            .get_or_create(&MethodLabels { method })
            .observe(took.as_secs_f64());
    }

    /// Counts a request whose bearer token was refused.
    pub(crate) fn token_refused(&self, reason: &'static str) {
        self.tokens_refused.get_or_create(&[("reason", reason)]).inc();
    }

    /// Counts a refused connection.
    pub(crate) fn refuse(&self, reason: ConnectionRefusal) {
        self.refused.get_or_create(&RefusalLabels { reason }).inc();
    }
}
