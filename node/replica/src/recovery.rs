//! Recovers a group that has permanently lost its quorum (ADR 0016).
//!
//! A *recovery* is a document, signed by the group's committee, that names the last block to keep, H, and a new set of
//! sealers. An administrator installs it as `group.N.recovery`. A node whose ledger ends at H *adopts* it: the new
//! sealers decide block H+1 in a new signing domain, and that block records the document as its first transaction.
//!
//! ```text
//! group.N.recovery ─▶ RecoveryFile ─evaluate at H─▶ adopted ─▶ executor: blocks of H+1 carry it
//!                                                      └────▶ consensus of H+1: new sealers and domain, after the vote log
//! ```
//!
//! Heights above H+1 are decided as usual, in the same domain. [`RecoveryInputs`] implements the rules.

use std::sync::Arc;

use althing_consensus::{Adoption, Record, RecoveredHeight, RecoveryInputs};
use althing_crypto::Suite;
use althing_execution::{GOVERNANCE, check_recovery, governance, recover_call};
use althing_governance::RecoveryRefusal;
use althing_ledger::{Head, Ledger};
use althing_types::{self as types, B256, Recovery, SealerSet, Transaction};

use crate::halt_reason::HaltReason;
use crate::own_account::OwnAccount;

/// The reason why the installed quorum-recovery document does not apply to a group.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DocumentError {
    #[error("it is for group {found}, this is group {group}")]
    OtherGroup {
        found: types::GroupId,
        group: types::GroupId,
    },
    #[error("{0}")]
    Unusable(String),
    #[error(transparent)]
    Refused(#[from] RecoveryRefusal),
}

/// The result of reading `group.N.recovery`, the file with the document that restarts a group after a permanent loss of
/// quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum RecoveryFile {
    /// No quorum-recovery file is installed.
    #[default]
    None,
    /// The file cannot be read or parsed.
    Unusable(String),
    Document(Arc<Recovery>),
}

impl RecoveryFile {
    /// Returns the installed quorum-recovery document, if any. Fails with an explanation if the file is unusable or is
    /// for a different group or genesis than `ledger`.
    pub(crate) fn document(&self, ledger: &Ledger) -> Result<Option<&Arc<Recovery>>, DocumentError> {
        self.document_for(ledger.genesis().group_id, ledger.genesis_hash())
    }

    /// Returns the installed quorum-recovery document, if any. Fails with an explanation if the file is unusable or
    /// does not match the given group and genesis hash.
    pub(crate) fn document_for(
        &self,
        group: types::GroupId,
        genesis: B256,
    ) -> Result<Option<&Arc<Recovery>>, DocumentError> {
        match self {
            Self::None => Ok(None),
            Self::Unusable(why) => Err(DocumentError::Unusable(why.clone())),
            Self::Document(found) if found.group != group => Err(DocumentError::OtherGroup {
                found: found.group,
                group,
            }),
            Self::Document(found) if found.genesis != genesis => Err(RecoveryRefusal::Genesis {
                found: found.genesis,
                accepted: genesis,
            }
            .into()),
            Self::Document(found) => Ok(Some(found)),
        }
    }
}

/// A quorum-recovery document that this node follows for the next block, together with its digest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AdoptedRecovery {
    /// The quorum-recovery document, as signed by the group's governance committee.
    pub(crate) recovery: Arc<Recovery>,
    pub(crate) digest: B256,
}

impl AdoptedRecovery {
    pub(crate) fn new(recovery: Arc<Recovery>, suite: &dyn Suite) -> Self {
        let digest = recovery.digest(suite.hash_fn());
        Self { recovery, digest }
    }

    /// Returns the quorum-recovery document that the vote log records as adopted for the block after `head`, if any.
    pub(crate) fn in_log(log: &[Record], head: &Head, suite: &dyn Suite) -> Option<Self> {
        // A log outlasts a restore, so it may have a recovery of an abandoned branch.
        let found = Record::recovery(log, head.height.saturating_add(1)).filter(|it| it.block == head.hash)?;
        Some(Self::new(Arc::new(found.clone()), suite))
    }

    /// Returns the digest of the quorum-recovery document and the height of the block that records it, in the form that
    /// the consensus uses.
    pub(crate) fn recovered(&self) -> RecoveredHeight {
        RecoveredHeight {
            height: self.recovery.recovered_height(),
            digest: self.digest,
        }
    }

    /// Returns whether the quorum-recovery document applies to the block directly after height `head`.
    pub(crate) fn is_next(&self, head: u64) -> bool {
        self.recovery.height == head
    }
}

/// How far this node has got in applying the installed quorum-recovery document.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum RecoveryStatus {
    /// There is no quorum-recovery file.
    #[default]
    Absent,
    /// The ledger has not yet reached the block from which the quorum-recovery document restarts the group.
    Pending,
    /// The node has adopted the quorum-recovery document, whose sealers decide the next block.
    Adopted,
    /// The quorum-recovery document is valid for the ledger's latest block and can be adopted now.
    Due(AdoptedRecovery),
    /// A block in the ledger records the quorum-recovery document, so the group's restart is complete.
    Done,
    /// The quorum-recovery document cannot be applied and has no effect. The text is the reason, for the log.
    Refused(String),
}

/// Collects the inputs for deciding which quorum-recovery document, if any, applies to the ledger's next block.
/// `adopted` is the last recovery that this node has adopted.
///
/// # Errors
///
/// Fails if the ledger cannot be read.
pub(crate) fn recovery_inputs<'a>(
    installed: &'a RecoveryFile,
    adopted: Option<&AdoptedRecovery>,
    ledger: &Ledger,
) -> Result<RecoveryInputs<'a>, HaltReason> {
    let head = ledger.head();
    let installed = installed.document(ledger).ok().flatten().map(Arc::as_ref);
    let fault = match installed.filter(|recovery| recovery.height == head.height) {
        None => None,
        Some(recovery) => {
            let state = governance(&ledger.state_latest()).map_err(HaltReason::storage)?;
            let state = state.ok_or(RecoveryRefusal::NoCommittee);
            let newest = (head.height, head.hash);
            state
                .and_then(|state| check_recovery(&state, recovery, newest, ledger.suite().as_ref()))
                .err()
        }
    };
    Ok(RecoveryInputs {
        head: head.height,
        installed,
        fault: fault.map(|fault| fault.to_string()),
        adopted: adopted
            .filter(|adopted| adopted.is_next(head.height))
            .map(|adopted| adopted.digest),
        hash: ledger.suite().hash_fn(),
    })
}

/// Determines whether the installed quorum-recovery document is pending, due, adopted, already recorded or refused for
/// this ledger.
///
/// # Errors
///
/// Fails if the ledger cannot be read.
pub(crate) fn evaluate(
    installed: &RecoveryFile,
    adopted: Option<&AdoptedRecovery>,
    ledger: &Ledger,
    suite: &dyn Suite,
) -> Result<RecoveryStatus, HaltReason> {
    let found = match installed.document(ledger) {
        Ok(Some(recovery)) => AdoptedRecovery::new(Arc::clone(recovery), suite),
        Ok(None) => return Ok(RecoveryStatus::Absent),
        Err(why) => return Ok(RecoveryStatus::Refused(why.to_string())),
    };
    Ok(match recovery_inputs(installed, adopted, ledger)?.adoption() {
        Adoption::Absent => RecoveryStatus::Absent,
        Adoption::Pending => RecoveryStatus::Pending,
        Adoption::Due => RecoveryStatus::Due(found),
        Adoption::Adopted => RecoveryStatus::Adopted,
        Adoption::Past => evaluate_past(&found, ledger)?,
        Adoption::Refused(why) => RecoveryStatus::Refused(why),
    })
}

/// Returns the status of a quorum-recovery document whose height the ledger has already passed, depending on whether
/// the chain recorded it or continued without it.
fn evaluate_past(found: &AdoptedRecovery, ledger: &Ledger) -> Result<RecoveryStatus, HaltReason> {
    let height = found.recovery.recovered_height();
    let carried = recovery_in_force(ledger, height)?.filter(|it| it.height == height);
    match carried.map(|it| it.digest) {
        Some(carried) if carried == found.digest => Ok(RecoveryStatus::Done),
        Some(carried) => Ok(RecoveryStatus::Refused(format!(
            "block {height} of this node carries another recovery, {carried}"
        ))),
        None => Ok(RecoveryStatus::Refused(format!(
            "the group continued without it: block {height} of this node was made by the old sealers. If the other nodes adopted the \
             recovery, move this group's data away: the node fetches the ledger again"
        ))),
    }
}

/// Returns the most recent quorum-recovery document at or below `height`, which determines the signing domain of the
/// votes there. It is read from the latest state, so the block that recorded it need not be available.
pub(crate) fn recovery_in_force(ledger: &Ledger, height: u64) -> Result<Option<RecoveredHeight>, HaltReason> {
    Ok(recorded_recoveries(ledger)?.into_iter().rfind(|it| it.height <= height))
}

/// Returns all quorum-recovery documents that the ledger has recorded, oldest first.
pub(crate) fn recorded_recoveries(ledger: &Ledger) -> Result<Vec<RecoveredHeight>, HaltReason> {
    let state = governance(&ledger.state_latest()).map_err(HaltReason::storage)?;
    Ok(state.map(|state| state.recoveries().to_vec()).unwrap_or_default())
}

/// The quorum-recovery document that a block records in its first transaction, validated against the parent's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BlockRecovery {
    pub(crate) digest: B256,
    /// The new sealers, which certify the block that records the quorum-recovery document and also the block after it.
    pub(crate) sealers: SealerSet,
}

/// Builds the transaction that records a quorum-recovery document at the start of a block. Its authority comes from the
/// document's signatures, not from its sender.
///
/// # Errors
///
/// Fails if the transaction cannot be decoded, which indicates a bug.
pub(crate) fn recording(
    recovery: &Recovery,
    account: &OwnAccount,
    hash: types::HashFn,
) -> Result<types::RecoveredTransaction, types::DecodeError> {
    let raw = account.call(
        GOVERNANCE,
        recover_call(recovery),
        &recovery.block,
        recovery.recovered_height(),
    );
    let transaction = Transaction::decode(raw, hash)?;
    Ok(types::RecoveredTransaction {
        transaction: Arc::new(transaction),
        sender: account.address(),
    })
}
