//! Reloads certificates, access lists, the access policy, peers and groups without a restart, and reopens groups after temporary faults.
//!
//! The files are polled every second. An invalid change has no effect and is logged once. The peer network and the two
//! client ports are updated independently, so a fault in one does not hold back the others.
//!
//! The files may be symbolic links that are swapped together, as in Kubernetes mounts. Each poll follows the links
//! again.
//!
//! ```text
//! every second: stamps ─changed?─▶ node files ─▶ network, RPC listener, channel
//!                                  group files ─▶ new groups start, failed ones are tried again, other changes are logged
//!               free space ─▶ groups that lacked space or descriptors are opened again
//!               stores ─▶ groups halt with their store, and are opened again when it is back
//! ```

mod groups;
mod growth;
mod space;
mod stamps;
mod stores;

use std::sync::Arc;
use std::time::Duration;

use althing_network::NetworkHandle;
use althing_rpc::ServerHandle;
use althing_types::config::NodeConfig;
use althing_types::store::StoreState;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use self::groups::GroupWatcher;
use self::growth::GrowthWatcher;
use self::space::SpaceWatcher;
use self::stamps::{Stamps, stamps};
use self::stores::StoreWatcher;
use crate::files::NodeFiles;
use crate::os::one_line::one_line;
use crate::supervisor::Supervisor;
use crate::tls::access::Access;
use crate::tls::rpc::RpcListenerTls;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The components that receive reloaded settings.
#[derive(Debug)]
pub(crate) struct ReloadContext {
    pub(crate) supervisor: Arc<Supervisor>,
    pub(crate) network: NetworkHandle,
    pub(crate) rpc: Arc<ServerHandle>,
    pub(crate) rpc_tls: Option<Arc<RpcListenerTls>>,
    pub(crate) channel_tls: Option<Arc<RpcListenerTls>>,
    pub(crate) access: Arc<Access>,
}

/// Polls the node's files, disk space and external databases, and applies what has changed.
#[derive(Debug)]
pub(crate) struct Watcher {
    files: NodeFiles,
    seen: Stamps,
    groups: GroupWatcher,
    space: SpaceWatcher,
    growth: GrowthWatcher,
    stores: StoreWatcher,
    has_left: bool,
    /// The settings last read from `config.ini`, without the reloadable ones. It is used to warn of changes that need a
    /// restart.
    static_config: NodeConfig,
    failed: Gauge,
    /// The reason why the last change was not applied, if it was not.
    pub(crate) failure: Arc<parking_lot::Mutex<Option<String>>>,
}

impl Watcher {
    /// Records the current state of the files as the baseline.
    pub(crate) fn new(files: &NodeFiles, config: &NodeConfig) -> Self {
        Self {
            files: files.clone(),
            seen: stamps(files.watched(config)),
            groups: GroupWatcher::new(files, config),
            space: SpaceWatcher::default(),
            growth: GrowthWatcher::default(),
            stores: StoreWatcher::default(),
            has_left: false,
            static_config: static_config(config),
            failed: Gauge::default(),
            failure: Arc::default(),
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let help = "1 while the node has failed to apply a change to its certificates, blacklist, allowlists or peer addresses";
        registry.register("althing_reload_failed", help, self.failed.clone());
    }

    /// Spawns a task that polls for changes every second, until `stop` is cancelled.
    pub(crate) fn watch(mut self, reloaded: ReloadContext, stop: CancellationToken) {
        let reloaded = Arc::new(reloaded);
        tokio::spawn(async move {
            let mut ticks = tokio::time::interval(POLL_INTERVAL);
            ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
            loop {
                tokio::select! {
                    () = stop.cancelled() => return,
                    _ = ticks.tick() => {}
                }
                let reloaded = Arc::clone(&reloaded);
                // Opening a group waits for the disk.
                let polled = tokio::task::spawn_blocking(move || {
                    self.poll(&reloaded);
                    self
                });
                match polled.await {
                    Ok(watcher) => self = watcher,
                    Err(failed) => {
                        return error!(
                            alarm = "reload_failed",
                            "changed files are no longer reloaded: {failed}; restart"
                        );
                    }
                }
            }
        });
    }

    /// Disconnects from all peers if another process has taken over all of this node's external databases. Peers admit
    /// one process per nodeID, so staying connected would lock out the successor.
    fn leave_if_replaced(&mut self, supervisor: &Supervisor) {
        let stores = supervisor.groups.stores.statuses();
        let is_replaced = !stores.is_empty() && stores.values().all(|it| it.state == StoreState::Fenced);
        if is_replaced && !std::mem::replace(&mut self.has_left, true) {
            tracing::warn!(
                "another process has taken this node over: this process disconnects from its peers until it is restarted"
            );
            supervisor.runtime.block_on(supervisor.network.shutdown());
        }
    }

    fn poll(&mut self, reloaded: &ReloadContext) {
        let now = stamps(self.files.watched(&reloaded.supervisor.config));
        if now != self.seen {
            self.seen = now;
            let outcome = self.reload(reloaded);
            self.failed.set(i64::from(outcome.is_err()));
            *self.failure.lock() = outcome.as_ref().err().map(one_line);
            if let Err(why) = outcome {
                let why = one_line(&why);
                error!(alarm = "reload_failed", "the changed files are not all applied: {why}");
            }
        }
        self.groups.poll(&reloaded.supervisor);
        self.space.poll(&reloaded.supervisor);
        self.growth.poll(
            &self.files.data_folder(&reloaded.supervisor.config),
            &reloaded.supervisor.metrics,
        );
        self.stores.poll(&reloaded.supervisor);
        let joined = reloaded
            .supervisor
            .groups
            .running()
            .into_iter()
            .filter(|it| it.has_joined());
        // Only the ids are kept, because a group is closed when its last reference is dropped.
        for id in joined.map(|group| group.id()).collect::<Vec<_>>() {
            reloaded.supervisor.reopen(id);
        }
        self.leave_if_replaced(&reloaded.supervisor);
    }

    fn reload(&mut self, to: &ReloadContext) -> anyhow::Result<()> {
        // Clients come first, so that no fault in another file delays a revocation.
        let listeners = to.rpc_tls.iter().chain(&to.channel_tls);
        let faults = listeners.flat_map(|tls| tls.reload(&self.files));
        let mut faults: Vec<_> = faults.map(|fault| one_line(&fault.into())).collect();
        match self.files.access_policy(&to.supervisor.config) {
            Ok(policy) => to.access.set_policy(policy, &to.supervisor.runtime),
            Err(fault) => faults.push(one_line(&fault.into())),
        }
        let clients = to.rpc.recheck_clients();
        to.access.confirm();
        let config = self.files.config()?;
        let static_config = static_config(&config);
        if static_config != self.static_config {
            warn!("config.ini has changed settings that cannot be reloaded: they apply at the next restart");
            self.static_config = static_config;
        }
        let settings = self.files.network_settings(&config, &to.supervisor.key)?;
        let network = to.network.reload(settings)?;
        let closed: Vec<String> = network.closed.iter().map(althing_types::NodeId::short).collect();
        // Both ports may use the same files.
        faults.dedup();
        anyhow::ensure!(faults.is_empty(), "{}", faults.join("; "));
        info!(
            ?closed,
            ?clients,
            not_after = network.identity.not_after,
            "certificates, lists and peers were reloaded"
        );
        Ok(())
    }
}

fn static_config(config: &NodeConfig) -> NodeConfig {
    let mut static_config = config.clone();
    static_config.blacklist = Default::default();
    static_config.whitelist.clear();
    static_config.agency_keys.clear();
    static_config.p2p.nodes.clear();
    static_config
}
