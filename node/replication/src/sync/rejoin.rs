//! Determines from which height a node without its vote log may vote (spec/ledger.md 3, ADR 0007).
//!
//! Such a node may have voted at any height, so it abstains until it has one of two proofs:
//!
//! - **The group is new.** Enough of the genesis sealers report that they have never signed, so no lost vote can have decided anything.
//! - **A barrier transaction is committed.** The node submits an empty transaction that contains a new random number. The block that
//!   includes it was built after the votes were lost, and a node votes only on the child of a block that it knows. Therefore no lost
//!   vote is above that block.
//!
//! The second proof relies on no peer's report. It holds however many disks were lost, however the sealers have changed, and whether the
//! ledger came from sync, a snapshot or a backup.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{B256, FaultModel, NodeId};

use super::{Local, Status, SyncHost, SyncOutput, TransactionStatus};
use crate::AbstentionEnd;

/// The minimum interval between two barrier transactions, in case the pool refuses or drops them. A barrier is an empty
/// transaction that a node submits after losing its vote log; it may vote again above the block that includes it.
const RESUBMIT_MS: u64 = 1_000;

/// Determines when a node without its vote log may vote again, by proving that the group is new or by getting a fresh,
/// empty transaction (a barrier) committed. No lost vote can be above that transaction's block.
#[derive(Debug)]
pub(super) struct Rejoin {
    own: NodeId,
    fault_model: FaultModel,
    /// The sealers that have reported that they had never signed. A report still counts after its sealer signs, because those votes are
    /// later than the loss of this node's.
    new_sealers: BTreeSet<NodeId>,
    /// Whether it has become impossible to prove that nobody has voted in this group yet.
    group_has_begun: bool,
    /// The hash of the last barrier: an empty transaction that this node submitted after losing its vote log. It may
    /// vote again above the block that includes it.
    barrier: Option<B256>,
    /// The earliest time at which this node may submit another barrier: the empty transaction above whose block it may
    /// vote again after losing its vote log.
    submit_ms: u64,
    /// How often this process has found that votes were lost.
    losses: u64,
    /// Whether the height after which this node may vote again has been reported to the host since votes were last
    /// found to be lost.
    is_reported: bool,
}

impl Rejoin {
    pub(super) const fn new(own: NodeId, fault_model: FaultModel) -> Self {
        Self {
            own,
            fault_model,
            new_sealers: BTreeSet::new(),
            group_has_begun: false,
            barrier: None,
            submit_ms: 0,
            losses: 0,
            is_reported: false,
        }
    }

    /// Returns whether this node, having no vote log, has concluded that the group is not new, so that it may have
    /// voted before.
    pub(super) const fn group_has_begun(&self) -> bool {
        self.group_has_begun
    }

    /// Records the hash of the submitted barrier: the empty transaction above whose block this node may vote again
    /// after losing its vote log.
    pub(super) const fn barrier_submitted(&mut self, hash: B256) {
        self.barrier = Some(hash);
    }

    /// Discards the progress towards resuming voting, because the node has found a signature of its own that its vote
    /// log lacks.
    pub(super) const fn votes_lost(&mut self) {
        self.losses += 1;
        self.barrier = None;
        self.is_reported = false;
    }

    /// Returns the host's next action towards voting again after the loss of the vote log, if any: submitting a barrier
    /// (a fresh, empty transaction whose block bounds the lost votes), or recording the last height at which the node
    /// must not vote.
    ///
    /// `statuses` has the latest status of each connected peer. `is_in_sync` says whether the node is a member at the
    /// head of the chain; the others would refuse its transactions otherwise.
    pub(super) fn step(
        &mut self,
        now_ms: u64,
        host: &dyn SyncHost,
        local: &Local,
        statuses: &BTreeMap<NodeId, Status>,
        is_in_sync: bool,
    ) -> Option<SyncOutput> {
        if self.is_reported || local.abstaining_through != Some(u64::MAX) {
            return None;
        }
        let is_new = self.is_group_new(local, statuses);
        self.group_has_begun = is_new == Some(false);
        if is_new? {
            return Some(self.report(0));
        }
        match self.barrier.map(|hash| host.transaction_status(&hash)) {
            Some(TransactionStatus::Pending) => None,
            Some(TransactionStatus::Committed { height }) => {
                // An acknowledgement in Raft also binds its sender at the next height.
                let margin = u64::from(self.fault_model == FaultModel::Crash);
                Some(self.report(height + margin))
            }
            Some(TransactionStatus::Unknown) | None if is_in_sync && now_ms >= self.submit_ms => {
                self.submit_ms = now_ms + RESUBMIT_MS;
                Some(SyncOutput::SubmitBarrier)
            }
            Some(TransactionStatus::Unknown) | None => None,
        }
    }

    const fn report(&mut self, through: u64) -> SyncOutput {
        self.is_reported = true;
        SyncOutput::AbstainThrough(AbstentionEnd {
            through,
            losses: self.losses,
        })
    }

    /// Returns whether enough other sealers report that they have never signed, which proves the group new. Returns
    /// `None` while that depends on sealers that have not reported.
    ///
    /// The node does not count itself, because its own memory is what was lost. If it did, one liar and one sealer that
    /// was down would suffice to pass off a running group as new.
    fn is_group_new(&mut self, local: &Local, statuses: &BTreeMap<NodeId, Status>) -> Option<bool> {
        if local.has_begun() || self.losses > 0 {
            return Some(false);
        }
        let others = || local.sealers.as_slice().iter().filter(|sealer| **sealer != self.own);
        let never_signed = others().filter(|sealer| statuses.get(sealer).is_some_and(|status| !status.begun));
        self.new_sealers.extend(never_signed);
        let needed = match self.fault_model {
            FaultModel::Byzantine => self.fault_model.quorum(local.sealers.len()).min(others().count()),
            // Two majorities may share a single sealer, which may have lost its disk too.
            FaultModel::Crash => others().count(),
        };
        if self.new_sealers.len() >= needed {
            return Some(true);
        }
        let may_be_new = others().filter(|sealer| self.new_sealers.contains(sealer) || !statuses.contains_key(sealer));
        (may_be_new.count() < needed).then_some(false)
    }
}

#[cfg(test)]
mod tests {
    use althing_consensus::Head;
    use althing_types::SealerSet;

    use super::*;

    const NEW: bool = false;
    const BEGUN: bool = true;

    fn node(byte: u8) -> NodeId {
        NodeId::new([byte; 64])
    }

    /// Node 1 with an empty disk, in a group of the nodes 1 to `sealers`.
    struct Fixture {
        rejoin: Rejoin,
        local: Local,
        statuses: BTreeMap<NodeId, Status>,
    }

    impl Fixture {
        fn new(sealers: u8, fault_model: FaultModel) -> Self {
            let sealers = SealerSet::new((1..=sealers).map(node).collect());
            let local = Local {
                is_below_checkpoint: false,
                head: Head::default(),
                voters: sealers.clone(),
                sealers,
                voted: false,
                abstaining_through: Some(u64::MAX),
                hears_quorum: true,
                halted: false,
                available: Default::default(),
            };
            Self {
                rejoin: Rejoin::new(node(1), fault_model),
                local,
                statuses: BTreeMap::new(),
            }
        }

        /// Whether the group is new after these peers have reported.
        fn hears(&mut self, peers: &[u8], begun: bool) -> Option<bool> {
            let status = Status {
                height: 0,
                hash: B256::ZERO,
                begun,
                unix_ms: 0,
                abstains_through: 0,
                available: Default::default(),
                distance: None,
            };
            self.statuses.extend(peers.iter().map(|peer| (node(*peer), status)));
            self.rejoin.is_group_new(&self.local, &self.statuses)
        }
    }

    #[test]
    fn group_is_new_once_a_quorum_of_the_other_sealers_says_so() {
        for (sealers, needed) in [(1, 0), (2, 1), (3, 2), (4, 3), (7, 5)] {
            let mut fixture = Fixture::new(sealers, FaultModel::Byzantine);
            for peer in 2..2 + needed {
                assert_eq!(fixture.hears(&[99], NEW), None, "node 99 does not seal");
                fixture.hears(&[peer], NEW);
            }
            assert_eq!(fixture.hears(&[], NEW), Some(true), "{sealers} sealers");
        }
    }

    #[test]
    fn liar_and_late_sealer_do_not_pass_off_a_running_group_as_new() {
        let mut fixture = Fixture::new(4, FaultModel::Byzantine);
        assert_eq!(fixture.hears(&[2, 3], NEW), None);
        assert_eq!(fixture.hears(&[4], BEGUN), Some(false));
    }

    #[test]
    fn report_still_counts_after_its_sealer_has_begun() {
        let mut fixture = Fixture::new(7, FaultModel::Byzantine);
        fixture.hears(&[2, 4, 5, 6], NEW);
        assert_eq!(fixture.hears(&[2, 3], BEGUN), None);
        assert_eq!(fixture.hears(&[7], NEW), Some(true));
    }

    #[test]
    fn raft_group_is_new_only_if_all_other_sealers_say_so() {
        let mut fixture = Fixture::new(5, FaultModel::Crash);
        assert_eq!(fixture.hears(&[2, 4, 5], NEW), None);
        assert_eq!(fixture.hears(&[3], BEGUN), Some(false));
    }

    #[test]
    fn node_that_knows_better_believes_nobody_that_the_group_is_new() {
        let evidence: [fn(&mut Fixture); 3] = [
            |fixture| fixture.local.voted = true,
            |fixture| fixture.local.head.height = 5,
            |fixture| fixture.rejoin.votes_lost(),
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
