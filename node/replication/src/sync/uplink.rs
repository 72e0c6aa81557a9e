//! Chooses an observer's *uplink*: the member that forwards its transactions to the sealers that it is not connected to
//! (ADR 0054).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use althing_types::{NodeId, SealerSet};

use super::{LAG_BLOCKS_MAX, Status};
use crate::gossip::OWN_AFTER_MS;

/// The maximum number of hops from an observer to a quorum ([`Status::distance`]). It ends the routing loop in which
/// observers that are cut off together choose each other as uplink (the member that relays an observer's transactions),
/// and keep raising their distances.
const DISTANCE_MAX: u8 = 4;

/// An observer's choice of the member that forwards its transactions to the sealers.
#[derive(Debug, Default)]
pub(super) struct Uplink {
    chosen: Option<(NodeId, Status)>,
    since_ms: u64,
    /// For each member, when a transaction last stayed pending too long while it was the uplink (the member that relays
    /// an observer's transactions). A new connection does not clear the entry.
    failed_ms: BTreeMap<NodeId, u64>,
}

impl Uplink {
    pub(super) const fn chosen(&self) -> Option<(NodeId, Status)> {
        self.chosen
    }

    /// Chooses the uplink (the member that relays an observer's transactions) among the `members` that are in sync: the
    /// one with the fewest hops to a quorum, then the least recent failure, then a sealer. Among equals the first wins,
    /// so that the choice is stable and a client's transactions keep their order.
    pub(super) fn choose(
        &mut self,
        members: impl Iterator<Item = (NodeId, Status)>,
        height: u64,
        sealers: &SealerSet,
        now_ms: u64,
    ) {
        let near = members.filter(|(_, status)| {
            status.distance.is_some_and(|it| (1..DISTANCE_MAX).contains(&it))
                && status.height.saturating_add(LAG_BLOCKS_MAX) >= height
        });
        // Distance takes precedence over failures: a farther member may route through this node, and a backlog makes
        // every uplink fail.
        let best =
            near.min_by_key(|(peer, status)| (status.distance, self.failed_ms.get(peer), !sealers.contains(peer)));
        if best.map(|(peer, _)| peer) != self.chosen.map(|(peer, _)| peer) {
            self.since_ms = now_ms;
        }
        self.chosen = best;
    }

    /// Records a failure of the current uplink (the member that relays an observer's transactions) if a transaction has
    /// been pending too long, so that an equally near member is preferred next. Only transactions sent through this
    /// uplink count, or one that no leader includes would keep changing the choice.
    pub(super) fn judge(&mut self, now_ms: u64, is_waiting: impl FnOnce(RangeInclusive<u64>) -> bool) {
        let ages_ms = OWN_AFTER_MS..=now_ms.saturating_sub(self.since_ms);
        if let Some((peer, _)) = self.chosen
            && !ages_ms.is_empty()
            && is_waiting(ages_ms)
        {
            self.failed_ms.insert(peer, now_ms);
            self.since_ms = now_ms;
        }
    }

    pub(super) fn retain(&mut self, is_member: impl Fn(&NodeId) -> bool) {
        self.failed_ms.retain(|peer, _| is_member(peer));
    }
}

#[cfg(test)]
mod tests {
    use althing_types::B256;

    use super::*;

    /// The choice at height 10 among members given as (number, height, distance). The numbers 1 to 4 seal.
    fn choice(uplink: &mut Uplink, members: &[(u8, u64, u8)], now_ms: u64) -> Option<u8> {
        let node = |byte| NodeId::new([byte; 64]);
        let members = members.iter().map(|&(peer, height, distance)| {
            let status = Status {
                height,
                hash: B256::ZERO,
                begun: true,
                unix_ms: 0,
                abstains_through: 0,
                can_sign: true,
                available: Default::default(),
                distance: Some(distance),
            };
            (node(peer), status)
        });
        uplink.choose(members, 10, &SealerSet::new((1..=4).map(node).collect()), now_ms);
        uplink.chosen().map(|(peer, _)| peer.as_bytes()[0])
    }

    #[test]
    fn member_is_skipped_when_behind_or_impossibly_near() {
        let members = [(0, 10, 1), (1, 8, 1), (2, 10, 0), (3, 9, 1), (4, 10, 1)];
        assert_eq!(choice(&mut Uplink::default(), &members, 0), Some(3));
        assert_eq!(choice(&mut Uplink::default(), &members[1..3], 0), None);
    }

    #[test]
    fn nearest_members_take_turns_while_transactions_keep_waiting() {
        let mut uplink = Uplink::default();
        let members = [(1, 10, 1), (2, 10, 1), (5, 10, 1), (6, 10, 2)];
        let turns = [0, 1, 2, 3].map(|turn| {
            uplink.judge(turn * OWN_AFTER_MS, |_| true);
            choice(&mut uplink, &members, turn * OWN_AFTER_MS).unwrap()
        });
        assert_eq!(turns, [1, 2, 5, 1]);
    }
}
