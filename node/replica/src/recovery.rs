//! Recovery of a group that has permanently lost its quorum (ADR 0016): the recovery file, its adoption, and the transaction that records
//! it.
//!
//! ```text
//! group.N.recovery ─▶ RecoveryFile ─evaluate at H─▶ adopted ─▶ executor: blocks of H+1 carry it
//!                                                      └────▶ consensus of H+1: new sealers and domain, after the vote log
//! ```
//!
//! H is the last block that the recovery names. Heights above H+1 are decided as usual, in the same domain. The rules are those of [`RecoveryFacts`].

use std::sync::Arc;

use althing_consensus::{Adoption, Record, RecoveredHeight, RecoveryFacts};
use althing_crypto::Suite;
use althing_execution::{GOVERNANCE, check_recovery, governance, recover_call};
use althing_governance::RecoveryRefusal;
use althing_ledger::{Head, Ledger};
use althing_types::{self as types, B256, Recovery, SealerSet, Transaction};

use crate::halt_reason::HaltReason;
use crate::own_account::OwnAccount;

/// The state of a group's recovery file in the node's folder.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum RecoveryFile {
    /// There is no such file.
    #[default]
    None,
    /// The file cannot be read or parsed.
    Unusable(String),
    Document(Arc<Recovery>),
}

impl RecoveryFile {
    /// The document, or the reason why it cannot concern this ledger.
    pub(crate) fn document(&self, ledger: &Ledger) -> Result<Option<&Arc<Recovery>>, String> {
        self.document_for(ledger.genesis().group_id, ledger.genesis_hash())
    }

    /// The same for the group with this number and genesis hash.
    pub(crate) fn document_for(&self, group: types::GroupId, genesis: B256) -> Result<Option<&Arc<Recovery>>, String> {
        match self {
            Self::None => Ok(None),
            Self::Unusable(why) => Err(why.clone()),
            Self::Document(found) if found.group != group => {
                Err(format!("it is for group {}, this is group {group}", found.group))
            }
            Self::Document(found) if found.genesis != genesis => Err(RecoveryRefusal::Genesis {
                found: found.genesis,
                accepted: genesis,
            }
            .to_string()),
            Self::Document(found) => Ok(Some(found)),
        }
    }
}

/// A recovery that decides the height above the newest block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AdoptedRecovery {
    /// The document that the committee signed.
    pub(crate) recovery: Arc<Recovery>,
    pub(crate) digest: B256,
}

impl AdoptedRecovery {
    pub(crate) fn new(recovery: Arc<Recovery>, suite: &dyn Suite) -> Self {
        let digest = recovery.digest(suite.hash_fn());
        Self { recovery, digest }
    }

    /// The recovery that the vote log records as adopted for the height above `head`.
    pub(crate) fn in_log(log: &[Record], head: &Head, suite: &dyn Suite) -> Option<Self> {
        // A log outlasts a restore, so it may have a recovery of an abandoned branch.
        let found = Record::recovery(log, head.height.saturating_add(1)).filter(|it| it.block == head.hash)?;
        Some(Self::new(Arc::new(found.clone()), suite))
    }

    /// Its height, for the consensus.
    pub(crate) fn recovered(&self) -> RecoveredHeight {
        RecoveredHeight {
            height: self.recovery.recovered_height(),
            digest: self.digest,
        }
    }

    /// Whether it decides the height above `head`.
    pub(crate) fn is_next(&self, head: u64) -> bool {
        self.recovery.height == head
    }
}

/// The status of the installed recovery.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum RecoveryStatus {
    /// There is no recovery file.
    #[default]
    Absent,
    /// The node has not reached the recovery's block.
    Pending,
    /// The next height is decided under it.
    Adopted,
    /// Ready to be adopted.
    Due(AdoptedRecovery),
    /// Recorded on the chain.
    Done,
    /// It has no effect; holds the reason for the log.
    Refused(String),
}

/// The facts at the ledger's newest block. `adopted` is the last recovery that this node has adopted.
///
/// # Errors
/// Fails if the ledger cannot be read.
pub(crate) fn facts<'a>(
    installed: &'a RecoveryFile,
    adopted: Option<&AdoptedRecovery>,
    ledger: &Ledger,
) -> Result<RecoveryFacts<'a>, HaltReason> {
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
    Ok(RecoveryFacts {
        head: head.height,
        installed,
        fault: fault.map(|fault| fault.to_string()),
        adopted: adopted
            .filter(|adopted| adopted.is_next(head.height))
            .map(|adopted| adopted.digest),
        hash: ledger.suite().hash_fn(),
    })
}

/// Evaluates an installed recovery against this ledger.
///
/// # Errors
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
        Err(why) => return Ok(RecoveryStatus::Refused(why)),
    };
    Ok(match facts(installed, adopted, ledger)?.adoption() {
        Adoption::Absent => RecoveryStatus::Absent,
        Adoption::Pending => RecoveryStatus::Pending,
        Adoption::Due => RecoveryStatus::Due(found),
        Adoption::Adopted => RecoveryStatus::Adopted,
        Adoption::Past => evaluate_past(&found, ledger)?,
        Adoption::Refused(why) => RecoveryStatus::Refused(why),
    })
}

/// Checks whether the chain continued with this recovery or without it.
fn evaluate_past(found: &AdoptedRecovery, ledger: &Ledger) -> Result<RecoveryStatus, HaltReason> {
    let height = found.recovery.recovered_height();
    let carried = recovery_in_force(ledger, height)?.filter(|it| it.height == height);
    match carried.map(|it| it.digest) {
        Some(carried) if carried == found.digest => Ok(RecoveryStatus::Done),
        Some(carried) => Ok(RecoveryStatus::Refused(format!(
            "block {height} of this node carries another recovery, {carried}"
        ))),
        None => Ok(RecoveryStatus::Refused(format!(
            "the group went on without it: block {height} of this node was made by the old sealers. If the other nodes adopted the \
             recovery, move this group's data away: the node fetches the ledger again"
        ))),
    }
}

/// The last recovery that the ledger has up to a height, which determines the signing domain there. The state lists it, also where its block
/// is missing.
pub(crate) fn recovery_in_force(ledger: &Ledger, height: u64) -> Result<Option<RecoveredHeight>, HaltReason> {
    Ok(recorded_recoveries(ledger)?.into_iter().rfind(|it| it.height <= height))
}

/// All recoveries that the ledger has recorded, oldest first.
pub(crate) fn recorded_recoveries(ledger: &Ledger) -> Result<Vec<RecoveredHeight>, HaltReason> {
    let state = governance(&ledger.state_latest()).map_err(HaltReason::storage)?;
    Ok(state.map(|state| state.recoveries().to_vec()).unwrap_or_default())
}

/// A block's recovery, validated against the parent state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BlockRecovery {
    pub(crate) digest: B256,
    /// The sealers of the block, and of the next one.
    pub(crate) sealers: SealerSet,
}

/// Builds the first transaction of a recovered block. Its authority comes from the document's signatures, not from its sender.
///
/// # Errors
/// The transaction cannot be decoded, which indicates a bug.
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
