//! The observed state of a namespace, which the edge collects as the input for planning. It contains only public data:
//! private keys are represented by their public keys (spec/safety.md 3).

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::logs::Removals;
use althing_types::status::NodeStatus;
use althing_types::{CheckpointFile, GroupId};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::governance::ChainView;
use crate::health::status::{ObjectRef, ObjectStatus};
use crate::name::{AgencyName, AgentName, GroupName, NodeName, SignerName};
use crate::plan::agent::ObservedAgent;
use crate::plan::file::{FileRef, ObservedFile};
use crate::plan::pod_problem::PodProblem;
use crate::plan::process::{Endpoint, Process};
use crate::plan::signer::{ObservedReference, ObservedSigner};
use crate::plan::{Identity, Platform, PublicKey, UserSecret, UserServiceAccount};
use crate::restarts::DisruptionReason;

/// For each Node or Bridge that cannot use a Secret that it names, a message with the cause and the remedy.
pub type SecretFaults = BTreeMap<(ObjectRef, UserSecret), String>;

/// A Kubernetes API server as the issuer of ServiceAccount tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterIssuer {
    /// The value of the claim `iss` in its tokens.
    pub url: String,
    /// Its public keys, as the text of a JSON Web Key Set.
    pub keys: String,
}

/// The observed state of one namespace: its stored keys and files, its processes, and the reports of its nodes.
/// Planning compares it with the manifests.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Observed {
    /// Where the nodes run.
    pub platform: Platform,
    pub keys: ObservedKeys,
    pub groups: ObservedGroups,
    pub folders: ObservedFolders,
    pub credentials: ObservedCredentials,
    pub services: ObservedServices,
    pub nodes: ObservedNodes,
    pub answers: NodeAnswers,
    pub records: PlanRecords,
}

/// The stored keys and certificates, and their backups.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedKeys {
    /// The stored material of each identity for which a key, certificate or signing request was found.
    pub identities: BTreeMap<Identity, ObservedIdentity>,
    /// What the namespace's key backups contain, or `None` if it declares none.
    pub saved_keys: Option<SavedKeys>,
    /// The last restore of the namespace's keys, if there was one.
    pub restore: Option<Restore>,
}

/// What is recorded about the groups that the namespace has had.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedGroups {
    /// The recorded canonical genesis documents, verbatim.
    pub genesis: BTreeMap<GroupName, String>,
    /// The groups that count as deliberately ended once their manifest is deleted. On Kubernetes these are the groups
    /// whose genesis record is annotated as ended; on a single machine, all groups.
    pub ended: BTreeSet<GroupName>,
    /// The groups that a node may have run, even if its folder has since been lost. On Kubernetes, these are the
    /// groups of which enough nodes have ever reported a block.
    pub started: BTreeSet<GroupName>,
}

/// The files and data in the local nodes' folders.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedFolders {
    /// The files found in the folders of all local nodes.
    pub files: BTreeMap<FileRef, ObservedFile>,
    /// The text of each local node's `config.ini`. Revocations are added to it if the node cannot be planned.
    pub configs: BTreeMap<NodeName, String>,
    /// The parsed contents of the nodes' well-formed `group.N.checkpoint` files.
    pub checkpoints: BTreeMap<FileRef, CheckpointFile>,
    /// Nodes whose data folder (volume) exists.
    pub data: BTreeSet<NodeName>,
    /// The nodes that have moved their ledgers to an external database, so that the copy on their volume is out of
    /// date.
    pub superseded: BTreeSet<NodeName>,
    /// The ledgers in nodes' data folders whose genesis file is missing. They are detected only on a single machine.
    pub orphaned_ledgers: BTreeSet<(NodeName, GroupId)>,
}

/// The state of the Secrets and ServiceAccounts that users provide.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedCredentials {
    /// The Secrets that manifests name, but that cannot be used.
    pub secret_faults: SecretFaults,
    /// For each Node and the ServiceAccount that it names or inherits but cannot use, a message with the cause and the remedy.
    pub account_faults: BTreeMap<(NodeName, UserServiceAccount), String>,
    /// The issuer of the cluster's ServiceAccount tokens, or why it cannot be read. It is `None` outside a cluster, and if no
    /// Agency lists ServiceAccounts and there is no shared web console.
    pub cluster_issuer: Option<Result<ClusterIssuer, String>>,
}

/// The programs that run beside the nodes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedServices {
    /// The state of each bridge agent that has been started.
    pub agents: BTreeMap<AgentName, ObservedAgent>,
    /// The state of the pods of each signer. It is empty on a single machine, where signers are started before each step.
    pub signers: BTreeMap<SignerName, ObservedSigner>,
    /// The reason why the pod of the shared web console does not run, if one is known.
    pub console_problem: Option<PodProblem>,
    /// The reason why a relayer does not run, by its group and the chain id of the peer.
    pub relayer_problems: BTreeMap<(GroupName, u64), String>,
}

/// The nodes' processes, and what decides about their restarts.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedNodes {
    /// The process of each node that has been started, including processes that have since stopped.
    pub processes: BTreeMap<NodeName, ObservedProcess>,
    /// The start time and crash history of each node's process.
    pub runs: BTreeMap<NodeName, Run>,
    /// How long one node runs a new image before a second gets it. Zero turns the canary period off.
    pub canary_period: SignedDuration,
    /// The nodes that the operator has told to stop, whether or not their processes have ended yet.
    pub stopping: BTreeSet<NodeName>,
    /// The nodes that must be evicted for reasons outside the manifests, such as the drain of their machine.
    pub evictions: BTreeMap<NodeName, DisruptionReason>,
    /// The nodes that need a rolling restart although their planned settings have not changed.
    pub restarts: BTreeMap<NodeName, DisruptionReason>,
    /// The nodes that others may evict at any moment, because an earlier plan opened their PodDisruptionBudget.
    pub evictable: BTreeSet<NodeName>,
    /// The nodes that could not start again properly if they were stopped now, each with the reason.
    pub restart_blockers: BTreeMap<NodeName, RestartBlocker>,
    /// The name of the machine that each node runs on. Empty outside a cluster.
    pub machines: BTreeMap<NodeName, String>,
    /// The problems outside the node program, such as a missing image, that keep each node's process from running.
    pub problems: BTreeMap<NodeName, PodProblem>,
}

/// What the running nodes have reported, and which of them have not.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeAnswers {
    /// The reports of running nodes. Omits nodes that did not answer.
    pub reports: BTreeMap<NodeName, NodeStatus>,
    /// The on-chain governance state of each group, as reported by local nodes that are in sync. Omits groups without a
    /// report.
    pub chains: BTreeMap<GroupName, ChainView>,
    /// The votes that removed local nodes from each group, read from those nodes' ledgers. They are fetched only until
    /// a status names the voters.
    pub removals: BTreeMap<GroupName, Removals>,
    /// The gossiped bundles of public agency data fetched from local nodes that are not yet stored in `bundles`.
    pub received: crate::exchange::bundle_gossip::Received,
    /// The nodes that have a process and did not answer the latest status request.
    pub unanswered: BTreeSet<NodeName>,
    /// The nodes that failed to answer two status requests in a row, so that all information about them is stale.
    pub unresponsive: BTreeSet<NodeName>,
    /// The nodes whose process is terminating, or was replaced since their last status report. A passing readiness
    /// probe cannot replace that report: it needs only one ready group, and in another the node may not be voting
    /// because it has lost the record of its earlier votes.
    pub unconfirmed: BTreeSet<NodeName>,
}

/// What earlier plans have stored for later ones.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PlanRecords {
    /// The last accepted spec of each object, as JSON. It stays in force if the manifest is edited into an invalid one.
    pub accepted: BTreeMap<ObjectRef, String>,
    /// Each local agency's record of client keys and revocations. If one is missing, the copy in the Agency's status is used.
    pub access: BTreeMap<AgencyName, althing_crds::v1alpha1::AccessRecord>,
    /// Each agency's gossiped certificates and addresses, as the stored text of a [`crate::exchange::bundle_gossip::Record`].
    pub bundles: BTreeMap<AgencyName, String>,
    /// The most recently written status of each object.
    pub statuses: Vec<ObjectStatus>,
}

impl Observed {
    /// Sets the nodes' reports, and counts every other node that has a process as [unanswered](NodeAnswers::unanswered).
    #[must_use]
    pub fn with_reports(mut self, reports: BTreeMap<NodeName, NodeStatus>) -> Self {
        let unanswered = self.nodes.processes.keys().filter(|node| !reports.contains_key(*node));
        self.answers.unanswered = unanswered.cloned().collect();
        self.answers.reports = reports;
        self
    }
}

/// The keys and genesis records that are in a confirmed backup.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavedKeys {
    /// Whether keys and genesis records may be created. This is false until the target is known to be empty or its
    /// backup is restored, and while the target has a newer backup.
    pub admits_new: bool,
    /// The identities whose present key is backed up.
    pub keys: BTreeSet<Identity>,
    /// The groups whose present genesis record is backed up.
    pub genesis: BTreeSet<GroupName>,
    /// The names of the backed-up Secrets with irreplaceable keys, including those that users have provided.
    pub secrets: BTreeSet<String>,
}

/// The reason why a running node could not start again properly if it were stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestartBlocker {
    pub kind: RestartBlockerKind,
    /// A description of the problem and its remedy.
    pub message: String,
}

/// The causes that would keep a running node from restarting properly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RestartBlockerKind {
    /// The node's volume is marked for deletion, so the ledger would be lost when the process stops.
    VolumeDeleted,
    /// The node's machine accepts no new process, as is intended during a drain.
    MachineClosed,
    /// One of the node's Kubernetes objects has not been accepted, so a restart would apply a change only in part. The
    /// node can still be moved to another machine.
    NotAccepted,
    /// The node's replacement pod would not be admitted on any machine.
    PodRefused,
    /// The node reports that something it needs for a start, such as its data key, is unavailable.
    ReportedByNode,
}

impl RestartBlockerKind {
    /// Returns whether the node could not start on another machine either, so that it must not be evicted.
    pub const fn prevents_eviction(self) -> bool {
        matches!(self, Self::VolumeDeleted | Self::PodRefused | Self::ReportedByNode)
    }
}

/// The observed key and certificate material of one identity.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedIdentity {
    pub key: KeyState,
    /// The key's place in an HSM, or `None` if the private key itself is stored.
    pub reference: Option<ObservedReference>,
    /// Whether the key is the `tls.key` of a Secret, as cert-manager writes them.
    pub is_tls_pair: bool,
    /// The identity's certificate in PEM, with the leaf first. [`crate::pki::inspect`] parses it.
    pub certificate: Option<String>,
    /// The identity's certificate signing request in PEM.
    pub request: Option<String>,
    /// The root CA certificates stored beside the certificate, in PEM.
    pub trusted: Option<String>,
    /// The stored signatures of an agency's key, a root CA key or a node's key, as JSON ([`crate::exchange::attestation_record::Attestations`]).
    pub attestations: Option<String>,
}

/// Whether an identity's private key exists and is readable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum KeyState {
    /// No key was found.
    #[default]
    Missing,
    /// The private key is readable, and has this public key.
    Present(PublicKey),
    /// The stored data is not a key on the identity's curve. The text explains why, without quoting the data.
    Unreadable(String),
}

impl KeyState {
    /// Returns the public key, or `None` if the private key is missing or unreadable.
    pub const fn public(&self) -> Option<&PublicKey> {
        match self {
            Self::Present(key) => Some(key),
            _ => None,
        }
    }
}

/// A node's process as observed: the settings that it was started with, and its current state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedProcess {
    /// The settings with which the process was started.
    pub process: Process,
    pub state: ProcessState,
}

/// The start time and crash history of a node's process since it got its current image.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Run {
    /// The time of the process's latest start, or `None` while it is not running.
    pub since: Option<Timestamp>,
    /// A description of the process's latest unexpected exit, if there was one.
    pub ended: Option<String>,
    /// Whether the process is in a crash loop.
    pub is_looping: bool,
}

/// Whether a process is alive and healthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ProcessState {
    /// The process is known to have stopped. Restarting it is always allowed.
    Stopped,
    /// The process is running, but is not ready or its readiness is unknown.
    Running,
    /// The process is running, in sync with its groups and connected to its peers.
    Ready,
}

/// The addresses, ports and folders assigned to each local node.
pub type Placement = BTreeMap<NodeName, Endpoint>;

/// A restore of a namespace's keys, with the decisions that users have recorded for it ([`crate::backup::restore`]).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restore {
    /// A random value that differs from that of any earlier restore.
    pub id: String,
    /// Whether a user has declared that the original namespace is stopped. Until then, the namespace is a *copy*, and no plan
    /// must be applied to it.
    pub is_declared: bool,
    /// Whether keys that are missing may be generated.
    pub is_complete: bool,
    /// The groups that have had no block before the restore.
    pub new_groups: BTreeSet<GroupName>,
}
