//! The values of a status. Those that are serialised are the output of `althing status -o json`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use althing_crds::v1alpha1::PermissionStatus;
use althing_governance::{PROTOCOL_VERSION, Role};
use althing_operator::governance::ChainView;
use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_types::available_range::HistoryStatus;
use althing_types::genesis::{ConsensusKind, Cryptography};
use althing_types::status::is_below_checkpoint;
use althing_types::store::{StoreState, StoreStatus};
use althing_types::{Address, Genesis, GroupId, NodeId};
use jiff::Timestamp;
use serde::{Serialize, Serializer};

use super::approval::Approval;
use super::bridge::BridgeState;
use super::certificate::Certificate;
use super::index::NamespaceIndex;
use super::observation::{Gap, Listeners, NodeHealth, Platform, Unreachable};
use crate::doctor::Finding;
use crate::status::ObjectSummary;

/// A namespace at one moment. It holds no time of its own, so two looks at a namespace at rest are equal.
#[derive(Clone, Debug, PartialEq)]
pub struct NamespaceStatus {
    pub namespace: Namespace,
    pub platform: Platform,
    pub edition: Cryptography,
    /// Ascending by name.
    pub agencies: Vec<AgencyState>,
    /// Own and external ones, ascending by name.
    pub nodes: Vec<NodeState>,
    /// Ascending by number.
    pub groups: Vec<GroupState>,
    /// Ascending by name.
    pub bridges: Vec<BridgeState>,
    /// The Kubernetes objects; empty on a machine.
    pub objects: Vec<ObjectSummary>,
    /// The one that ends first comes first.
    pub certificates: Vec<Certificate>,
    /// The changes that are open to a vote, by group.
    pub approvals: Vec<Approval>,
    /// Problems before warnings. Only [`super::StatusClient::diagnose`] fills them in.
    pub findings: Vec<Finding>,
    /// The parts that could not be read, apart from nodes that did not answer.
    pub gaps: Vec<Gap>,
    /// The names of nodeIDs and accounts, and the declared changes.
    pub index: NamespaceIndex,
    /// The declared objects; `None` on this machine if their folder cannot be read.
    pub manifests: Option<Arc<NamespaceManifests>>,
    /// On this machine: the folder or file that `up` was given last.
    pub source: Option<PathBuf>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgencyState {
    pub name: AgencyName,
    /// Whether its keys are in this namespace.
    pub is_own: bool,
    /// Whether this user can sign its votes.
    pub may_sign: bool,
    pub account: Option<Address>,
    /// Its weight in each committee in which it is known to have a seat.
    pub seats: BTreeMap<GroupId, u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeState {
    pub namespace: Namespace,
    pub name: NodeName,
    /// `None` for an external node whose manifest cannot be read.
    pub agency: Option<AgencyName>,
    /// `None` until its key is made.
    pub node_id: Option<NodeId>,
    /// Whether it runs, or should run, in this namespace.
    #[serde(skip)]
    pub is_own: bool,
    pub state: NodeHealth,
    /// The reason why an own node gave no report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unreachable: Option<Unreachable>,
    /// The body of `/readyz`, if the node runs and is not ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_ready: Option<String>,
    /// The version of its program.
    pub version: Option<String>,
    /// The image that it runs or ran last; on this machine the digest of its program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// On this machine, while it runs.
    pub pid: Option<u32>,
    /// The nodes that it is connected to; `None` without a report.
    #[serde(serialize_with = "count_if_known")]
    pub peers: Option<BTreeSet<NodeId>>,
    pub certificate_not_after: Option<Timestamp>,
    /// `None` unless it answers and its data grow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk: Option<super::DiskForecast>,
    /// `None` unless it answers and encrypts its disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encryption: Option<althing_types::encryption::EncryptionStatus>,
    #[serde(flatten)]
    pub listeners: Listeners,
    /// The groups that it runs, should run, or is listed in; ascending by number.
    pub groups: Vec<MemberState>,
}

/// A node in a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberState {
    pub group: GroupId,
    /// `None` for a group without a manifest.
    pub name: Option<GroupName>,
    /// Whether the manifests give this own node the group's files.
    pub declared: bool,
    /// Its role on the chain.
    pub role: ChainRole,
    /// Its role by `spec.agreed.members`, else by `spec.genesis`; `None` without the Group's manifest.
    #[serde(skip)]
    pub declared_role: Option<Role>,
    pub health: MemberHealth,
    /// Its last block; `None` unless it answers and has opened the ledger.
    pub height: Option<u64>,
    pub view: Option<u64>,
    /// Blocks behind the highest that is known here.
    pub lag: Option<u64>,
    /// Whether the group has halted on this node. It still answers readers then, and does not vote.
    pub halted: bool,
    /// Whether it seals and does not vote, because its votes may have been lost. It counts as down then.
    pub abstains: bool,
    /// Whether transactions have waited here for half a minute without a block.
    pub stalled: bool,
    /// Whether it holds two certified blocks of one height.
    pub forked: bool,
    /// The database server with its ledger, if the node answers and has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store: Option<StoreStatus>,
    /// None unless the node makes backups and runs the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup: Option<althing_types::backup::BackupStatus>,
    /// While it abstains: the ticket by which a recovery lets it vote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ticket: Option<althing_types::B256>,
    /// The oldest blocks that it has, if it lacks some or has a retention.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub past: Option<althing_types::available_range::PastStatus>,
    /// Its checkpoints, and the members that it knows to have all states; `None` unless it has opened the ledger.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub history: Option<HistoryStatus>,
    /// The node's own words, if the group is not ready there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

/// A node's role by the newest block that is known here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(into = "&'static str")]
pub enum ChainRole {
    Sealer,
    Observer,
    /// It runs the group, which has never listed it.
    Joining,
    /// It runs the group, which no longer lists it.
    Removed,
    /// It is not listed, and does not answer for the group.
    Free,
    Unknown,
}

/// The gravest fact about one group on one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(into = "&'static str")]
pub enum MemberHealth {
    /// By its own report or, for a sealer that cannot be asked, by that of an own node.
    InSync,
    NotReady,
    Stalled,
    Abstains,
    Forked,
    Halted,
    /// It has the ledger, and is neither sealer nor observer.
    NotMember,
    /// The node answers, and does not run the group.
    NotRunning,
    Unknown,
}

/// A group, over all nodes that were asked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct GroupState {
    pub namespace: Namespace,
    pub id: GroupId,
    /// `None` for a group without a manifest.
    pub name: Option<GroupName>,
    /// Whether the manifests give the group to any own node.
    pub declared: bool,
    pub protocol: Option<ConsensusKind>,
    pub verdict: Verdict,
    /// Ascending, which is the order of the indexes in blocks.
    #[serde(serialize_with = "count")]
    pub sealers: Vec<NodeId>,
    #[serde(skip)]
    pub observers: Vec<NodeId>,
    /// The sealers that the best-connected own node sees connected and in sync; empty if no own node answers.
    #[serde(rename = "liveSealers", serialize_with = "count")]
    pub live: Vec<NodeId>,
    /// The sealers that can vote, at most. External ones count unless an own sealer shows that they are not live.
    #[serde(skip)]
    pub possible_voters: usize,
    pub quorum: usize,
    /// By the number of its sealers, whether they live or not.
    pub faults_tolerated: usize,
    pub leader: Option<NodeId>,
    pub view: Option<u64>,
    /// `None` if no own node answers for the group.
    pub height: Option<u64>,
    /// `None` while the group has the protocol version of its genesis, or if no node gave the governance state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub raised: Option<RaisedVersion>,
    /// Whether its status records that it has had an archive node.
    #[serde(skip)]
    pub had_archive_node: bool,
    /// Whether an own node holds two certified blocks of one height.
    pub forked: bool,
    /// Whether a member at the newest block reports that transactions wait and no block is made.
    pub stalled: bool,
    /// The own node to ask for chain data: the member with the most blocks. Never one that has left or is joining.
    #[serde(skip)]
    pub source: Option<NodeName>,
    /// On this machine: the address of a live member for Ethereum's clients.
    pub endpoint: Option<String>,
    #[serde(skip)]
    pub genesis: Option<Arc<Genesis>>,
    /// The governance state; `None` if no node gave it.
    #[serde(skip)]
    pub chain: Option<ChainView>,
    /// The permissions in force; empty in a group that never had any.
    #[serde(skip)]
    pub permissions: Vec<PermissionStatus>,
}

/// The protocol version that a group has voted for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RaisedVersion {
    pub protocol_version: u32,
    /// The first block under it.
    pub from_block: u64,
}

impl RaisedVersion {
    pub(super) fn of(chain: &ChainView) -> Option<Self> {
        let setting = chain.governance.setting(PROTOCOL_VERSION)?;
        (setting.since > 0).then(|| Self {
            protocol_version: chain.governance.protocol_version(),
            from_block: setting.since,
        })
    }
}

impl std::fmt::Display for RaisedVersion {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "protocol version {} from block {}",
            self.protocol_version, self.from_block
        )
    }
}

/// Whether a group makes blocks, and whether it can afford a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Verdict {
    /// More sealers than a quorum are live.
    Healthy,
    /// Exactly a quorum is live.
    AtRisk,
    /// Fewer are live, transactions wait without a block, or the group has forked.
    Stalled,
    /// All of its own nodes are suspended.
    Suspended,
    Unknown,
}

impl NamespaceStatus {
    /// Returns whether all own nodes, bridge agents and objects are ready or suspended. What the user may not read does not count.
    pub fn is_healthy(&self) -> bool {
        self.own_nodes()
            .all(|it| it.state.is_as_declared() || it.state == NodeHealth::Unknown)
            && self.bridges.iter().all(BridgeState::is_ready)
            && self.objects.iter().all(|it| it.state.is_ready())
    }

    pub fn node(&self, name: &str) -> Option<&NodeState> {
        self.nodes.iter().find(|node| node.name.as_str() == name)
    }

    pub fn node_by_id(&self, id: &NodeId) -> Option<&NodeState> {
        self.nodes.iter().find(|node| node.node_id.as_ref() == Some(id))
    }

    /// The name of a node, else the beginning of its nodeID.
    pub fn node_label(&self, id: &NodeId) -> String {
        self.node_by_id(id)
            .map_or_else(|| id.short(), |node| node.name.to_string())
    }

    pub fn own_nodes(&self) -> impl Iterator<Item = &NodeState> {
        self.nodes.iter().filter(|node| node.is_own)
    }

    pub fn group(&self, id: GroupId) -> Option<&GroupState> {
        self.groups.iter().find(|group| group.id == id)
    }

    /// The nodes that run a group, should run it or are listed in it, each with its part.
    pub fn members(&self, id: GroupId) -> impl Iterator<Item = (&NodeState, &MemberState)> {
        self.nodes.iter().filter_map(move |node| Some((node, node.member(id)?)))
    }

    /// Returns the names of a group's archive nodes that are running and connected to an own member.
    pub fn archive_nodes(&self, id: GroupId) -> Vec<String> {
        self.reported_members(id, |history| &history.archive_nodes)
    }

    /// Returns the names of the connected members that have all states of a group at present, including its archive nodes.
    pub fn nodes_with_all_states(&self, id: GroupId) -> Vec<String> {
        self.reported_members(id, |history| &history.with_all_states)
    }

    /// Merges one list of the own members' reports. A node that has left the group still lists itself, so its report is ignored.
    fn reported_members(&self, id: GroupId, list: fn(&HistoryStatus) -> &Vec<NodeId>) -> Vec<String> {
        let members = self.members(id).filter(|(_, member)| !member.is_outside());
        let ids = members.filter_map(|(_, member)| member.history.as_ref()).flat_map(list);
        let names: BTreeSet<_> = ids.map(|id| self.node_label(id)).collect();
        names.into_iter().collect()
    }

    /// The own nodes that run a group or should.
    pub fn hosts(&self, id: GroupId) -> impl Iterator<Item = (&NodeState, &MemberState)> {
        self.members(id).filter(|(_, member)| member.is_hosted())
    }
}

impl NodeState {
    /// Returns whether the node could not be queried for a reason that says nothing about its health, such as a missing permission.
    pub fn is_hidden(&self) -> bool {
        self.unreachable.as_ref().is_some_and(|it| !it.is_conclusive())
    }

    pub fn member(&self, id: GroupId) -> Option<&MemberState> {
        self.groups.iter().find(|member| member.group == id)
    }
}

impl MemberState {
    /// Whether the node can vote on the next block, if it seals.
    pub const fn can_vote(&self) -> bool {
        self.height.is_some() && !self.halted && !self.abstains && !self.lacks_store()
    }

    /// Returns whether its ledger has yet to reach its checkpoint.
    pub fn is_below_checkpoint(&self) -> bool {
        self.history
            .as_ref()
            .zip(self.height)
            .is_some_and(|(history, height)| is_below_checkpoint(history, height))
    }

    /// Whether its votes cannot be written, which halts the group only after a while.
    pub const fn lacks_store(&self) -> bool {
        matches!(
            &self.store,
            Some(StoreStatus {
                state: StoreState::Unreachable | StoreState::Refused | StoreState::Fenced,
                ..
            })
        )
    }

    /// Returns the height of the node's oldest state, if it lacks earlier ones.
    pub fn states_from(&self) -> Option<u64> {
        self.past
            .as_ref()
            .map(|past| past.oldest.state)
            .filter(|height| *height > 0)
    }

    /// Whether the chain is known not to list the node.
    pub const fn is_outside(&self) -> bool {
        matches!(self.role, ChainRole::Joining | ChainRole::Removed | ChainRole::Free)
    }

    /// Whether an own node runs the group or should.
    pub const fn is_hosted(&self) -> bool {
        self.declared || self.halted || self.height.is_some()
    }
}

impl GroupState {
    /// Its name, else `group 7`.
    pub fn label(&self) -> String {
        let number = || format!("group {}", self.id);
        self.name.as_ref().map_or_else(number, ToString::to_string)
    }

    /// Whether it is known to have too few sealers that can vote.
    pub const fn lacks_quorum(&self) -> bool {
        !self.sealers.is_empty() && self.possible_voters < self.quorum
    }
}

impl Verdict {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::AtRisk => "one more failure stops it",
            Self::Stalled => "stalled",
            Self::Suspended => "suspended",
            Self::Unknown => "unknown",
        }
    }
}

impl From<ChainRole> for &'static str {
    fn from(role: ChainRole) -> Self {
        match role {
            ChainRole::Sealer => "sealer",
            ChainRole::Observer => "observer",
            ChainRole::Joining => "joining",
            ChainRole::Removed => "removed",
            ChainRole::Free => "free",
            ChainRole::Unknown => "-",
        }
    }
}

impl From<MemberHealth> for &'static str {
    fn from(health: MemberHealth) -> Self {
        match health {
            MemberHealth::InSync => "in sync",
            MemberHealth::NotReady => "not ready",
            MemberHealth::Stalled => "stalled",
            MemberHealth::Abstains => "abstains",
            MemberHealth::Forked => "forked",
            MemberHealth::Halted => "halted",
            MemberHealth::NotMember => "no member",
            MemberHealth::NotRunning => "not run",
            MemberHealth::Unknown => "unknown",
        }
    }
}

/// A consensus protocol as manifests write it.
pub const fn protocol_name(protocol: ConsensusKind) -> &'static str {
    match protocol {
        ConsensusKind::Pbft => "PBFT",
        ConsensusKind::Raft => "Raft",
        ConsensusKind::Aura => "Aura",
    }
}

fn count<S: Serializer>(ids: &[NodeId], serializer: S) -> Result<S::Ok, S::Error> {
    ids.len().serialize(serializer)
}

fn count_if_known<S: Serializer>(ids: &Option<BTreeSet<NodeId>>, serializer: S) -> Result<S::Ok, S::Error> {
    ids.as_ref().map(BTreeSet::len).serialize(serializer)
}
