//! Decides whether a node without a vote log may treat its group as new, and so vote from the first block on
//! (spec/ledger.md 3, ADR 0007).
//!
//! A node that has a block, a vote or a checkpoint file never does. Any other node does once all other sealers report
//! that they have never signed.
//!
//! In a group that tolerates f Byzantine sealers, it also does if a quorum, itself included, has never signed, and f + 1
//! of the others are already free to vote. Without this rule, a liar could help some sealers to make the first block
//! while the rest still wait, and then stop voting.
//!
//! Time proves nothing here: the sealer that stays silent may be the only one that still has the ledger. A group starts
//! without one of its founders only through a recovery.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{FaultModel, NodeId};

use super::{Local, Status};

/// Collects the sealers' reports that bear on whether the group is new.
#[derive(Debug)]
pub(super) struct NewGroupCheck {
    own: NodeId,
    fault_model: FaultModel,
    is_ruled_out: bool,
    /// The other sealers that have reported that they had never signed. A report still counts after its sealer signs,
    /// because those votes are later than the loss of this node's.
    never_signed: BTreeSet<NodeId>,
    /// Those of `never_signed` that have also reported being free to vote on the first block.
    ready: BTreeSet<NodeId>,
}

impl NewGroupCheck {
    pub(super) const fn new(own: NodeId, fault_model: FaultModel) -> Self {
        Self {
            own,
            fault_model,
            is_ruled_out: false,
            never_signed: BTreeSet::new(),
            ready: BTreeSet::new(),
        }
    }

    /// Records that the group cannot be new, because a peer has shown a signature of this node.
    pub(super) const fn rule_out(&mut self) {
        self.is_ruled_out = true;
    }

    /// Returns whether the group is new, or `None` while that depends on sealers that have not reported.
    pub(super) fn is_group_new(&mut self, local: &Local, statuses: &BTreeMap<NodeId, Status>) -> Option<bool> {
        if local.has_begun() || local.is_below_checkpoint || self.is_ruled_out {
            return Some(false);
        }
        let own = self.own;
        let others = || local.sealers.as_slice().iter().filter(move |sealer| **sealer != own);
        let reported = || others().filter_map(|sealer| Some((sealer, statuses.get(sealer)?)));
        self.never_signed
            .extend(reported().filter(|(_, it)| !it.begun).map(|(sealer, _)| sealer));
        // A sealer may vote before it announces that it is free to, so the two reports need not be in one status.
        let free = reported().filter(|(_, it)| it.height == local.genesis_height && it.abstains_through == 0);
        self.ready.extend(
            free.map(|(sealer, _)| sealer)
                .filter(|it| self.never_signed.contains(*it)),
        );
        if self.never_signed.len() == others().count() {
            return Some(true);
        }

        let liars = self.fault_model.liars_tolerated(local.sealers.len());
        let needed = others().count() - liars;
        if liars > 0 && self.never_signed.len() >= needed && self.ready.len() > liars {
            return Some(true);
        }
        let may_be_new = others().filter(|it| self.never_signed.contains(it) || !statuses.contains_key(it));
        (may_be_new.count() < needed).then_some(false)
    }
}

#[cfg(test)]
mod tests {
    use althing_consensus::Head;
    use althing_types::{B256, SealerSet};

    use super::*;

    const NEW: Report = (0, false, u64::MAX);
    const READY: Report = (0, false, 0);
    const VOTING: Report = (0, true, 0);
    const WIPED: Report = (0, true, u64::MAX);
    const BEGUN: Report = (5, true, 0);

    /// The fields `height`, `begun` and `abstains_through` of a status.
    type Report = (u64, bool, u64);

    fn node(byte: u8) -> NodeId {
        NodeId::new([byte; 64])
    }

    /// Node 1 with an empty disk, in a group of the nodes 1 to `sealers`.
    struct Fixture {
        check: NewGroupCheck,
        local: Local,
        statuses: BTreeMap<NodeId, Status>,
    }

    impl Fixture {
        fn new(sealers: u8, fault_model: FaultModel) -> Self {
            let sealers = SealerSet::new((1..=sealers).map(node).collect());
            let local = Local {
                is_below_checkpoint: false,
                head: Head::default(),
                genesis_height: 0,
                voters: sealers.clone(),
                sealers,
                voted: false,
                abstaining_through: Some(u64::MAX),
                can_sign: true,
                hears_quorum: true,
                halted: false,
                available: Default::default(),
            };
            Self {
                check: NewGroupCheck::new(node(1), fault_model),
                local,
                statuses: BTreeMap::new(),
            }
        }

        /// Whether the group is new after these peers have reported.
        fn hears(&mut self, peers: &[u8], (height, begun, abstains_through): Report) -> Option<bool> {
            let status = Status {
                height,
                hash: B256::ZERO,
                begun,
                unix_ms: 0,
                abstains_through,
                can_sign: true,
                available: Default::default(),
                distance: None,
            };
            self.statuses.extend(peers.iter().map(|peer| (node(*peer), status)));
            self.check.is_group_new(&self.local, &self.statuses)
        }
    }

    #[test]
    fn group_is_new_at_once_if_all_other_sealers_say_so() {
        for (sealers, needed) in [(1, 0), (2, 1), (3, 2), (4, 3), (7, 6)] {
            let mut fixture = Fixture::new(sealers, FaultModel::Byzantine);
            for peer in 2..2 + needed {
                assert_eq!(fixture.hears(&[99], NEW), None, "node 99 does not seal");
                fixture.hears(&[peer], NEW);
            }
            assert_eq!(fixture.hears(&[], NEW), Some(true), "{sealers} sealers");
        }
    }

    #[test]
    fn liar_and_late_sealer_leave_time_to_fetch_a_block() {
        let mut fixture = Fixture::new(4, FaultModel::Byzantine);
        assert_eq!(fixture.hears(&[2], NEW), None);
        assert_eq!(fixture.hears(&[3], READY), None);
        assert_eq!(fixture.hears(&[4], BEGUN), None);
        fixture.local.head.height = 1;
        assert_eq!(fixture.hears(&[], NEW), Some(false));
    }

    #[test]
    fn quorum_does_not_begin_without_the_last_founder() {
        for report in [NEW, VOTING, WIPED, BEGUN] {
            let mut fixture = Fixture::new(4, FaultModel::Byzantine);
            fixture.hears(&[2], NEW);
            assert_eq!(fixture.hears(&[3], report), None, "{report:?}");
        }
    }

    #[test]
    fn group_that_tolerates_no_liar_waits_for_all_sealers() {
        for (sealers, fault_model) in [(3, FaultModel::Byzantine), (5, FaultModel::Crash)] {
            let mut fixture = Fixture::new(sealers, fault_model);
            assert_eq!(fixture.hears(&[2, 4, 5], READY), None);
            assert_eq!(fixture.hears(&[3], VOTING), Some(false));
        }
    }

    #[test]
    fn report_still_counts_after_its_sealer_has_begun() {
        let mut fixture = Fixture::new(7, FaultModel::Byzantine);
        fixture.hears(&[2, 4, 5], READY);
        assert_eq!(fixture.hears(&[2, 3], BEGUN), None);
        assert_eq!(fixture.hears(&[7], NEW), Some(true));
    }

    #[test]
    fn sealer_that_votes_as_soon_as_it_is_free_counts_as_ready() {
        let mut fixture = Fixture::new(4, FaultModel::Byzantine);
        fixture.hears(&[2, 3], NEW);
        assert_eq!(fixture.hears(&[2], READY), None);
        assert_eq!(
            fixture.hears(&[4], VOTING),
            None,
            "node 4 may have voted before this node lost its votes"
        );
        assert_eq!(fixture.hears(&[3], VOTING), Some(true));
    }

    #[test]
    fn raft_group_is_new_only_if_all_other_sealers_say_so() {
        let mut fixture = Fixture::new(5, FaultModel::Crash);
        assert_eq!(fixture.hears(&[2, 4, 5], NEW), None);
        assert_eq!(fixture.hears(&[3], BEGUN), Some(false));
    }

    #[test]
    fn node_that_knows_better_believes_nobody_that_the_group_is_new() {
        let evidence: [fn(&mut Fixture); 4] = [
            |fixture| fixture.local.voted = true,
            |fixture| fixture.local.head.height = 5,
            |fixture| fixture.local.is_below_checkpoint = true,
            |fixture| fixture.check.rule_out(),
        ];
        for learn in evidence {
            for sealers in [1, 4] {
                let mut fixture = Fixture::new(sealers, FaultModel::Byzantine);
                learn(&mut fixture);
                assert_eq!(fixture.hears(&[2, 3, 4], NEW), Some(false));
            }
        }
    }
}
