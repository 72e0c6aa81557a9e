//! The Node resource, which declares one ledger node: a process with its own key and certificate.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ResourceRequirements;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube_derive::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backup::NodeBackup;
use super::common::{Attestation, DeletionPolicy};
use super::encryption::NodeEncryption;
use super::storage::{NodeStorage, NodeStoreStatus};
use super::template::Template;
use super::verification::VerificationStatus;

/// Expands to a CEL list of a node's four ports, with the Kubernetes default for each port that is not set.
macro_rules! ports {
    () => {
        "[has(self.p2p) && has(self.p2p.port) ? self.p2p.port : 30300, has(self.rpc) && has(self.rpc.port) ? self.rpc.port : 8545, \
         has(self.channel) && has(self.channel.port) ? self.channel.port : 20200, \
         has(self.metrics) && has(self.metrics.port) ? self.metrics.port : 9545]"
    };
}
const PORTS_DIFFER: &str = concat!(ports!(), ".all(one, ", ports!(), ".exists_one(other, other == one))");

/// A CEL rule that refuses a retention on a node with an external database, where it would prune nothing.
const DATABASE_HAS_NO_RETENTION: &str = "!has(self.storage) || !has(self.storage.connection) || !has(self.settings) \
    || !('retention.blocks' in self.settings || 'retention.days' in self.settings)";

/// A CEL rule that makes the public key of a node managed elsewhere (`spec.external.nodeId`) immutable once the
/// operator has accepted it into the status. A value that was never accepted can still be corrected.
const IDENTITY_IS_IMMUTABLE: &str = "!has(self.spec.external) || !has(oldSelf.spec.external) || !has(oldSelf.spec.external.nodeId) \
    || !has(oldSelf.status) || !has(oldSelf.status.nodeId) \
    || oldSelf.spec.external.nodeId.lowerAscii() != oldSelf.status.nodeId.lowerAscii() \
    || (has(self.spec.external.nodeId) && self.spec.external.nodeId.lowerAscii() == oldSelf.spec.external.nodeId.lowerAscii())";

/// A ledger node: one process with its own key and certificate.
#[derive(CustomResource, KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[kube(
    group = "althing.dev",
    version = "v1alpha1",
    kind = "Node",
    plural = "ledgernodes",
    singular = "ledgernode",
    shortname = "lnode",
    category = "althing",
    namespaced,
    status = "NodeStatus",
    derive = "PartialEq",
    cel,
    doc = "A ledger node: one process with its own key and certificate.",
    validation = Rule::new("self.metadata.name.size() <= 40 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')")
        .message("metadata.name: 1 to 40 of a-z, 0-9 and '-', beginning with a letter, ending with a letter or digit"),
    validation = Rule::new(IDENTITY_IS_IMMUTABLE).message("spec.external.nodeId is written once: another key is another node"),
    printcolumn(name = "Agency", type_ = "string", json_path = ".spec.agency", description = "The agency that owns the node"),
    printcolumn(name = "Groups", type_ = "string", json_path = ".status.groups", description = "The groups that the node takes part in"),
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status", description = "Whether the object is reconciled in this namespace"),
    printcolumn(name = "In sync", type_ = "string", json_path = ".status.conditions[?(@.type==\"InSync\")].status", description = "Whether the node is in sync and connected"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].reason", description = "The reason of the Ready condition"),
    printcolumn(name = "Image", type_ = "string", json_path = ".status.image", description = "The image that the node runs", priority = "1"),
    printcolumn(name = "Expires", type_ = "string", json_path = ".status.certificateNotAfter", description = "The expiry of the node's certificate", priority = "1"),
    printcolumn(name = "Database", type_ = "string", json_path = ".status.store.phase", description = "The phase of the migration to or from an external database", priority = "1"),
    printcolumn(name = "Backup", type_ = "date", json_path = ".status.lastBackupTime", description = "Time since the last good backup of all its ledgers", priority = "1"),
    printcolumn(name = "Verified", type_ = "date", json_path = ".status.lastVerifiedTime", description = "Time since the last successful trial restore of its backups", priority = "1"),
    printcolumn(name = "Node ID", type_ = "string", json_path = ".status.nodeId", description = "The public key of the node", priority = "1"),
    printcolumn(name = "Message", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].message", description = "The message of the Ready condition", priority = "1"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp", description = "Time since creation")
)]
#[x_kube(
    validation = Rule::new("self.agency == oldSelf.agency").message("spec.agency is immutable: the node's certificate is the agency's"),
    validation = Rule::new("has(self.external) == has(oldSelf.external)")
        .message("spec.external: a node cannot change between local and external"),
    validation = Rule::new("!has(self.external) || !(has(self.image) || has(self.resources) || has(self.storage) || has(self.p2p) || has(self.rpc) || has(self.channel) || has(self.metrics) || has(self.settings) || has(self.deletionPolicy))")
        .message("spec.external excludes image, resources, storage, p2p, rpc, channel, metrics, settings and deletionPolicy: they apply only to a local node"),
    validation = Rule::new("!has(self.external) || !has(self.suspend)").message("spec.external excludes spec.suspend: only its own agency stops a node"),
    validation = Rule::new("!has(self.external) || !has(self.allowEviction)").message("spec.external excludes spec.allowEviction: the node has no pod here"),
    validation = Rule::new("!has(self.external) || !has(self.template)").message("spec.external excludes spec.template: another company does not choose this cluster's metadata"),
    validation = Rule::new("!has(self.external) || !has(self.serviceAccountName)").message("spec.external excludes spec.serviceAccountName: the node has no pod here"),
    validation = Rule::new("!has(self.external) || !has(self.encryption)").message("spec.external excludes spec.encryption: only its own agency has the node's disk"),
    validation = Rule::new("!has(self.external) || !has(self.backup)").message("spec.external excludes spec.backup: only its own agency has the node's ledgers"),
    validation = Rule::new(DATABASE_HAS_NO_RETENTION)
        .message("spec.settings: an external database keeps all blocks; remove retention.blocks and retention.days, and limit the local copy with storage.local_blocks"),
    validation = Rule::new(PORTS_DIFFER).message("spec.p2p.port (30300 unless given), rpc.port (8545), channel.port (20200) and metrics.port (9545) must differ"),
)]
#[serde(rename_all = "camelCase")]
pub struct NodeSpec {
    /// The name of the Agency in this namespace that owns the node. Immutable.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub agency: String,
    /// The container image of the node. If unset, the first of these applies: the Agency's image, the Consortium's
    /// image, the image that the node last ran, the node image of the operator's version. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Stops the node and keeps its keys and data. As in a rolling restart, the operator waits until the node can stop
    /// without costing a group its quorum, unless all sealers (validators) of its groups are suspended.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspend: bool,
    /// Resource requests and limits of the node's container. Without this field it requests `100m` and `256Mi`, and is limited to 2 cores and
    /// `1Gi`; with it, none of these defaults applies. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "super::schemas::resources")]
    pub resources: Option<ResourceRequirements>,
    /// Metadata and scheduling settings of the objects created for the node. They override the Agency's template. A
    /// change causes a rolling restart. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<Template>,
    /// An existing ServiceAccount for the node's pod, such as one with a cloud identity. It needs the label
    /// `althing.dev/secret-of` with the value `node.NAME` or `agency.NAME`. Defaults to the account in the Consortium's
    /// `spec.backup` if the node uses that target, and otherwise to one that the operator creates.
    /// A change causes a rolling restart. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub service_account_name: Option<String>,
    /// Where the node keeps its ledgers: on a volume, or in an external database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<NodeStorage>,
    /// Encrypts the ledgers and consensus vote logs on the node's disk. Set it before the first start. An existing
    /// ledger is not converted: its group halts on this node until you revert the field or remove the ledger.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encryption: Option<NodeEncryption>,
    /// Periodic encrypted backups of the node's ledgers. A node that starts without a ledger restores it from
    /// the backups. Without this field, the Consortium's `spec.backup` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<NodeBackup>,
    /// Settings of the connections to other nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p2p: Option<NodeP2p>,
    /// The listener for JSON-RPC over HTTP and WebSocket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rpc: Option<NodeRpc>,
    /// The listener for the channel protocol, which the SDKs of FISCO BCOS use. It always uses TLS and requires a
    /// client certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel: Option<NodeListener>,
    /// The listener for metrics and health probes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<NodeListener>,
    /// The node's settings, as `section.key: value`, such as `log.level: debug`. The allowed keys of `config.ini` are
    /// `rpc.max_*`, `rpc.cors_origin.N`, `p2p.max_nodes_limit`, `flow_control.*`, `log.level`, `log.max_log_file_size`
    /// and `log.access_lines_per_minute`. The keys `storage.archive`, `storage.index_accounts`, `storage.local_blocks` and
    /// `retention.*` apply to all of the node's groups, and override their `spec.local.settings`. A change causes a
    /// rolling restart.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub settings: BTreeMap<String, String>,
    /// Whether the node's key and data are retained or deleted when this manifest is deleted. Defaults to `Retain`.
    /// On Kubernetes, setting `Delete` needs the right to delete Secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion_policy: Option<DeletionPolicy>,
    /// Allows the deletion of this manifest while the node takes part in a group, which may stop that group. Ignored by
    /// `althing up`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_delete: bool,
    /// Asks the operator to allow the eviction of the node's pod as soon as its groups can spare the node. Set it before
    /// a drain if the operator cannot watch machines, and remove it afterwards. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_eviction: bool,
    /// The public data of a node that runs outside this namespace, usually imported from the file of manifests (bundle)
    /// that its agency exports. If this field is set, the operator creates no keys and no pod for the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<ExternalNode>,
}

impl NodeSpec {
    /// Returns the spec of a node of `agency` with all optional fields unset.
    pub fn of(agency: impl Into<String>) -> Self {
        Self {
            agency: agency.into(),
            image: None,
            suspend: false,
            resources: None,
            template: None,
            service_account_name: None,
            storage: None,
            encryption: None,
            backup: None,
            p2p: None,
            rpc: None,
            channel: None,
            metrics: None,
            settings: BTreeMap::new(),
            deletion_policy: None,
            allow_delete: false,
            allow_eviction: false,
            external: None,
        }
    }
}

/// Settings of the connections to other nodes.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeP2p {
    /// The port for peers. Defaults to 30300; `althing up` adds an offset for each node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// For `althing up`: the IP address on which the node accepts peers, such as 0.0.0.0. Defaults to 127.0.0.1. A pod listens on all of
    /// its addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 45))]
    pub listen: Option<String>,
    /// The Service through which other agencies reach the node. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<PeerService>,
    /// The `host:port` other agencies dial. Defaults to the Service's own address. They send the host as the TLS server
    /// name (SNI), so nodes with different names can share one proxy that passes TLS through.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 3, max = 261),
        regex(pattern = "^(\\[[0-9a-fA-F:.]+\\]|[A-Za-z0-9.-]+):[0-9]{1,5}$")
    )]
    pub advertise: Option<String>,
    /// The nodeIDs (public keys) of peers whose connections are refused. A sealer (validator) of one of this node's
    /// groups is still accepted until a vote has removed it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(equal = 128), regex(pattern = "^[0-9a-fA-F]{128}$")))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub deny: Vec<String>,
    /// If not empty, only peers with these nodeIDs and the sealers of this node's groups are accepted. `deny` takes precedence.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(equal = 128), regex(pattern = "^[0-9a-fA-F]{128}$")))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub allow: Vec<String>,
}

impl NodeP2p {
    /// Returns the type of the Service for other agencies, if the manifest names one.
    pub fn service_type(&self) -> Option<ServiceType> {
        self.service.as_ref()?.type_
    }
}

/// The settings of the Service through which other agencies reach a node.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct PeerService {
    /// The type of the Service. Defaults to `ClusterIP`.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = "ClusterIP"))]
    pub type_: Option<ServiceType>,
    /// Annotations of this Service only, such as the settings of a load balancer. They override those of
    /// `spec.template`. A change restarts no node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub annotations: BTreeMap<String, String>,
    /// The networks from which the load balancer accepts peers, such as `192.0.2.0/24`. If empty, it accepts all.
    /// Requires the type `LoadBalancer`. A change restarts no node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 4, max = 43)))]
    pub source_ranges: Vec<String>,
}

/// The type of the Service. Defaults to `ClusterIP`, which only the cluster itself can reach.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceType {
    /// Reachable only inside the cluster.
    ClusterIP,
    /// Reachable on a port of every machine.
    NodePort,
    /// Reachable through an external load balancer.
    LoadBalancer,
}

/// The listener for JSON-RPC.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeRpc {
    /// The JSON-RPC port. Defaults to 8545; `althing up` adds an offset for each node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// For `althing up`: an IP address and a port, such as 0.0.0.0:8443, on which the node also serves JSON-RPC with TLS. The
    /// channel port (for FISCO BCOS SDKs) then listens on that address too. Requires `dnsNames`. A pod always serves TLS on all of
    /// its addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 4, max = 53))]
    pub listen: Option<String>,
    /// Additional DNS names or IPv4 addresses for the node's certificate, such as a load balancer's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 16),
        inner(
            length(min = 1, max = 253),
            regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
        )
    )]
    pub dns_names: Vec<String>,
    /// Other namespaces whose pods with the label `althing.dev/client: "true"` may reach the JSON-RPC port and the
    /// channel port (for FISCO BCOS SDKs). Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(min = 1, max = 63), regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))
    )]
    pub client_namespaces: Vec<String>,
}

/// The settings of a node's listener for metrics or for the channel protocol of FISCO BCOS SDKs.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeListener {
    /// The port number. Defaults to 20200 for channel and 9545 for metrics; `althing up` adds an offset for each node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
}

/// The public data of a node that is managed outside this namespace.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ExternalNode {
    /// The node's public key, 128 hex digits. Immutable once accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 128), regex(pattern = "^[0-9a-fA-F]{128}$"))]
    pub node_id: Option<String>,
    /// The `host:port` at which peers reach the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 3, max = 261),
        regex(pattern = "^(\\[[0-9a-fA-F:.]+\\]|[A-Za-z0-9.-]+):[0-9]{1,5}$")
    )]
    pub address: Option<String>,
    /// The node's certificate in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 16384))]
    pub certificate: Option<String>,
    /// The signature of the node's key over its agency's governance account, which proves that the key is the agency's.
    /// Required with `attestation`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 4096))]
    pub key_proof: Option<String>,
    /// The signature with which the agency vouches for the node's public data.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attestation: Option<Attestation>,
}

/// The observed state of a node.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct NodeStatus {
    /// The `metadata.generation` from which the operator computed this status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The conditions of the node. Their types are Ready, Reconciling, Stalled, CertificatesValid, InSync,
    /// RestartPending, Suspended, CrashLoop and LedgersBackedUp.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// The node's public key, 128 hex digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub node_id: Option<String>,
    /// The names of the groups that the node takes part in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub groups: Vec<String>,
    /// The image of the node's current or most recent pod, as the operator specified it. With `althing up`, the digest
    /// of the node's executable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512))]
    pub image: Option<String>,
    /// The image that the node ran before its last upgrade. A rollback to this image skips the canary period, in which
    /// a single node tries an image first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512))]
    pub previous_image: Option<String>,
    /// The state of the node's migration to or from an external database. Absent if the node has no external database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<NodeStoreStatus>,
    /// The time up to which all of the node's ledgers are backed up: the backup target has every transaction that the
    /// node had then. It advances in steps of five minutes or more; `kubectl althing status` shows the present state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_backup_time: Option<Time>,
    /// The time of the last successful scheduled verification (trial restore) of the backups in the present target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_verified_time: Option<Time>,
    /// The state of the scheduled verifications. Absent until the node's first backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verification: Option<VerificationStatus>,
    /// The name of the safety rule that blocks a pending restart or eviction of the node, such as `QuorumFirst`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub blocked_by: Option<String>,
    /// The earliest expiry time of the node's certificates: those for peers, for JSON-RPC and for the channel port of
    /// FISCO BCOS SDKs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_not_after: Option<Time>,
    /// The `host:port` at which peers reach the node. For a node that is managed elsewhere, the latest address that the
    /// operator has accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 261))]
    pub address: Option<String>,
    /// The node's certificate in PEM. For a node that is managed elsewhere, the latest certificate that the operator
    /// has accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16384))]
    pub certificate: Option<String>,
    /// The signature of the node's key over its agency's governance account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 4096))]
    pub key_proof: Option<String>,
    /// The agency's signature over the node's public data. For a node that is managed elsewhere, the latest signature
    /// that the operator has accepted.
    /// The encoding is opaque; `bundle inspect` shows the content of an exported bundle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attestation: Option<Attestation>,
    /// Whether the newest public data of a node that is managed elsewhere came from its manifest or by gossip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<super::PublicDataSource>,
}
