//! How the consensus thread takes a recovery up: the executor first, then the vote log, then a consensus that begins anew with other
//! sealers and other words.
//!
//! Everything the executor was asked before comes back before its word, so nothing that was made for the sealers of before reaches the
//! new consensus.

use althing_consensus::{Domains, Record, RecoveredHeight};
use tracing::{error, info};

use super::Driver;
use crate::group::job::Job;
use crate::group::recovery::{AdoptedRecovery, RecoveryFile, RecoveryStatus, evaluate, recovery_at};
use crate::halt_reason::HaltReason;

/// The recovery state of the consensus thread.
#[derive(Debug, Default)]
pub(super) struct RecoveryState {
    pub(super) installed: RecoveryFile,
    /// The recovery adopted for the height above the head, according to the vote log.
    pub(super) adopted: Option<AdoptedRecovery>,
    status: RecoveryStatus,
}

impl RecoveryState {
    pub(super) fn new(installed: RecoveryFile, adopted: Option<AdoptedRecovery>) -> Self {
        Self {
            installed,
            adopted,
            status: RecoveryStatus::Absent,
        }
    }
}

impl Driver {
    /// The node's folder says something else about a recovery.
    pub(super) fn install(&mut self, installed: RecoveryFile) -> Result<(), HaltReason> {
        self.recovery.installed = installed;
        self.check_recovery()
    }

    /// The recovery adopted for the current height.
    pub(super) fn adopted(&self) -> Option<&AdoptedRecovery> {
        let head = self.context.ledger.head().height;
        self.recovery.adopted.as_ref().filter(|adopted| adopted.is_next(head))
    }

    /// The words that signatures are made over: those of the height in flight if that is recovered, else of the newest block.
    pub(super) fn recovered(&self) -> Result<Option<RecoveredHeight>, HaltReason> {
        if let Some(adopted) = self.adopted() {
            return Ok(Some(adopted.recovered()));
        }
        let height = self.context.ledger.head().height;
        let carried = recovery_at(&self.context.ledger, height)?;
        Ok(carried.map(|digest| RecoveredHeight { height, digest }))
    }

    /// Looks at what the folder holds, after each change of it and after each block.
    pub(super) fn check_recovery(&mut self) -> Result<(), HaltReason> {
        let (context, recovery) = (&self.context, &self.recovery);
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
            // The executor still writes the block of this height: it is looked at again when that is written.
            RecoveryStatus::Due(_) if self.decided > context.ledger.head().height => return Ok(()),
            RecoveryStatus::Due(adopted) => self.job(Job::Recover(adopted.clone())),
            _ => self.log_recovery_status(&status),
        }
        self.context
            .metrics
            .recovery_refused(matches!(status, RecoveryStatus::Refused(_)));
        self.recovery.status = status;
        Ok(())
    }

    fn log_recovery_status(&self, status: &RecoveryStatus) {
        let group = self.context.ledger.genesis().group_id;
        match status {
            RecoveryStatus::Refused(why) => error!(
                alarm = "recovery_refused", %group,
                "group {group} does not follow the recovery in group.{group}.recovery: {why}; the group goes on as it is"
            ),
            RecoveryStatus::Pending => {
                info!(%group, "group.{group}.recovery goes on from a block that this node has yet to fetch")
            }
            RecoveryStatus::Done => {
                info!(%group, "the recovery in group.{group}.recovery is recorded in the chain; the file can go")
            }
            RecoveryStatus::Absent | RecoveryStatus::Adopted | RecoveryStatus::Due(_) => {}
        }
    }

    /// The executor makes and takes no other blocks at this height any more: now the vote log, then a consensus of the new sealers.
    pub(super) fn adopt(&mut self, adopted: AdoptedRecovery) -> Result<(), HaltReason> {
        let head = self.context.ledger.head();
        if !adopted.is_next(head.height) || self.decided > head.height {
            // The sealers of before decided the height in the last moment.
            return self.check_recovery();
        }
        if let Some(before) = self
            .adopted()
            .filter(|before| adopted.recovery.replaces != Some(before.digest))
            .cloned()
        {
            // The folder changed while the executor was told: what is in the vote log holds, for the executor too.
            return match before.digest == adopted.digest {
                true => Ok(()),
                false => {
                    self.job(Job::Recover(before));
                    self.check_recovery()
                }
            };
        }
        let record = Record::Recovered(Box::new(adopted.recovery.as_ref().clone()));
        self.vote_log.append(record.height(), &record.encode())?;
        self.vote_log.sync()?;
        let group = self.context.ledger.genesis().group_id;
        info!(
            %group, height = adopted.recovery.recovered_height(), digest = %adopted.digest, sealers = adopted.recovery.sealers.len(),
            "group {group} goes on by its committee's recovery"
        );
        self.recovery.adopted = Some(adopted);
        self.recovery.status = RecoveryStatus::Adopted;
        let abstains = self.consensus.status().abstaining_through;
        self.begin(abstains)
    }

    /// Switches the signing domains so that messages are verified under the same recovery as the consensus uses.
    pub(super) fn set_domains(&mut self, recovered: Option<RecoveredHeight>) {
        self.domains = Domains::new(self.context.genesis_hash, recovered);
    }

    /// The sealers of the height in flight.
    pub(super) fn next_sealers(&self) -> althing_types::SealerSet {
        match self.adopted() {
            Some(adopted) => adopted.recovery.sealers.clone(),
            None => self.context.ledger.head().next_sealers.clone(),
        }
    }

    /// The digest of what this node follows at the height in flight, which gives it something to do until that height is decided.
    pub(super) fn recovery_to_record(&self) -> Option<althing_types::B256> {
        self.adopted().map(|adopted| adopted.digest)
    }
}
