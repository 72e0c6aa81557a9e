//! Starts the RPC server, and accepts connections on its JSON-RPC and channel ports up to the connection limit.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use althing_tokens::Authenticator;
use althing_types::B256;
use althing_types::rpc_code::UNAVAILABLE;
use http::{HeaderValue, Method, StatusCode};
use jsonrpsee::core::middleware::RpcServiceBuilder;
use jsonrpsee::server::{
    BatchRequestConfig, Methods, PingConfig, RegisterMethodError, ServerBuilder, ServerConfig, StopHandle, stop_channel,
};
use prometheus_client::registry::Registry;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower_http::cors::{AllowHeaders, AllowOrigin, Any, CorsLayer};

use crate::audit::quotas::AccessQuotas;
use crate::backend::NodeBackend;
use crate::channel::{ChannelConfig, ChannelListener};
use crate::client::{Access, ListenerTls, LiveClients};
use crate::error::RpcError;
use crate::eth::{FilterStore, HexIds, NonceQueries, ReceiptWaits, subscriptions};
use crate::http::adapter::Dispatch;
use crate::http::body::BODY_PERMITS;
use crate::http::connection::{Connection, ConnectionPermit, TransportService};
use crate::http::error::refuse_connection;
use crate::http::origins::Origins;
use crate::limits::Limits;
use crate::limits::decode_queue::DecodeQueues;
use crate::limits::permits::{ClientId, PermitPool};
use crate::limits::unread::ClientBacklogs;
use crate::metrics::{ConnectionRefusal, Metrics};
use crate::session::ListenerContext;
use crate::token::AdminToken;

/// The settings of the RPC server.
#[derive(Clone, Debug)]
pub struct ServeConfig {
    /// The address to listen on; port 0 takes a free one.
    pub listen: SocketAddr,
    /// The settings for TLS 1.2 and 1.3, or `None` for plain HTTP.
    pub tls: Option<Arc<dyn ListenerTls>>,
    /// The settings of a second port for FISCO's SDK protocol, or `None` to disable it.
    pub channel: Option<ChannelConfig>,
    /// A further port for JSON-RPC, for programs on this machine.
    pub local: Option<LocalPort>,
    /// The bearer token that authorises administrators on a port that is on loopback and has no TLS.
    pub token: AdminToken,
    /// Checks the bearer tokens of applications and people.
    pub tokens: Arc<Authenticator>,
    /// The Keccak-256 hash of a password that every HTTP request must present in place of a token, if there is one.
    pub password_hash: Option<B256>,
    /// The web origins from which browsers may call.
    pub origins: Origins,
    pub limits: Limits,
}

/// A JSON-RPC port on 127.0.0.1 without TLS. It has its own connection limit, so that clients of the other ports cannot keep
/// the node's supervisor from reaching it.
#[derive(Clone, Debug)]
pub struct LocalPort {
    /// The port number; 0 takes a free one.
    pub port: u16,
    /// The web origins from which browsers may call this port.
    pub origins: Origins,
}

/// The maximum number of connections to a [`LocalPort`].
const LOCAL_CONNECTIONS: u32 = 128;

/// Why a listener cannot start.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// Another process is listening on the address. `setting` names the key to change.
    #[error("RPC cannot listen on {address}: the address is in use; stop what uses it or set another {setting}")]
    AddressInUse { address: SocketAddr, setting: &'static str },
    /// Binding the address failed for a reason other than it being in use.
    #[error("RPC cannot listen on {address}: {source}")]
    Listen { address: SocketAddr, source: io::Error },
    /// A configured CORS origin is not a valid HTTP header value.
    #[error("RPC allowed origin {0:?} is not a valid origin; an origin looks like https://wallet.example")]
    Origin(String),
    /// The subscription methods could not be registered, because their names conflict.
    #[error("RPC methods: {0}")]
    Methods(#[from] RegisterMethodError),
}

/// A handle to the running RPC server.
#[derive(Debug)]
pub struct ServerHandle {
    /// The address to which the JSON-RPC listener is bound, with the actual port if 0 was requested.
    pub local_addr: SocketAddr,
    tasks: TaskTracker,
    /// The permits for connections of each JSON-RPC port, with their number.
    connections: Vec<(Arc<Semaphore>, u32)>,
    tls: Option<Arc<dyn ListenerTls>>,
    clients: Arc<LiveClients>,
    channel: Option<Arc<ChannelListener>>,
}

impl ServerHandle {
    /// Returns the address of the listener for FISCO's SDKs, if it is enabled.
    pub fn channel_addr(&self) -> Option<SocketAddr> {
        self.channel.as_ref().map(|channel| channel.local_addr)
    }

    /// Verifies the certificates of all connected clients again, and ends the connections of those that are refused now.
    /// Returns the reason for each.
    pub fn recheck_clients(&self) -> Vec<String> {
        let rpc = self.tls.iter().flat_map(|tls| self.clients.recheck(&**tls));
        let channel = self.channel.iter().flat_map(|channel| channel.recheck_clients());
        rpc.chain(channel).collect()
    }

    /// Waits until the listener and its connections, WebSocket sessions included, have ended after the shutdown token
    /// was cancelled.
    pub async fn stopped(&self) {
        self.tasks.wait().await;
        // All permits are free only when no connection is left.
        for (permits, limit) in &self.connections {
            let _ = permits.acquire_many(*limit).await;
        }
    }
}

/// Starts the RPC server. Cancelling `shutdown` stops it and closes all connections, including WebSockets.
///
/// # Errors
///
/// Fails if a port cannot be bound or a CORS origin is invalid.
pub async fn serve(
    config: ServeConfig,
    node: Arc<dyn NodeBackend>,
    registry: &mut Registry,
    shutdown: CancellationToken,
) -> Result<ServerHandle, ServeError> {
    let limit = u32::try_from(config.limits.connections.max(1)).unwrap_or(u32::MAX >> 4);
    let main = Port::bind(
        config.listen,
        "jsonrpc_listen_port",
        config.tls.clone(),
        config.origins,
        limit,
    )
    .await?;
    let local_addr = main.address;
    let local = match config.local {
        Some(LocalPort { port, origins }) => {
            let address = (Ipv4Addr::LOCALHOST, port).into();
            Some(Port::bind(address, "local_listen_port", None, origins, LOCAL_CONNECTIONS).await?)
        }
        None => None,
    };
    let (channel_socket, channel) = match config.channel {
        Some(channel) => {
            let (socket, address) = listen(channel.listen, "channel_listen_port").await?;
            (Some(socket), Some(Arc::new(ChannelListener::new(address, channel.tls))))
        }
        None => (None, None),
    };
    let limits = config.limits.clone();
    let metrics = Metrics::register(registry);
    let context = Arc::new(ListenerContext {
        node,
        access_quotas: limits.access_lines_per_minute.map(AccessQuotas::new).map(Arc::new),
        filters: FilterStore::new(&limits),
        proof_trees: crate::proof_trees::ProofTrees::default(),
        nonce_queries: NonceQueries::new(limits.follow_up),
        receipt_waits: ReceiptWaits::new(&limits, metrics.clone(), shutdown.clone()),
        computations: PermitPool::with_half_per_client(limits.computations),
        traces: PermitPool::with_half_per_client(limits.traces),
        reads: PermitPool::with_half_per_client(limits.reads),
        submissions: PermitPool::with_half_per_client(limits.submissions),
        bodies: PermitPool::new(BODY_PERMITS),
        subscriptions: PermitPool::new(limits.subscriptions),
        request_rates: Default::default(),
        unread: ClientBacklogs::new(limits.response_bytes),
        decode_queues: DecodeQueues::default(),
        client_hasher: std::hash::RandomState::new(),
        metrics,
        token: config.token,
        tokens: config.tokens,
        password_hash: config.password_hash,
        limits,
    });
    let ports = std::iter::once(&main).chain(&local);
    let connections = ports.map(|it| (Arc::clone(it.connections.all()), it.limit)).collect();
    let tasks = TaskTracker::new();
    if let Some(quotas) = &context.access_quotas {
        tasks.spawn(Arc::clone(quotas).report_until(shutdown.clone()));
    }
    let clients = Arc::new(LiveClients::default());
    let acceptor = Acceptor {
        methods: subscriptions()?.into(),
        rejections: Arc::new(Semaphore::new(CONCURRENT_REJECTIONS)),
        clients: Arc::clone(&clients),
        next_connection: AtomicU64::new(1),
        tasks: tasks.clone(),
        context,
        shutdown,
    };
    tasks.spawn(acceptor.run(main, local, channel_socket.zip(channel.clone())));
    tasks.close();
    Ok(ServerHandle {
        local_addr,
        tasks,
        connections,
        tls: config.tls,
        clients,
        channel,
    })
}

/// Binds a TCP listener, and returns it with its local address. `setting` names the port's configuration key in errors.
async fn listen(address: SocketAddr, setting: &'static str) -> Result<(TcpListener, SocketAddr), ServeError> {
    let bound = TcpListener::bind(address).await;
    let bound = bound.and_then(|listener| listener.local_addr().map(|local| (listener, local)));
    bound.map_err(|source| match source.kind() {
        io::ErrorKind::AddrInUse => ServeError::AddressInUse { address, setting },
        _ => ServeError::Listen { address, source },
    })
}

fn cors(origins: &Origins) -> Result<CorsLayer, ServeError> {
    let origins = match origins {
        Origins::Any => AllowOrigin::from(Any),
        Origins::Local => AllowOrigin::predicate(|origin, _| Origins::Local.accept(origin)),
        Origins::Only(list) => {
            let header =
                |origin: &String| HeaderValue::from_str(origin).map_err(|_| ServeError::Origin(origin.clone()));
            AllowOrigin::list(list.iter().map(header).collect::<Result<Vec<_>, _>>()?)
        }
    };
    Ok(CorsLayer::new()
        .allow_origin(origins)
        .allow_methods([Method::POST, Method::GET])
        // A wildcard would not cover the header `Authorization`.
        .allow_headers(AllowHeaders::mirror_request())
        .max_age(Duration::from_secs(3600)))
}

/// The delay after a failed `accept`. The process is probably out of file descriptors, so an immediate retry would
/// spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A bound JSON-RPC port, with the rules for its connections.
struct Port {
    listener: TcpListener,
    address: SocketAddr,
    tls: Option<Arc<dyn ListenerTls>>,
    origins: Arc<Origins>,
    cors: CorsLayer,
    connections: PermitPool,
    limit: u32,
}

impl Port {
    async fn bind(
        address: SocketAddr,
        setting: &'static str,
        tls: Option<Arc<dyn ListenerTls>>,
        origins: Origins,
        limit: u32,
    ) -> Result<Self, ServeError> {
        let cors = cors(&origins)?;
        let (listener, address) = listen(address, setting).await?;
        Ok(Self {
            listener,
            address,
            tls,
            origins: Arc::new(origins),
            cors,
            connections: PermitPool::new(limit as usize),
            limit,
        })
    }
}

struct Acceptor {
    context: Arc<ListenerContext>,
    methods: Methods,
    rejections: Arc<Semaphore>,
    clients: Arc<LiveClients>,
    next_connection: AtomicU64,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

impl Acceptor {
    async fn run(self, main: Port, local: Option<Port>, channel: Option<(TcpListener, Arc<ChannelListener>)>) {
        let (stop_handle, server_handle) = stop_channel();
        loop {
            let on_channel = async {
                let (socket, channel) = channel.as_ref()?;
                // The channel shares the main port's connection limit.
                Some((socket.accept().await, &main, Some(channel)))
            };
            let on_local = async {
                let port = local.as_ref()?;
                Some((port.listener.accept().await, port, None))
            };
            let (accepted, port, channel) = tokio::select! {
                () = self.shutdown.cancelled() => break,
                accepted = main.listener.accept() => (accepted, &main, None),
                Some(accepted) = on_local => accepted,
                Some(accepted) = on_channel => accepted,
            };
            match accepted {
                Ok((stream, peer)) => self.admit(stream, peer, port, channel, &stop_handle),
                Err(error) => {
                    tracing::warn!(%error, "RPC could not accept a connection");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
        drop((main, local, channel));
        // Ends WebSocket sessions; plain connections see the token.
        let _ = server_handle.stop();
    }

    fn admit(
        &self,
        stream: TcpStream,
        peer: SocketAddr,
        port: &Port,
        channel: Option<&Arc<ChannelListener>>,
        stop: &StopHandle,
    ) {
        let client_id = ClientId::at(peer.ip());
        let Some(permit) = port.connections.try_acquire(&client_id) else {
            self.context.metrics.refuse(ConnectionRefusal::Full);
            if port.tls.is_none()
                && channel.is_none()
                && let Ok(permit) = Arc::clone(&self.rejections).try_acquire_owned()
            {
                self.tasks.spawn(reject(stream, port.limit, permit));
            }
            return;
        };
        if let Err(error) = stream.set_nodelay(true) {
            tracing::debug!(%error, %peer, "set TCP_NODELAY");
        }
        let number = self.next_connection.fetch_add(1, Ordering::Relaxed);
        let permit = ConnectionPermit::new(permit, &self.context.metrics);
        if let Some(channel) = channel.cloned() {
            let context = Arc::clone(&self.context);
            let shutdown = self.shutdown.clone();
            self.tasks.spawn(async move {
                channel.serve(context, stream, number, shutdown).await;
                drop(permit);
            });
            return;
        }
        let connection = Connection {
            service: self.service(stop, number),
            context: Arc::clone(&self.context),
            shutdown: self.shutdown.clone(),
            number,
            access: Access::of_plain(port.address),
            origins: Arc::clone(&port.origins),
            flow: Arc::default(),
            permit: Arc::new(permit),
            client_id,
            peer,
        };
        let tls = port.tls.clone();
        let cors = port.cors.clone();
        let clients = Arc::clone(&self.clients);
        self.tasks.spawn(async move {
            match tls {
                None => connection.serve(stream, cors).await,
                Some(tls) => connection.handshake(tls, &clients, stream, cors).await,
            }
        });
    }

    /// Builds the jsonrpsee service for one connection. `number` keeps the subscriptions of different connections
    /// apart.
    fn service(&self, stop: &StopHandle, number: u64) -> TransportService {
        let limits = &self.context.limits;
        let config = ServerConfig::builder()
            .max_request_body_size(limits.body_bytes)
            .max_response_body_size(limits.response_bytes)
            .max_connections(u32::MAX >> 4)
            .max_subscriptions_per_connection(limits.subscriptions_per_connection)
            .set_message_buffer_capacity(limits.notifications_waiting.max(1))
            .set_batch_request_config(BatchRequestConfig::Limit(limits.batch_length))
            .enable_ws_ping(PingConfig::new())
            .set_id_provider(HexIds)
            .build();
        let builder = ServerBuilder::with_config(config)
            .to_service_builder()
            .connection_id(number as u32);
        let methods = self.methods.clone();
        let stop = stop.clone();
        let rpc = RpcServiceBuilder::new().layer_fn(Dispatch::new);
        let service = builder.set_rpc_middleware(rpc).build(methods, stop);
        tower::util::BoxCloneSyncService::new(service)
    }
}

/// The maximum number of connections over the limit that are being sent a 503 response at once. Further ones are simply
/// closed.
const CONCURRENT_REJECTIONS: usize = 64;

/// Sends a 503 response that states the connection limit to a client without TLS, and closes the connection.
async fn reject(stream: TcpStream, limit: u32, _permit: OwnedSemaphorePermit) {
    let error = RpcError::new(UNAVAILABLE, format!("too many connections, at most {limit} are served"));
    refuse_connection(stream, StatusCode::SERVICE_UNAVAILABLE, &error).await;
}
