//! Identity, status and events of a node and its groups.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use althing_types::genesis::{ConsensusKind, StateKind};
use althing_types::{Address, B256, GroupId, NodeId};

use super::Head;

/// Facts of the binary and its chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientVersion {
    /// The version of the software, `0.1.0`.
    pub version: String,
    /// The consortium's chain id.
    pub chain_id: u64,
    /// The end of FISCO's version, by which its SDKs tell the edition: ` gm`, or nothing.
    pub version_suffix: &'static str,
    /// When it was built; empty when unknown.
    pub build_time: String,
    /// On what it was built, `Linux/x86_64/dev`.
    pub build_type: String,
    /// The branch it was built from; empty when unknown.
    pub git_branch: String,
    /// The commit it was built from; empty when unknown.
    pub git_commit: String,
}

/// A node on the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerInfo {
    /// Its identity.
    pub node_id: NodeId,
    /// Its address, none when it is not known.
    pub address: Option<SocketAddr>,
    /// The agency of its certificate (organisation name).
    pub agency: String,
    /// The name in its certificate (common name).
    pub name: String,
    /// The AMOP topics of its applications.
    pub topics: std::sync::Arc<[String]>,
}

/// The rules of a group's EVM, as far as `eth_config` tells them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fork {
    /// The fork hash of EIP-6122.
    pub id: [u8; 4],
    /// Ethereum's precompiled contracts, by the names of EIP-7910.
    pub precompiles: BTreeMap<String, Address>,
}

/// Properties that do not change while the group runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupInfo {
    pub group: GroupId,
    /// The consortium's chain id.
    pub chain_id: u64,
    /// The chain id Ethereum clients see.
    pub evm_chain_id: u64,
    /// The hash of block 0.
    pub genesis_hash: B256,
    /// The nodeID of this node.
    pub own: NodeId,
    /// How blocks are agreed on.
    pub consensus: ConsensusKind,
    /// The schedule of an Aura group.
    pub steps: Option<althing_types::Steps>,
    /// The commitment scheme of the state root.
    pub state: StateKind,
    /// Gas a call may use when it names none.
    pub gas_limit: u64,
}

/// The consensus as one node sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConsensusStatus {
    /// The view; none in a protocol without.
    pub view: Option<u64>,
    /// The leader of the current round.
    pub leader: Option<NodeId>,
    /// Whether this node gave up on the leader.
    pub leader_failed: bool,
    /// The sealers of the next block, ascending.
    pub sealers: Vec<NodeId>,
    /// How many sealers this node is connected to, without itself.
    pub connected: u64,
    pub synthetic_views: SyntheticViews,
}

/// The numbers that FISCO's methods show as views: seconds since 1970 for a node that works in a group that could make a block, and
/// otherwise 0 (ADR 0071).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SyntheticViews {
    /// This node's, also if it is an observer.
    pub own: u64,
    /// Each sealer's, ascending.
    pub sealers: Vec<(NodeId, u64)>,
}

/// The block sync as one node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyncStatus {
    /// Whether the node is joining, catching up or fetching old blocks.
    pub syncing: bool,
    /// The height sync began at; the head when it is not syncing.
    pub starting_height: u64,
    /// The highest of the block that peers have announced, the node's checkpoint and its head.
    pub highest: Head,
    /// The latest announcement of each connected peer.
    pub peers: Vec<PeerHead>,
}

/// The head that a peer announced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerHead {
    /// The peer.
    pub node_id: NodeId,
    pub head: Head,
    /// Its block 0.
    pub genesis_hash: B256,
}

/// Transactions since block 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// All of them.
    pub transactions: u64,
    /// Those that failed.
    pub failed: u64,
    /// The block counted up to.
    pub height: u64,
}
