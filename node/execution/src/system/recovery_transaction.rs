//! The transaction that carries a recovery. The sealers that it names decide its block, so it is read before the block is executed.

use std::sync::Arc;

use alloy_sol_types::SolCall;
use althing_governance::RecoveryRefusal;
use althing_governance::abi::recoverCall;
use althing_types::{Bytes, Recovery, Transaction};

use super::addresses::GOVERNANCE;
use super::recovery::decode_recovery;
use super::selectors::{canonical, canonical_selector};

/// The call that records a recovery.
pub fn recover_call(recovery: &Recovery) -> Bytes {
    let document = recovery.encode().into();
    recoverCall { document }.abi_encode().into()
}

/// Whether a transaction calls `recover` directly. Only the leader of a recovered height makes one, so it leads nowhere in a pool.
pub fn calls_recover(transaction: &Transaction) -> bool {
    transaction.to() == Some(GOVERNANCE) && canonical_selector(transaction.input()) == Some(recoverCall::SELECTOR)
}

/// The recovery that a block carries that begins with this transaction: none when it calls something else.
///
/// # Errors
/// The document is malformed.
pub fn carried_recovery(first: Option<&Arc<Transaction>>) -> Result<Option<Recovery>, RecoveryRefusal> {
    let first = first.filter(|first| calls_recover(first));
    first
        .map(|first| decode_recovery(&canonical(first.input())))
        .transpose()
}
