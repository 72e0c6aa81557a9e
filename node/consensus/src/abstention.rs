//! The height through which a sealer without its vote log abstains (spec/ledger.md 3, ADR 0007). Node and simulator share this rule.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{FaultModel, NodeId, SealerSet};

/// A node's own account of its ledger and its votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standing {
    /// The height of its last block.
    pub height: u64,
    /// Whether it has ever voted in this group, or has a block above 0.
    pub begun: bool,
    /// Whether it may have lost votes above its last block.
    pub abstains: bool,
}

/// The standings that peers have reported to this process.
#[derive(Debug, Default)]
pub struct Witnesses {
    /// The latest of each connected peer.
    standings: BTreeMap<NodeId, Standing>,
    /// Peers that have reported that they had not begun. The report still counts after they begin, because their votes then
    /// postdate the loss of this node's.
    fresh: BTreeSet<NodeId>,
}

impl Witnesses {
    pub fn report(&mut self, peer: NodeId, standing: Standing) {
        if !standing.begun {
            self.fresh.insert(peer);
        }
        self.standings.insert(peer, standing);
    }

    pub fn disconnect(&mut self, peer: &NodeId) {
        self.standings.remove(peer);
    }

    /// Drops all reports of the peers that `stays` rejects.
    pub fn retain(&mut self, stays: impl Fn(&NodeId) -> bool) {
        self.standings.retain(|peer, _| stays(peer));
        self.fresh.retain(stays);
    }

    /// Called when a running node finds that votes were lost: a report from before that proves nothing about them.
    pub fn forget_fresh(&mut self) {
        self.fresh.clear();
    }

    /// The last height at which this node must not vote: 0 if the group is new, and `None` until enough sealers have reported.
    ///
    /// The node is no witness of its own, because its memory is what was lost. With itself in the quorum, one liar and one sealer
    /// that was down would suffice to hide the heights at which it voted.
    pub fn abstain_through(
        &self,
        own: &NodeId,
        standing: Standing,
        sealers: &SealerSet,
        model: FaultModel,
    ) -> Option<u64> {
        let others = || sealers.as_slice().iter().filter(|sealer| *sealer != own);
        let quorum = model.quorum(sealers.len());
        let needed = quorum.min(others().count());
        // Majorities may share a single sealer, which may have lost its disk too. So all others must be new, and heights count only from
        // those that have their votes.
        let is_tight = model == FaultModel::Crash;
        let needed_fresh = if is_tight { others().count() } else { needed };
        // In a group of up to three the others are no quorum, and this node's own beginning is evidence against a new group.
        if needed == quorum || !standing.begun {
            let is_fresh = |peer: &&NodeId| self.fresh.contains(*peer);
            if others().filter(is_fresh).count() >= needed_fresh {
                return Some(0);
            }
            // Abstaining too early would stop a new group for good.
            let may_be_fresh = |peer: &&NodeId| is_fresh(peer) || !self.standings.contains_key(*peer);
            if others().filter(may_be_fresh).count() >= needed_fresh {
                return None;
            }
        }
        // Any quorum will do, so a false height that never comes with its blocks is left out.
        let witnesses = others().filter_map(|peer| self.standings.get(peer));
        let heights = witnesses.filter(|it| !(is_tight && it.abstains)).map(|it| it.height);
        // A majority meets those of the next sealer set, but not those of the set after it: no witness may be ahead.
        let reach = standing.height + u64::from(!is_tight);
        let reached: Vec<u64> = heights.filter(|height| *height <= reach).collect();
        // A vote at height h needs the certificate of h - 1. One honest witness signed that, and so has block h - 2. Raft's
        // acknowledgement also binds at the next height.
        let margin = 2 + u64::from(is_tight);
        (reached.len() >= needed).then(|| reached.into_iter().fold(standing.height, u64::max) + margin)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEW: Standing = Standing {
        height: 0,
        begun: false,
        abstains: false,
    };

    const fn at(height: u64) -> Standing {
        Standing {
            height,
            begun: true,
            abstains: false,
        }
    }

    fn node(byte: u8) -> NodeId {
        NodeId::new([byte; 64])
    }

    fn reported(reports: &[(u8, Standing)]) -> Witnesses {
        let mut witnesses = Witnesses::default();
        for (peer, standing) in reports {
            witnesses.report(node(*peer), *standing);
        }
        witnesses
    }

    /// The result for node 1 in a group of the nodes 1 to `sealers`.
    fn through(sealers: u8, own: Standing, witnesses: &Witnesses) -> Option<u64> {
        let sealers = SealerSet::new((1..=sealers).map(node).collect());
        witnesses.abstain_through(&node(1), own, &sealers, FaultModel::default())
    }

    #[test]
    fn liar_and_stale_sealer_do_not_hide_the_heights_of_lost_votes() {
        // Nodes 1, 3 and 4 committed blocks 4 to 6 while node 2 was down. Node 3 denies it.
        let mut witnesses = reported(&[(2, at(3)), (3, at(3))]);
        assert_eq!(through(4, at(3), &witnesses), None);
        witnesses.report(node(4), at(6));
        assert_eq!(through(4, at(3), &witnesses), None, "it has yet to catch up");
        assert_eq!(through(4, at(6), &witnesses), Some(8));
    }

    #[test]
    fn liar_and_late_sealer_do_not_pass_a_running_group_for_new() {
        let mut witnesses = reported(&[(2, NEW), (3, NEW)]);
        assert_eq!(through(4, NEW, &witnesses), None);
        witnesses.report(node(4), at(6));
        assert_eq!(through(4, NEW, &witnesses), None);
        assert_eq!(through(4, at(6), &witnesses), Some(8));
    }

    #[test]
    fn node_without_vote_log_abstains_until_quorum_reports() {
        let mut witnesses = reported(&[(2, at(9)), (3, at(10)), (9, at(10))]);
        assert_eq!(through(4, at(10), &witnesses), None, "node 9 does not seal");
        witnesses.report(node(4), at(2));
        assert_eq!(through(4, at(9), &witnesses), Some(12));
        assert_eq!(through(4, at(10), &witnesses), Some(12));
        witnesses.disconnect(&node(4));
        assert_eq!(through(4, at(10), &witnesses), None);
    }

    #[test]
    fn one_false_height_does_not_cause_endless_abstention() {
        let mut witnesses = reported(&[2, 3, 4, 5].map(|peer| (peer, at(10))));
        witnesses.report(node(7), at(u64::MAX));
        assert_eq!(through(7, at(10), &witnesses), None);
        witnesses.report(node(6), at(10));
        assert_eq!(through(7, at(10), &witnesses), Some(12));
    }

    #[test]
    fn a_group_that_has_not_begun_starts_without_abstention() {
        for (sealers, needed) in [(2, 1), (3, 2), (4, 3), (7, 5)] {
            let mut witnesses = Witnesses::default();
            for peer in 2..2 + needed {
                assert_eq!(through(sealers, NEW, &witnesses), None, "{sealers} sealers");
                witnesses.report(node(peer), NEW);
            }
            assert_eq!(through(sealers, NEW, &witnesses), Some(0), "{sealers} sealers");
        }
    }

    #[test]
    fn sole_sealer_does_not_abstain_when_the_group_is_new() {
        assert_eq!(through(1, NEW, &Witnesses::default()), Some(0));
        assert_eq!(through(1, at(5), &Witnesses::default()), Some(7));
    }

    #[test]
    fn early_sealer_does_not_block_starting_sealers() {
        let mut witnesses = reported(&[(2, NEW), (2, at(0)), (3, at(0)), (4, NEW), (5, NEW), (6, NEW)]);
        assert_eq!(through(7, NEW, &witnesses), None, "the seventh may not have begun");
        witnesses.report(node(7), NEW);
        assert_eq!(through(7, NEW, &witnesses), Some(0));
    }

    #[test]
    fn wiped_sealer_abstains_when_two_of_four_had_begun() {
        let witnesses = reported(&[(2, at(0)), (3, at(0)), (4, NEW)]);
        assert_eq!(through(4, NEW, &witnesses), Some(2));
    }

    #[test]
    fn second_lost_disk_is_no_witness_in_a_raft_group() {
        let sealers = SealerSet::new((1..=5).map(node).collect());
        let through =
            |own, witnesses: &Witnesses| witnesses.abstain_through(&node(1), own, &sealers, FaultModel::Crash);
        // Nodes 1, 2 and 3 made six blocks alone. Node 2 has lost its disk too.
        let mut witnesses = reported(&[(2, Standing { abstains: true, ..NEW }), (4, NEW), (5, NEW)]);
        assert_eq!(through(NEW, &witnesses), None);
        assert_eq!(through(at(1), &witnesses), None);
        witnesses.report(node(3), at(6));
        assert_eq!(through(at(5), &witnesses), None);
        assert_eq!(through(at(6), &witnesses), Some(9));
    }

    #[test]
    fn fresh_start_does_not_excuse_votes_lost_later() {
        let mut witnesses = reported(&[2, 3, 4].map(|peer| [(peer, NEW), (peer, at(7))]).concat());
        witnesses.forget_fresh();
        assert_eq!(through(4, at(7), &witnesses), Some(9));
    }
}
