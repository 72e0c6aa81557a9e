//! The read-only node of `althing-node backup verify --serve`, which lets applications query the ledgers that the command has
//! restored (docs/guides/drills.md).
//!
//! It runs the ordinary replicas and RPC server, and nothing else of a node. It cannot affect the group, because it has no peer
//! network, no backup schedule, and a random key that no group lists. It listens on loopback, and every request needs a password.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use althing_crypto::{SigningKey, Suite};
use althing_replica::env::Environment;
use althing_replica::{GroupSpec, OpenReplica, RecoveryFile, restore};
use althing_rpc::amop::{Amop, Sent};
use althing_rpc::{AdminToken, Origins, ServeConfig};
use althing_types::config::{GroupConfig, NodeConfig};
use althing_types::{B256, CheckpointFile, GroupId, NodeId};
use anyhow::Context;
use clap::Args;
use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::app::{rpc_limits, version_suffix_of};
use crate::backend::client_threads::ClientThreads;
use crate::backend::read_only::ReadOnlyRpc;
use crate::commands::scratch::Scratch;
use crate::group::{Group, GroupNames, wait_closed};
use crate::metrics::NodeMetrics;
use crate::os::clock::Clock;
use crate::os::descriptors;

/// The options of `backup verify` that start a read-only node.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Then answer JSON-RPC queries about the restored ledgers for this long, as a read-only node without peers
    #[arg(long, value_name = "SECONDS", requires = "password_hash")]
    serve: Option<u32>,
    /// The Keccak-256 hash of the password that its clients must present
    #[arg(long, value_name = "HASH", requires = "serve")]
    password_hash: Option<B256>,
    /// Its port on 127.0.0.1 [default: a free one]
    #[arg(long, value_name = "PORT", requires = "serve")]
    port: Option<u16>,
}

/// A read-only node that collects restored ledgers, and then serves them.
pub(crate) struct ReadOnlyNode {
    duration: Duration,
    password_hash: B256,
    port: u16,
    key: Arc<dyn SigningKey>,
    ledgers: Mutex<Vec<(OpenReplica, Scratch)>>,
}

impl ReadOnlyNode {
    /// Creates the node with a random key. Returns `None` if `options` do not ask for one.
    pub(crate) fn new(options: &Options, suite: &dyn Suite) -> anyhow::Result<Option<Self>> {
        let Some((seconds, password_hash)) = options.serve.zip(options.password_hash) else {
            return Ok(None);
        };
        let mut secret = [0; 32];
        getrandom::fill(&mut secret).context("make a key for the read-only node")?;
        Ok(Some(Self {
            duration: Duration::from_secs(seconds.into()),
            password_hash,
            port: options.port.unwrap_or(0),
            key: suite.node_key_of(&secret)?,
            ledgers: Mutex::default(),
        }))
    }

    /// Returns the node's ID, for which its ledgers must be built.
    pub(crate) fn id(&self) -> NodeId {
        NodeId::new(self.key.public_key())
    }

    /// Opens the ledger that a verification with `spec` and `env` has built in `scratch`, and closed.
    pub(crate) fn add(&self, spec: GroupSpec, env: Environment, scratch: Scratch) -> anyhow::Result<()> {
        let defaults = GroupConfig::default();
        let spec = GroupSpec {
            folder: scratch.path.clone(),
            // The ledger has been verified against these. Kept, they would make it wait for blocks that no peer sends.
            checkpoint: None,
            installed: RecoveryFile::None,
            config: GroupConfig {
                storage: defaults.storage,
                store: defaults.store,
                retention: defaults.retention,
                sdk_allowlist: defaults.sdk_allowlist,
                ..spec.config
            },
            ..spec
        };
        restore::install(&spec, &env, false)
            .with_context(|| format!("move the ledger in {}", spec.folder.display()))?;
        let open = OpenReplica::open(spec, env)?;
        self.ledgers.lock().push((open, scratch));
        Ok(())
    }

    /// Serves the ledgers until the time is up or a signal arrives, and then deletes them. `listening` is called as soon as
    /// clients can connect.
    pub(crate) fn serve(
        self,
        config: &NodeConfig,
        listening: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let _entered = runtime.enter();
        let metrics = NodeMetrics::register(&mut Registry::default());
        let (replicas, folders): (Vec<_>, Vec<_>) = self.ledgers.lock().drain(..).unzip();
        let mut groups = BTreeMap::new();
        let names = GroupNames::default();
        for open in replicas {
            let id = open.id();
            names.set(id, open.spec().config.name.clone());
            // A group rewrites this file when it stops, so it must not be that of the node whose backups these are.
            let checkpoint_file = open.spec().folder.join(CheckpointFile::name(id));
            let key = Arc::clone(&self.key);
            let group = Group::start(open, metrics.group(id), key, None, Clock::start(), checkpoint_file);
            groups.insert(id, group.with_context(|| format!("start group {id}"))?);
        }
        let served = runtime.block_on(self.answer(config, groups.clone(), names, listening));
        for group in groups.into_values() {
            group.stop();
            wait_closed(group);
        }
        drop(folders);
        served
    }

    async fn answer(
        &self,
        config: &NodeConfig,
        groups: BTreeMap<GroupId, Arc<Group>>,
        names: GroupNames,
        listening: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let mut terminate = signal(SignalKind::terminate()).context("listen for SIGTERM")?;
        let mut interrupt = signal(SignalKind::interrupt()).context("listen for SIGINT")?;
        let mut registry = Registry::default();
        let backend = ReadOnlyRpc {
            groups,
            names,
            default_group: config.rpc.default_group,
            own: self.id(),
            chain_id: config.chain.id,
            version_suffix: version_suffix_of(config.chain.cryptography),
            amop: Arc::new(Amop::new(self.id(), |_, _| Sent::Gone, &mut registry)),
        };
        let connections = descriptors::reserve_for_clients(config.rpc.max_connections as usize);
        let settings = ServeConfig {
            listen: (Ipv4Addr::LOCALHOST, self.port).into(),
            tls: None,
            channel: None,
            local: None,
            // Nobody learns this token, so the node has no administrator.
            token: AdminToken::generate(),
            tokens: Arc::default(),
            password_hash: Some(self.password_hash),
            origins: Origins::Local,
            limits: rpc_limits(config, connections),
        };
        let stop = CancellationToken::new();
        let _stop_on_return = stop.clone().drop_guard();
        let threads = ClientThreads::start().context("start the threads for JSON-RPC")?;
        let server = althing_rpc::serve(settings, Arc::new(backend), &mut registry, stop);
        let server = threads.enter(server).await?;
        eprintln!("the read-only node listens on {}", server.local_addr);
        listening()?;
        tokio::select! {
            () = tokio::time::sleep(self.duration) => {}
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        Ok(())
    }
}
