//! The operator's HTTP server for health probes and metrics: `/livez`, `/readyz` and `/metrics`.
//!
//! Unless a NetworkPolicy is enforced, every pod in the cluster can reach this port. The server therefore limits the
//! number of connections, the size of their headers and their duration (ADR 0121).

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::Context;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::serve::Listener;
use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, OnceCell, Semaphore};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The maximum number of open connections from one IP address. There is no total limit, so that a flood of connections
/// cannot shut out the kubelet's probes.
const CONNECTIONS_PER_ADDRESS: usize = 8;
/// The maximum size of a request's headers, which leaves room for a bearer token.
const HEADER_BYTES_MAX: usize = 16 << 10;
/// How long a connection may stay open. This equals Prometheus's default scrape timeout.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(10);

/// The earliest time at which the next `/metrics` request may be served. All connections share it, which limits the CPU
/// time spent on scrapes.
type NextScrape = Arc<Mutex<Instant>>;

/// The HTTP server for the operator's health probes and metrics.
#[derive(Clone, Debug)]
pub struct AdminServer {
    /// The metrics that `/metrics` exports.
    pub registry: Arc<Registry>,
    /// The number of watches that have not finished their initial list. It is unset while this replica waits to become
    /// the leader.
    pub outstanding: Arc<OnceCell<Arc<AtomicUsize>>>,
}

impl AdminServer {
    /// Starts serving on `address` in a background task that runs until `stop` is cancelled. Returns the bound address.
    ///
    /// # Errors
    ///
    /// Fails if the address cannot be bound.
    pub async fn serve(self, address: SocketAddr, stop: CancellationToken) -> anyhow::Result<SocketAddr> {
        self.serve_with_timeout(address, CONNECTION_TIMEOUT, stop).await
    }

    async fn serve_with_timeout(
        self,
        address: SocketAddr,
        timeout: Duration,
        stop: CancellationToken,
    ) -> anyhow::Result<SocketAddr> {
        let mut listener = TcpListener::bind(address).await;
        // On Linux `::` takes IPv4 too, but a kernel without IPv6 refuses it.
        if listener.is_err() && address.ip() == std::net::Ipv6Addr::UNSPECIFIED {
            listener = TcpListener::bind((std::net::Ipv4Addr::UNSPECIFIED, address.port())).await;
        }
        let listener = listener.with_context(|| format!("listen on {address} for /livez, /readyz and /metrics"))?;
        let local = listener.local_addr()?;
        let router = Router::new()
            .route("/livez", get(|| async { "live\n" }))
            .route("/readyz", get(ready))
            .route("/metrics", get(metrics))
            .layer(Extension(NextScrape::new(Mutex::new(Instant::now()))))
            .with_state(self);
        tokio::spawn(stop.run_until_cancelled_owned(accept(listener, router, timeout)));
        Ok(local)
    }
}

/// Accepts connections and serves one request on each. This replaces `axum::serve`, which cannot limit connections.
async fn accept(mut listener: TcpListener, router: Router, timeout: Duration) {
    let mut slots = HashMap::<IpAddr, Arc<Semaphore>>::new();
    let mut http = http1::Builder::new();
    http.keep_alive(false).max_buf_size(HEADER_BYTES_MAX);
    loop {
        let (stream, peer) = Listener::accept(&mut listener).await;
        slots.retain(|_, free| free.available_permits() < CONNECTIONS_PER_ADDRESS);
        let free = slots
            .entry(peer.ip())
            .or_insert_with(|| Arc::new(Semaphore::new(CONNECTIONS_PER_ADDRESS)));
        let Ok(slot) = Arc::clone(free).try_acquire_owned() else {
            continue;
        };
        let connection = http.serve_connection(TokioIo::new(stream), TowerToHyperService::new(router.clone()));
        tokio::spawn(async move {
            // Errors are the client's, and logging them would let it fill the log.
            let _ = tokio::time::timeout(timeout, connection).await;
            drop(slot);
        });
    }
}

/// Handles `/readyz`.
///
/// A standby replica is always ready. The leader is ready once every watch has finished its initial list, which also
/// shows that the CRDs are installed and that the operator's Roles are sufficient.
async fn ready(State(admin): State<AdminServer>) -> Response {
    let outstanding = admin.outstanding.get().map_or(0, |count| count.load(Ordering::Acquire));
    match outstanding {
        0 => (StatusCode::OK, "ready\n".to_owned()).into_response(),
        count => {
            let text = format!(
                "{count} watches have not listed their objects yet; check that the CRDs and the operator's Roles are installed\n"
            );
            (StatusCode::SERVICE_UNAVAILABLE, text).into_response()
        }
    }
}

async fn metrics(State(admin): State<AdminServer>, Extension(next): Extension<NextScrape>) -> Response {
    let mut next = next.lock().await;
    tokio::time::sleep_until(*next).await;
    let started = Instant::now();
    let mut text = String::new();
    let encoded = prometheus_client::encoding::text::encode(&mut text, &admin.registry);
    // Limit all scrapes together to a quarter of one worker thread's time.
    *next = started + 4 * started.elapsed();
    match encoded {
        Ok(()) => {
            let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
            ([(header::CONTENT_TYPE, kind)], text).into_response()
        }
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpSocket, TcpStream};

    use super::*;
    use crate::testing::PATIENCE;

    async fn start(timeout: Duration) -> SocketAddr {
        let server = AdminServer {
            registry: Arc::default(),
            outstanding: Arc::default(),
        };
        server
            .serve_with_timeout(([127, 0, 0, 1], 0).into(), timeout, CancellationToken::new())
            .await
            .unwrap()
    }

    async fn connect(server: SocketAddr, client: u8) -> TcpStream {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, client], 0).into()).unwrap();
        socket.connect(server).await.unwrap()
    }

    /// Takes all places of client 2.
    async fn hold(server: SocketAddr) -> Vec<TcpStream> {
        futures::future::join_all((0..CONNECTIONS_PER_ADDRESS).map(|_| connect(server, 2))).await
    }

    async fn is_served(server: SocketAddr, client: u8, padding: usize) -> bool {
        let mut stream = connect(server, client).await;
        let mut status = [0; 12];
        let request = format!("GET /metrics HTTP/1.1\r\nPadding: {}\r\n\r\n", "x".repeat(padding));
        stream.write_all(request.as_bytes()).await.is_ok()
            && stream.read_exact(&mut status).await.is_ok()
            && status == *b"HTTP/1.1 200"
    }

    #[tokio::test]
    async fn request_is_refused_when_its_headers_are_long() {
        let server = start(10 * PATIENCE).await;
        assert!(is_served(server, 1, 8_000).await);
        assert!(!is_served(server, 1, 100_000).await);
    }

    #[tokio::test]
    async fn only_the_holder_waits_when_connections_are_held_open() {
        let server = start(10 * PATIENCE).await;
        let _held = hold(server).await;
        assert!(!is_served(server, 2, 0).await);
        assert!(is_served(server, 1, 0).await);
    }

    #[tokio::test]
    async fn holder_is_served_again_when_its_connections_time_out() {
        let server = start(Duration::from_millis(100)).await;
        let mut held = hold(server).await;
        for stream in &mut held {
            let closed = tokio::time::timeout(PATIENCE, stream.read_u8()).await;
            assert!(matches!(closed, Ok(Err(_))));
        }
        // On a busy machine this request may time out too.
        let served = async { while !is_served(server, 2, 0).await {} };
        tokio::time::timeout(PATIENCE, served).await.unwrap();
    }
}
