//! Determines from which height a node without its vote log may vote (spec/ledger.md 3, ADR 0007).
//!
//! Such a node may have voted at any height, so it abstains until it has one of two proofs:
//!
//! - **The group is new.** The reports of the genesis sealers show that no block has been decided (see `new_group`).
//! - **A barrier transaction is committed.** The node submits an empty transaction that contains a new random number. The block that
//!   includes it was built after the votes were lost, and a node votes only on the child of a block that it knows. Therefore no lost
//!   vote is above that block.
//!
//! The second proof relies on no peer's report. It holds however many disks were lost, however the sealers have changed, and whether the
//! ledger came from sync, a snapshot or a backup.

use std::collections::BTreeMap;

use althing_types::{B256, FaultModel, NodeId};

use super::new_group::NewGroupCheck;
use super::{Local, Status, SyncHost, SyncOutput, TransactionStatus};
use crate::AbstentionEnd;

/// The minimum interval between two barrier transactions, in case the pool refuses or drops them. A barrier is an empty
/// transaction that a node submits after losing its vote log; it may vote again above the block that includes it.
const RESUBMIT_MS: u64 = 1_000;

/// Determines when a node without its vote log may vote again, by proving that the group is new or by getting a fresh,
/// empty transaction (a barrier) committed. No lost vote can be above that transaction's block.
#[derive(Debug)]
pub(super) struct Rejoin {
    fault_model: FaultModel,
    new_group: NewGroupCheck,
    /// Whether this node knows, or too many sealers report, that voting has begun in this group.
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
            fault_model,
            new_group: NewGroupCheck::new(own, fault_model),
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
        self.new_group.rule_out();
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
        let is_new = self.new_group.is_group_new(local, statuses);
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
}
