//! The data of the tree, as `-o json` prints it.

use althing_cli::status::{BridgeState, MemberHealth, RaisedVersion, Verdict};
use althing_types::B256;
use althing_types::available_range::PastStatus;
use althing_types::backup::BackupStatus;
use althing_types::encryption::EncryptionStatus;
use althing_types::genesis::ConsensusKind;
use jiff::Timestamp;
use serde::Serialize;

use crate::state::ObjectState;

/// One namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Tree {
    /// Its name.
    pub namespace: String,
    /// Its consortiums, and those that are only named.
    pub consortiums: Vec<ConsortiumBranch>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub bridges: Vec<BridgeBranch>,
    /// Sentences on how long disks last, and on the blocks that nodes lack.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub space: Vec<String>,
    /// Failed queries, each with its reason.
    pub unknown: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ConsortiumBranch {
    pub name: String,
    #[serde(flatten)]
    pub state: ObjectState,
    pub chain_id: Option<i64>,
    /// End of the chain certificate.
    pub certificate_not_after: Option<Timestamp>,
    pub agencies: Vec<AgencyBranch>,
    pub groups: Vec<GroupBranch>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct AgencyBranch {
    pub name: String,
    #[serde(flatten)]
    pub state: ObjectState,
    /// Whether it has `spec.external`.
    pub external: bool,
    /// End of the agency certificate.
    pub certificate_not_after: Option<Timestamp>,
    pub nodes: Vec<NodeBranch>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodeBranch {
    pub name: String,
    #[serde(flatten)]
    pub state: ObjectState,
    /// Whether it has `spec.external`.
    pub external: bool,
    pub node_id: Option<String>,
    /// The image that it runs, or ran last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// End of its certificate.
    pub certificate_not_after: Option<Timestamp>,
    /// `None` unless it answers and encrypts its disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encryption: Option<EncryptionStatus>,
    pub groups: Vec<Membership>,
}

/// A node in a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Membership {
    /// The name of the group; its number when no manifest names it.
    pub group: String,
    pub group_id: Option<i32>,
    /// `sealer`, `observer`, `joining` or `removed`; `None` if unknown.
    pub role: Option<&'static str>,
    /// `None` when the node could not be queried.
    pub state: Option<MemberHealth>,
    pub height: Option<u64>,
    /// Blocks behind the highest that is known here.
    pub lag: Option<u64>,
    pub view: Option<u64>,
    /// The node's own words, if the group is not ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// While it abstains: the ticket by which a recovery lets it vote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ticket: Option<B256>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup: Option<BackupStatus>,
    /// The oldest blocks that it has, if it lacks some or has a retention.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub past: Option<PastStatus>,
}

/// A group, over all nodes that were asked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct GroupBranch {
    pub name: String,
    pub group_id: i32,
    #[serde(flatten)]
    pub state: ObjectState,
    pub protocol: Option<ConsensusKind>,
    pub verdict: Verdict,
    /// By its name, else by the beginning of its nodeID.
    pub leader: Option<String>,
    pub sealers: usize,
    /// Sealers that are connected and in sync, as the best connected node sees it.
    pub sealers_live: Option<usize>,
    pub faults_tolerated: Option<i32>,
    /// Why one more failure stops it, where that is not so by its very size.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_risk: Option<String>,
    pub height: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub raised: Option<RaisedVersion>,
    /// The names of the archive nodes that are running and connected.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub archive_nodes: Vec<String>,
    pub genesis_hash: Option<String>,
}

/// A bridge by its conditions, and by its agents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct BridgeBranch {
    #[serde(flatten)]
    pub state: ObjectState,
    #[serde(flatten)]
    pub seen: BridgeState,
}

impl Tree {
    /// Whether every object is healthy. Failed queries do not count as problems.
    pub(crate) fn is_healthy(&self) -> bool {
        self.consortiums.iter().all(ConsortiumBranch::is_healthy) && self.bridges.iter().all(|it| it.state.is_ready())
    }
}

impl ConsortiumBranch {
    fn is_healthy(&self) -> bool {
        let agency = |agency: &AgencyBranch| {
            let mut nodes = agency.nodes.iter();
            agency.state.is_ready() && nodes.all(|node| node.state.is_ready())
        };
        let mut groups = self.groups.iter();
        self.state.is_ready() && self.agencies.iter().all(agency) && groups.all(|group| group.state.is_ready())
    }
}
