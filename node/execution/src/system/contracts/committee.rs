//! System contract 0x1008: FISCO's interface for voting on the committee's members, their weights and the threshold
//! (FISCO BCOS 2.x, `ChainGovernancePrecompiled`). Its votes on other accounts are in `accounts`.

use std::collections::BTreeMap;

use alloy_primitives::I256;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::fisco_abi::Committee::*;
use althing_governance::fisco_abi::{Accounts, FIRST_WEIGHT};
use althing_governance::{ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal, Subject, Value};
use althing_types::Address;

use super::accounts;
use crate::system::addresses::CHAIN_GOVERNANCE;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply, selector};
use crate::system::codes::{encode_code, reply};
use crate::system::governance_state::{self, vote};

pub(super) const CONTRACT: Contract = Contract {
    address: CHAIN_GOVERNANCE,
    interfaces: &[CommitteeCalls::SIGNATURES, Accounts::AccountsCalls::SIGNATURES],
    gas: governance_state::gas,
    run: |call, input| governance_state::update(call, |governance, call| run(governance, call, input)),
};

/// FISCO's result code for an account that is already a governance committee member.
const MEMBER_EXISTS: i32 = -52_000;
const MEMBER_MISSING: i32 = -52_001;
const NOT_OF_THE_COMMITTEE: i32 = -52_002;
const OUT_OF_RANGE: i32 = -52_003;

/// The voting threshold, in percent, that is reported for a group without a governance committee. It is FISCO's default
/// and has no effect.
const THRESHOLD_WITHOUT_SEATS: u32 = 50;

fn run(governance: &mut Governance, env: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    Ok(match selector(input) {
        Some(Accounts::listOperatorsCall::SELECTOR) => Reply::Output(accounts::operators(governance).abi_encode()),
        Some(Accounts::getAccountStatusCall::SELECTOR) => {
            let Ok(call) = Accounts::getAccountStatusCall::abi_decode(input) else {
                return Ok(Reply::Unknown);
            };
            let status = accounts::status(governance, env, call.account)?;
            Reply::Output(status.to_owned().abi_encode())
        }
        Some(listCommitteeMembersCall::SELECTOR) => Reply::Output(list(governance).abi_encode()),
        Some(queryThresholdCall::SELECTOR) if governance.seats().is_empty() => {
            Reply::Output(signed(THRESHOLD_WITHOUT_SEATS).abi_encode())
        }
        Some(queryThresholdCall::SELECTOR) => Reply::Output(signed(governance.threshold()).abi_encode()),
        Some(queryCommitteeMemberWeightCall::SELECTOR) => {
            let Ok(call) = queryCommitteeMemberWeightCall::abi_decode(input) else {
                return Ok(Reply::Unknown);
            };
            let weight = governance.seats().get(&call.user);
            let missing = I256::try_from(MEMBER_MISSING).unwrap_or_default();
            Reply::Output((weight.is_some(), weight.map_or(missing, |weight| signed(*weight))).abi_encode_params())
        }
        Some(queryVotesOfMemberCall::SELECTOR) => match queryVotesOfMemberCall::abi_decode(input) {
            Ok(call) => Reply::Output(votes_of_member(governance, call.user).abi_encode()),
            Err(_) => Reply::Unknown,
        },
        Some(queryVotesOfThresholdCall::SELECTOR) => Reply::Output(votes_of_threshold(governance).abi_encode()),
        _ => change(governance, env, input)?,
    })
}

fn change(governance: &mut Governance, env: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let request = match decode_request(governance, input) {
        Err(Reply::Unknown) => accounts::decode_request(governance, env, input)?,
        request => request,
    };
    Ok(match request {
        Ok(request) => vote_reply(&request, &vote(governance, env, request.clone())?),
        Err(reply) => reply,
    })
}

/// Decodes a call into the requested change to the governance committee's members, weights or threshold. The error is
/// the reply to an invalid call.
fn decode_request(governance: &Governance, input: &[u8]) -> Result<ChangeRequest, Reply> {
    let unknown = |_| Reply::Unknown;
    let refuse = |code| Reply::Output(encode_code(code));
    let is_seat = |user: &Address| governance.seats().contains_key(user);
    match selector(input) {
        Some(grantCommitteeMemberCall::SELECTOR) => {
            let user = grantCommitteeMemberCall::abi_decode(input).map_err(unknown)?.user;
            let granted = ChangeRequest::Weight(user, FIRST_WEIGHT);
            if is_seat(&user) {
                Err(refuse(MEMBER_EXISTS))
            } else {
                Ok(granted)
            }
        }
        Some(revokeCommitteeMemberCall::SELECTOR) => {
            let user = revokeCommitteeMemberCall::abi_decode(input).map_err(unknown)?.user;
            let revoked = ChangeRequest::Weight(user, 0);
            if is_seat(&user) {
                Ok(revoked)
            } else {
                Err(refuse(MEMBER_MISSING))
            }
        }
        Some(updateCommitteeMemberWeightCall::SELECTOR) => {
            let call = updateCommitteeMemberWeightCall::abi_decode(input).map_err(unknown)?;
            // A weight of 0 would remove the member, for which there is a separate function.
            let weight = u32::try_from(call.weight).ok().filter(|weight| *weight > 0);
            let weight = weight.ok_or_else(|| refuse(OUT_OF_RANGE))?;
            let updated = ChangeRequest::Weight(call.user, weight);
            if is_seat(&call.user) {
                Ok(updated)
            } else {
                Err(refuse(MEMBER_MISSING))
            }
        }
        Some(updateThresholdCall::SELECTOR) => {
            let threshold = updateThresholdCall::abi_decode(input).map_err(unknown)?.threshold;
            let percent = u32::try_from(threshold).map_err(|_| refuse(OUT_OF_RANGE))?;
            Ok(ChangeRequest::Threshold(percent))
        }
        _ => Err(Reply::Unknown),
    }
}

fn vote_reply(request: &ChangeRequest, outcome: &Result<GovernanceOutcome, GovernanceRefusal>) -> Reply {
    match outcome {
        Err(GovernanceRefusal::NoSeat(_) | GovernanceRefusal::NoCommittee) => {
            Reply::Output(encode_code(NOT_OF_THE_COMMITTEE))
        }
        Err(refusal) => match accounts::code(request, refusal) {
            Some(code) => Reply::Output(encode_code(code)),
            None => reply(outcome),
        },
        Ok(_) => reply(outcome),
    }
}

/// Lists the governance committee's members in the JSON format of FISCO's `listCommitteeMembers`. The activation height
/// `enable_num` is always reported as 0, because the listed memberships are already in effect.
fn list(governance: &Governance) -> String {
    let seats = governance.seats().keys();
    let rows: Vec<String> = seats
        .map(|account| format!(r#"{{"address":"{account:#x}","enable_num":"0"}}"#))
        .collect();
    format!("[{}]", rows.join(","))
}

/// Returns the open votes on `subject` alone, as pairs of the voter and the proposed number. FISCO's format cannot express
/// a vote for a list.
fn open_votes(governance: &Governance, subject: &Subject) -> Vec<(Address, u32)> {
    let votes = governance.single_votes(subject).into_iter();
    let number = |value: &Value| match value {
        Value::Number(number) => Some(*number),
        Value::Role(_)
        | Value::Text(_)
        | Value::Flag(_)
        | Value::Grantees(_)
        | Value::Extension(_)
        | Value::Link(_) => None,
    };
    votes
        .filter_map(|(account, value)| Some((account, number(&value)?)))
        .collect()
}

/// Returns the open votes to add, remove or reweight the governance committee member `user`, in FISCO's JSON format.
fn votes_of_member(governance: &Governance, user: Address) -> String {
    let is_member = governance.seats().contains_key(&user);
    let mut grant = vec![];
    let mut revoke = vec![];
    let mut update = vec![];
    for (voter, weight) in open_votes(governance, &Subject::Seat(user)) {
        match weight {
            0 => revoke.push(vote_json(voter, None)),
            _ if !is_member => grant.push(vote_json(voter, None)),
            _ => update.push(vote_json(voter, Some(weight))),
        }
    }
    let [grant, revoke, update] = [grant, revoke, update].map(|list| list.join(","));
    format!(r#"{{"grant":[{grant}],"revoke":[{revoke}],"update_weight":[{update}]}}"#)
}

/// Returns the open votes on the threshold, grouped by proposed percentage, in FISCO's JSON format.
fn votes_of_threshold(governance: &Governance) -> String {
    let mut by_value = BTreeMap::<u32, Vec<String>>::new();
    for (voter, percent) in open_votes(governance, &Subject::Threshold) {
        by_value.entry(percent).or_default().push(vote_json(voter, None));
    }
    let lists = by_value
        .iter()
        .map(|(percent, votes)| format!(r#""{percent}":[{}]"#, votes.join(",")));
    format!("{{{}}}", lists.collect::<Vec<_>>().join(","))
}

/// Formats one vote in FISCO's JSON. Votes do not expire by height, so `block_limit` is the largest value that FISCO's
/// clients can represent.
fn vote_json(voter: Address, target: Option<u32>) -> String {
    let limit = i64::MAX;
    let target = target
        .map(|target| format!(r#","target":"{target}""#))
        .unwrap_or_default();
    format!(r#"{{"voter":"{voter:#x}","block_limit":"{limit}"{target}}}"#)
}

fn signed(number: u32) -> I256 {
    I256::unchecked_from(number)
}
