//! FISCO's result codes that several contracts share, and their encoding.

use alloy_primitives::I256;
use alloy_sol_types::SolValue;
use althing_governance::{GovernanceOutcome, GovernanceRefusal};

use super::call::Reply;

/// The result code of a successful change. FISCO returns the number of rows written, which is 1.
pub(super) const DONE: i32 = 1;
/// FISCO's result code for a missing permission. It is also used for refusals that have no FISCO code.
pub(super) const NO_PERMISSION: i32 = -50_000;
pub(super) const NO_TABLE: i32 = -50_100;
pub(super) const NO_ADDRESS: i32 = -50_102;
pub(super) const BAD_NODE_ID: i32 = -51_100;
pub(super) const NO_ACCOUNT: i32 = -52_009;

pub(super) fn reply(outcome: &Result<GovernanceOutcome, GovernanceRefusal>) -> Reply {
    match outcome {
        Ok(_) => Reply::GovernanceChanged(encode_code(code(outcome))),
        Err(_) => Reply::Output(encode_code(code(outcome))),
    }
}

/// Encodes a FISCO result code as an ABI `int256`.
pub(super) fn encode_code(code: i32) -> Vec<u8> {
    I256::try_from(code).unwrap_or_default().abi_encode()
}

/// Returns the FISCO result code of a governance call: 0 if the vote was recorded, 1 if the change passed, or else the
/// refusal's code.
pub(super) fn code(outcome: &Result<GovernanceOutcome, GovernanceRefusal>) -> i32 {
    match outcome {
        Ok(GovernanceOutcome::Recorded) => 0,
        Ok(GovernanceOutcome::Passed) => 1,
        Err(refusal) => refusal.code(),
    }
}
