//! The input and output types of planning.
//!
//! A plan consists of plain values that can be compared. An *edge*, the code that performs I/O, translates it into
//! folders and processes or into Kubernetes objects. Nothing here accesses Kubernetes, a socket, a disk or a clock.
//!
//! ```text
//! manifests ─┐                          ┌─ desired:     the whole desired state (applied on Kubernetes)
//! observed ──┼─▶ plan_namespace ─▶ plan ┼─ steps:       the actions that lead there (applied on one machine)
//! placement ─┤                          ├─ disruptions: pending restarts, and what blocks them
//! now ───────┘                          └─ statuses
//! ```
//!
//! A plan holds only what can be done now: first keys, then their certificates, then the genesis, files and processes.
//! An edge applies the steps, observes again and plans again, until a plan has no steps.

pub mod agent;
pub mod console;
pub mod file;
pub mod identity;
mod observed;
mod platform;
mod pod_problem;
pub mod process;
pub mod relayer;
pub mod signer;
pub mod step;
pub mod user_secrets;

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{NodeStorage, StorePhase};
use althing_types::{B256, GroupId};
use serde::{Serialize, Serializer};

pub use file::{File, FileContent, FileDigest, FileRef, ObservedFile};
pub use identity::{
    CertificateOrder, HsmKeyOrder, Identity, IdentityKind, IssueReason, KeyKind, KeyOrder, KeyPurpose, KeyReplacement,
    PublicKey, RequestContent, RequestOrder,
};
pub use observed::{
    ClusterIssuer, KeyState, NodeAnswers, Observed, ObservedCredentials, ObservedFolders, ObservedGroups,
    ObservedIdentity, ObservedKeys, ObservedNodes, ObservedProcess, ObservedServices, Placement, PlanRecords,
    ProcessState, RestartBlocker, RestartBlockerKind, Restore, Run, SavedKeys, SecretFaults,
};
pub use platform::Platform;
pub use pod_problem::{PodProblem, PodProblemKind};
pub use process::{
    Container, Endpoint, Folders, LogTarget, NodeNetwork, Peer, Ports, Process, ProcessGroup, RpcSecurity,
};
pub use step::Step;
pub use user_secrets::{SecretLabel, UserSecret, UserServiceAccount, connection_folder};

use crate::governance::GovernanceTransaction;
use crate::health::status::{ObjectRef, ObjectStatus};
use crate::name::{ConsortiumName, GroupName, Namespace, NodeName};
use crate::restarts::{Disruption, HeldLease};

/// The actions to take and the statuses to report in one namespace.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct NamespacePlan {
    pub namespace: Namespace,
    /// The desired state of the namespace, as far as it can be determined now.
    pub desired: Desired,
    /// The actions that lead from the observed state towards the desired state, in the order of execution.
    pub steps: Vec<Step>,
    /// The nodes that need to be restarted, stopped or evicted, each with the decision whether that may happen now.
    pub disruptions: Vec<Disruption>,
    /// The governance transactions, such as votes, that local agencies should send. Each plan repeats them until the
    /// chain reflects them.
    pub transactions: Vec<GovernanceTransaction>,
    /// The on-chain restart leases that local agencies hold or wait for. A lease is returned when its node is in sync
    /// again.
    pub leases: Vec<HeldLease>,
    /// The status to write for each object of the namespace.
    pub statuses: Vec<ObjectStatus>,
}

impl NamespacePlan {
    /// Returns whether the plan reissues a certificate because of the current time: it is due for renewal or not yet
    /// valid.
    pub fn renews_by_date(&self) -> bool {
        let is_by_date = |reason| matches!(reason, IssueReason::Renewal | IssueReason::NotYetValid);
        self.steps
            .iter()
            .any(|step| matches!(step, Step::IssueCertificate(order) if is_by_date(order.reason)))
    }

    /// Returns whether the plan has no steps to apply.
    pub fn is_at_rest(&self) -> bool {
        self.steps.is_empty()
    }
}

/// The desired state of a namespace: its keys, genesis records, files, processes and bridge agents.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Desired {
    /// All identities whose private key belongs in this namespace, including keys that are not generated yet.
    pub identities: Vec<Identity>,
    /// The genesis of each group, whether it is already recorded or still has to be.
    pub genesis: Vec<GenesisRecord>,
    /// The files of the nodes in `processes`, and the `config.ini` of any other local node whose blacklist must change.
    pub files: Vec<File>,
    /// The process settings of each local node that can run.
    pub processes: Vec<Process>,
    /// The nodes in `processes` that are suspended and have been allowed to stop. They keep everything but their
    /// running process.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub suspended: BTreeSet<NodeName>,
    /// The storage settings of each node in `processes` that connects to an external database.
    pub stores: BTreeMap<NodeName, DesiredStore>,
    /// The user-provided Secrets whose contents each node receives as files.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<NodeName, Vec<UserSecret>>,
    /// The addresses and peers of each node in `processes`.
    pub network: Vec<NodeNetwork>,
    /// The desired bridge agents. They are stateless and need no rolling restart, so they are applied
    /// directly and have no entries in the plan's steps.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub agents: agent::Agents,
    /// The desired relayers of links. Like agents, they have no entries in the plan's steps.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub relayers: relayer::Relayers,
    /// The desired signers of HSMs. Like agents, they have no entries in the plan's steps.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub signers: signer::Signers,
    /// The shared web console, if the namespace should have one. Like an agent, it has no entries in the plan's steps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub console: Option<console::Console>,
    /// The root CA certificates that each consortium trusts, in PEM and with the issuing one first.
    pub trust: BTreeMap<ConsortiumName, Vec<String>>,
    /// Each local agency's record of client keys and revocations, to be stored and later observed as [`PlanRecords::access`](crate::plan::PlanRecords::access).
    #[serde(skip)]
    pub access: BTreeMap<crate::name::AgencyName, althing_crds::v1alpha1::AccessRecord>,
    /// The newest gossiped bundle of each agency, to be stored and later observed as [`PlanRecords::bundles`](crate::plan::PlanRecords::bundles).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub bundles: BTreeMap<crate::name::AgencyName, crate::exchange::bundle_gossip::Record>,
    /// Each object's spec in force, as JSON. It is stored as the fallback for a later invalid edit
    /// ([`PlanRecords::accepted`](crate::plan::PlanRecords::accepted)).
    #[serde(serialize_with = "by_text")]
    pub accepted: BTreeMap<ObjectRef, String>,
}

impl Desired {
    /// Returns whether all the node's ledgers are in its external database. Its disk may then be lost, and a
    /// replacement process may start while the old one still runs.
    pub fn is_stored(&self, node: &NodeName) -> bool {
        self.stores
            .get(node)
            .is_some_and(|store| store.phase == StorePhase::Stored)
    }
}

/// A node's settings for an external database, and how far its ledgers have moved into or out of that database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DesiredStore {
    /// The Node's `spec.storage` that is in force.
    pub storage: NodeStorage,
    pub phase: StorePhase,
}

/// Serialises the map with each `ObjectRef` as a string, because JSON allows only strings as keys.
fn by_text<S: Serializer>(accepted: &BTreeMap<ObjectRef, String>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(accepted.iter().map(|(object, spec)| (object.to_string(), spec)))
}

/// A group's genesis document, which is rendered once and then stored verbatim.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct GenesisRecord {
    pub group: GroupName,
    /// The group's number.
    pub id: GroupId,
    /// The genesis hash, computed from `document`.
    pub hash: B256,
    /// The genesis as canonical JSON text.
    pub document: String,
}
