//! Node: one running ledger process with one identity.

use k8s_openapi::api::core::v1::ResourceRequirements;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube_derive::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::{Attestation, DeletionPolicy};
use super::template::Template;

/// The four ports of a node, as they are in a cluster.
macro_rules! ports {
    () => {
        "[has(self.p2p) && has(self.p2p.port) ? self.p2p.port : 30300, has(self.rpc) && has(self.rpc.port) ? self.rpc.port : 8545, \
         has(self.channel) && has(self.channel.port) ? self.channel.port : 20200, \
         has(self.metrics) && has(self.metrics.port) ? self.metrics.port : 9545]"
    };
}
const PORTS_DIFFER: &str = concat!(ports!(), ".all(one, ", ports!(), ".exists_one(other, other == one))");

/// Kubernetes' type has no bounds, and many small entries take ten times their text in the operator's memory.
const RESOURCES_ARE_FEW: &str = "!has(self.resources) || ((!has(self.resources.limits) || size(self.resources.limits) <= 16) \
    && (!has(self.resources.requests) || size(self.resources.requests) <= 16) \
    && (!has(self.resources.claims) || size(self.resources.claims) <= 16))";

/// An accepted value is fixed; one that was never accepted can be corrected.
const IDENTITY_IS_KEPT: &str = "!has(self.spec.external) || !has(oldSelf.spec.external) || !has(oldSelf.spec.external.nodeId) \
    || !has(oldSelf.status) || !has(oldSelf.status.nodeId) \
    || oldSelf.spec.external.nodeId.lowerAscii() != oldSelf.status.nodeId.lowerAscii() \
    || (has(self.spec.external.nodeId) && self.spec.external.nodeId.lowerAscii() == oldSelf.spec.external.nodeId.lowerAscii())";

/// One running ledger process with one identity.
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
    doc = "One running ledger process with one identity.",
    validation = Rule::new("self.metadata.name.size() <= 40 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')")
        .message("metadata.name: 1 to 40 of a-z, 0-9 and '-', beginning with a letter, ending with a letter or digit"),
    validation = Rule::new(IDENTITY_IS_KEPT).message("spec.external.nodeId is written once: another key is another node"),
    printcolumn(name = "Agency", type_ = "string", json_path = ".spec.agency", description = "Its agency"),
    printcolumn(name = "Groups", type_ = "string", json_path = ".status.groups", description = "The groups it takes part in"),
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status", description = "Whether this namespace's part is done"),
    printcolumn(name = "In sync", type_ = "string", json_path = ".status.conditions[?(@.type==\"InSync\")].status", description = "Whether it is in sync and connected"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].reason", description = "Why it is or is not ready"),
    printcolumn(name = "Expires", type_ = "string", json_path = ".status.certificateNotAfter", description = "End of its certificate", priority = "1"),
    printcolumn(name = "Node ID", type_ = "string", json_path = ".status.nodeId", description = "Its public key", priority = "1"),
    printcolumn(name = "Message", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].message", description = "What is done, waited for or wrong", priority = "1"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp", description = "Time since it was made")
)]
#[x_kube(
    validation = Rule::new("self.agency == oldSelf.agency").message("spec.agency is immutable: the node's certificate is the agency's"),
    validation = Rule::new("has(self.external) == has(oldSelf.external)")
        .message("spec.external: an own node cannot become somebody else's, nor the other way round"),
    validation = Rule::new("!has(self.external) || !(has(self.image) || has(self.resources) || has(self.storage) || has(self.p2p) || has(self.rpc) || has(self.channel) || has(self.metrics) || has(self.log) || has(self.deletionPolicy))")
        .message("spec.external excludes image, resources, storage, p2p, rpc, channel, metrics, log and deletionPolicy: they belong to an own node"),
    validation = Rule::new("!has(self.external) || !has(self.template)").message("spec.external excludes spec.template: another company does not choose this cluster's metadata"),
    validation = Rule::new(RESOURCES_ARE_FEW).message("spec.resources: at most 16 entries each in limits, requests and claims"),
    validation = Rule::new(PORTS_DIFFER).message("spec.p2p.port (30300 unless given), rpc.port (8545), channel.port (20200) and metrics.port (9545) must differ"),
)]
#[serde(rename_all = "camelCase")]
pub struct NodeSpec {
    /// The Agency of this namespace whose node it is. Immutable.
    #[schemars(length(min = 1, max = 40), regex(pattern = "^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub agency: String,
    /// The container image; the operator's own version unless given. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Resource requests and limits of the node's container. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// Metadata and placement of the objects made for it, over the Agency's. A change restarts nodes in turn. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<Template>,
    /// Where the ledger's data lies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<NodeStorage>,
    /// Node to node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p2p: Option<NodeP2p>,
    /// JSON-RPC over HTTP and WebSocket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rpc: Option<NodeRpc>,
    /// FISCO's channel protocol.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel: Option<NodeListener>,
    /// Metrics and health.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<NodeListener>,
    /// Logging settings of the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log: Option<NodeLog>,
    /// Whether the node's key and data are retained or deleted when this manifest is deleted. Defaults to `Retain`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion_policy: Option<DeletionPolicy>,
    /// Somebody else's node: public facts only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<ExternalNode>,
}

impl NodeSpec {
    /// A node of this agency with every default.
    pub fn of(agency: impl Into<String>) -> Self {
        Self {
            agency: agency.into(),
            image: None,
            resources: None,
            template: None,
            storage: None,
            p2p: None,
            rpc: None,
            channel: None,
            metrics: None,
            log: None,
            deletion_policy: None,
            external: None,
        }
    }
}

/// Where the ledger's data lies.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeStorage {
    /// The size of the volume, such as `20Gi`; it can grow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 32),
        regex(pattern = "^[0-9]{1,15}(Ki|Mi|Gi|Ti|Pi|k|M|G|T|P)?$")
    )]
    pub size: Option<String>,
    /// The storage class of the volume; the cluster's default unless given. A volume that is there keeps its class.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub storage_class_name: Option<String>,
    /// The engine; `RocksDB` unless given. Written once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine: Option<StorageEngine>,
}

/// The database in which a node stores its ledgers.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum StorageEngine {
    /// RocksDB, one database per group.
    RocksDB,
}

/// Node to node.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeP2p {
    /// The port; 30300 unless given (on one machine 30300 plus the node's place).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// On one machine: the IP address at which it accepts peers, such as 0.0.0.0; 127.0.0.1 unless given. A pod listens on all of its addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 45))]
    pub listen: Option<String>,
    /// The type of the Service other agencies reach it through.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceType>,
    /// The `host:port` other agencies dial; the Service's own address unless given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 3, max = 261),
        regex(pattern = "^(\\[[0-9a-fA-F:.]+\\]|[A-Za-z0-9.-]+):[0-9]{1,5}$")
    )]
    pub advertise: Option<String>,
    /// NodeIDs that are never let in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(equal = 128), regex(pattern = "^[0-9a-fA-F]{128}$")))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub deny: Vec<String>,
    /// When not empty: the only nodeIDs that are let in. `deny` goes first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(equal = 128), regex(pattern = "^[0-9a-fA-F]{128}$")))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub allow: Vec<String>,
}

/// The type of a Service.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceType {
    /// Inside the cluster.
    ClusterIP,
    /// A port of every machine.
    NodePort,
    /// Reachable through an external load balancer.
    LoadBalancer,
}

/// JSON-RPC.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeRpc {
    /// The port; 8545 unless given (on one machine plus the node's place).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// Further names or IPv4 addresses in its certificate, such as that of a load balancer. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 16),
        inner(
            length(min = 1, max = 253),
            regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
        )
    )]
    pub dns_names: Vec<String>,
    /// Other namespaces whose pods with the label `althing.dev/client: "true"` may reach this port. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(min = 1, max = 63), regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))
    )]
    pub client_namespaces: Vec<String>,
}

/// A port clients connect to.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeListener {
    /// The port; channel 20200, metrics 9545 unless given (on one machine plus the node's place).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
}

/// Logging settings of the node.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeLog {
    /// The least important level written; `Info` unless given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<LogLevel>,
    /// Megabytes of one log file before the next is begun; 200 unless given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 4096))]
    pub max_file_size_mb: Option<i32>,
}

/// How much is written.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogLevel {
    /// Everything.
    Trace,
    /// For finding faults.
    Debug,
    /// Informational messages about normal operation.
    Info,
    /// Conditions that may lead to a failure.
    Warning,
    /// Operations that failed.
    Error,
}

/// The public facts of somebody else's node.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ExternalNode {
    /// Its public key, 128 hex digits. Written once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(equal = 128), regex(pattern = "^[0-9a-fA-F]{128}$"))]
    pub node_id: Option<String>,
    /// The `host:port` it is dialled at.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 3, max = 261),
        regex(pattern = "^(\\[[0-9a-fA-F:.]+\\]|[A-Za-z0-9.-]+):[0-9]{1,5}$")
    )]
    pub address: Option<String>,
    /// Its certificate in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 16384))]
    pub certificate: Option<String>,
    /// Its agency's signature over these facts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attestation: Option<Attestation>,
}

/// The observed state of a node.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct NodeStatus {
    /// The generation this status was computed from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Ready, Reconciling, Stalled, CertificatesValid, InSync, RestartPending.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// Its public key, 128 hex digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub node_id: Option<String>,
    /// The names of the groups it takes part in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub groups: Vec<String>,
    /// The disruption rule that blocks a pending restart or eviction, such as `QuorumFirst`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub blocked_by: Option<String>,
    /// The last moment of its certificate, or of its listener's where that is sooner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_not_after: Option<Time>,
    /// The `host:port` at which others dial it; of somebody else's node the one that was accepted last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 261))]
    pub address: Option<String>,
    /// Its certificate in PEM; of somebody else's node the one that was accepted last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16384))]
    pub certificate: Option<String>,
    /// Own node: its agency's signature over its public facts. Somebody else's: the newest that was accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attestation: Option<Attestation>,
}
