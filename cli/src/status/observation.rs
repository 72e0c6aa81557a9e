//! The raw data that a backend reads from a namespace and its nodes, from which a `NamespaceStatus` is derived.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use althing_bridge_types::Status;
use althing_planner::governance::ChainView;
use althing_planner::health::status::{ObjectRef, ObjectStatus};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, AgentName, GroupName, NodeName};
use althing_planner::plan::IdentityKind;
pub use althing_planner::plan::Platform;
use althing_types::genesis::{ConsensusKind, Cryptography};
use althing_types::status::NodeStatus;
use althing_types::{Genesis, GroupId};
use serde::Serialize;

use super::index::NamespaceIndex;

/// The raw data that a backend has read from one namespace: its manifests, their recorded statuses, and the responses
/// of its nodes and bridge agents.
#[derive(Clone, Debug)]
pub struct Observation {
    pub platform: Platform,
    pub edition: Cryptography,
    pub index: NamespaceIndex,
    pub manifests: Option<Arc<NamespaceManifests>>,
    /// The folder or file that the manifests were read from. This is `None` on a cluster.
    pub source: Option<PathBuf>,
    /// The status of each object, as last recorded by the operator or by `althing up`.
    pub statuses: Vec<ObjectStatus>,
    pub groups: BTreeMap<GroupId, KnownGroup>,
    pub nodes: BTreeMap<NodeName, OwnNode>,
    /// The result of querying each node in `nodes`.
    pub answers: Answers,
    pub agents: Agents,
    /// The certificates that are not part of any object's status. Each entry holds the kind, the owner's name and the
    /// PEM text.
    pub certificates: Vec<(IdentityKind, String, String)>,
    /// The agencies whose governance key this user can read.
    pub signers: BTreeSet<AgencyName>,
    pub gaps: Vec<Gap>,
    /// The governance state of each group. A backend leaves this map empty, and [`super::StatusClient`] fills it in.
    pub chains: BTreeMap<GroupId, ChainView>,
}

/// What is known about a group without querying a node: its name, consensus protocol and genesis.
#[derive(Clone, Debug, Default)]
pub struct KnownGroup {
    pub name: Option<GroupName>,
    pub protocol: Option<ConsensusKind>,
    pub genesis: Option<Arc<Genesis>>,
}

/// The state of one of this namespace's nodes, as read from its process or pod.
#[derive(Clone, Debug)]
pub struct OwnNode {
    pub agency: Option<AgencyName>,
    pub state: NodeHealth,
    /// The reason that the node's `/readyz` endpoint gives, if the node is running but not ready.
    pub not_ready: Option<String>,
    pub pid: Option<u32>,
    pub listeners: Listeners,
    /// The groups that the manifests assign to the node.
    pub groups: BTreeSet<GroupId>,
}

/// The addresses that a node listens on. An address is `None` if it is unknown or cannot be used from this machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Listeners {
    /// The node's peer-to-peer address, as `host:port`.
    pub p2p: Option<String>,
    /// The URL of the node's JSON-RPC listener.
    pub rpc: Option<String>,
    /// The URL of the node's JSON-RPC listener for pods of its cluster.
    #[serde(rename = "rpcInCluster", skip_serializing_if = "Option::is_none")]
    pub rpc_in_cluster: Option<String>,
    /// The URL of the node's metrics listener.
    pub metrics: Option<String>,
}

/// The results of querying a namespace's nodes, by node name.
pub type Answers = BTreeMap<NodeName, Answer>;

/// The result of querying one node.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    /// The node's status report, or the reason why there is none.
    pub report: Result<NodeStatus, Unreachable>,
}

impl Answer {
    /// Creates the result for a node that supplied no status report.
    pub const fn silent(unreachable: Unreachable) -> Self {
        Self {
            report: Err(unreachable),
        }
    }
}

/// The reason why a node or a bridge agent could not be queried. Each variant holds a message with the
/// details.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase", tag = "kind", content = "message")]
pub enum Unreachable {
    /// The node or bridge agent has no running process or pod.
    Stopped(String),
    /// The node or bridge agent is running, but does not respond.
    NoAnswer(String),
    /// The Kubernetes API server did not open a port-forward to the pod, so the node itself may be healthy.
    NoTunnel(String),
    /// The user is not permitted to open a port-forward to the pod.
    Forbidden(String),
}

impl Unreachable {
    /// Returns the message that describes why the query failed.
    pub fn message(&self) -> &str {
        let (Self::Stopped(message) | Self::NoAnswer(message) | Self::NoTunnel(message) | Self::Forbidden(message)) =
            self;
        message
    }

    /// Returns whether the failure shows that the node itself has a problem, as opposed to the user's access to it.
    pub const fn is_conclusive(&self) -> bool {
        matches!(self, Self::Stopped(_) | Self::NoAnswer(_))
    }
}

/// Information that is missing from a namespace's status, with the reason why it could not be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Gap {
    /// The user is not permitted to port-forward to pods, so heights, peer connections, chain data and votes are
    /// unavailable.
    #[error("nodes are asked by port-forward, and you may not get and create pods/portforward here")]
    PortForward,
    /// The user is not permitted to read the Secret with an agency's governance key, and so cannot vote as that agency.
    #[error("to vote as {agency} you must be allowed to get the Secret {secret}")]
    GovernanceKey { agency: AgencyName, secret: String },
    /// The user is not permitted to read the Secrets that hold the certificates of applications, administrators and
    /// listeners.
    #[error("the certificates of clients and listeners are in Secrets that you may not get")]
    CertificateSecrets,
    /// The manifests cannot be read, so the roles and changes that they declare are unknown.
    #[error("the manifests cannot be read: {0}")]
    Manifests(String),
    /// An entry in a Group's `spec.agreed` refers to something unknown, such as a node without a nodeID.
    #[error("group {group}: {why}")]
    Entry { group: GroupName, why: String },
    /// An agency has a seat in a group, but none of its running nodes is a member, so what they know may be out of date.
    #[error("group {group}: {why}")]
    Outside { group: GroupName, why: String },
    /// At least one node runs the group, but none supplied its governance state.
    #[error("the state of group {group} cannot be read: {why}")]
    Chain { group: GroupId, why: String },
    /// A read failed for a reason that no other variant covers. The text describes the failure.
    #[error("{0}")]
    Other(String),
}

impl Observation {
    /// Returns the last recorded status of `object`, if it has one.
    pub fn status(&self, object: &ObjectRef) -> Option<&ObjectStatus> {
        self.statuses.iter().find(|status| status.object == *object)
    }
}

/// The overall state of a node, as far as it can be seen from this namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum NodeHealth {
    /// The node runs in this namespace, and is in sync and connected.
    Ready,
    /// The node runs in this namespace, but is not ready.
    Running,
    /// The node belongs to this namespace, but has no running process or pod.
    Stopped,
    /// The node belongs to this namespace, and was stopped by `spec.suspend` in a manifest.
    Suspended,
    /// The node is run elsewhere, and a node of this namespace is connected to it.
    Connected,
    /// The node is run elsewhere, and none of this namespace's responding nodes is connected to it.
    Unreached,
    /// No information about the node's state is available.
    Unknown,
}

impl NodeHealth {
    /// Returns whether the node has a running process or pod in this namespace.
    pub const fn is_running(self) -> bool {
        matches!(self, Self::Ready | Self::Running)
    }

    /// Returns whether a local node is in the state that its manifests ask for: either ready or suspended.
    pub const fn is_as_declared(self) -> bool {
        matches!(self, Self::Ready | Self::Suspended)
    }

    /// Returns the state as the status table shows it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Running => "not ready",
            Self::Stopped => "stopped",
            Self::Suspended => "suspended",
            Self::Connected => "connected",
            Self::Unreached => "not reached",
            Self::Unknown => "unknown",
        }
    }
}

/// The bridge agents that run, or should run, in a namespace, by name.
pub type Agents = BTreeMap<AgentName, OwnAgent>;

/// The result of querying one of this namespace's bridge agents, and the location of its log.
#[derive(Clone, Debug)]
pub struct OwnAgent {
    /// The path of the log file of the bridge agent. This is `None` on a cluster.
    pub log: Option<PathBuf>,
    pub report: Result<Status, Unreachable>,
}
