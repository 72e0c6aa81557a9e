//! The version, peer, consensus and sync information that the backend provides to RPC handlers.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use althing_types::genesis::{ConsensusKind, StateKind};
use althing_types::{Address, B256, GroupId, NodeId};

use super::Head;

use super::BackendError;

/// The program's version and build information, and the consortium's chain id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientVersion {
    /// The version of the program, such as `0.1.0`.
    pub version: String,
    /// The consortium's chain id.
    pub chain_id: u64,
    /// The suffix of FISCO's version string, from which its SDKs detect the algorithms: ` gm` with Chinese SM
    /// cryptography, otherwise empty.
    pub version_suffix: &'static str,
    /// The time at which the program was built, or empty if unknown.
    pub build_time: String,
    /// The platform for which the program was built, such as `linux/x86_64`.
    pub build_type: String,
    /// The Git branch from which the program was built, or empty if unknown.
    pub git_branch: String,
    /// The Git commit from which the program was built, or empty if unknown.
    pub git_commit: String,
}

/// The identity, address and AMOP topics of a peer or of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerInfo {
    /// The node's ID, which is its public key.
    pub node_id: NodeId,
    /// The node's network address, if known.
    pub address: Option<SocketAddr>,
    /// The node's agency: the organisation name in its certificate.
    pub agency: String,
    /// The node's name: the common name in its certificate.
    pub name: String,
    /// The AMOP messaging topics to which the node's applications subscribe.
    pub topics: std::sync::Arc<[String]>,
}

/// The properties of a group's EVM that `eth_config` reports.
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
    /// The hash of the genesis block.
    pub genesis_hash: B256,
    /// The height of the genesis block. The blocks below it are those of the chain from which the group took its state.
    pub genesis_height: u64,
    /// The nodeID of this node.
    pub own: NodeId,
    /// The group's consensus protocol.
    pub consensus: ConsensusKind,
    /// The schedule of proposers' time slots under Aura consensus, or `None` for other protocols.
    pub steps: Option<althing_types::Steps>,
    /// How the state root is computed. Only a trie supports state proofs.
    pub state: StateKind,
    /// The gas limit of a transaction according to the genesis.
    pub gas_limit: u64,
}

impl GroupInfo {
    /// Fails with [`BackendError::OnSourceChain`] if `height` is below the genesis block.
    pub const fn require_own(&self, height: u64) -> Result<(), BackendError> {
        if height < self.genesis_height {
            return Err(BackendError::OnSourceChain {
                height,
                genesis_height: self.genesis_height,
            });
        }
        Ok(())
    }

    /// Checks that the group has all events that a search of the blocks `from` to `to` asks for.
    ///
    /// Clients ask for all events of a ledger with a search from block 0, or from block 1 in FISCO's SDKs, so such a
    /// search begins at the genesis block. Any other block of the source chain was named on purpose.
    pub const fn require_own_events(&self, from: u64, to: u64) -> Result<(), BackendError> {
        self.require_own(if from <= 1 { to } else { from })
    }
}

/// The state of the consensus on one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConsensusStatus {
    /// The current consensus view (round number), or `None` for Raft, which has no views.
    pub view: Option<u64>,
    /// The leader of the current round.
    pub leader: Option<NodeId>,
    /// Whether this node considers the leader to have failed.
    pub leader_failed: bool,
    /// The sealers of the next block, ascending.
    pub sealers: Vec<NodeId>,
    /// The number of other sealers to which this node is connected.
    pub connected: u64,
    pub synthetic_views: SyntheticViews,
}

/// Health indicators that FISCO's methods report in place of real consensus views, because FISCO's monitors expect
/// views to keep rising (ADR 0071). A value is the time in seconds since 1970 if the node is working and its group can
/// produce blocks, and otherwise 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SyntheticViews {
    /// The health indicator that FISCO's methods report as this node's consensus view, even for an observer: the Unix
    /// time in seconds while healthy, otherwise 0.
    pub own: u64,
    /// The health indicator that FISCO's methods report as each sealer's consensus view, sorted by nodeID: the Unix
    /// time in seconds while healthy, otherwise 0.
    pub sealers: Vec<(NodeId, u64)>,
}

/// The progress of block synchronisation on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyncStatus {
    /// Whether the node is joining, catching up or fetching old blocks.
    pub syncing: bool,
    /// The height at which the current sync started, or the head's height if none is running.
    pub starting_height: u64,
    /// The highest known block, from peers' announcements, the node's checkpoint or its own ledger.
    pub highest: Head,
    /// The chain head that each connected peer last announced.
    pub peers: Vec<PeerHead>,
}

/// The newest block that a peer has announced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerHead {
    /// The peer that announced this block.
    pub node_id: NodeId,
    pub head: Head,
    /// The hash of the peer's block 0.
    pub genesis_hash: B256,
}

/// The numbers of transactions in the chain since block 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// The total number of transactions, including failed ones.
    pub transactions: u64,
    /// The number of failed transactions.
    pub failed: u64,
    /// The height of the last block that the counts include.
    pub height: u64,
}
