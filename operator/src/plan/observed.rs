//! An edge's observations: public facts only. Private keys are represented by their public keys (spec/safety.md 3).

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::logs::Removals;
use althing_types::status::{GroupStatus, NodeStatus, TlsStatus};
use althing_types::store::StoreStatus;
use althing_types::{CheckpointFile, GroupId, NodeId};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::governance::ChainView;
use crate::name::{AgencyName, AgentName, GroupName, NodeName};
use crate::plan::agent::ObservedAgent;
use crate::plan::file::{FileRef, ObservedFile};
use crate::plan::process::{Endpoint, Process};
use crate::plan::{DisruptionReason, GivenSecret, Identity, PublicKey};
use crate::status::{ObjectRef, ObjectStatus};

/// For each Node or Bridge that cannot use a Secret that it names, a message with the cause and the remedy.
pub type SecretFaults = BTreeMap<(ObjectRef, GivenSecret), String>;

/// Everything a plan of one namespace depends on beside its manifests and the clock.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Observed {
    /// The identities of which anything (key, certificate, request) was found.
    pub identities: BTreeMap<Identity, ObservedIdentity>,
    /// The recorded canonical genesis documents, verbatim.
    pub genesis: BTreeMap<GroupName, String>,
    /// The groups that count as ended here once their manifests are gone: on a cluster those whose records say so, on a machine all.
    pub ended: BTreeSet<GroupName>,
    /// Whether a node keeps the files of a group that its plan no longer names, and runs it on: true of folders, false of ConfigMaps.
    pub keeps_group_files: bool,
    /// The bytes that all copies of genesis documents may take, as [`cached`](crate::plan::cost::cached) counts them. None without a budget.
    pub genesis_budget: Option<usize>,
    /// Ledgers whose genesis file is gone. Only the local edge can see them.
    pub orphaned_ledgers: BTreeSet<(NodeName, GroupId)>,
    /// The groups that a node may have run, whatever has become of its folder. Only the local edge records them.
    pub started: BTreeSet<GroupName>,
    /// The files of all node folders.
    pub files: BTreeMap<FileRef, ObservedFile>,
    /// The contents of the well-formed `group.N.checkpoint` files among them.
    pub checkpoints: BTreeMap<FileRef, CheckpointFile>,
    /// Nodes whose data folder (volume) exists.
    pub data: BTreeSet<NodeName>,
    /// Those of them that have left their volume for a store, so that its ledgers are out of date.
    pub superseded: BTreeSet<NodeName>,
    /// The stores of each node that has answered.
    pub stores: BTreeMap<NodeName, BTreeMap<GroupId, StoreStatus>>,
    /// The Secrets that manifests name, but that cannot be used.
    pub secret_faults: SecretFaults,
    /// The agents that were started.
    pub agents: BTreeMap<AgentName, ObservedAgent>,
    /// Processes that run or ran.
    pub processes: BTreeMap<NodeName, ObservedProcess>,
    /// How long those processes have lasted.
    pub runs: BTreeMap<NodeName, Run>,
    /// How long one node runs a new image before a second gets it. Zero turns the canary period off.
    pub canary_period: SignedDuration,
    /// Nodes that the edge has told to stop, whether or not their processes have ended yet.
    pub stopping: BTreeSet<NodeName>,
    /// The reports of running nodes. Omits nodes that were not queried or did not answer.
    pub reports: BTreeMap<NodeName, NodeStatus>,
    /// The certificates that running nodes and their peers present to each other.
    pub tls: BTreeMap<NodeName, TlsStatus>,
    /// From an edge that gives no `reports`: the sealers that participating own nodes see live. Nothing else tells of other agencies' sealers.
    pub live_sealers: BTreeSet<(GroupId, NodeId)>,
    /// From the same edge: the groups that nodes report as [opening](GroupStatus::is_opening).
    pub opening: BTreeSet<(NodeName, GroupId)>,
    /// From the same edge: the reports on each node's groups, from which only checkpoints are taken.
    pub checkpoint_reports: BTreeMap<NodeName, BTreeMap<GroupId, GroupStatus>>,
    /// The newest protocol version that each running node supports.
    pub protocol_versions: BTreeMap<NodeName, u32>,
    /// The state of each chain, as reported by local nodes that are in sync. Omits groups without a report.
    pub chains: BTreeMap<GroupName, ChainView>,
    /// The removals in the ledgers of nodes that were voted out, until a status names the voters.
    pub removals: BTreeMap<GroupName, Removals>,
    /// Nodes the edge has to disturb for its own reasons, such as a machine that is drained.
    pub evictions: BTreeMap<NodeName, DisruptionReason>,
    /// Nodes to be restarted, each in its turn, although nothing of them has changed.
    pub restarts: BTreeMap<NodeName, DisruptionReason>,
    /// Whether the edge asks nodes at all: where it does, a group is usable when they say so.
    pub queries_nodes: bool,
    /// Nodes that were asked twice in a row and did not answer: whatever is known of them is of before.
    pub unresponsive: BTreeSet<NodeName>,
    /// Nodes whose process is ending, or was replaced since they answered last. A new one counts as ready with one group, and may have lost its votes in another.
    pub unconfirmed: BTreeSet<NodeName>,
    /// Nodes that somebody else may disturb at this moment because an earlier plan allowed it (an open disruption budget).
    pub evictable: BTreeSet<NodeName>,
    /// Nodes whose process could not come back as it should if it were taken away now.
    pub obstructed: BTreeMap<NodeName, Obstruction>,
    /// The machine that each node runs on, where there are several.
    pub machines: BTreeMap<NodeName, String>,
    /// Problems detected by the edge that keep a node's process from running.
    pub problems: BTreeMap<NodeName, PodProblem>,
    /// The specs that were accepted last, as JSON: they hold where a manifest was changed into one that does not work.
    pub accepted: BTreeMap<ObjectRef, String>,
    /// The stored records of gossiped bundles ([`crate::bundle_gossip::Record`]), verbatim.
    pub bundles: BTreeMap<AgencyName, String>,
    /// The bundles that own nodes hold beyond those.
    pub received: crate::bundle_gossip::Received,
    /// The statuses written last.
    pub statuses: Vec<ObjectStatus>,
}

/// Why a node that runs could not come back as it should.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Obstruction {
    pub kind: ObstructionKind,
    /// The finding and its remedy.
    pub message: String,
}

/// The kinds of obstruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ObstructionKind {
    /// Its volume is being deleted and goes with its process, the ledger with it.
    VolumeDeleted,
    /// The node's machine accepts no new process, as is intended during a drain.
    MachineClosed,
    /// One of its objects has not been accepted, so that a restart would bring a change only in part. It can still be moved.
    NotAccepted,
    /// Its next pod would not be admitted on any machine.
    PodRefused,
}

/// A problem outside the node that keeps its process from running.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodProblem {
    pub kind: PodProblemKind,
    /// The message of the component that detected the problem.
    pub message: String,
}

impl PodProblem {
    /// The remedy for a pod that was not admitted, by the words of whatever refused it.
    pub fn remedy_for_refusal(why: &str) -> &'static str {
        let mentions = |words: &[&str]| words.iter().any(|word| why.contains(word));
        if mentions(&["security context constraint", "runAsUser", "runAsGroup", "fsGroup"]) {
            "the platform chooses the user and group ids of pods: set the operator's ALTHING_ASSIGNED_IDS=true (docs/operations/platform.md)"
        } else if mentions(&[
            "quota",
            "usage per",
            "limit to request ratio",
            "must be less than or equal",
        ]) {
            "fit spec.resources to the namespace's quota and LimitRange"
        } else {
            "correct what the named policy or object objects to, in spec.template, spec.image or spec.resources, or have the policy changed"
        }
    }

    /// The remedy for a pod without a machine, by the scheduler's words.
    pub fn remedy_for_scheduling(why: &str) -> &'static str {
        if why.contains("anti-affinity") {
            "the sealers of a group must stand apart: add a machine or zone that has none of them, or relax spec.template.sealersApart"
        } else if why.contains("node affinity/selector") {
            "label a machine for spec.template.nodeSelector, or with its zone for spec.template.sealersApart; else uncordon one, or lower spec.resources"
        } else {
            "uncordon a machine, make room, or lower spec.resources"
        }
    }
}

/// The causes that keep a pod from running.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum PodProblemKind {
    /// The image is not there or may not be pulled.
    ImageCannotBePulled,
    /// The volume finds no place.
    VolumeCannotBind,
    /// The volume is bound to a machine that takes no pod.
    VolumeOutOfReach,
    /// The pod was not admitted.
    PodRefused,
    /// Its machine cannot start the pod.
    PodCannotStart,
    /// The container ends again and again.
    ContainerCrashes,
    /// No machine takes the pod.
    Unschedulable,
}

/// The observed key and certificate material of one identity.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedIdentity {
    pub key: KeyState,
    /// Whether the key is the `tls.key` of a Secret, as cert-manager writes them.
    pub is_tls_pair: bool,
    /// Its certificate in PEM, the leaf first. [`crate::pki::inspect`] reads it.
    pub certificate: Option<String>,
    /// Its certificate signing request in PEM.
    pub request: Option<String>,
    /// The chain certificates stored beside the certificate, in PEM.
    pub trusted: Option<String>,
    /// Of an agency's key: the record of what it signed for others ([`crate::plan::Attestations`]).
    pub attestations: Option<String>,
}

/// Whether a key is there.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum KeyState {
    /// No key was found.
    #[default]
    Missing,
    /// A readable key with this public half.
    Present(PublicKey),
    /// Something is there that is not a key of the identity's curve; why, without any of its content.
    Unreadable(String),
}

impl KeyState {
    /// The public half of a readable key.
    pub const fn public(&self) -> Option<&PublicKey> {
        match self {
            Self::Present(key) => Some(key),
            _ => None,
        }
    }
}

/// A process as the edge knows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedProcess {
    /// The settings with which the process was started.
    pub process: Process,
    pub state: ProcessState,
}

/// The history of a node's process since it was given its image.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Run {
    /// When it started last; none while it does not run.
    pub since: Option<Timestamp>,
    /// How it ended last without being asked to, if it did.
    pub ended: Option<String>,
    /// Whether it ends again and again.
    pub is_looping: bool,
}

/// Whether a process is alive and healthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ProcessState {
    /// Proven stopped: healing it is never refused.
    Stopped,
    /// Alive, not (yet) ready, or readiness could not be asked.
    Running,
    /// Alive, in sync and connected.
    Ready,
}

/// The endpoints of the own nodes.
pub type Placement = BTreeMap<NodeName, Endpoint>;
