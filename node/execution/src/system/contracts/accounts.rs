//! The functions of system contract 0x1008 that appoint operators (accounts that may deploy) and freeze accounts (FISCO
//! BCOS 2.x, `ChainGovernancePrecompiled`).

use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::Accounts::*;
use althing_governance::{ChangeRequest, Governance, GovernanceRefusal};
use althing_types::{Address, StateError};

use crate::system::call::{Call, Reply, selector};
use crate::system::codes::{NO_ACCOUNT, encode_code};
use crate::system::storage::AddressKind;

/// FISCO's result code for appointing an account that is already an operator (a permitted deployer). It is more
/// specific than the corresponding `GovernanceRefusal::NoChange`.
const OPERATOR_EXISTS: i32 = -52_006;
const OPERATOR_MISSING: i32 = -52_007;
const ACCOUNT_MISSING: i32 = -52_008;
const AVAILABLE_ALREADY: i32 = -52_010;
const FROZEN_ALREADY: i32 = -52_011;

/// Decodes a call that grants or revokes an account's right to deploy, or freezes or unfreezes it, into a governance
/// change. The inner error is the reply to an invalid call.
pub(super) fn decode_request(
    governance: &Governance,
    env: &mut Call<'_, '_>,
    input: &[u8],
) -> Result<Result<ChangeRequest, Reply>, StateError> {
    let decoded = match selector(input) {
        Some(grantOperatorCall::SELECTOR) => {
            grantOperatorCall::abi_decode(input).map(|call| ChangeRequest::Operator(call.user, true))
        }
        Some(revokeOperatorCall::SELECTOR) => {
            revokeOperatorCall::abi_decode(input).map(|call| ChangeRequest::Operator(call.user, false))
        }
        Some(freezeAccountCall::SELECTOR) => {
            freezeAccountCall::abi_decode(input).map(|call| ChangeRequest::Frozen(call.account, true))
        }
        Some(unfreezeAccountCall::SELECTOR) => {
            unfreezeAccountCall::abi_decode(input).map(|call| ChangeRequest::Frozen(call.account, false))
        }
        _ => return Ok(Err(Reply::Unknown)),
    };
    let Ok(request) = decoded else {
        return Ok(Err(Reply::Unknown));
    };
    if let ChangeRequest::Frozen(account, _) = request {
        let is_known = governance.frozen().contains(&account) || governance.seats().contains_key(&account);
        match env.address_kind(account)? {
            AddressKind::Empty if !is_known => return Ok(Err(Reply::Output(encode_code(ACCOUNT_MISSING)))),
            AddressKind::Contract | AddressKind::System => return Ok(Err(Reply::Output(encode_code(NO_ACCOUNT)))),
            AddressKind::Empty | AddressKind::Account => {}
        }
    }
    Ok(Ok(request))
}

/// Returns FISCO's specific result code for a vote on an account's right to deploy or its frozen status that would
/// change nothing, or `None` for any other refusal.
pub(super) const fn code(request: &ChangeRequest, refusal: &GovernanceRefusal) -> Option<i32> {
    match (request, refusal) {
        (ChangeRequest::Operator(_, true), GovernanceRefusal::NoChange) => Some(OPERATOR_EXISTS),
        (ChangeRequest::Operator(_, false), GovernanceRefusal::NoChange) => Some(OPERATOR_MISSING),
        (ChangeRequest::Frozen(_, true), GovernanceRefusal::NoChange) => Some(FROZEN_ALREADY),
        (ChangeRequest::Frozen(_, false), GovernanceRefusal::NoChange) => Some(AVAILABLE_ALREADY),
        _ => None,
    }
}

/// Lists the operator accounts (permitted deployers) in the JSON format of FISCO's `listOperators`.
pub(super) fn operators(governance: &Governance) -> String {
    let rows = governance.operators().iter();
    let rows = rows.map(|(account, since)| format!(r#"{{"address":"{account:#x}","enable_num":"{since}"}}"#));
    format!("[{}]", rows.collect::<Vec<_>>().join(","))
}

/// Returns the text of `getAccountStatus` for an account, which FISCO's tools display unchanged.
pub(super) fn status(
    governance: &Governance,
    env: &mut Call<'_, '_>,
    account: Address,
) -> Result<&'static str, StateError> {
    let address_kind = env.address_kind(account)?;
    Ok(match address_kind {
        AddressKind::Contract | AddressKind::System => "no account: a contract is at this address",
        _ if governance.frozen().contains(&account) => "frozen: its transactions are refused until a vote unfreezes it",
        AddressKind::Empty => "unknown: nothing is at this address",
        AddressKind::Account => "available",
    })
}
