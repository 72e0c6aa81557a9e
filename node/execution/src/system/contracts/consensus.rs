//! System contract 0x1003: FISCO's interface for adding and removing sealers and observers (FISCO BCOS 2.x,
//! `ConsensusPrecompiled`).
//!
//! Each call is a committee member's vote. It returns 0 if the vote was recorded, and 1 if the change passed.

use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::Consensus::*;
use althing_governance::{ChangeRequest, Governance, GovernanceRefusal, Role};
use althing_types::NodeId;

use crate::system::addresses::CONSENSUS;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply, selector};
use crate::system::codes::{BAD_NODE_ID, encode_code, reply};
use crate::system::governance_state::{self, vote};

pub(super) const CONTRACT: Contract = Contract {
    address: CONSENSUS,
    interfaces: &[ConsensusCalls::SIGNATURES],
    gas: governance_state::gas,
    run: |call, input| governance_state::update(call, |governance, call| run(governance, call, input)),
};

/// FISCO's result code for removing a node that is not in the group. Like the two codes below, it corresponds to
/// `GovernanceRefusal::NoChange`.
const NOT_IN_GROUP: i32 = -51_103;
const SEALER_ALREADY: i32 = -51_104;
const OBSERVER_ALREADY: i32 = -51_105;

fn run(governance: &mut Governance, env: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let (node, role) = match selector(input) {
        Some(addSealerCall::SELECTOR) => (addSealerCall::abi_decode(input).map(|call| call.node), Role::Sealer),
        Some(addObserverCall::SELECTOR) => (addObserverCall::abi_decode(input).map(|call| call.node), Role::Observer),
        Some(removeCall::SELECTOR) => (removeCall::abi_decode(input).map(|call| call.node), Role::Free),
        _ => return Ok(Reply::Unknown),
    };
    let Ok(node) = node else { return Ok(Reply::Unknown) };
    let Ok(node) = node.parse::<NodeId>() else {
        return Ok(Reply::Output(encode_code(BAD_NODE_ID)));
    };
    let outcome = vote(governance, env, ChangeRequest::Role(node, role))?;
    Ok(match (&outcome, role) {
        (Err(GovernanceRefusal::NoChange), Role::Sealer) => Reply::Output(encode_code(SEALER_ALREADY)),
        (Err(GovernanceRefusal::NoChange), Role::Observer) => Reply::Output(encode_code(OBSERVER_ALREADY)),
        (Err(GovernanceRefusal::NoChange), Role::Free) => Reply::Output(encode_code(NOT_IN_GROUP)),
        _ => reply(&outcome),
    })
}
