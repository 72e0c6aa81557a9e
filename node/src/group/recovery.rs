//! Recovery of a group that has permanently lost its quorum (ADR 0016): the recovery file, its adoption, and the transaction that records
//! it.
//!
//! ```text
//! group.N.recovery ─▶ RecoveryFile ─evaluate at H─▶ adopted ─▶ executor: blocks of H+1 carry it
//!                                                      └────▶ consensus of H+1: new sealers and domain, after the vote log
//! ```
//!
//! H is the last block that the recovery names. Heights above H+1 are decided as usual.

use std::sync::Arc;

use althing_consensus::{Record, RecoveredHeight};
use althing_crypto::Suite;
use althing_execution::{GOVERNANCE, carried_recovery, check_recovery, governance, recover_call};
use althing_ledger::Ledger;
use althing_types::{self as types, B256, Recovery, SealerSet, Transaction};

use super::own_account::OwnAccount;
use crate::halt_reason::HaltReason;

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
    pub(super) fn in_log(log: &[Record], head: u64, suite: &dyn Suite) -> Option<Self> {
        let found = Record::recovery(log, head.saturating_add(1))?;
        Some(Self::new(Arc::new(found.clone()), suite))
    }

    /// Its height, for the consensus.
    pub(super) fn recovered(&self) -> RecoveredHeight {
        RecoveredHeight {
            height: self.recovery.recovered_height(),
            digest: self.digest,
        }
    }

    /// Whether it decides the height above `head`.
    pub(super) fn is_next(&self, head: u64) -> bool {
        self.recovery.height == head
    }
}

/// The status of the installed recovery.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum RecoveryStatus {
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

/// Evaluates an installed recovery against this ledger. `adopted` is the recovery that this node has adopted for the next height.
///
/// # Errors
/// Fails if the ledger cannot be read.
pub(super) fn evaluate(
    installed: &RecoveryFile,
    adopted: Option<&AdoptedRecovery>,
    ledger: &Ledger,
    suite: &dyn Suite,
) -> Result<RecoveryStatus, HaltReason> {
    let recovery = match installed {
        RecoveryFile::None => return Ok(RecoveryStatus::Absent),
        RecoveryFile::Unusable(why) => return Ok(RecoveryStatus::Refused(why.clone())),
        RecoveryFile::Document(recovery) => recovery,
    };
    let (head, group) = (ledger.head(), ledger.genesis().group_id);
    if recovery.group != group {
        let why = format!("it is for group {}, this is group {group}", recovery.group);
        return Ok(RecoveryStatus::Refused(why));
    }
    let found = AdoptedRecovery::new(Arc::clone(recovery), suite);
    if head.height < recovery.height {
        return Ok(RecoveryStatus::Pending);
    }
    if head.height > recovery.height {
        return evaluate_past(&found, ledger);
    }
    match adopted {
        Some(adopted) if adopted.digest == found.digest => return Ok(RecoveryStatus::Adopted),
        Some(adopted) if recovery.replaces != Some(adopted.digest) => {
            return Ok(RecoveryStatus::Refused(format!(
                "this node follows recovery {} from the same block already, and follows another one only when that names it in [recovery] replaces",
                adopted.digest
            )));
        }
        _ => {}
    }
    let state = governance(&ledger.state_latest()).map_err(HaltReason::storage)?;
    let Some(state) = state else {
        return Ok(RecoveryStatus::Refused("this group has no committee".to_owned()));
    };
    match check_recovery(&state, recovery, (head.height, head.hash), suite) {
        Ok(()) => Ok(RecoveryStatus::Due(found)),
        Err(fault) => Ok(RecoveryStatus::Refused(fault.to_string())),
    }
}

/// Checks whether the chain continued with this recovery or without it.
fn evaluate_past(found: &AdoptedRecovery, ledger: &Ledger) -> Result<RecoveryStatus, HaltReason> {
    let height = found.recovery.recovered_height();
    match recovery_at(ledger, height)? {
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

/// The digest of the recovery that a block of the ledger carries.
pub(super) fn recovery_at(ledger: &Ledger, height: u64) -> Result<Option<B256>, HaltReason> {
    // Block 0 holds no transactions.
    if height == 0 {
        return Ok(None);
    }
    // Not the whole block, because a peer can choose the height.
    let first = ledger.transaction(height, 0)?.map(|first| first.transaction);
    // Stored blocks were validated before being written, so one that begins with the call contains a recovery.
    let carried = carried_recovery(first.as_ref()).ok().flatten();
    Ok(carried.map(|carried| carried.digest(ledger.suite().hash_fn())))
}

/// A block's recovery, validated against the parent state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct BlockRecovery {
    pub(super) digest: B256,
    /// The sealers of the block, and of the next one.
    pub(super) sealers: SealerSet,
}

/// Builds the first transaction of a recovered block. Its authority comes from the document's signatures, not from its sender.
///
/// # Errors
/// The transaction cannot be decoded, which indicates a bug.
pub(super) fn recording(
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
