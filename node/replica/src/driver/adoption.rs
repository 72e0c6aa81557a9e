//! Switches the consensus task to a recovery, the document with which the committee names new sealers after a group has
//! lost its quorum.
//!
//! Adoption has three steps: the executor switches to the recovery, the vote log records it, and the consensus restarts
//! with the new sealers and signing domain. The executor answers jobs in order, so all results for the old sealers
//! arrive before its confirmation, and none reaches the new consensus.

use althing_consensus::{Domains, Record, RecoveredHeight};
use althing_types::NodeId;
use tracing::{error, info};

use super::Driver;
use crate::halt_reason::HaltReason;
use crate::job::Job;
use crate::recovery::{
    AdoptedRecovery, RecoveryFile, RecoveryStatus, evaluate, recorded_recoveries, recovery_in_force,
};

/// The consensus task's progress in applying a quorum-recovery document, which restarts a group with new sealers.
#[derive(Debug, Default)]
pub(super) struct RecoveryState {
    pub(super) installed: RecoveryFile,
    /// The quorum-recovery document adopted for the height above the head, according to the vote log.
    pub(super) adopted: Option<AdoptedRecovery>,
    status: RecoveryStatus,
    /// The quorum-recovery document in a peer's next block, if this node refused the block because its administrator
    /// has not installed that recovery.
    offered: Option<RecoveredHeight>,
}

impl RecoveryState {
    pub(super) fn new(installed: RecoveryFile, adopted: Option<AdoptedRecovery>) -> Self {
        Self {
            installed,
            adopted,
            status: RecoveryStatus::Absent,
            offered: None,
        }
    }
}

impl Driver {
    /// Handles a change of the quorum-recovery file.
    pub(super) fn install(&mut self, installed: RecoveryFile) -> Result<(), HaltReason> {
        self.recovery.installed = installed.clone();
        // Extend the abstention, if necessary, before the executor can import the block that records the recovery.
        let abstains = self.consensus.status().abstaining_through;
        if let Some(through) = abstains.and_then(|through| self.behind(Some(through)))
            && let Some(through) = self.abstention.restart_with(through, self.is_writing())
        {
            self.begin(Some(through))?;
        }
        self.job(Job::Install(installed));
        self.recovery.offered = None;
        if self.recovery.status == RecoveryStatus::Done {
            self.recovery.status = RecoveryStatus::Absent;
        }
        self.check_recovery()
    }

    /// Returns the height through which the node must not vote because its ledger is behind its vote log. Returns
    /// `None` if `through`, the height through which it already withholds its votes, needs no extension.
    pub(super) fn behind(&self, through: Option<u64>) -> Option<u64> {
        let ledger = &self.context.ledger;
        let installed = self.recovery.installed.document(ledger).ok().flatten();
        let installed = installed.map(|it| it.recovered_height());
        self.abstention.behind(through, ledger.head().height, installed)
    }

    /// Raises an alarm because a peer's block records a quorum-recovery document that is not installed on this node.
    /// The alarm lasts until the node has a block at that height or its recovery file changes.
    pub(super) fn recovery_offered(&mut self, peer: NodeId, offered: RecoveredHeight) -> Result<(), HaltReason> {
        if self.recovery.offered.replace(offered) != Some(offered) {
            let group = self.context.ledger.genesis().group_id;
            let RecoveredHeight { height, digest } = offered;
            error!(
                alarm = "recovery_refused", %group, peer = %peer.short(),
                "group {group} does not accept block {height} from a peer: it carries recovery {digest}, which is not installed on this \
                 node. If the other agencies confirm that recovery, put the group's newest recovery document into spec.recovery \
                 (group.{group}.recovery); otherwise connect this node to their nodes"
            );
        }
        self.check_recovery()
    }

    /// Returns the quorum-recovery document that this node has adopted for the next block, if any.
    pub(super) fn adopted(&self) -> Option<&AdoptedRecovery> {
        let head = self.context.ledger.head().height;
        self.recovery.adopted.as_ref().filter(|adopted| adopted.is_next(head))
    }

    /// Returns the most recent quorum-recovery document: the one adopted for the next block, or else the last one
    /// recorded in the ledger.
    pub(super) fn recovered(&self) -> Result<Option<RecoveredHeight>, HaltReason> {
        if let Some(adopted) = self.adopted() {
            return Ok(Some(adopted.recovered()));
        }
        recovery_in_force(&self.context.ledger, u64::MAX)
    }

    /// Sets the signing domains, which change with each quorum-recovery document, for verifying peers' messages and for
    /// signing this node's vote sequence numbers.
    pub(super) fn set_domains(&mut self, domains: Domains) -> Result<(), HaltReason> {
        if std::mem::replace(&mut self.domains, domains) != domains
            && let Some(current) = domains.recovered()
        {
            let earlier = recorded_recoveries(&self.context.ledger)?
                .into_iter()
                .filter(|it| it.height < current.height);
            self.rollback_check
                .set_recoveries(earlier.chain([current]).map(|it| it.digest));
        }
        Ok(())
    }

    /// Compares the quorum-recovery file with the ledger, starts to adopt the recovery if it is due, and updates the
    /// alarm metric. Call this after each block and each change of the file.
    pub(super) fn check_recovery(&mut self) -> Result<(), HaltReason> {
        // The file stays installed permanently, and no later block can undo a recorded recovery, so it need not be
        // evaluated again.
        if self.recovery.status != RecoveryStatus::Done {
            self.evaluate_file()?;
        }
        let head = self.context.ledger.head().height;
        let recovery = &mut self.recovery;
        recovery.offered = recovery.offered.filter(|offered| offered.height > head);
        let refused = recovery.offered.is_some() || matches!(recovery.status, RecoveryStatus::Refused(_));
        self.context.metrics.recovery_refused(refused);
        Ok(())
    }

    fn evaluate_file(&mut self) -> Result<(), HaltReason> {
        let context = &self.context;
        let recovery = &self.recovery;
        let status = evaluate(
            &recovery.installed,
            self.adopted(),
            &context.ledger,
            context.suite.as_ref(),
        )?;
        if status == recovery.status {
            return Ok(());
        }
        match &status {
            // The executor is still writing this height's block; the check runs again afterwards.
            RecoveryStatus::Due(_) if self.decided > context.ledger.head().height => return Ok(()),
            RecoveryStatus::Due(adopted) => self.job(Job::Recover(adopted.clone())),
            _ => self.log_recovery_status(&status),
        }
        self.recovery.status = status;
        Ok(())
    }

    fn log_recovery_status(&self, status: &RecoveryStatus) {
        let group = self.context.ledger.genesis().group_id;
        match status {
            RecoveryStatus::Refused(why) => error!(
                alarm = "recovery_refused", %group,
                "group {group} does not follow the recovery in group.{group}.recovery: {why}; the group continues unchanged"
            ),
            RecoveryStatus::Pending => {
                info!(%group, "group.{group}.recovery starts from a block that this node has yet to fetch")
            }
            RecoveryStatus::Done => {
                info!(%group, "the recovery in group.{group}.recovery is recorded in the chain; keep it for nodes that fetch the ledger later")
            }
            RecoveryStatus::Absent | RecoveryStatus::Adopted | RecoveryStatus::Due(_) => {}
        }
    }

    /// Records a quorum-recovery document in the vote log and restarts the consensus with its sealers. This is called
    /// once the executor has confirmed that it accepts only this recovery's blocks.
    pub(super) fn adopt(&mut self, adopted: AdoptedRecovery) -> Result<(), HaltReason> {
        let head = self.context.ledger.head();
        if !adopted.is_next(head.height) || self.decided > head.height {
            // The old sealers decided the height in the meantime.
            return self.check_recovery();
        }
        if let Some(before) = self
            .adopted()
            .filter(|before| adopted.recovery.replaces != Some(before.digest))
            .cloned()
        {
            // The file changed while the job was queued. The vote log takes precedence, also for the executor.
            return if before.digest == adopted.digest {
                Ok(())
            } else {
                self.job(Job::Recover(before));
                self.check_recovery()
            };
        }
        let record = Record::Recovered(Box::new(adopted.recovery.as_ref().clone()));
        self.vote_log.append(record.height(), &record.encode())?;
        self.vote_log.sync()?;
        let group = self.context.ledger.genesis().group_id;
        info!(
            %group, height = adopted.recovery.recovered_height(), digest = %adopted.digest, sealers = adopted.recovery.sealers.len(),
            "group {group} has adopted its committee's recovery"
        );
        self.recovery.adopted = Some(adopted);
        self.recovery.status = RecoveryStatus::Adopted;
        let abstains = self.consensus.status().abstaining_through;
        let abstains = self.free_votes()?.or(abstains);
        self.begin(abstains)
    }

    /// Lets a node that may have lost votes vote again, if the adopted quorum-recovery document lists the current
    /// random identifier (incarnation) of its vote log. Returns `Some(0)` in that case, as the height through which the
    /// restarted consensus must withhold its votes.
    pub(super) fn free_votes(&mut self) -> Result<Option<u64>, HaltReason> {
        let incarnation = self.context.incarnation.get();
        let named = self
            .adopted()
            .filter(|it| it.recovery.incarnations.contains(&incarnation));
        let Some(height) = named.map(|it| it.recovery.height) else {
            return Ok(None);
        };
        let record = self.abstention.freed(height);
        self.vote_log.supersede(record.height(), &record.encode())?;
        Ok(Some(0))
    }

    /// Returns the sealers that vote on the next block, taking an adopted quorum-recovery document into account.
    pub(super) fn next_sealers(&self) -> althing_types::SealerSet {
        match self.adopted() {
            Some(adopted) => adopted.recovery.sealers.clone(),
            None => self.context.ledger.head().next_sealers.clone(),
        }
    }

    /// Returns the digest of an adopted quorum-recovery document that no block records yet. It counts as pending work,
    /// so that the consensus produces that block.
    pub(super) fn recovery_to_record(&self) -> Option<althing_types::B256> {
        self.adopted().map(|adopted| adopted.digest)
    }
}
