//! 0x1003: FISCO's way to ask for a role (FISCO BCOS 2.x, `ConsensusPrecompiled`). A seat's call records its vote and returns 0, or
//! passes the change and returns 1.

use alloy_primitives::I256;
use alloy_sol_types::{SolCall, SolValue, sol};
use althing_governance::{Ballot, ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal, Role};
use althing_types::NodeId;

use super::addresses::CONSENSUS;
use super::call::{Call, Contract, Reply, selector};
use super::governed;

sol! {
    interface Consensus {
        function addSealer(string node) returns (int256);
        function addObserver(string node) returns (int256);
        function remove(string node) returns (int256);
    }
}

use Consensus::*;

pub(super) const CONTRACT: Contract = Contract {
    address: CONSENSUS,
    interfaces: &[ConsensusCalls::SIGNATURES],
    gas: governed::gas,
    run: |call, input| governed::update(call, |governance, call| Ok(run(governance, call, input))),
};

/// FISCO's codes that no rule of ours has.
pub(super) const BAD_NODE_ID: i32 = -51_100;
const NOT_IN_GROUP: i32 = -51_103;
const SEALER_ALREADY: i32 = -51_104;
const OBSERVER_ALREADY: i32 = -51_105;

fn run(governance: &mut Governance, env: &Call<'_, '_>, input: &[u8]) -> Reply {
    let (node, role) = match selector(input) {
        Some(addSealerCall::SELECTOR) => (addSealerCall::abi_decode(input).map(|call| call.node), Role::Sealer),
        Some(addObserverCall::SELECTOR) => (addObserverCall::abi_decode(input).map(|call| call.node), Role::Observer),
        Some(removeCall::SELECTOR) => (removeCall::abi_decode(input).map(|call| call.node), Role::Free),
        _ => return Reply::Unknown,
    };
    let Ok(node) = node else { return Reply::Unknown };
    let Ok(node) = node.parse::<NodeId>() else {
        return Reply::View(number(BAD_NODE_ID));
    };
    let outcome = vote(governance, env, ChangeRequest::Role(node, role));
    match (&outcome, role) {
        (Err(GovernanceRefusal::NoChange), Role::Sealer) => Reply::View(number(SEALER_ALREADY)),
        (Err(GovernanceRefusal::NoChange), Role::Observer) => Reply::View(number(OBSERVER_ALREADY)),
        (Err(GovernanceRefusal::NoChange), Role::Free) => Reply::View(number(NOT_IN_GROUP)),
        _ => reply(&outcome),
    }
}

/// FISCO's interfaces name no number and no block: a call is about the next change, and is decided when it is carried out.
pub(super) fn vote(
    governance: &mut Governance,
    env: &Call<'_, '_>,
    request: ChangeRequest,
) -> Result<GovernanceOutcome, GovernanceRefusal> {
    let ballot = Ballot {
        number: governance.next_number(&request.subject()),
        request,
        force: false,
    };
    let now = env.now();
    governance.vote(now, env.account(), &ballot, now.height)
}

pub(super) fn reply(outcome: &Result<GovernanceOutcome, GovernanceRefusal>) -> Reply {
    match outcome {
        Ok(_) => Reply::Changed(number(code(outcome))),
        Err(_) => Reply::View(number(code(outcome))),
    }
}

/// As FISCO returns it: a signed number of 32 bytes.
pub(super) fn number(code: i32) -> Vec<u8> {
    I256::try_from(code).unwrap_or_default().abi_encode()
}

/// FISCO's number for what became of a call.
pub(super) fn code(outcome: &Result<GovernanceOutcome, GovernanceRefusal>) -> i32 {
    match outcome {
        Ok(GovernanceOutcome::Recorded) => 0,
        Ok(GovernanceOutcome::Passed) => 1,
        Err(refusal) => refusal.code(),
    }
}
