//! The HTTP server for health probes and monitoring: `/livez`, `/readyz`, `/metrics` and `/status`. It listens on
//! loopback by default.
//!
//! At the connection limit, it closes the oldest connection of the address that has the most, so that a flood cannot
//! lock out the probes.

pub mod sampler;

use std::cmp::Reverse;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::Duration;

use althing_rpc::backend::NodeBackend;
use althing_types::GroupId;
use anyhow::anyhow;
use axum::Router;
use axum::extract::{Query, State};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use prometheus_client::registry::Registry;
use serde::Deserialize;
use tokio::net::TcpListener;
use tokio::task::AbortHandle;
use tokio_util::sync::CancellationToken;

use crate::admin::sampler::Sampler;
use crate::backend::NodeRpc;

/// The maximum number of connections to the metrics port: enough for a kubelet, several Prometheus servers and manual
/// requests.
const CONNECTIONS_MAX: usize = 64;
/// How long a connection may wait for its next request: longer than the usual pause between two scrapes.
const IDLE: Duration = Duration::from_secs(90);
/// The pause after a failed `accept`.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The server for health probes, metrics and the node's status.
#[derive(Clone, Debug)]
pub struct Admin {
    registry: Arc<Registry>,
    sampler: Arc<Sampler>,
    /// The source of `/status`. The reference is weak, so that an idle connection does not keep a stopped node's
    /// ledgers open.
    node: Weak<NodeRpc>,
}

/// The error when the port for metrics and health probes cannot be bound.
#[derive(Debug, thiserror::Error)]
#[error(
    "config.ini [metrics]: cannot listen at {address}: {source}; stop the process that uses this port or choose another"
)]
pub struct AdminError {
    /// The configured address that could not be bound.
    pub address: SocketAddr,
    pub source: std::io::Error,
}

#[derive(Deserialize)]
struct ReadyQuery {
    group: Option<String>,
    among: Option<String>,
}

impl Admin {
    pub fn new(registry: Registry, sampler: Sampler, node: Weak<NodeRpc>) -> Self {
        Self {
            registry: Arc::new(registry),
            sampler: Arc::new(sampler),
            node,
        }
    }

    /// Binds `address` and serves it in the background until `stop` is cancelled. Returns the bound address.
    ///
    /// # Errors
    ///
    /// Fails if the address cannot be bound.
    pub async fn serve(self, address: SocketAddr, stop: CancellationToken) -> Result<SocketAddr, AdminError> {
        let failed = |source| AdminError { address, source };
        let listener = TcpListener::bind(address).await.map_err(failed)?;
        let local = listener.local_addr().map_err(failed)?;
        let router = Router::new()
            .route("/livez", get(|| async { "live\n" }))
            .route("/readyz", get(ready))
            .route("/metrics", get(metrics))
            .route("/status", get(status))
            .with_state(self);
        tokio::spawn(accept(listener, router, stop));
        Ok(local)
    }
}

async fn accept(listener: TcpListener, router: Router, stop: CancellationToken) {
    let mut connections = Vec::<(IpAddr, AbortHandle)>::new();
    loop {
        let accepted = tokio::select! {
            () = stop.cancelled() => return,
            accepted = listener.accept() => accepted,
        };
        let (stream, client) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!("the metrics port could not accept a connection: {error}");
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        connections.retain(|(_, connection)| !connection.is_finished());
        if connections.len() >= CONNECTIONS_MAX {
            let held = |address: &IpAddr| connections.iter().filter(|(other, _)| other == address).count();
            let oldest_of_most = connections
                .iter()
                .enumerate()
                .min_by_key(|(_, (address, _))| Reverse(held(address)));
            if let Some((place, _)) = oldest_of_most {
                connections.remove(place).1.abort();
            }
        }
        let service = TowerToHyperService::new(router.clone());
        let connection = tokio::spawn(async move {
            let served = http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(IDLE)
                .serve_connection(TokioIo::new(stream), service);
            if let Err(error) = served.await {
                tracing::debug!("a connection of the metrics port ended: {error}");
            }
        });
        connections.push((client.ip(), connection.abort_handle()));
    }
}

/// Handles `/readyz`, responding with 200, or with 503 and the reason. By default, every group must be ready.
///
/// - `?group=N` checks only that group.
/// - `?group=any` requires at least one group to serve clients, so that a stalled group does not take clients away from
///   the node's other groups.
/// - `?among=1,2` checks only these groups and ignores membership. It is meant for a process supervisor.
async fn ready(State(admin): State<Admin>, Query(query): Query<ReadyQuery>) -> Response {
    let groups = &admin.sampler.groups;
    let verdict = match query.group.as_deref() {
        None => match &query.among {
            Some(list) => groups.readiness_among(|id| list.split(',').any(|text| text.parse() == Ok(id.get()))),
            None => groups.readiness(),
        },
        Some("any") => groups.serves(),
        Some(text) => match text.parse::<u32>().ok().and_then(|id| GroupId::try_from(id).ok()) {
            Some(id) => groups.readiness_of(id),
            None => Err(anyhow!("group={text:?}: accepted are any and 1 to 32767")),
        },
    };
    match verdict {
        Ok(()) => (StatusCode::OK, "ready\n".to_owned()).into_response(),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")).into_response(),
    }
}

/// Handles `/status`, which returns the result of `althing_status`. It exists for `kubectl althing`, whose user may
/// have no client certificate.
async fn status(State(admin): State<Admin>, headers: HeaderMap) -> Response {
    if may_be_a_page(&headers) {
        let why = "/status is not for web pages: ask at an IP address or at localhost, without an Origin\n";
        return (StatusCode::FORBIDDEN, why).into_response();
    }
    let object = admin.node.upgrade().map(|node| node.status());
    match object.and_then(|object| serde_json::to_string(&object).ok()) {
        Some(text) => ([(header::CONTENT_TYPE, "application/json")], text).into_response(),
        None => (StatusCode::SERVICE_UNAVAILABLE, "the node is stopping\n").into_response(),
    }
}

/// Returns whether a request may come from a web page: it has an `Origin` header, or its `Host` is a domain name, which
/// could be DNS rebinding.
fn may_be_a_page(headers: &HeaderMap) -> bool {
    let is_direct = |host: &HeaderValue| {
        let authority = host.to_str().ok().and_then(|text| text.parse::<Authority>().ok());
        let name = authority.as_ref().map(|it| it.host().trim_matches(['[', ']']));
        name.is_some_and(|name| name.eq_ignore_ascii_case("localhost") || name.parse::<IpAddr>().is_ok())
    };
    headers.contains_key(header::ORIGIN) || headers.get(header::HOST).is_some_and(|host| !is_direct(host))
}

async fn metrics(State(admin): State<Admin>) -> Response {
    admin.sampler.sample();
    let mut text = String::new();
    match prometheus_client::encoding::text::encode(&mut text, &admin.registry) {
        Ok(()) => {
            let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
            ([(header::CONTENT_TYPE, kind)], text).into_response()
        }
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_is_refused_to_origins_and_to_names() {
        let is_refused = |name: &'static str, value: &'static str| {
            let mut headers = HeaderMap::new();
            headers.insert(name, HeaderValue::from_static(value));
            may_be_a_page(&headers)
        };
        for host in ["localhost", "10.0.0.1:9545", "[::1]:9545"] {
            assert!(!is_refused("host", host), "{host}");
        }
        assert!(is_refused("host", "127.0.0.1.evil.example:9545"));
        assert!(is_refused("origin", "http://localhost"));
    }
}
