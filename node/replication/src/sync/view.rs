//! The state that sync publishes, and the live and silent sealers that follow from it.

use std::collections::BTreeMap;

use althing_consensus::ConsensusStatus;
use althing_types::NodeId;

use super::Status;

/// The age up to which a peer's status counts as recent. It is five times the longest interval between announcements,
/// so that a loaded machine does not count as down.
pub const STATUS_AGE_MS_MAX: u64 = 5_000;

/// How many blocks a node may be behind and still count as in sync, since the newest block may be in transit.
pub const LAG_BLOCKS_MAX: u64 = 1;

/// A snapshot of the sync state, for RPC and readiness.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SyncView {
    /// Whether blocks are being fetched.
    pub syncing: bool,
    /// The height of the ledger when the current catch-up began; 0 while the node is not syncing.
    pub starting_height: u64,
    /// The highest announced status that at least one honest sealer must have reached. An observer that is connected to
    /// too few sealers to know uses the status of the member that relays its transactions.
    pub highest: Option<Status>,
    /// The member through which this observer reaches the sealers: the one with the fewest hops to a quorum, according
    /// to its recent status. It is `None` on a sealer.
    pub uplink: Option<NodeId>,
    /// Whether this node, having no vote log, has concluded that the group has already voted, so that it must not vote
    /// for a while, in case it contradicts a lost vote.
    pub group_has_begun: bool,
    /// The latest announcement of each connected peer.
    pub peers: Vec<(NodeId, Status)>,
    /// The arrival time of each announcement, on this node's monotonic clock.
    pub received_ms: BTreeMap<NodeId, u64>,
}

impl SyncView {
    /// Returns the latest status of `peer`, if it is at most `age_ms` old.
    pub fn recent_status(&self, peer: &NodeId, now_ms: u64, age_ms: u64) -> Option<Status> {
        if now_ms.saturating_sub(*self.received_ms.get(peer)?) > age_ms {
            return None;
        }
        let status = self.peers.iter().find(|(member, _)| member == peer);
        status.map(|(_, status)| *status)
    }
}

/// Returns the live sealers in ascending order: those that are connected, have not suspended voting, have a recent
/// status and are at most one block behind this node. This node itself counts if `own_in_sync` is set.
pub fn live(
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
                status.height.saturating_add(LAG_BLOCKS_MAX) >= own_height
                    && status.abstains_through <= own_height
                    && status.can_sign
            })
    };
    consensus.sealers.as_slice().iter().filter(is_live).copied().collect()
}

/// Returns the sealers that the group is waiting for, in ascending order, or none if it is able to make blocks.
///
/// While this node waits to learn whether the group is new, they are the sealers that do not report so. Otherwise they
/// are the sealers that are not [`live`] and, if transactions have waited too long (`is_stalled`), those whose votes are
/// missing.
pub fn silent(
    own: NodeId,
    genesis_height: u64,
    is_stalled: bool,
    consensus: &ConsensusStatus,
    sync: &SyncView,
    now_ms: u64,
) -> Vec<NodeId> {
    let height = consensus.head.height;
    let is_behind = sync.highest.is_some_and(|highest| highest.height > height);
    // An observer that follows the chain through another member need not reach any sealer.
    let is_relayed = sync.uplink.is_some() && !consensus.quorum_connected();
    if is_behind || is_relayed {
        return Vec::new();
    }
    let sealers = consensus.sealers.as_slice().iter().copied();
    if height == genesis_height && consensus.abstaining_through == Some(u64::MAX) && !sync.group_has_begun {
        let status = |sealer: &NodeId| sync.recent_status(sealer, now_ms, STATUS_AGE_MS_MAX);
        return sealers
            .filter(|it| *it != own && status(it).is_none_or(|status| status.begun))
            .collect();
    }
    let live = live(
        own,
        consensus.abstaining_through.is_none(),
        height,
        consensus,
        sync,
        now_ms,
    );
    if live.len() >= consensus.quorum() && !is_stalled {
        return Vec::new();
    }
    // Without a live quorum, even a healthy sealer may have nothing to vote on.
    let votes_are_due = is_stalled && live.len() >= consensus.quorum();
    sealers
        .filter(|it| !live.contains(it) || (votes_are_due && consensus.missing_votes.contains(it)))
        .collect()
}
