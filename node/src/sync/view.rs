//! The state that the sync thread publishes, and the live sealers that follow from it.

use std::collections::BTreeMap;

use althing_consensus::ConsensusStatus;
use althing_types::NodeId;

use super::Status;

/// How long ago a peer may have said where it is and still count, milliseconds: ten times the pause between two
/// announcements, so that a loaded machine is not called dead.
pub(crate) const STATUS_AGE_MS_MAX: u64 = 5_000;

/// How many blocks an announcement may be behind: the newest is on its way.
pub(crate) const LAG_BLOCKS_MAX: u64 = 1;

/// Where sync stands, for RPC and readiness.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SyncView {
    /// Whether blocks are being fetched.
    pub syncing: bool,
    /// The height this sync began at.
    pub starting_height: u64,
    /// The highest block that an honest sealer has announced.
    pub highest: Option<Status>,
    /// The latest announcement of each connected peer.
    pub peers: Vec<(NodeId, Status)>,
    /// When each of them did, on this node's monotonic clock, milliseconds.
    pub received_ms: BTreeMap<NodeId, u64>,
}

impl SyncView {
    /// A member's latest status, if it is at most `age_ms` old.
    pub fn recent_status(&self, peer: &NodeId, now_ms: u64, age_ms: u64) -> Option<Status> {
        let recent = now_ms.saturating_sub(*self.received_ms.get(peer)?) <= age_ms;
        let status = self.peers.iter().find(|(member, _)| member == peer);
        status.filter(|_| recent).map(|(_, status)| *status)
    }
}

/// The sealers that are connected, do not abstain, were heard of lately and have the newest block this node knows to be one, or the one
/// before; ascending.
pub(crate) fn live(
    own: NodeId,
    own_in_sync: bool,
    own_height: u64,
    consensus: &ConsensusStatus,
    sync: &SyncView,
    now_ms: u64,
) -> Vec<NodeId> {
    let is_live = |sealer: &&NodeId| {
        if **sealer == own {
            return own_in_sync;
        }
        let recent_status = sync.recent_status(sealer, now_ms, STATUS_AGE_MS_MAX);
        consensus.connected.contains(sealer)
            && recent_status.is_some_and(|status| {
                status.height.saturating_add(LAG_BLOCKS_MAX) >= own_height && status.abstains_through <= own_height
            })
    };
    consensus.sealers.as_slice().iter().filter(is_live).copied().collect()
}
