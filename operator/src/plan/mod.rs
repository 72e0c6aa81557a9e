//! The plan of one namespace: comparable domain values, which an edge lowers to folders and processes or to Kubernetes
//! objects. Nothing here names Kubernetes, a socket, a disk or a clock.
//!
//! ```text
//! manifests ─┐                          ┌─ desired: everything as it should be (a Kubernetes edge applies it whole)
//! observed ──┼─▶ plan_namespace ─▶ plan ┼─ steps:   the difference, in order   (a local edge carries it out)
//! placement ─┤                          ├─ disruptions and what blocks them
//! now ───────┘                          └─ statuses
//! ```
//!
//! A plan holds what can be done *now*: keys first, then certificates over them, then genesis, then files, then processes.
//! An edge applies the steps, observes again and plans again; a plan without steps is the fix point.

pub mod agent;
pub mod attestation;
pub mod cost;
pub mod disruption;
pub mod file;
pub mod given;
pub mod identity;
mod observed;
pub mod process;
pub mod step;

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{NodeStorage, StorePhase};
use althing_types::{B256, GroupId};
use serde::{Serialize, Serializer};

pub use attestation::{AttestationOrder, AttestationRecord, Attestations, UnsignedStatement};
pub use disruption::{Disruption, DisruptionReason, HeldLease, Verdict};
pub use file::{File, FileContent, FileDigest, FileRef, ObservedFile};
pub use given::{GivenSecret, SecretLabel, connection_folder};
pub use identity::{
    CertificateOrder, Identity, IdentityKind, IssueReason, KeyKind, KeyOrder, KeyPurpose, PublicKey, RequestOrder,
};
pub use observed::{
    KeyState, Observed, ObservedIdentity, ObservedProcess, Obstruction, ObstructionKind, Placement, PodProblem,
    PodProblemKind, ProcessState, Run, SecretFaults,
};
pub use process::{
    Container, Endpoint, Folders, LogTarget, NodeNetwork, Peer, Ports, Process, ProcessGroup, RpcSecurity,
};
pub use step::Step;

use crate::governance::Act;
use crate::name::{ConsortiumName, GroupName, Namespace, NodeName};
use crate::status::{ObjectRef, ObjectStatus};

/// The actions to take and the statuses to report in one namespace.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct NamespacePlan {
    pub namespace: Namespace,
    /// Everything as it should be, as far as it can be known now.
    pub desired: Desired,
    /// The difference to what is, in order.
    pub steps: Vec<Step>,
    /// Nodes that wait for their turn to be disturbed.
    pub disruptions: Vec<Disruption>,
    /// The acts of local agencies, repeated until the chains reflect them.
    pub acts: Vec<Act>,
    /// The leases that own agencies have on the chains, or wait for: they are given back when their nodes are in sync again.
    pub leases: Vec<HeldLease>,
    /// The statuses of all objects.
    pub statuses: Vec<ObjectStatus>,
}

impl NamespacePlan {
    /// Whether a certificate is issued anew because of what the clock says.
    pub fn renews_by_date(&self) -> bool {
        let is_by_date = |reason| matches!(reason, IssueReason::Renewal | IssueReason::NotYetValid);
        self.steps
            .iter()
            .any(|step| matches!(step, Step::IssueCertificate(order) if is_by_date(order.reason)))
    }

    /// Whether there is nothing to do.
    pub fn is_at_rest(&self) -> bool {
        self.steps.is_empty()
    }
}

/// Everything as it should be.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Desired {
    /// Every identity whose key belongs to this namespace, whether made yet or not.
    pub identities: Vec<Identity>,
    /// Every genesis that is known: recorded, or to be recorded.
    pub genesis: Vec<GenesisRecord>,
    /// Every file of every own node whose identity is complete.
    pub files: Vec<File>,
    /// Every own node that can run.
    pub processes: Vec<Process>,
    /// Those of them that are suspended and have had their turn to stop. They keep everything but their process.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub suspended: BTreeSet<NodeName>,
    /// Those of them that have a connection to a store.
    pub stores: BTreeMap<NodeName, DesiredStore>,
    /// The Secrets that people give them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<NodeName, Vec<GivenSecret>>,
    /// The network around them.
    pub network: Vec<NodeNetwork>,
    /// The agents of bridges. They keep no state and take no turns, so an edge brings them about without steps.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub agents: agent::Agents,
    /// The chain certificates in PEM that each consortium trusts, the one that signs now first.
    pub trust: BTreeMap<ConsortiumName, Vec<String>>,
    /// The records of gossiped bundles ([`Observed::bundles`]).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub bundles: BTreeMap<crate::name::AgencyName, crate::bundle_gossip::Record>,
    /// The specs that hold, as JSON, to go back to ([`Observed::accepted`]).
    #[serde(serialize_with = "by_text")]
    pub accepted: BTreeMap<ObjectRef, String>,
}

impl Desired {
    /// Whether the store holds all that the node needs, so that its disk may be lost and its process may be succeeded while it still runs.
    pub fn is_stored(&self, node: &NodeName) -> bool {
        self.stores
            .get(node)
            .is_some_and(|store| store.phase == StorePhase::Stored)
    }
}

/// The store of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DesiredStore {
    /// The spec that is in force.
    pub storage: NodeStorage,
    pub phase: StorePhase,
}

/// JSON's keys are texts.
fn by_text<S: Serializer>(accepted: &BTreeMap<ObjectRef, String>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(accepted.iter().map(|(object, spec)| (object.to_string(), spec)))
}

/// A genesis, rendered once and kept verbatim.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct GenesisRecord {
    pub group: GroupName,
    /// Its number.
    pub id: GroupId,
    /// The hash of the canonical document.
    pub hash: B256,
    /// The canonical document.
    pub document: String,
}
