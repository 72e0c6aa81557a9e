//! The types that describe the state of a namespace, its nodes and its groups. Their serialised form is the output of
//! `status -o json`.
//!
//! A *local* (or *own*) node runs in this namespace, and an *external* node is run elsewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use althing_crds::v1alpha1::{AgencyPowers, AgencyTolerance, PermissionStatus};
use althing_governance::{PROTOCOL_VERSION, Role};
use althing_planner::governance::ChainView;
use althing_planner::governance::tolerance::Owners;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_types::available_range::HistoryStatus;
use althing_types::genesis::{ConsensusKind, Cryptography};
use althing_types::recovery::RecoveredHeight;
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

/// The state of a namespace's agencies, nodes, groups and bridges at one moment. It does not record when it was
/// fetched, so two statuses of an idle namespace compare equal.
#[derive(Clone, Debug, PartialEq)]
pub struct NamespaceStatus {
    pub namespace: Namespace,
    pub platform: Platform,
    pub edition: Cryptography,
    /// All known agencies, whether run in this namespace or elsewhere, sorted by name.
    pub agencies: Vec<AgencyState>,
    /// All known nodes, whether run in this namespace or elsewhere, sorted by name.
    pub nodes: Vec<NodeState>,
    /// The groups, sorted by id.
    pub groups: Vec<GroupState>,
    /// The token bridges, sorted by name.
    pub bridges: Vec<BridgeState>,
    /// The state of the namespace's Kubernetes objects. The list is empty if the namespace does not run on a cluster.
    pub objects: Vec<ObjectSummary>,
    /// The namespace's certificates, sorted by expiry, earliest first.
    pub certificates: Vec<Certificate>,
    /// The keys of the agencies and consortiums that have an HSM.
    pub keys: Vec<super::KeyPlace>,
    /// The governance changes that are open to a vote, ordered by group.
    pub approvals: Vec<Approval>,
    /// The offers to open a private group that wait for a founder, sorted by the group's name.
    pub offers: Vec<super::GroupOffer>,
    /// The findings of `doctor`, with problems before warnings. Only [`super::StatusClient::diagnose`] fills in this
    /// list.
    pub findings: Vec<Finding>,
    /// The information that is missing from this status because it could not be read. Unresponsive nodes are not listed
    /// here.
    pub gaps: Vec<Gap>,
    /// The mapping of names to nodeIDs and accounts, and the changes that the manifests declare.
    pub index: NamespaceIndex,
    /// The agencies to which nodeIDs and governance accounts belong.
    pub owners: Owners,
    /// The namespace's manifests, or `None` if it runs on this machine and the folder of manifests cannot be read.
    pub manifests: Option<Arc<NamespaceManifests>>,
    /// The folder or file of manifests that was last passed to `althing up`. This is `None` on a cluster.
    pub source: Option<PathBuf>,
}

/// An agency (member organisation), with its governance account and its committee seats.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgencyState {
    pub name: AgencyName,
    /// Whether the agency's keys are in this namespace.
    pub is_own: bool,
    /// Whether the current user can read the agency's governance key, and so sign its votes.
    pub may_sign: bool,
    pub account: Option<Address>,
    /// The agency's voting weight in each group in whose committee it is known to have a seat.
    pub seats: BTreeMap<GroupId, u32>,
}

/// The state of a node in this namespace or elsewhere, including its role and health in each of its groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeState {
    pub namespace: Namespace,
    pub name: NodeName,
    /// The agency that runs the node, or `None` for a node that is run elsewhere and whose manifest cannot be read.
    pub agency: Option<AgencyName>,
    /// The node's nodeID (its public key), or `None` if its key has not been generated yet.
    pub node_id: Option<NodeId>,
    /// Whether the node runs, or should run, in this namespace.
    #[serde(skip)]
    pub is_own: bool,
    pub state: NodeHealth,
    /// Why the node could not be queried, if it belongs to this namespace and gave no report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unreachable: Option<Unreachable>,
    /// The reason that the node's `/readyz` endpoint gives, if the node is running but not ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_ready: Option<String>,
    /// Whether the node reports that its key, which is in an HSM, cannot sign.
    #[serde(skip)]
    pub cannot_sign: bool,
    /// The software version that the node reports, or `None` if it gave no report.
    pub version: Option<String>,
    /// The container image that the node runs or last ran. For a process on this machine, this is the digest of its
    /// executable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// The node's process id, if it is running as a process on this machine.
    pub pid: Option<u32>,
    /// The peers that the node is connected to, or `None` if it gave no report. Serialised as a count.
    #[serde(serialize_with = "count_if_known")]
    pub peers: Option<BTreeSet<NodeId>>,
    pub certificate_not_after: Option<Timestamp>,
    /// The estimate of when the node's disk will be full, or `None` if the node did not respond or its data are not
    /// growing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk: Option<super::DiskForecast>,
    /// The state of the node's encryption at rest, or `None` if the node did not respond or does not encrypt its data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encryption: Option<althing_types::encryption::EncryptionStatus>,
    #[serde(flatten)]
    pub listeners: Listeners,
    /// The node's state in each group that it runs, should run or is a member of, sorted by group id.
    pub groups: Vec<MemberState>,
}

/// The role, progress and health of one node in one group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberState {
    pub group: GroupId,
    /// The name of the Group, or `None` if the group has no manifest.
    pub name: Option<GroupName>,
    /// Whether the node belongs to this namespace and the manifests configure it to run the group.
    pub declared: bool,
    /// The node's role according to the group's chain.
    pub role: ChainRole,
    /// The role that the Group's manifest gives the node, in `spec.agreed.members` or else in `spec.genesis`. This is
    /// `None` if the manifest is unavailable.
    #[serde(skip)]
    pub declared_role: Option<Role>,
    pub health: MemberHealth,
    /// The height of the node's latest block, or `None` if the node did not respond or has not opened the ledger.
    pub height: Option<u64>,
    pub view: Option<u64>,
    /// The number of blocks by which the node is behind the highest known block, or `None` if its height is unknown or
    /// it is not a member.
    pub lag: Option<u64>,
    /// Whether the group has halted on this node. The node then still serves reads, but does not vote.
    pub halted: bool,
    /// Whether the node is a sealer that casts no consensus votes, because its record of earlier votes may have been
    /// lost. Such a sealer counts as down.
    pub abstains: bool,
    /// Whether the group is stalled on this node: transactions have waited for half a minute without a new block.
    pub stalled: bool,
    /// Whether the node has evidence of a fork: two different certified blocks at one height.
    pub forked: bool,
    /// How far the snapshot that the genesis names is loaded, as a sentence. It is `None` once the group serves its users.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loading: Option<String>,
    /// The state of the external database that holds this ledger, if the node uses one and has responded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store: Option<StoreStatus>,
    /// The state of this ledger's backups, or `None` if the node makes no backups or does not run the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup: Option<althing_types::backup::BackupStatus>,
    /// The random identifier of the node's vote log, reported while the node casts no consensus votes because that log
    /// may have lost earlier ones. Listing it in a quorum-recovery document, with which the committee restarts the
    /// group, lets the node vote again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub incarnation: Option<althing_types::B256>,
    /// How far back the node's blocks and states reach. It is reported only if the node lacks old data or has a
    /// retention limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub past: Option<althing_types::available_range::PastStatus>,
    /// The node's checkpoints (blocks that serve as trust anchors for syncing), and the members that it knows to have
    /// all historical states. This is `None` unless the node has opened the ledger.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub history: Option<HistoryStatus>,
    /// The node's explanation of why it is not ready in this group, if it is not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

/// A node's role in a group, according to the newest block that this namespace's nodes have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(into = "&'static str")]
pub enum ChainRole {
    Sealer,
    Observer,
    /// The node runs the group, but has not yet been admitted as a member.
    Joining,
    /// The node still runs the group, but has been removed from its members.
    Removed,
    /// The node is not a member of the group, and does not report running it.
    Free,
    Unknown,
}

/// The health of one node in one group. If several states apply, the most severe one is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(into = "&'static str")]
pub enum MemberHealth {
    /// The node is in sync with the group. A sealer that cannot be queried also has this state if a local node reports
    /// it as live.
    InSync,
    NotReady,
    Stalled,
    Abstains,
    Forked,
    Halted,
    /// The node has the group's ledger, but is neither a sealer nor an observer.
    NotMember,
    /// The node responds, but does not run the group.
    NotRunning,
    Unknown,
}

/// The state of a group, combined from the reports of all nodes that were queried.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct GroupState {
    pub namespace: Namespace,
    pub id: GroupId,
    /// The name of the Group, or `None` if the group has no manifest.
    pub name: Option<GroupName>,
    /// Whether the manifests configure any node of this namespace to run the group.
    pub declared: bool,
    pub protocol: Option<ConsensusKind>,
    pub verdict: Verdict,
    /// The group's sealers, sorted by nodeID, which is the order in which blocks number them. Serialised as a count.
    #[serde(serialize_with = "count")]
    pub sealers: Vec<NodeId>,
    #[serde(skip)]
    pub observers: Vec<NodeId>,
    /// The sealers that are connected and in sync, according to the best-connected local node. The list is empty if no
    /// local node responds.
    #[serde(skip)]
    pub live: Vec<NodeId>,
    /// The number of live sealers, or `None` if no node reports on the group and one that runs it could not be asked.
    pub live_sealers: Option<usize>,
    /// An upper bound on the number of sealers that can vote. Sealers that are run elsewhere are counted unless a
    /// sealer of this namespace reports that they are not live.
    #[serde(skip)]
    pub possible_voters: usize,
    pub quorum: usize,
    /// The number of sealers that can be down without stopping the group. It is computed from the total number of
    /// sealers, including those that are already down.
    pub faults_tolerated: usize,
    /// What single agencies can do to the group, or `None` if neither a node nor an operator has reported its state.
    pub tolerance: Option<AgencyTolerance>,
    /// The powers of single agencies that the group could avoid, and that its manifest does not accept.
    pub unaccepted_powers: Vec<AgencyPowers>,
    pub leader: Option<NodeId>,
    pub view: Option<u64>,
    /// The greatest block height that a local node reports, or `None` if none reports on the group.
    pub height: Option<u64>,
    /// The height of the genesis block, which is 0 unless the group continues the block numbers of another chain.
    #[serde(skip)]
    pub genesis_height: u64,
    /// The protocol version to which the group was upgraded by vote. This is `None` if the group still has the version
    /// of its genesis, or if no node supplied the governance state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub raised: Option<RaisedVersion>,
    /// A description of each extension that is switched on, such as `counter, version 1 at 0x5001`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub extensions: Vec<String>,
    /// The links to other groups, according to the node with the newest block.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<althing_types::status::LinkStatus>,
    /// The accounts of the relayers that the namespace runs for them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub relayers: Vec<althing_crds::v1alpha1::RelayerStatus>,
    /// Whether the Group's status records that the group has had an archive node.
    #[serde(skip)]
    pub had_archive_node: bool,
    /// Whether a local node has evidence of a fork: two different certified blocks at one height.
    pub forked: bool,
    /// Whether the group is stalled: a member that has the newest block reports that transactions are waiting and no
    /// block is being produced.
    pub stalled: bool,
    /// The sealers that keep the group from starting or from making its next block, according to the best-informed
    /// local node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<NodeId>,
    /// The local node to query for chain data: the member with the most blocks, preferring those that have not halted.
    /// It is never a node that has left the group or is still joining.
    #[serde(skip)]
    pub source: Option<NodeName>,
    /// A JSON-RPC URL at which Ethereum clients can reach the group through a running member. It is set only for nodes
    /// on this machine.
    pub endpoint: Option<String>,
    /// The same for pods of the cluster on which the nodes run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoint_in_cluster: Option<String>,
    /// The Ethereum chain id, which `eth_chainId` returns, or `None` if the genesis cannot be read.
    pub chain_id: Option<u64>,
    #[serde(skip)]
    pub genesis: Option<Arc<Genesis>>,
    /// The group's governance state, or `None` if no node supplied it.
    #[serde(skip)]
    pub chain: Option<ChainView>,
    /// The group's current `read`, `send` and `deploy` permissions. The list is empty if none were ever set.
    #[serde(skip)]
    pub permissions: Vec<PermissionStatus>,
}

/// The protocol version that a group has voted for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RaisedVersion {
    pub protocol_version: u32,
    /// The height of the first block that uses this protocol version.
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

/// The overall health of a group: whether it produces blocks, and whether it can tolerate another sealer failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Verdict {
    /// The group is healthy: more sealers are live than a quorum needs.
    Healthy,
    /// Exactly a quorum of sealers is live, so one more failure stops the group.
    AtRisk,
    /// The group is stalled: fewer than a quorum of sealers are live, or transactions are waiting without a new block.
    Stalled,
    /// The chain has forked. The group may make blocks, but gives no receipts for them.
    Forked,
    /// All of the group's nodes in this namespace are suspended.
    Suspended,
    Unknown,
}

impl NamespaceStatus {
    /// Returns whether all of this namespace's nodes, bridge agents and objects are ready or suspended.
    /// Anything that the user is not permitted to read is ignored.
    pub fn is_healthy(&self) -> bool {
        self.own_nodes()
            .all(|it| it.state.is_as_declared() || it.state == NodeHealth::Unknown)
            && self.bridges.iter().all(BridgeState::is_ready)
            && self.objects.iter().all(|it| it.state.is_ready())
    }

    /// Returns the node with this name, whether it is run in this namespace or elsewhere.
    pub fn node(&self, name: &str) -> Option<&NodeState> {
        self.nodes.iter().find(|node| node.name.as_str() == name)
    }

    /// Returns the node with this nodeID, whether it is run in this namespace or elsewhere.
    pub fn node_by_id(&self, id: &NodeId) -> Option<&NodeState> {
        self.nodes.iter().find(|node| node.node_id.as_ref() == Some(id))
    }

    /// Names the sealers that a group is waiting for, each with its agency. Returns `None` if there are none.
    pub fn silent_note(&self, group: &GroupState) -> Option<String> {
        self.index.names().silent_note(&group.silent, &self.owners)
    }

    /// Returns [`Self::node_label`], followed by the node's agency if that is known.
    pub fn node_with_agency(&self, id: &NodeId) -> String {
        self.index.names().node_with_agency(id, &self.owners)
    }

    /// Returns a node's name for display, or the first digits of its nodeID if the node is unknown.
    pub fn node_label(&self, id: &NodeId) -> String {
        self.index.names().node_label(id)
    }

    /// Returns the nodes that run, or should run, in this namespace.
    pub fn own_nodes(&self) -> impl Iterator<Item = &NodeState> {
        self.nodes.iter().filter(|node| node.is_own)
    }

    /// Returns the group with this id, if the namespace knows it.
    pub fn group(&self, id: GroupId) -> Option<&GroupState> {
        self.groups.iter().find(|group| group.id == id)
    }

    /// Returns the nodes, in this namespace or elsewhere, that run a group, should run it or are members on its chain,
    /// each with its state in that group.
    pub fn members(&self, id: GroupId) -> impl Iterator<Item = (&NodeState, &MemberState)> {
        self.nodes.iter().filter_map(move |node| Some((node, node.member(id)?)))
    }

    /// Returns the names of a group's archive nodes that are running and connected to a member in this namespace.
    pub fn archive_nodes(&self, id: GroupId) -> Vec<String> {
        self.reported_members(id, |history| &history.archive_nodes)
    }

    /// Returns the names of the connected members that have all historical states of a group at present, including its
    /// archive nodes.
    pub fn nodes_with_all_states(&self, id: GroupId) -> Vec<String> {
        self.reported_members(id, |history| &history.with_all_states)
    }

    /// Returns the sorted names of the nodes that this namespace's members of a group report as holding historical
    /// states. `list` selects which list of each report to read. A node that has left the group still lists itself, so
    /// its report is ignored.
    fn reported_members(&self, id: GroupId, list: fn(&HistoryStatus) -> &Vec<NodeId>) -> Vec<String> {
        let members = self.members(id).filter(|(_, member)| !member.is_outside());
        let ids = members.filter_map(|(_, member)| member.history.as_ref()).flat_map(list);
        let names: BTreeSet<_> = ids.map(|id| self.node_label(id)).collect();
        names.into_iter().collect()
    }

    /// Returns this namespace's nodes that run a group or are configured to, each with its state in that group.
    pub fn hosts(&self, id: GroupId) -> impl Iterator<Item = (&NodeState, &MemberState)> {
        self.members(id).filter(|(_, member)| member.is_hosted())
    }

    /// Returns whether a running node is in none of its groups yet, and other agencies have still to vote it in. Until then it gets
    /// no blocks, so it may not become ready.
    pub fn awaits_partners(&self, node: &NodeState) -> bool {
        let concerns_it = |it: &&Approval| it.changes.iter().any(|change| change.subject == node.name.as_str());
        let mut pending = self.approvals.iter().filter(concerns_it);
        node.state.is_running()
            && node.groups.iter().all(MemberState::is_outside)
            && pending.any(|it| it.votes < it.needed)
    }

    /// Returns the highest block of a group that is known to have existed, even if no ledger here has it any more. The
    /// sources are the checkpoints and the records of backups that this namespace's nodes report. A checkpoint does not
    /// count if one of `recoveries` has abandoned its block.
    pub fn known_height(&self, id: GroupId, recoveries: &[RecoveredHeight]) -> Option<u64> {
        let members = || self.hosts(id).map(|(_, member)| member);
        let checkpoints = members()
            .filter_map(|member| member.history.as_ref()?.trusted_checkpoint.as_ref())
            .filter(|it| !it.is_abandoned_by(recoveries))
            .map(|it| it.height);
        let backups = members()
            .filter_map(|member| member.backup.as_ref())
            .filter_map(|backup| backup.missing_height.max(backup.last_good.map(|it| it.height)));
        checkpoints.chain(backups).max()
    }

    /// Returns how far a group is with its genesis snapshot, unless the member with the most blocks has loaded it.
    pub fn loading(&self, id: GroupId) -> Option<&str> {
        let members = self
            .members(id)
            .map(|(_, member)| (member.height, member.loading.as_deref()));
        althing_planner::health::status::snapshot_progress(members)
    }
}

impl NodeState {
    /// Returns whether the node could not be queried for a reason that says nothing about its health, such as a missing permission.
    pub fn is_hidden(&self) -> bool {
        self.unreachable.as_ref().is_some_and(|it| !it.is_conclusive())
    }

    /// Returns the node's state in the group `id`, or `None` if it has no part in that group.
    pub fn member(&self, id: GroupId) -> Option<&MemberState> {
        self.groups.iter().find(|member| member.group == id)
    }
}

impl MemberState {
    /// Returns whether the node is in a state to vote on the next block. Whether it is a sealer is not checked.
    pub const fn can_vote(&self) -> bool {
        self.height.is_some() && !self.halted && !self.abstains && !self.lacks_store()
    }

    /// Returns whether the node's ledger has yet to reach the height of its trusted checkpoint.
    pub fn is_below_checkpoint(&self) -> bool {
        self.history
            .as_ref()
            .zip(self.height)
            .is_some_and(|(history, height)| is_below_checkpoint(history, height))
    }

    /// Returns whether the node's external database is unusable. The node then cannot record its consensus votes, even
    /// if it does not yet report the group as halted.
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

    /// Returns whether the node is known to be neither a sealer nor an observer on the group's chain.
    pub const fn is_outside(&self) -> bool {
        matches!(self.role, ChainRole::Joining | ChainRole::Removed | ChainRole::Free)
    }

    /// Returns whether the node belongs to this namespace and either runs the group or is configured to.
    pub const fn is_hosted(&self) -> bool {
        self.declared || self.halted || self.height.is_some()
    }
}

impl GroupState {
    /// Returns how many blocks above the genesis block the best local node has, or `None` if none reports on the group.
    pub fn sealed_blocks(&self) -> Option<u64> {
        self.height.map(|height| height.saturating_sub(self.genesis_height))
    }

    /// Returns the group's name for display, or a text such as `group 7` if it has no name.
    pub fn label(&self) -> String {
        let number = || format!("group {}", self.id);
        self.name.as_ref().map_or_else(number, ToString::to_string)
    }

    /// Returns whether the group is known to have fewer than a quorum of sealers that can vote.
    pub const fn lacks_quorum(&self) -> bool {
        !self.sealers.is_empty() && self.possible_voters < self.quorum
    }
}

impl Verdict {
    /// Returns the group's health as the status table shows it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::AtRisk => "one more failure stops it",
            Self::Stalled => "stalled",
            Self::Forked => "forked: no receipts",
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

/// Returns the name of a consensus protocol as it is spelt in manifests.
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
