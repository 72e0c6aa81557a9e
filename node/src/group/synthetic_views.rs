//! Computes the numbers that FISCO's methods report as consensus views (ADR 0071).
//!
//! FISCO's monitors consider a sealer dead if neither its height nor its view advances, and the real view of an idle
//! group never changes. The node therefore reports the time in seconds since 1970 for a healthy sealer, and 0 for any
//! other.

use althing_consensus::ConsensusStatus;
use althing_replication::sync::SyncView;
use althing_rpc::backend::SyntheticViews;
use althing_types::NodeId;
use althing_types::status::GroupStatus;

use super::Group;

impl Group {
    /// Returns the numbers to report as consensus views to FISCO's monitors, which consider a node dead unless its
    /// height or view advances. They are the current time for each healthy node, and otherwise 0.
    pub fn synthetic_views(&self) -> SyntheticViews {
        let now_ms = self.clock().unix_ms();
        synthetic_views(self.own(), &self.status(), &self.consensus(), &self.sync(), now_ms)
    }
}

fn synthetic_views(
    own: NodeId,
    status: &GroupStatus,
    consensus: &ConsensusStatus,
    sync: &SyncView,
    now_ms: u64,
) -> SyntheticViews {
    let last_heard_ms = |sealer: &NodeId| {
        if *sealer == own {
            return Some(now_ms);
        }
        // A sealer that has halted or lost its quorum still announces its height, but no distance to a quorum.
        let (_, announced) = sync.peers.iter().find(|(peer, _)| peer == sealer)?;
        announced.distance.map(|_| announced.unix_ms)
    };
    let working = |sealer: &NodeId| {
        if status.live.contains(sealer) {
            last_heard_ms(sealer)
        } else {
            None
        }
    };
    let sealers = consensus.sealers.as_slice();
    // An observer that is not connected to a quorum relies on its uplink, the member through which it follows the
    // chain.
    let has_quorum = sealers.iter().filter_map(working).count() >= consensus.quorum()
        || (!consensus.quorum_connected() && sync.uplink.is_some());
    let group_works = has_quorum && status.halted.is_none() && !status.stalled;
    let seconds = |ms: Option<u64>| if group_works { ms.unwrap_or(0) / 1_000 } else { 0 };
    SyntheticViews {
        own: seconds(status.in_sync.then_some(now_ms)),
        sealers: sealers.iter().map(|it| (*it, seconds(working(it)))).collect(),
    }
}

#[cfg(test)]
mod tests {
    use althing_types::B256;

    use super::*;
    use crate::group::testing::{consensus, node};
    use althing_replication::sync::Status;

    /// The pulses of a node and of the four sealers, of which the first three work until `change` says otherwise.
    fn views(own: u8, change: impl FnOnce(&mut GroupStatus, &mut ConsensusStatus, &mut SyncView)) -> (u64, Vec<u64>) {
        let announced = |peer: u8| Status {
            height: 10,
            hash: B256::ZERO,
            begun: true,
            unix_ms: u64::from(peer) * 1_000,
            abstains_through: 0,
            can_sign: true,
            available: Default::default(),
            distance: Some(1),
        };
        let mut sync = SyncView {
            peers: [2, 3, 4].map(|peer| (node(peer), announced(peer))).into(),
            ..SyncView::default()
        };
        let mut status = GroupStatus {
            in_sync: true,
            live: [1, 2, 3].map(node).into(),
            ..GroupStatus::default()
        };
        let mut consensus = consensus();
        change(&mut status, &mut consensus, &mut sync);
        let SyntheticViews { own, sealers } = synthetic_views(node(own), &status, &consensus, &sync, 9_500);
        (own, sealers.into_iter().map(|(_, view)| view).collect())
    }

    #[test]
    fn only_live_sealers_have_a_view() {
        assert_eq!(views(1, |_, _, _| ()), (9, vec![9, 2, 3, 0]));
        let abstaining = views(1, |status, _, _| {
            status.in_sync = false;
            status.live = [2, 3, 4].map(node).into();
        });
        assert_eq!(abstaining, (0, vec![0, 2, 3, 4]));
    }

    #[test]
    fn views_are_zero_when_the_group_could_make_no_block() {
        let none = (0, vec![0; 4]);
        assert_eq!(views(1, |status, _, _| status.live = [1, 2].map(node).into()), none);
        assert_eq!(views(1, |_, _, sync| sync.peers[0].1.distance = None), none);
        assert_eq!(views(1, |status, _, _| status.stalled = true), none);
        assert_eq!(views(1, |status, _, _| status.halted = Some(String::new())), none);
    }

    #[test]
    fn observer_behind_one_member_has_a_view_while_it_follows() {
        for (uplink, expected) in [(Some(node(2)), (9, vec![0, 2, 0, 0])), (None, (0, vec![0; 4]))] {
            let found = views(5, |status, consensus, sync| {
                status.live = [node(2)].into();
                sync.uplink = uplink;
                consensus.sealing = false;
                consensus.connected = vec![node(2)];
            });
            assert_eq!(found, expected);
        }
    }
}
