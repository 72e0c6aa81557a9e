//! HTTP/1.1 requests whose responses are bounded in size.
//!
//! [`Client`] connects by URL and pools its connections. [`Connection`] uses a stream that the caller has opened, such as
//! a port-forward. Both return the response whatever its status. Neither follows a redirect or takes a proxy from the
//! environment, so credentials reach only the servers that the caller has named.

use std::pin::pin;
use std::time::Duration;

use http_body_util::{BodyExt, Full};
use hyper::body::{Body, Bytes};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::http::request::Builder;
use hyper::{Method, Uri};
pub use hyper::{Request, Response};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::legacy::{self, connect::HttpConnector};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinSet;

/// The reason why a request got no complete response.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The URL or a header is invalid, so nothing was sent.
    #[error(transparent)]
    InvalidRequest(#[from] hyper::http::Error),
    /// A [`Client`] could not connect, or the server did not begin a response.
    #[error(transparent)]
    Send(#[from] legacy::Error),
    /// The connection broke, or the server does not speak HTTP.
    #[error(transparent)]
    Protocol(#[from] hyper::Error),
    #[error("the answer has more than {limit} bytes")]
    TooLarge { limit: usize },
    #[error("no answer in {} s", .0.as_secs())]
    TimedOut(Duration),
}

/// The limits that a [`Client`] applies to each request.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The time for the whole request, from connecting to the last byte of the response.
    pub timeout: Duration,
    /// An optional shorter time for opening the TCP connection.
    pub connect_timeout: Option<Duration>,
    /// The maximum size of the response body.
    pub response_bytes_max: usize,
}

/// An HTTP and HTTPS client for requests with a body of type `B`.
///
/// Clones share one pool of connections. These belong to the runtime that opened them, so use a client on one runtime only.
#[derive(Clone, Debug)]
pub struct Client<B = Full<Bytes>> {
    pool: Pool<B>,
    timeout: Duration,
    response_bytes_max: usize,
}

type Connector = HttpsConnector<HttpConnector>;

/// The connections of a [`Client`].
#[derive(Clone, Debug)]
enum Pool<B> {
    Direct(Box<legacy::Client<Connector, B>>),
    Proxied(Box<legacy::Client<HttpsConnector<Tunnel<Connector>>, B>>),
}

impl<B> Client<B>
where
    B: Body<Data: Send, Error: Into<Box<dyn std::error::Error + Send + Sync>>> + Send + Unpin + 'static,
{
    /// Creates a client that uses `tls` for `https://` URLs, and no encryption for `http://` URLs.
    pub fn new(tls: ClientConfig, limits: Limits) -> Self {
        let pool = pool_builder().build(connector(tls, limits));
        Self::with_pool(Pool::Direct(Box::new(pool)), limits)
    }

    /// Like [`Client::new`], but opens every connection as a tunnel (`CONNECT`) through the HTTP proxy at `proxy`.
    pub fn through_proxy(proxy: Uri, tls: ClientConfig, limits: Limits) -> Self {
        let tunnel = Tunnel::new(proxy, connector(tls.clone(), limits));
        let pool = pool_builder().build(with_tls(tunnel, tls));
        Self::with_pool(Pool::Proxied(Box::new(pool)), limits)
    }

    fn with_pool(pool: Pool<B>, limits: Limits) -> Self {
        Self {
            pool,
            timeout: limits.timeout,
            response_bytes_max: limits.response_bytes_max,
        }
    }

    /// Creates a client for `http://` URLs. It trusts no HTTPS server.
    pub fn plain(limits: Limits) -> Result<Self, rustls::Error> {
        Ok(Self::new(crate::tls::config(RootCertStore::empty(), None)?, limits))
    }

    /// Replaces [`Limits::timeout`], and keeps the open connections.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Sends a request to its URL, and reads the whole response within the client's limits.
    pub async fn send(&self, request: Request<B>) -> Result<Response<Bytes>, Error> {
        let response = match &self.pool {
            Pool::Direct(pool) => pool.request(request),
            Pool::Proxied(pool) => pool.request(with_explicit_port(request)?),
        };
        let exchange = async {
            let (head, body) = response.await?.into_parts();
            Ok(Response::from_parts(
                head,
                read_body(body, self.response_bytes_max).await?.into(),
            ))
        };
        tokio::time::timeout(self.timeout, exchange)
            .await
            .map_err(|_| Error::TimedOut(self.timeout))?
    }
}

fn pool_builder() -> legacy::Builder {
    let mut builder = legacy::Client::builder(TokioExecutor::new());
    builder.pool_timer(TokioTimer::new());
    builder
}

fn connector(tls: ClientConfig, limits: Limits) -> Connector {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    tcp.set_connect_timeout(limits.connect_timeout);
    with_tls(tcp, tls)
}

fn with_tls<C>(connector: C, tls: ClientConfig) -> HttpsConnector<C> {
    HttpsConnectorBuilder::new()
        .with_tls_config(tls)
        .https_or_http()
        .enable_http1()
        .wrap_connector(connector)
}

/// Adds port 80 to an `http://` URL without a port, for which [`Tunnel`] would assume 443.
fn with_explicit_port<B>(mut request: Request<B>) -> Result<Request<B>, hyper::http::Error> {
    let uri = request.uri();
    if let (Some("http"), Some(host), None) = (uri.scheme_str(), uri.host(), uri.port_u16()) {
        let path = uri.path_and_query().map_or("/", |it| it.as_str());
        let explicit: Uri = format!("http://{host}:80{path}").parse()?;
        *request.uri_mut() = explicit;
    }
    Ok(request)
}

/// Completes a request: a POST of `body` as JSON, or a GET if there is no body.
pub fn json_request(head: Builder, body: Option<&Value>) -> Result<Request<Full<Bytes>>, Error> {
    let request = match body {
        Some(body) => head
            .method(Method::POST)
            .header(CONTENT_TYPE, "application/json")
            .body(body.to_string().into()),
        None => head.method(Method::GET).body(Full::default()),
    };
    Ok(request?)
}

/// One HTTP connection over a stream that the caller has opened. Dropping it closes the stream.
///
/// It has no timeout of its own, because the caller's timeout must also cover opening the stream.
#[derive(Debug)]
pub struct Connection {
    sender: SendRequest<Full<Bytes>>,
    host: String,
    token: Option<BearerToken>,
    /// The one task that reads and writes the stream. A `JoinSet` aborts it when dropped.
    driver: JoinSet<hyper::Result<()>>,
}

/// A source of bearer tokens. A token can expire while its connection is open.
struct BearerToken(Box<dyn Fn() -> Option<String> + Send + Sync>);

impl std::fmt::Debug for BearerToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("BearerToken(..)")
    }
}

impl Connection {
    /// Starts HTTP over `stream`, with `host` as the `Host` header of each request. `guard` is anything that the stream
    /// depends on, or `()`. It is dropped when either side closes the connection.
    pub async fn over(
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        host: &str,
        guard: impl Send + 'static,
    ) -> Result<Self, Error> {
        let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        let mut driver = JoinSet::new();
        driver.spawn(async move {
            let _guard = guard;
            connection.await
        });
        Ok(Self {
            sender,
            host: host.to_owned(),
            token: None,
            driver,
        })
    }

    /// Makes each request present the bearer token that `current` returns at that moment, if any.
    #[must_use]
    pub fn with_token(mut self, current: impl Fn() -> Option<String> + Send + Sync + 'static) -> Self {
        self.token = Some(BearerToken(Box::new(current)));
        self
    }

    /// Sends a POST of `body`, or a GET if there is none, and returns a response body of at most `limit` bytes.
    pub async fn send(&mut self, path: &str, body: Option<&Value>, limit: usize) -> Result<Vec<u8>, Error> {
        let mut head = Request::builder().uri(path).header(HOST, &self.host);
        if let Some(token) = self.token.as_ref().and_then(|BearerToken(current)| current()) {
            head = head.header(AUTHORIZATION, format!("Bearer {token}"));
        }
        let request = json_request(head, body)?;
        let sent = async {
            self.sender.ready().await?;
            self.sender.send_request(request).await
        };
        match sent.await {
            Ok(response) => read_body(response.into_body(), limit).await,
            // The connection ended before the request was written. Only the driver knows why, for example a TLS alert.
            Err(error) if error.is_closed() || error.is_canceled() => match self.driver.join_next().await {
                Some(Ok(Err(cause))) => Err(cause.into()),
                _ => Err(error.into()),
            },
            Err(error) => Err(error.into()),
        }
    }
}

/// Reads a body of at most `limit` bytes. It copies each frame, because a frame of one byte would keep hyper's whole read
/// buffer alive, and a hostile server could thus use far more memory than `limit`.
async fn read_body(body: impl Body<Data = Bytes, Error = hyper::Error>, limit: usize) -> Result<Vec<u8>, Error> {
    let mut body = pin!(body);
    let mut bytes = Vec::new();
    while let Some(frame) = body.frame().await {
        let data = frame?.into_data().unwrap_or_default();
        if bytes.len() + data.len() > limit {
            return Err(Error::TooLarge { limit });
        }
        bytes.extend_from_slice(&data);
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::sync::Arc;

    use http_body_util::StreamBody;
    use hyper::body::Frame;
    use serde_json::json;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::tls;

    const LIMITS: Limits = Limits {
        timeout: Duration::from_secs(60),
        connect_timeout: None,
        response_bytes_max: 4,
    };
    const FITTING: &str = "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nfour";

    /// Answers each request on a stream with `response`. Requests must end with the body `{}`.
    async fn answer(mut stream: impl AsyncRead + AsyncWrite + Unpin, response: &str) {
        while let Ok(byte) = stream.read_u8().await {
            if byte == b'}' {
                stream.write_all(response.as_bytes()).await.unwrap();
            }
        }
    }

    /// Starts a server that accepts a single connection.
    async fn serve<F: Future<Output = ()> + Send>(handle: impl FnOnce(TcpStream) -> F + Send + 'static) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(async move { handle(listener.accept().await.unwrap().0).await });
        address
    }

    async fn post(response: &'static str, timeout: Duration) -> Result<Response<Bytes>, Error> {
        let address = serve(|stream| answer(stream, response)).await;
        let request = json_request(Request::builder().uri(format!("http://{address}")), Some(&json!({})))?;
        Client::plain(LIMITS).unwrap().with_timeout(timeout).send(request).await
    }

    #[tokio::test]
    async fn response_is_refused_as_soon_as_it_exceeds_the_limit() {
        assert_eq!(post(FITTING, LIMITS.timeout).await.unwrap().body(), "four");
        for unfinished in [
            "HTTP/1.1 200 OK\r\ncontent-length: 99\r\n\r\nfive!",
            "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n",
        ] {
            assert!(matches!(
                post(unfinished, LIMITS.timeout).await,
                Err(Error::TooLarge { limit: 4 })
            ));
        }
    }

    #[tokio::test]
    async fn timeout_covers_the_head_and_the_body() {
        for stalled in ["", "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nfo"] {
            assert!(matches!(
                post(stalled, Duration::from_millis(50)).await,
                Err(Error::TimedOut(_))
            ));
        }
    }

    async fn read_head(stream: &mut TcpStream) -> String {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap().into());
        }
        head
    }

    #[tokio::test]
    async fn tunnel_leads_to_port_80_and_keeps_the_host_header() {
        let address = serve(|mut stream| async move {
            assert!(read_head(&mut stream).await.starts_with("CONNECT store.invalid:80 "));
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
            assert_eq!(
                read_head(&mut stream).await,
                "GET /a?b HTTP/1.1\r\nhost: store.invalid\r\n\r\n"
            );
            stream.write_all(FITTING.as_bytes()).await.unwrap();
        })
        .await;
        let proxy = format!("http://{address}").parse().unwrap();
        let client = Client::through_proxy(proxy, tls::config(RootCertStore::empty(), None).unwrap(), LIMITS);
        let request = json_request(Request::builder().uri("http://store.invalid/a?b"), None).unwrap();
        assert_eq!(client.send(request).await.unwrap().body(), "four");
    }

    #[tokio::test]
    async fn redirect_is_not_followed() {
        let redirect = "HTTP/1.1 307 Moved\r\nlocation: /other\r\ncontent-length: 0\r\n\r\n";
        assert_eq!(post(redirect, LIMITS.timeout).await.unwrap().status(), 307);
    }

    #[tokio::test]
    async fn connection_serves_several_requests_until_it_is_dropped() {
        let stream = TcpStream::connect(serve(|stream| answer(stream, FITTING)).await)
            .await
            .unwrap();
        let (guard, dropped) = tokio::sync::oneshot::channel::<()>();
        let mut connection = Connection::over(stream, "node", guard).await.unwrap();
        assert_eq!(connection.send("/", Some(&json!({})), 4).await.unwrap(), b"four");
        assert!(matches!(
            connection.send("/", Some(&json!({})), 3).await,
            Err(Error::TooLarge { limit: 3 })
        ));
        drop(connection);
        assert!(dropped.await.is_err());
    }

    #[tokio::test]
    async fn every_request_fails_once_the_server_has_closed_the_connection() {
        let stream = TcpStream::connect(serve(|stream| async { drop(stream) }).await)
            .await
            .unwrap();
        let mut connection = Connection::over(stream, "node", ()).await.unwrap();
        for _ in 0..3 {
            assert!(matches!(connection.send("/", None, 4).await, Err(Error::Protocol(_))));
        }
    }

    #[tokio::test]
    #[expect(deprecated, reason = "ring stays the provider of our connections")]
    async fn tls_needs_a_trusted_certificate_that_names_the_host() {
        let own = rcgen::generate_simple_self_signed(["node".to_owned()]).unwrap();
        let server = rustls::ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(
                vec![own.cert.der().clone()],
                own.signing_key.serialize_der().try_into().unwrap(),
            );
        let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(server.unwrap()));
        for (is_trusted, host, connects) in [(true, "node", true), (true, "other", false), (false, "node", false)] {
            let acceptor = acceptor.clone();
            let address = serve(|stream| async move { drop(acceptor.accept(stream).await) }).await;
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(is_trusted.then(|| own.cert.der().clone()));
            let config = Arc::new(tls::config(roots, None).unwrap());
            let stream = TcpStream::connect(address).await.unwrap();
            assert_eq!(tls::connect(stream, config, host).await.is_ok(), connects);
        }
    }

    #[tokio::test]
    async fn read_buffer_is_released_when_a_frame_was_read() {
        let buffer = Bytes::from(vec![7; 8192]);
        let frame = |_| {
            assert!(buffer.is_unique());
            Ok(Frame::data(buffer.slice(..1)))
        };
        let body = || StreamBody::new(futures::stream::iter((0..3).map(frame)));
        assert_eq!(read_body(body(), 3).await.unwrap(), [7; 3]);
        assert!(read_body(body(), 2).await.is_err());
    }
}
