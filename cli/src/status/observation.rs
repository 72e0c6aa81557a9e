//! The input of a status: everything that a backend read, before any conclusion.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use althing_bridge_types::Status;
use althing_operator::governance::ChainView;
use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::{AgencyName, AgentName, GroupName, NodeName};
use althing_operator::plan::IdentityKind;
use althing_operator::status::{ObjectRef, ObjectStatus};
use althing_types::genesis::{ConsensusKind, Cryptography};
use althing_types::status::NodeStatus;
use althing_types::{Genesis, GroupId};
use serde::Serialize;

use super::index::NamespaceIndex;
use crate::metrics::{Sample, named};

/// The place where a namespace runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Platform {
    Machine,
    Cluster,
}

impl Platform {
    /// Returns the command that applies changed manifests.
    pub const fn apply_command(self) -> &'static str {
        match self {
            Self::Machine => "althing up",
            Self::Cluster => "kubectl apply",
        }
    }

    /// The beginning of the commands for it.
    pub const fn program(self) -> &'static str {
        match self {
            Self::Machine => "althing",
            Self::Cluster => "kubectl althing",
        }
    }
}

/// One namespace, as a backend read it.
#[derive(Clone, Debug)]
pub struct Observation {
    pub platform: Platform,
    pub edition: Cryptography,
    pub index: NamespaceIndex,
    pub manifests: Option<Arc<NamespaceManifests>>,
    /// The folder or file of the manifests, on this machine.
    pub source: Option<PathBuf>,
    /// The statuses that the operator, or `up`, wrote last.
    pub statuses: Vec<ObjectStatus>,
    pub groups: BTreeMap<GroupId, KnownGroup>,
    pub nodes: BTreeMap<NodeName, OwnNode>,
    /// One for each of `nodes`.
    pub answers: Answers,
    pub agents: Agents,
    /// The certificates that no status holds: kind, owner and PEM.
    pub certificates: Vec<(IdentityKind, String, String)>,
    /// The agencies whose governance key this user can read.
    pub signers: BTreeSet<AgencyName>,
    pub gaps: Vec<Gap>,
    /// The governance state of the groups. A backend leaves it to [`super::StatusClient`].
    pub chains: BTreeMap<GroupId, ChainView>,
}

/// A group, as far as it is known without asking a node.
#[derive(Clone, Debug, Default)]
pub struct KnownGroup {
    pub name: Option<GroupName>,
    pub protocol: Option<ConsensusKind>,
    pub genesis: Option<Arc<Genesis>>,
}

/// An own node, as its process or its pod shows it.
#[derive(Clone, Debug)]
pub struct OwnNode {
    pub agency: Option<AgencyName>,
    pub state: NodeHealth,
    /// The body of `/readyz`, if the node runs and is not ready.
    pub not_ready: Option<String>,
    pub pid: Option<u32>,
    pub listeners: Listeners,
    /// The groups that the manifests give it.
    pub groups: BTreeSet<GroupId>,
}

/// The addresses of a node, as far as they are known and usable from here.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Listeners {
    /// `host:port`.
    pub p2p: Option<String>,
    /// A URL.
    pub rpc: Option<String>,
    /// A URL.
    pub metrics: Option<String>,
}

/// The answers of a namespace's own nodes.
pub type Answers = BTreeMap<NodeName, Answer>;

/// One node's answer.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    pub report: Result<NodeStatus, Unreachable>,
    /// Its metrics. They come from another port, which may answer alone.
    pub samples: Vec<Sample>,
}

impl Answer {
    pub const fn silent(unreachable: Unreachable) -> Self {
        Self {
            report: Err(unreachable),
            samples: vec![],
        }
    }

    /// The value of a group's gauge; 0 if the node has none.
    pub fn gauge(&self, name: &str, group: GroupId) -> f64 {
        let mut all = named(&self.samples, name);
        let found = all.find(|sample| sample.label("group").parse() == Ok(group.get()));
        found.map_or(0.0, |sample| sample.value)
    }
}

/// The reason why there is no report of a node, with the details in words.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase", tag = "kind", content = "message")]
pub enum Unreachable {
    /// It has no process or pod that runs.
    Stopped(String),
    /// It runs and does not respond.
    NoAnswer(String),
    /// The API server opened no tunnel, so the node itself may be healthy.
    NoTunnel(String),
    /// This user may not open a tunnel.
    Forbidden(String),
}

impl Unreachable {
    pub fn message(&self) -> &str {
        let (Self::Stopped(message) | Self::NoAnswer(message) | Self::NoTunnel(message) | Self::Forbidden(message)) =
            self;
        message
    }

    /// Whether it proves that something is wrong with the node.
    pub const fn is_conclusive(&self) -> bool {
        matches!(self, Self::Stopped(_) | Self::NoAnswer(_))
    }
}

/// A part of a status that could not be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Gap {
    /// Heights, links, chain data and votes need it.
    #[error("nodes are asked by port-forward, and you may not get and create pods/portforward here")]
    PortForward,
    /// The agency cannot vote through this user.
    #[error("to vote as {agency} you must be allowed to get the Secret {secret}")]
    GovernanceKey { agency: AgencyName, secret: String },
    /// The certificates of applications, administrators and listeners are missing.
    #[error("the certificates of clients and listeners are in Secrets that you may not get")]
    CertificateSecrets,
    /// Declared roles and changes are missing.
    #[error("the manifests cannot be read: {0}")]
    Manifests(String),
    /// An entry of `spec.agreed` names something unknown.
    #[error("group {group}: {why}")]
    Entry { group: GroupName, why: String },
    /// A node runs the group, and gave no governance state.
    #[error("the state of group {group} cannot be read: {why}")]
    Chain { group: GroupId, why: String },
    /// Another read has failed.
    #[error("{0}")]
    Other(String),
}

impl Observation {
    /// The status written last of an object.
    pub fn status(&self, object: &ObjectRef) -> Option<&ObjectStatus> {
        self.statuses.iter().find(|status| status.object == *object)
    }
}

/// The state of a node's process, as far as it is known here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum NodeHealth {
    /// An own node that is in sync and connected.
    Ready,
    /// An own node that runs and is not ready.
    Running,
    /// An own node without a process.
    Stopped,
    /// An own node that has stopped because a manifest says so.
    Suspended,
    /// An external node that an own one is connected to.
    Connected,
    /// An external node that none of the answering own nodes is connected to.
    Unreached,
    /// There is no report that could tell.
    Unknown,
}

impl NodeHealth {
    /// Returns whether the node has a running process or pod in this namespace.
    pub const fn is_running(self) -> bool {
        matches!(self, Self::Ready | Self::Running)
    }

    /// Whether an own node is as its manifests ask.
    pub const fn is_as_declared(self) -> bool {
        matches!(self, Self::Ready | Self::Suspended)
    }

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

/// The own agents of a namespace that run or should.
pub type Agents = BTreeMap<AgentName, OwnAgent>;

/// An own agent, and its answer.
#[derive(Clone, Debug)]
pub struct OwnAgent {
    /// On this machine: the file with its output.
    pub log: Option<PathBuf>,
    pub report: Result<Status, Unreachable>,
}
