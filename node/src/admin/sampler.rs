//! Metrics measured on each request to `/metrics`: group health, certificate expiry and disk usage.

use std::path::PathBuf;
use std::sync::Arc;

use althing_network::NetworkHandle;

use crate::metrics::NodeMetrics;
use crate::supervisor::groups::Groups;
use crate::tls::rpc::RpcListenerTls;

/// Updates the gauges that are measured on demand, each time `/metrics` is requested.
#[derive(Debug)]
pub struct Sampler {
    pub(crate) metrics: NodeMetrics,
    pub(crate) groups: Arc<Groups>,
    pub(crate) network: NetworkHandle,
    pub(crate) rpc_tls: Option<Arc<RpcListenerTls>>,
    pub(crate) channel_tls: Option<Arc<RpcListenerTls>>,
    /// The node's data folder, whose file system is measured.
    pub(crate) data: PathBuf,
}

impl Sampler {
    /// Measures the groups' health, certificate expiry and disk space, and updates their gauges.
    pub fn sample(&self) {
        for group in self.groups.running() {
            let status = group.status();
            let head = group.ledger().head();
            let highest = group.sync().highest.map_or(0, |highest| highest.height);
            group
                .metrics()
                .status(&status, group.consensus().fault_model, head.unix_ms());
            group.metrics().abstaining(group.abstains());
            group.metrics().standstill(group.standstill_ms() / 1_000);
            let ledger = group.ledger();
            let hashing = ledger.state_hash_duration();
            group.metrics().snapshots(ledger.snapshots(), head.height, hashing);
            group.metrics().member(group.is_member());
            group.metrics().behind(highest.saturating_sub(head.height));
        }
        // A stopped group no longer updates its gauges, so they are reset here.
        for id in self.groups.inactive().into_keys() {
            self.metrics.group(id).inactive();
        }
        self.groups.stores.metrics.sample(&self.groups.stores.statuses());
        self.groups.backup_metrics.sample(&self.groups.running());
        self.metrics.certificate_end("p2p", self.network.identity().not_after);
        if let Some(tls) = &self.rpc_tls {
            self.metrics.certificate_end("rpc", tls.not_after());
        }
        if let Some(tls) = &self.channel_tls {
            self.metrics.certificate_end("channel", tls.not_after());
        }
        self.metrics.measure_disk(&self.data);
    }
}
