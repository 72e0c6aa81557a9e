//! System contract 0x1007: freezes and unfreezes contracts, and changes their managers (FISCO BCOS 2.x,
//! `ContractLifeCyclePrecompiled`).
//!
//! A call by one of the contract's managers takes effect immediately. A call by any other member of the committee is a
//! vote, which returns 0 if it was recorded, and 1 if the change passed.

use alloy_primitives::I256;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::fisco_abi::LifeCycle::*;
use althing_governance::{AccessRule, Governance};
use althing_types::Address;

use crate::system::access_rules::AccessChange;
use crate::system::addresses::LIFE_CYCLE;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply, selector};
use crate::system::codes::{DONE, encode_code};
use crate::system::governance_state;
use crate::system::managers::{self, Authority};
use crate::system::storage::Storage;

pub(super) const CONTRACT: Contract = Contract {
    address: LIFE_CYCLE,
    interfaces: &[LifeCycleCalls::SIGNATURES],
    gas: governance_state::gas,
    run: |call, input| governance_state::update(call, |governance, call| run(governance, call, input)),
};

/// FISCO's result code for a signer that can neither manage the contract nor vote.
const NO_AUTHORITY: i32 = -51_905;

fn run(governance: &mut Governance, call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let mut set = |contract, rule, is_set| act_or_vote(governance, call, contract, &AccessChange { rule, is_set });
    let reply = match selector(input) {
        Some(freezeCall::SELECTOR) => {
            freezeCall::abi_decode(input).map(|it| set(it.target, AccessRule::frozen(it.target), true))
        }
        Some(unfreezeCall::SELECTOR) => {
            unfreezeCall::abi_decode(input).map(|it| set(it.target, AccessRule::frozen(it.target), false))
        }
        Some(grantManagerCall::SELECTOR) => grantManagerCall::abi_decode(input)
            .map(|it| set(it.target, AccessRule::manager(it.target, it.account), true)),
        Some(revokeManagerCall::SELECTOR) => revokeManagerCall::abi_decode(input)
            .map(|it| set(it.target, AccessRule::manager(it.target, it.account), false)),
        Some(getStatusCall::SELECTOR) => {
            getStatusCall::abi_decode(input).map(|it| status(&mut call.storage(), it.target))
        }
        Some(listManagerCall::SELECTOR) => {
            listManagerCall::abi_decode(input).map(|it| list(&mut call.storage(), it.target))
        }
        _ => return Ok(Reply::Unknown),
    };
    reply.unwrap_or(Ok(Reply::Unknown))
}

/// Makes a change to `contract` if one of its managers calls, and otherwise casts the signer's vote for the change.
fn act_or_vote(
    governance: &mut Governance,
    call: &mut Call<'_, '_>,
    contract: Address,
    change: &AccessChange,
) -> Result<Reply, ContractError> {
    let has_seat = call
        .voter(governance)
        .is_ok_and(|account| governance.seats().contains_key(&account));
    let is_manager = managers::is_call_of_manager(call, contract)?;
    let storage = &mut call.storage();
    let refusal = if is_manager && !managers::is_frozen_by_vote(storage, contract)? {
        change.check(governance, storage, Authority::Manager)?
    } else if has_seat {
        return change.vote(governance, call);
    } else {
        managers::check_is_contract(storage, contract)?.or(Some(NO_AUTHORITY))
    };
    if refusal.is_none() {
        change.apply(storage, Authority::Manager)?;
    }
    Ok(Reply::Output(encode_code(refusal.unwrap_or(DONE))))
}

fn status(storage: &mut Storage<'_, '_>, contract: Address) -> Result<Reply, ContractError> {
    let text = managers::status(storage, contract)?.to_owned();
    Ok(Reply::Output((I256::ZERO, text).abi_encode_params()))
}

fn list(storage: &mut Storage<'_, '_>, contract: Address) -> Result<Reply, ContractError> {
    let (code, managers) = match managers::check_is_contract(storage, contract)? {
        None => (0, managers::list(storage, contract)?),
        Some(code) => (code, vec![]),
    };
    let code = I256::try_from(code).unwrap_or_default();
    Ok(Reply::Output((code, managers).abi_encode_params()))
}
