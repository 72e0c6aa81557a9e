//! Starts and stops the node.
//!
//! Start-up reads the files, binds the peer port, opens the groups, and then starts the RPC and metrics servers and the
//! file watcher. The peer port comes first, so that no ledger is opened if the node's identity is invalid or another
//! process already runs it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_network::{Network, NetworkHandle, StartError, TlsEdition};
use althing_rpc::{ChannelConfig, Limits as RpcLimits, ListenerTls, LocalPort, Origins, ServeConfig};
use althing_types::NodeId;
use althing_types::config::NodeConfig;
use althing_types::genesis::Cryptography;
use anyhow::Context;
use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

use crate::VERSION;
use crate::admin::Admin;
use crate::admin::sampler::Sampler;
use crate::backend::client_threads::ClientThreads;
use crate::backend::{BackendInputs, NodeRpc};
use crate::encryption::DiskKey;
use crate::files::NodeFiles;
use crate::metrics::NodeMetrics;
use crate::os::clock::Clock;
use crate::os::descriptors;
use crate::relay::bundles::Bundles;
use crate::release::Release;
use crate::supervisor::Supervisor;
use crate::supervisor::groups::Groups;
use crate::supervisor::lifecycle::GroupLifecycles;
use crate::supervisor::reload::{ReloadContext, Watcher};
use crate::tls::access::Access;
use crate::tls::channel;
use crate::tls::rpc::{JsonRpc, RpcListenerTls};

/// How long a stopping node waits for its RPC connections to close.
const GRACE: Duration = Duration::from_secs(5);

/// Runs a node until SIGTERM or SIGINT.
pub async fn run(files: NodeFiles, config: NodeConfig) -> anyhow::Result<()> {
    let mut terminate = signal(SignalKind::terminate()).context("listen for SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("listen for SIGINT")?;
    let node = Node::build(files, config).await?;
    tokio::select! {
        _ = terminate.recv() => info!("SIGTERM: stopping"),
        _ = interrupt.recv() => info!("SIGINT: stopping"),
    }
    node.stop().await;
    Ok(())
}

/// A running node, with its groups, peer network and servers.
#[derive(Debug)]
pub struct Node {
    groups: Arc<Groups>,
    network: NetworkHandle,
    rpc: Arc<althing_rpc::ServerHandle>,
    _client_threads: ClientThreads,
    stop: CancellationToken,
}

impl Node {
    /// Reads the node's files, binds its ports and starts its groups.
    ///
    /// # Errors
    ///
    /// Fails if the key, certificates or other node-wide files are invalid, or a port cannot be bound. A group that
    /// cannot start only raises an alarm.
    pub async fn build(files: NodeFiles, config: NodeConfig) -> anyhow::Result<Self> {
        // Created before the files are read, so that no later change is missed.
        let watcher = Watcher::new(&files, &config);
        let Edition {
            suite,
            tls,
            version_suffix,
        } = Edition::of(config.chain.cryptography);
        let key = files.key(&config, suite.as_ref())?;
        let own = NodeId::new(key.public_key());
        let settings = files.network_settings(&config, &key)?;
        let has_plain_port = config.rpc.tls.is_none() || config.rpc.local_listen_port.is_some();
        let token_folder = has_plain_port.then(|| files.data_folder(&config));
        let policy = files.access_policy(&config)?;
        let access = Arc::new(Access::new(policy, token_folder, &tokio::runtime::Handle::current()));
        let mut registry = Registry::default();
        let metrics = NodeMetrics::register(&mut registry);
        watcher.register(&mut registry);
        let clock = Clock::start();

        let connections = descriptors::reserve_for_clients(config.rpc.max_connections as usize);
        let stop = CancellationToken::new();
        // The network starts first, so that no ledger is opened if the certificate does not match the key or another process runs this
        // node.
        let network = start_network(&config, tls, settings, &mut registry).await?;
        let disk_key = Arc::new(DiskKey::start(&files, &config, &suite, &mut registry, stop.clone())?);
        let groups = Arc::new(Groups::default());
        groups.stores.metrics.register(&mut registry);
        groups.backup_metrics.register(&mut registry);
        let (bundles, bundles_task) = Bundles::connect(&network, Arc::clone(&suite), stop.clone());
        let supervisor = Supervisor {
            files: files.clone(),
            config: config.clone(),
            own,
            suite,
            key: Arc::clone(&key),
            network: network.clone(),
            clock,
            disk_key: Arc::clone(&disk_key),
            metrics: metrics.clone(),
            groups: Arc::clone(&groups),
            runtime: tokio::runtime::Handle::current(),
            change_lock: Mutex::default(),
        };
        let supervisor = Arc::new(supervisor);
        supervisor.start(files.group_ids(&config)?);
        let mut unless_started = StopGroups(Some(Arc::clone(&groups)));
        groups.follow_peers(network.clone(), stop.clone());

        let (amop, amop_task) = crate::relay::amop::connect(&network, &mut registry, stop.clone());
        let backend = NodeRpc::new(BackendInputs {
            access: Arc::clone(&access),
            amop,
            key,
            disk_key,
            metrics: metrics.clone(),
            reload_failure: Arc::clone(&watcher.failure),
            bundles,
            groups: Arc::clone(&groups),
            default_group: config.rpc.default_group,
            chain_id: config.chain.id,
            version_suffix,
            network: network.clone(),
            started_at: clock.unix_ms() / 1_000,
            lifecycle: (!config.rpc.disable_dynamic_group).then(|| GroupLifecycles::new(Arc::clone(&supervisor))),
        });
        let tls = rpc_tls(&files, &config, &access)?;
        let channel_tls = channel::load(&files, &config, &access, &mut registry)?;
        let serve = serve_config(&config, tls.clone(), channel_tls.clone(), &access, connections);
        access.publish_admin_token();
        let client_threads = ClientThreads::start().context("start the threads for JSON-RPC")?;
        client_threads.spawn(amop_task);
        client_threads.spawn(bundles_task);
        let backend = Arc::new(backend);
        let status = Arc::downgrade(&backend);
        let rpc = althing_rpc::serve(serve, backend, &mut registry, stop.clone());
        let rpc = Arc::new(client_threads.enter(rpc).await.context("config.ini [rpc]")?);
        let sampler = Sampler {
            metrics,
            groups: Arc::clone(&groups),
            network: network.clone(),
            rpc_tls: tls.clone(),
            channel_tls: channel_tls.clone(),
            data: files.data_folder(&config),
        };
        let address = SocketAddr::new(config.metrics.listen_ip, config.metrics.listen_port);
        let admin = Admin::new(registry, sampler, status)
            .serve(address, stop.clone())
            .await?;
        let reloaded = ReloadContext {
            supervisor,
            network: network.clone(),
            rpc: Arc::clone(&rpc),
            rpc_tls: tls,
            channel_tls,
            access,
        };
        watcher.watch(reloaded, stop.clone());
        unless_started.0 = None;
        info!(
            node = %own, p2p = %network.local_address(), rpc = %rpc.local_addr, metrics = %admin,
            channel = rpc.channel_addr().map(tracing::field::display), version = VERSION,
            "node started"
        );
        Ok(Self {
            groups,
            network,
            rpc,
            _client_threads: client_threads,
            stop,
        })
    }

    /// Stops accepting requests, stops each group after its current block, and closes the peer connections.
    pub async fn stop(self) {
        self.stop.cancel();
        let ended = tokio::time::timeout(GRACE, self.rpc.stopped()).await;
        if ended.is_err() {
            info!("some RPC connections did not end in time");
        }
        let groups = Arc::clone(&self.groups);
        if tokio::task::spawn_blocking(move || groups.stop()).await.is_err() {
            error!("a group did not stop cleanly");
        }
        self.network.shutdown().await;
        info!("node stopped");
    }
}

/// A guard that stops the groups if the rest of the node's start-up fails. Starting a group consumes its saved
/// transaction pool, and only an orderly stop saves it again.
struct StopGroups(Option<Arc<Groups>>);

impl Drop for StopGroups {
    fn drop(&mut self) {
        if let Some(groups) = &self.0 {
            groups.stop();
        }
    }
}

/// The components that differ between the standard and the SM cryptographic edition. No other code in the node branches
/// on the edition.
struct Edition {
    /// The hash and signature algorithms of the ledger.
    suite: Arc<dyn Suite>,
    /// The TLS algorithms for connections between nodes.
    tls: TlsEdition,
    /// The suffix of FISCO's version string, from which its SDKs detect the edition.
    version_suffix: &'static str,
}

impl Edition {
    fn of(cryptography: Cryptography) -> Self {
        match cryptography {
            Cryptography::Standard => Self {
                suite: Arc::new(StandardSuite),
                tls: TlsEdition::standard(),
                version_suffix: "",
            },
            Cryptography::Sm => Self {
                suite: Arc::new(SmSuite),
                tls: TlsEdition::sm(),
                version_suffix: " gm",
            },
        }
    }
}

pub(crate) fn suite_of(cryptography: Cryptography) -> Arc<dyn Suite> {
    Edition::of(cryptography).suite
}

/// Returns the suffix of FISCO's version string in this edition.
pub(crate) fn version_suffix_of(cryptography: Cryptography) -> &'static str {
    Edition::of(cryptography).version_suffix
}

async fn start_network(
    config: &NodeConfig,
    tls: TlsEdition,
    settings: althing_network::Settings,
    registry: &mut Registry,
) -> anyhow::Result<NetworkHandle> {
    let listen = SocketAddr::new(config.p2p.listen_ip, config.p2p.listen_port);
    let mut network = althing_network::Config::new(tls, listen, format!("althing-node/{VERSION}"));
    network.protocols = Release::running().peer_protocols.clone();
    network.limits.peers = config.p2p.max_nodes as usize;
    network.limits.outgoing_bytes_per_second = config.flow.outgoing_bytes_per_second();
    let started = Network::start(network, settings, registry).await;
    started.map_err(|error| match error {
        StartError::Listen { .. } => anyhow::Error::new(error).context("config.ini [p2p] listen_ip, listen_port"),
        other => other.into(),
    })
}

fn rpc_tls(
    files: &NodeFiles,
    config: &NodeConfig,
    access: &Arc<Access>,
) -> anyhow::Result<Option<Arc<RpcListenerTls>>> {
    let load = |tls| RpcListenerTls::load(files, Arc::clone(access), tls, Arc::new(JsonRpc)).map(Arc::new);
    Ok(config.rpc.tls.clone().map(load).transpose()?)
}

/// Returns the limits of the RPC server that `config.ini` sets, for at most `connections` clients.
pub(crate) fn rpc_limits(NodeConfig { rpc, flow, log, .. }: &NodeConfig, connections: usize) -> RpcLimits {
    RpcLimits {
        body_bytes: rpc.max_request_bytes,
        batch_length: rpc.max_batch_requests,
        response_bytes: rpc.max_response_bytes,
        trace_bytes: rpc.max_trace_bytes.unwrap_or(rpc.max_response_bytes),
        connections,
        subscriptions_per_connection: rpc.max_subscriptions,
        requests_per_second: flow.requests_per_second,
        access_lines_per_minute: log.access_lines_per_minute,
        ..RpcLimits::default()
    }
}

fn serve_config(
    config: &NodeConfig,
    tls: Option<Arc<RpcListenerTls>>,
    channel_tls: Option<Arc<RpcListenerTls>>,
    access: &Access,
    connections: usize,
) -> ServeConfig {
    let rpc = &config.rpc;
    let origins = Origins::from_list(&rpc.cors_origins, tls.is_some());
    let limits = rpc_limits(config, connections);
    let listen = SocketAddr::new(rpc.listen_ip, rpc.listen_port);
    ServeConfig {
        listen,
        tls: tls.map(|tls| tls as Arc<dyn ListenerTls>),
        channel: channel_tls.map(|tls| ChannelConfig {
            listen: SocketAddr::new(rpc.channel_listen_ip, rpc.channel_listen_port),
            tls,
        }),
        local: rpc.local_listen_port.map(|port| LocalPort {
            port,
            origins: Origins::from_list(&rpc.cors_origins, false),
        }),
        token: access.admin_token.clone(),
        tokens: Arc::clone(&access.tokens),
        password_hash: None,
        origins,
        limits,
    }
}
