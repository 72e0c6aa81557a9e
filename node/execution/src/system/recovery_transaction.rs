//! Builds and recognises the transaction that carries a recovery document. The document names the sealers that decide
//! its own block, so it must be read before that block is executed.

use std::sync::Arc;

use alloy_sol_types::SolCall;
use althing_governance::RecoveryRefusal;
use althing_governance::abi::recoverCall;
use althing_types::{Bytes, Recovery, Transaction};

use super::addresses::GOVERNANCE;
use super::recovery::decode_recovery;
use super::selectors::{canonical, canonical_selector};

/// Returns the call data that submits a quorum-recovery document (which restarts a group that lost its quorum) to the
/// governance contract.
pub fn recover_call(recovery: &Recovery) -> Bytes {
    let document = recovery.encode().into();
    recoverCall { document }.abi_encode().into()
}

/// Returns whether a transaction directly calls the governance contract's `recover`, which restarts a group after a
/// lost quorum. The leader creates that transaction itself for the first block after the restart, so a transaction pool
/// has no use for one.
pub fn calls_recover(transaction: &Transaction) -> bool {
    transaction.to() == Some(GOVERNANCE) && canonical_selector(transaction.input()) == Some(recoverCall::SELECTOR)
}

/// Returns the quorum-recovery document (which restarts a group that lost its quorum) in a block's `first` transaction,
/// or `None` if the block does not begin with a call to `recover`.
///
/// # Errors
///
/// Fails if the document is malformed.
pub fn carried_recovery(first: Option<&Arc<Transaction>>) -> Result<Option<Recovery>, RecoveryRefusal> {
    let first = first.filter(|first| calls_recover(first));
    first
        .map(|first| decode_recovery(&canonical(first.input())))
        .transpose()
}
