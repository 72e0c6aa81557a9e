//! Serves one HTTP or WebSocket connection: performs the optional TLS handshake, reads requests within their limits,
//! and passes them to jsonrpsee.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use althing_types::rpc_code::{INVALID_REQUEST, UNAVAILABLE};
use http::{HeaderValue, StatusCode, header};
use hyper::body::Body as _;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use jsonrpsee::server::ws::is_upgrade_request;
use jsonrpsee::server::{HttpBody, HttpRequest, HttpResponse};
use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tower::{Service, ServiceExt};
use tower_http::cors::CorsLayer;

use crate::client::{Access, ClientRefusal, ClientRegistration, ListenerTls, LiveClients};
use crate::error::RpcError;
use crate::http::body;
use crate::http::error::{refusal, refuse_connection};
use crate::http::origins::Origins;
use crate::http::request::prepare;
use crate::http::websocket::WholeMessages;
use crate::limits::flow_control::{FlowControl, FlowControlled};
use crate::limits::permits::{ClientId, Permit};
use crate::metrics::{ConnectionRefusal, Metrics};
use crate::session::ListenerContext;

/// The maximum size of an HTTP request line and headers. Every open connection may buffer this much.
const HEAD_BYTES: usize = 32 << 10;
/// The bytes of unanswered requests at which reading from a WebSocket pauses. A single longer message is still read
/// completely.
const READ_AHEAD_BYTES: usize = 256 << 10;

/// How long a connection may read nothing while other connections of its client wait for the memory that it holds.
const IN_THE_WAY_FOR: Duration = Duration::from_secs(1);

/// Watches a connection, and aborts it if the client reads none of its pending responses for `period`. It aborts sooner
/// if other connections of the client wait for memory. A connection that does read is aborted only if it holds memory
/// for `period` while the node's budget is exhausted, since slow readers could otherwise block all large responses.
pub(crate) async fn close_when_unread(flow: Weak<FlowControl>, period: Duration) {
    let step = period.min(IN_THE_WAY_FOR);
    let mut before = None;
    let mut stalled = Duration::ZERO;
    loop {
        tokio::time::sleep(step).await;
        let Some(flow) = flow.upgrade() else { return };
        flow.release_idle_memory();
        let account = flow.unread.account();
        if account.is_some_and(|it| it.delays_node_for() >= period) {
            return flow.abort();
        }
        let now = flow.unread.progress();
        if now.is_none() || now != before {
            before = now;
            stalled = Duration::ZERO;
            continue;
        }
        stalled += step;
        if stalled >= period || account.is_some_and(|it| it.delays_own_client()) {
            return flow.abort();
        }
    }
}

pub(crate) type TransportService =
    tower::util::BoxCloneSyncService<HttpRequest<HttpBody>, HttpResponse, jsonrpsee::core::BoxError>;

/// Holds one slot of the connection limit until the connection has fully closed, including any WebSocket session on it.
pub(crate) struct ConnectionPermit {
    _permit: Permit,
    metrics: Metrics,
    /// The client's entry in the list that is rechecked after revocations. Set only if the client presented a
    /// certificate.
    registration: OnceLock<ClientRegistration>,
}

impl ConnectionPermit {
    pub(crate) fn new(permit: Permit, metrics: &Metrics) -> Self {
        metrics.connections.inc();
        Self {
            _permit: permit,
            metrics: metrics.clone(),
            registration: OnceLock::new(),
        }
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.metrics.connections.dec();
    }
}

/// The service that handles the HTTP requests of one connection.
#[derive(Clone)]
pub(crate) struct Connection {
    pub(crate) service: TransportService,
    /// The state that all connections share.
    pub(crate) context: Arc<ListenerContext>,
    pub(crate) shutdown: CancellationToken,
    pub(crate) number: u64,
    /// How the client has authenticated, which determines what it may do.
    pub(crate) access: Access,
    /// The web origins from which browsers may call the connection's port.
    pub(crate) origins: Arc<Origins>,
    /// The back-pressure state: the connection's in-flight requests and unread responses.
    pub(crate) flow: Arc<FlowControl>,
    pub(crate) permit: Arc<ConnectionPermit>,
    /// The client's identity by IP address, which is used if it presents no certificate.
    pub(crate) client_id: ClientId,
    /// The address from which the client has connected.
    pub(crate) peer: SocketAddr,
}

impl Connection {
    /// Returns the identity to which per-client limits apply without a token: the certificate if the client presented one, and
    /// otherwise its address.
    pub(crate) fn client_id(&self) -> ClientId {
        match &self.access {
            Access::Authenticated(client) => client.read().id(),
            _ => self.client_id.clone(),
        }
    }

    pub(crate) async fn handshake(
        mut self,
        tls: Arc<dyn ListenerTls>,
        clients: &Arc<LiveClients>,
        stream: TcpStream,
        cors: CorsLayer,
    ) {
        let peer = self.peer;
        let metrics = self.context.metrics.clone();
        let accepting = async {
            // An HTTP method begins with a capital letter, and a TLS record never does.
            let mut first = [0];
            if stream.peek(&mut first).await? > 0 && first[0].is_ascii_uppercase() {
                let error = RpcError::new(INVALID_REQUEST, "this port requires TLS: use https:// or wss://");
                refuse_connection(stream, StatusCode::BAD_REQUEST, &error).await;
                return Err(std::io::Error::other(error));
            }
            TlsAcceptor::from(tls.server_config()).accept(stream).await
        };
        match tokio::time::timeout(self.context.limits.arrival_timeout, accepting).await {
            Ok(Ok(stream)) => match self.authenticate(&*tls, clients, stream.get_ref().1.peer_certificates()) {
                Ok(()) => self.serve(stream, cors).await,
                Err(why) => {
                    metrics.refuse(ConnectionRefusal::Handshake);
                    tracing::debug!(%peer, "RPC client refused: {why}");
                }
            },
            Ok(Err(error)) => {
                metrics.refuse(ConnectionRefusal::Handshake);
                tracing::debug!(%peer, %error, "RPC TLS handshake failed");
            }
            Err(_) => {
                metrics.refuse(ConnectionRefusal::Handshake);
                tracing::debug!(%peer, "RPC TLS handshake took too long");
            }
        }
    }

    /// Sets the access level from the client's certificates.
    fn authenticate(
        &mut self,
        tls: &dyn ListenerTls,
        clients: &Arc<LiveClients>,
        shown: Option<&[CertificateDer<'static>]>,
    ) -> Result<(), ClientRefusal> {
        let chain = shown.unwrap_or_default();
        if chain.is_empty() {
            self.access = Access::Anonymous;
            return Ok(());
        }
        let (client, registration) = clients.admit(tls, self.number, chain, Arc::clone(&self.flow))?;
        self.access = Access::Authenticated(client);
        // A connection is authenticated once.
        let _ = self.permit.registration.set(registration);
        Ok(())
    }

    pub(crate) async fn serve(self, stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static, cors: CorsLayer) {
        let shutdown = self.shutdown.clone();
        let idle = self.context.limits.idle_timeout;
        tokio::spawn(close_when_unread(
            Arc::downgrade(&self.flow),
            self.context.limits.unread_timeout,
        ));
        let stream = WholeMessages::new(
            stream,
            Arc::clone(&self.context),
            Arc::clone(&self.flow),
            self.client_id(),
        );
        let stream = FlowControlled::new(stream, Arc::clone(&self.flow))
            .pausing_at(self.context.limits.requests_in_flight, READ_AHEAD_BYTES);
        let service = tower::ServiceBuilder::new().layer(cors).service(self);
        let service = service.map_request(|request: http::Request<hyper::body::Incoming>| request.map(HttpBody::new));
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(idle)
            .max_buf_size(HEAD_BYTES)
            .serve_connection(TokioIo::new(stream), TowerToHyperService::new(service))
            .with_upgrades();
        let mut connection = std::pin::pin!(connection);
        let result = tokio::select! {
            result = connection.as_mut() => result,
            () = shutdown.cancelled() => {
                connection.as_mut().graceful_shutdown();
                connection.await
            }
        };
        if let Err(error) = result {
            tracing::debug!(%error, "an RPC connection ended");
        }
    }

    async fn answer(mut self, request: HttpRequest<HttpBody>) -> HttpResponse {
        let limits = self.context.limits.clone();
        let token = match self.token_of(request.headers()).await {
            Ok(token) => token,
            Err(refusal) => return *refusal,
        };
        let (mut request, client_id) = match prepare(&self, request, token) {
            Ok(prepared) => prepared,
            Err(refusal) => return *refusal,
        };
        let is_upgrade = is_upgrade_request(&request);
        if is_upgrade {
            self.flow.handshake.set_client(client_id.clone());
        }
        if is_upgrade && !(request.body().is_end_stream() && self.flow.handshake.upgrade()) {
            let error = RpcError::new(
                INVALID_REQUEST,
                "bytes follow the WebSocket handshake; wait for its answer first",
            );
            return closing(refusal(StatusCode::BAD_REQUEST, &error));
        }
        // Held until the session of an upgraded connection ends.
        request.extensions_mut().insert(Arc::clone(&self.permit));
        let arrived =
            tokio::time::timeout(limits.arrival_timeout, body::read(&self.context, &client_id, request)).await;
        let (request, _memory) = match arrived {
            Ok(Ok(arrived)) => arrived,
            Ok(Err(refusal)) => return *refusal,
            Err(_) => {
                let error = RpcError::new(UNAVAILABLE, "the request took too long to arrive");
                return refusal(StatusCode::REQUEST_TIMEOUT, &error);
            }
        };
        let bytes = request.body().size_hint().lower() as usize;
        if let Some(turn) = self.context.decode_queues.queue(&client_id).charge(bytes, 1) {
            // It fails only when the runtime ends.
            let _ = turn.await;
        }
        let response = self.service.call(request).await.unwrap_or_else(|error| {
            let error = RpcError::new(UNAVAILABLE, error.to_string());
            refusal(StatusCode::INTERNAL_SERVER_ERROR, &error)
        });
        if is_upgrade && response.status() != StatusCode::SWITCHING_PROTOCOLS {
            closing(response)
        } else {
            response
        }
    }
}

/// Adds `Connection: close` to a response. This is needed after a failed upgrade, because the next bytes may be
/// WebSocket frames.
fn closing(mut response: HttpResponse) -> HttpResponse {
    response
        .headers_mut()
        .insert(header::CONNECTION, HeaderValue::from_static("close"));
    response
}

impl Service<HttpRequest<HttpBody>> for Connection {
    type Response = HttpResponse;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<HttpResponse, Infallible>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: HttpRequest<HttpBody>) -> Self::Future {
        let connection = self.clone();
        Box::pin(async move { Ok(connection.answer(request).await) })
    }
}

#[cfg(test)]
mod tests {
    use althing_types::config::RpcConfig;

    use super::*;
    use crate::limits::unread::ClientBacklogs;

    const PERIOD: Duration = Duration::from_secs(5);
    const LARGEST: usize = RpcConfig::RESPONSE_BYTES_DEFAULT as usize;

    /// Queues the largest response for a client that reads ten bytes a second until its connection is aborted.
    fn read_slowly(backlogs: &ClientBacklogs, host: u8) -> tokio::task::JoinHandle<()> {
        let flow = Arc::new(FlowControl::default());
        flow.unread
            .bind_client(&ClientId::at([10, 0, 0, host].into()), backlogs);
        flow.queue(LARGEST, None);
        tokio::spawn(close_when_unread(Arc::downgrade(&flow), PERIOD));
        tokio::spawn(async move {
            while tokio::time::timeout(Duration::from_millis(100), flow.aborted())
                .await
                .is_err()
            {
                flow.unread.release(1);
            }
        })
    }

    #[tokio::test(start_paused = true)]
    async fn slow_readers_are_closed_only_when_others_wait_for_their_memory() {
        let backlogs = ClientBacklogs::new(RpcConfig::RESPONSE_BYTES_DEFAULT);
        let readers: Vec<_> = (1..=6).map(|host| read_slowly(&backlogs, host)).collect();
        tokio::time::sleep(10 * PERIOD).await;
        assert!(readers.iter().all(|reader| !reader.is_finished()));

        let account = FlowControl::default().unread.bind_client(&ClientId::Local, &backlogs);
        let began = tokio::time::Instant::now();
        tokio::time::timeout(2 * PERIOD, account.reserve(LARGEST))
            .await
            .unwrap();
        assert!(began.elapsed() >= PERIOD);
    }
}
