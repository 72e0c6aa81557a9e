//! The RPC backend of the node: its groups, peers and identity.

use std::collections::BTreeSet;
use std::sync::Arc;

use althing_crypto::SigningKey;
use althing_network::NetworkHandle;
use althing_rpc::amop::Amop;
use althing_rpc::backend::{
    BundleExchange, ClientVersion, GroupBackend, GroupLifecycle, GroupUnavailable, NodeBackend, PeerInfo, SignedBundle,
};
use althing_types::backup::BackupStatus;
use althing_types::status::{CertificateStatus, GroupStatus, NodeStatus, TlsStatus};
use althing_types::{B256, GroupId, NodeId};

use super::group::GroupRpc;
use crate::VERSION;
use crate::encryption::DiskKey;
use crate::metrics::NodeMetrics;
use crate::relay::bundles::Bundles;
use crate::supervisor::groups::{Groups, describe_inactive};
use crate::supervisor::lifecycle::{GroupLifecycles, RequestedState};
use crate::tls::access::Access;

/// The inputs for constructing a node's backend.
#[derive(Debug)]
pub struct BackendInputs {
    pub groups: Arc<Groups>,
    pub access: Arc<Access>,
    /// The group that is served at the path `/`. `None` selects the lowest running group.
    pub default_group: Option<GroupId>,
    /// The consortium's chain id.
    pub chain_id: u64,
    /// The suffix of the FISCO version string, from which SDKs detect whether the chain uses standard or SM
    /// cryptography.
    pub version_suffix: &'static str,
    pub network: NetworkHandle,
    pub amop: Arc<Amop>,
    pub bundles: Arc<Bundles>,
    /// The node's key, whose faults the status reports.
    pub key: Arc<dyn SigningKey>,
    pub disk_key: Arc<DiskKey>,
    pub metrics: NodeMetrics,
    /// The reason why the last change of the node's files was not applied, if it was not.
    pub reload_failure: Arc<parking_lot::Mutex<Option<String>>>,
    /// The time at which the node started, in seconds since 1970.
    pub started_at: u64,
    /// The handler for requests to create, start and stop groups, or `None` if they are disabled.
    pub(crate) lifecycle: Option<GroupLifecycles>,
}

/// The implementation of the RPC server's `NodeBackend`.
#[derive(Debug)]
pub struct NodeRpc {
    inputs: BackendInputs,
}

impl NodeRpc {
    pub const fn new(inputs: BackendInputs) -> Self {
        Self { inputs }
    }
}

impl NodeRpc {
    /// Returns whether a group exists without running: it has failed, is still opening or was stopped.
    fn is_known(&self, id: GroupId) -> bool {
        let groups = &self.inputs.groups;
        groups.failure(id).is_some() || groups.inactive().get(&id) == Some(&RequestedState::Stopped)
    }
}

/// Describes this program to the clients of the consortium with `chain_id`.
pub(super) fn client_version(chain_id: u64, version_suffix: &'static str) -> ClientVersion {
    ClientVersion {
        version: VERSION.to_owned(),
        chain_id,
        version_suffix,
        build_time: String::new(),
        build_type: format!("{}/{}", std::env::consts::OS, std::env::consts::ARCH),
        git_branch: String::new(),
        git_commit: String::new(),
    }
}

fn own_certificates(network: &NetworkHandle) -> CertificateStatus {
    let identity = network.identity();
    CertificateStatus {
        trust: B256::new(network.trust_hash()),
        issuer: identity.issuer.map(B256::new),
        not_after: identity.not_after,
    }
}

fn certificates_of(peer: &althing_network::PeerInfo) -> (NodeId, CertificateStatus) {
    let status = CertificateStatus {
        trust: B256::new(peer.trust_hash),
        issuer: peer.issuer.map(B256::new),
        not_after: peer.not_after,
    };
    (peer.node_id, status)
}

impl NodeBackend for NodeRpc {
    fn groups(&self) -> Vec<GroupId> {
        self.inputs.groups.running().iter().map(|group| group.id()).collect()
    }

    fn group(&self, id: GroupId) -> Result<Arc<dyn GroupBackend>, GroupUnavailable> {
        match self.inputs.groups.get(id) {
            // Created per request, so that the ledger is held only for the request's duration.
            Some(group) => Ok(Arc::new(GroupRpc::new(group, Some(self.inputs.network.clone())))),
            None if self.is_known(id) => Err(GroupUnavailable::NotReady(id)),
            None => Err(GroupUnavailable::Missing(id)),
        }
    }

    fn group_named(&self, name: &str) -> Option<GroupId> {
        self.inputs.groups.names.find(name)
    }

    fn default_group(&self) -> Option<GroupId> {
        self.inputs.default_group.or_else(|| self.inputs.groups.lowest())
    }

    fn client_version(&self) -> ClientVersion {
        client_version(self.inputs.chain_id, self.inputs.version_suffix)
    }

    fn own(&self) -> PeerInfo {
        let identity = self.inputs.network.identity();
        PeerInfo {
            node_id: identity.node_id,
            address: Some(self.inputs.network.local_address()),
            agency: identity.agency,
            name: identity.name,
            topics: self.inputs.amop.topics_of(&identity.node_id),
        }
    }

    fn peers(&self) -> Vec<PeerInfo> {
        let info = |peer: althing_network::PeerInfo| PeerInfo {
            node_id: peer.node_id,
            address: Some(peer.address),
            agency: peer.agency,
            name: peer.name,
            topics: self.inputs.amop.topics_of(&peer.node_id),
        };
        self.inputs.network.peers().into_iter().map(info).collect()
    }

    fn configured_peers(&self) -> Vec<String> {
        self.inputs.network.configured_peers().into_iter().collect()
    }

    fn amop(&self) -> &Arc<Amop> {
        &self.inputs.amop
    }

    fn exchange_bundles(&self, given: Vec<SignedBundle>, known: &BTreeSet<B256>) -> BundleExchange {
        self.inputs.bundles.exchange(given, known)
    }

    fn listening(&self) -> bool {
        true
    }

    fn status(&self) -> NodeStatus {
        let inactive = self.inputs.groups.inactive().into_iter();
        let inactive = inactive.map(|(id, decided)| (id, describe_inactive(id, decided), None));
        let failed = self
            .inputs
            .groups
            .failures()
            .into_iter()
            .map(|(id, reason)| (id, reason.message, Some(reason.cause)))
            .chain(inactive)
            .map(|(id, why, halt_cause)| {
                let status = GroupStatus {
                    not_ready: Some(why.clone()),
                    halted: Some(why),
                    halt_cause,
                    stopped: halt_cause.is_none(),
                    ..GroupStatus::default()
                };
                (id, status)
            });
        let opening = self.inputs.groups.opening();
        let failed_restores = opening.keys().filter_map(|id| {
            let status = BackupStatus {
                error: Some(self.inputs.groups.startup_tasks.restore_failure(*id)?),
                ..BackupStatus::default()
            };
            Some((*id, status))
        });
        let opening = opening.iter().map(|(id, how_far)| {
            let status = GroupStatus {
                not_ready: Some(how_far.clone()),
                ..GroupStatus::default()
            };
            (*id, status)
        });
        let running = self.inputs.groups.running();
        let backups = running
            .iter()
            .filter_map(|group| Some((group.id(), group.backups()?.status(&group.ledger().head()))));
        let backups = failed_restores.chain(backups).collect();
        let running = running
            .iter()
            .map(|group| (group.id(), self.inputs.metrics.complete(group.id(), group.status())));
        let network = &self.inputs.network;
        let refused_peers = althing_network::RefusalReason::ALL
            .into_iter()
            .map(|reason| (reason.as_str().to_owned(), network.refused(reason)))
            .filter(|(_, count)| *count > 0);
        NodeStatus {
            version: VERSION.to_owned(),
            protocol_version: crate::release::Release::running().versions.newest(),
            extensions: crate::release::Release::running().extension_versions(),
            node_id: Some(self.inputs.network.node_id()),
            started_at: self.inputs.started_at,
            tls: TlsStatus {
                certificates: Some(own_certificates(&self.inputs.network)),
                peers: self.inputs.network.peers().iter().map(certificates_of).collect(),
            },
            access_digest: self.inputs.access.digest(),
            groups: opening.chain(failed).chain(running).collect(),
            stores: self.inputs.groups.stores.statuses(),
            backups,
            encryption: self.inputs.disk_key.status(),
            signer_problem: self.inputs.key.fault().map(|fault| fault.to_string()),
            disk: self.inputs.metrics.disk(),
            reload_failure: self.inputs.reload_failure.lock().clone(),
            refused_peers: refused_peers.collect(),
            was_refused: network.refusals().iter().any(|it| it.by_peer),
        }
    }

    fn lifecycle(&self) -> Option<&dyn GroupLifecycle> {
        let lifecycle = self.inputs.lifecycle.as_ref();
        lifecycle.map(|lifecycle| lifecycle as &dyn GroupLifecycle)
    }
}
