//! System contract 0x1100: Althing's own governance interface, for everything that FISCO's contracts lack.
//!
//! It handles votes on numbered changes and their withdrawal, resuming a blocked change (`advance`), liveness
//! attestations (`alive`), disruption leases, and recovery from a lost quorum (`recover`).

use alloy_primitives::I256;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::abi::{
    advanceCall, aliveCall, askLeaseCall, recoverCall, returnLeaseCall, stateCall, voteAccessCall, voteAccountCall,
    voteOperatorCall, votePermissionCall, voteRoleCall, voteSettingCall, voteThresholdCall, voteWeightCall,
    withdrawAccessCall, withdrawAccountCall, withdrawOperatorCall, withdrawPermissionCall, withdrawRoleCall,
    withdrawSettingCall, withdrawThresholdCall, withdrawWeightCall,
};
use althing_governance::{
    Ballot, ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal, LeaseRequest, PROOF_BLOCKS, Proof,
    RecoveryRefusal, Role, Subject,
};
use althing_types::permissions::Grantees;
use althing_types::{B256, Bytes, HashFn, NodeId, StateError};

use crate::system::access_rules::AccessChange;
use crate::system::addresses::GOVERNANCE;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply, selector};
use crate::system::codes::{BAD_NODE_ID, NO_ACCOUNT, NO_PERMISSION, code};
use crate::system::governance_state;
use crate::system::reasons;
use crate::system::recovery::{check_recovery, decode_recovery};
use crate::system::storage::AddressKind;

pub(super) const CONTRACT: Contract = Contract {
    address: GOVERNANCE,
    interfaces: &[althing_governance::abi::FUNCTIONS],
    gas,
    run: |call, input| governance_state::update(call, |governance, call| run(governance, call, input)),
};

/// The gas per input byte of `recover`, the call that restarts a group after a lost quorum. It is chosen so that a
/// 65-byte signature costs about as much work (metered execution time) as `ecRecover`.
const RECOVERY_BYTE_GAS: u64 = 325;
/// The gas for verifying a node's signature in a liveness attestation (an on-chain proof that the node is running).
const PROOF_GAS: u64 = 55_000;

/// The domain separation tag of liveness attestations (on-chain proofs that a node is running), which distinguishes
/// them from everything else that a node signs.
const ALIVE: &[u8] = b"althing/alive/v1";
/// The code and reason for a malformed nodeID.
const NO_NODE_ID: (i32, &str) = (BAD_NODE_ID, "InvalidNodeId");
/// The result code and reason for an unknown permission or an invalid list of those who should have it.
const INVALID_PERMISSION: (i32, &str) = (NO_PERMISSION, "InvalidPermission");
/// The result code and reason for a malformed access rule.
const INVALID_RULE: (i32, &str) = (NO_PERMISSION, "InvalidRule");

/// Returns the digest that a node signs in an on-chain proof of liveness, to state that it has this block and supports
/// protocol versions up to `version`.
pub fn alive_digest(hash: HashFn, genesis: &B256, node: &NodeId, height: u64, block: &B256, version: u32) -> B256 {
    hash(&alive_bytes(genesis, node, height, block, version))
}

/// Returns the call data that submits a node's signed liveness attestation (an on-chain proof that the node is running)
/// to [`GOVERNANCE`].
pub fn alive_call(node: &NodeId, height: u64, block: B256, version: u32, signature: &[u8]) -> Bytes {
    let call = aliveCall {
        node: node.to_string(),
        height,
        blockHash: block,
        version,
        signature: Bytes::copy_from_slice(signature),
    };
    call.abi_encode().into()
}

fn alive_bytes(genesis: &B256, node: &NodeId, height: u64, block: &B256, version: u32) -> Vec<u8> {
    [
        ALIVE,
        genesis.as_slice(),
        node.as_bytes(),
        &height.to_be_bytes(),
        block.as_slice(),
        &version.to_be_bytes(),
    ]
    .concat()
}

/// The result of a governance function. The outer error is the code and reason for arguments that were rejected before
/// any governance rule was applied.
type CallResult = Result<Result<GovernanceOutcome, GovernanceRefusal>, (i32, &'static str)>;

fn run(governance: &mut Governance, env: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    if selector(input) == Some(stateCall::SELECTOR) {
        return Ok(Reply::Output(governance.encode().abi_encode()));
    }
    let result = match selector(input) {
        Some(aliveCall::SELECTOR) => match aliveCall::abi_decode(input) {
            Ok(call) => Some(alive(governance, env, &call)?),
            Err(_) => None,
        },
        Some(recoverCall::SELECTOR) => Some(Ok(recover(governance, env, input)?)),
        Some(voteAccountCall::SELECTOR) => match voteAccountCall::abi_decode(input) {
            Ok(call) => Some(vote_account(governance, env, &call)?),
            Err(_) => None,
        },
        Some(voteAccessCall::SELECTOR) => match voteAccessCall::abi_decode(input) {
            Ok(call) => Some(vote_access(governance, env, &call)?),
            Err(_) => None,
        },
        _ => run_seat_function(governance, env, input).ok(),
    };
    Ok(match result {
        None => Reply::Unknown,
        Some(Ok(outcome @ Ok(_))) => Reply::GovernanceChanged(encode_result(code(&outcome), "")),
        Some(Ok(Err(refusal))) => Reply::Output(encode_result(refusal.code(), &reasons::of_refusal(&refusal))),
        Some(Err((code, reason))) => Reply::Output(encode_result(code, reason)),
    })
}

fn encode_result(code: i32, reason: &str) -> Vec<u8> {
    (I256::try_from(code).unwrap_or_default(), reason.to_owned()).abi_encode_params()
}

/// Runs a function for governance committee members: casting or withdrawing a vote, resuming a blocked change
/// (`advance`), or managing the restart lease (one agency's exclusive right to take a node down). The outer error means
/// that the selector is unknown or the arguments are malformed.
fn run_seat_function(
    governance: &mut Governance,
    env: &Call<'_, '_>,
    input: &[u8],
) -> Result<CallResult, alloy_sol_types::Error> {
    let now = env.now();
    let mut vote = |request, number, force, seen| {
        let ballot = Ballot { request, number, force };
        Ok(env
            .voter(governance)
            .and_then(|account| governance.vote(now, account, &ballot, seen)))
    };
    Ok(match selector(input) {
        Some(voteRoleCall::SELECTOR) => {
            let call = voteRoleCall::abi_decode(input)?;
            match (call.node.parse(), Role::from_number(call.role)) {
                (Ok(node), Some(role)) => vote(ChangeRequest::Role(node, role), call.number, call.force, call.seen),
                (Err(_), _) => Err(NO_NODE_ID),
                (_, None) => Err((NO_PERMISSION, "InvalidRole")),
            }
        }
        Some(voteWeightCall::SELECTOR) => {
            let call = voteWeightCall::abi_decode(input)?;
            vote(
                ChangeRequest::Weight(call.account, call.weight),
                call.number,
                false,
                call.seen,
            )
        }
        Some(voteThresholdCall::SELECTOR) => {
            let call = voteThresholdCall::abi_decode(input)?;
            vote(ChangeRequest::Threshold(call.percent), call.number, false, call.seen)
        }
        Some(voteSettingCall::SELECTOR) => {
            let call = voteSettingCall::abi_decode(input)?;
            vote(
                ChangeRequest::Config(call.key, call.value),
                call.number,
                false,
                call.seen,
            )
        }
        Some(voteOperatorCall::SELECTOR) => {
            let call = voteOperatorCall::abi_decode(input)?;
            vote(
                ChangeRequest::Operator(call.account, call.operator),
                call.number,
                false,
                call.seen,
            )
        }
        Some(votePermissionCall::SELECTOR) => {
            let call = votePermissionCall::abi_decode(input)?;
            let request = call.permission.parse().and_then(|permission| {
                Grantees::parse(permission, &call.entries)
                    .map(|grantees| ChangeRequest::Permission(permission, grantees))
            });
            match request {
                Ok(request) => vote(request, call.number, false, call.seen),
                Err(_) => Err(INVALID_PERMISSION),
            }
        }
        Some(advanceCall::SELECTOR) => {
            let id = advanceCall::abi_decode(input)?.id;
            Ok(env
                .voter(governance)
                .and_then(|account| governance.advance(now, account, id)))
        }
        Some(askLeaseCall::SELECTOR) => {
            let call = askLeaseCall::abi_decode(input)?;
            with_node(&call.node, |node| {
                let request = LeaseRequest {
                    node,
                    reason: call.reason,
                    until_ms: call.untilMs,
                    pause: call.pause,
                    asked_in: call.askedIn,
                };
                governance.ask_lease(now, env.voter(governance)?, &request)
            })
        }
        Some(returnLeaseCall::SELECTOR) => {
            let call = returnLeaseCall::abi_decode(input)?;
            with_node(&call.node, |node| {
                governance.return_lease(now, env.voter(governance)?, node, call.askedIn)
            })
        }
        _ => return withdraw(governance, env, input),
    })
}

fn withdraw(
    governance: &mut Governance,
    env: &Call<'_, '_>,
    input: &[u8],
) -> Result<CallResult, alloy_sol_types::Error> {
    let now = env.now();
    let mut withdraw =
        |subject: &Subject, voted_in| governance.withdraw(now, env.voter(governance)?, subject, voted_in);
    Ok(match selector(input) {
        Some(withdrawRoleCall::SELECTOR) => {
            let call = withdrawRoleCall::abi_decode(input)?;
            with_node(&call.node, |node| withdraw(&Subject::Node(node), call.votedIn))
        }
        Some(withdrawWeightCall::SELECTOR) => {
            let call = withdrawWeightCall::abi_decode(input)?;
            Ok(withdraw(&Subject::Seat(call.account), call.votedIn))
        }
        Some(withdrawThresholdCall::SELECTOR) => {
            let call = withdrawThresholdCall::abi_decode(input)?;
            Ok(withdraw(&Subject::Threshold, call.votedIn))
        }
        Some(withdrawSettingCall::SELECTOR) => {
            let call = withdrawSettingCall::abi_decode(input)?;
            Ok(withdraw(&Subject::Config(call.key), call.votedIn))
        }
        Some(withdrawOperatorCall::SELECTOR) => {
            let call = withdrawOperatorCall::abi_decode(input)?;
            Ok(withdraw(&Subject::Operator(call.account), call.votedIn))
        }
        Some(withdrawAccountCall::SELECTOR) => {
            let call = withdrawAccountCall::abi_decode(input)?;
            Ok(withdraw(&Subject::Account(call.account), call.votedIn))
        }
        Some(withdrawPermissionCall::SELECTOR) => {
            let call = withdrawPermissionCall::abi_decode(input)?;
            let permission = call.permission.parse().map_err(|_| INVALID_PERMISSION);
            permission.map(|permission| withdraw(&Subject::Permission(permission), call.votedIn))
        }
        Some(withdrawAccessCall::SELECTOR) => {
            let call = withdrawAccessCall::abi_decode(input)?;
            let rule = call.rule.parse().map_err(|_| INVALID_RULE);
            rule.map(|rule| withdraw(&Subject::Access(rule), call.votedIn))
        }
        _ => return Err(alloy_sol_types::Error::custom("no such function")),
    })
}

fn with_node(node: &str, act: impl FnOnce(NodeId) -> Result<GovernanceOutcome, GovernanceRefusal>) -> CallResult {
    match node.parse() {
        Ok(node) => Ok(act(node)),
        Err(_) => Err(NO_NODE_ID),
    }
}

/// Casts a vote to freeze or unfreeze an account. Unlike FISCO's interface, it accepts an account that is not in the
/// state, so a stolen key can be frozen before it is used.
fn vote_account(
    governance: &mut Governance,
    env: &mut Call<'_, '_>,
    call: &voteAccountCall,
) -> Result<CallResult, StateError> {
    if matches!(
        env.address_kind(call.account)?,
        AddressKind::Contract | AddressKind::System
    ) {
        return Ok(Err((NO_ACCOUNT, "NotAnAccount")));
    }
    let ballot = Ballot {
        request: ChangeRequest::Frozen(call.account, call.frozen),
        number: call.number,
        force: false,
    };
    let voter = env.voter(governance);
    Ok(Ok(voter.and_then(|account| {
        governance.vote(env.now(), account, &ballot, call.seen)
    })))
}

/// Casts a vote on an access rule. Unlike in FISCO's interface, the call is a vote even if the voter manages the contract.
fn vote_access(
    governance: &mut Governance,
    env: &mut Call<'_, '_>,
    call: &voteAccessCall,
) -> Result<CallResult, ContractError> {
    let Ok(rule) = call.rule.parse() else {
        return Ok(Err(INVALID_RULE));
    };
    let change = AccessChange {
        rule,
        is_set: call.isSet,
    };
    let result = change.vote_with(governance, env, |governance, env, request| {
        let ballot = Ballot {
            request,
            number: call.number,
            force: false,
        };
        governance.vote(env.now(), env.voter(governance)?, &ballot, call.seen)
    })?;
    Ok(result.map_err(|code| (code, "NotApplicable")))
}

/// Handles a node's signed statement that it is running. Verifies that it names a recent block of this chain and has a
/// valid signature, and then passes it to `Governance::alive`.
fn alive(governance: &mut Governance, env: &mut Call<'_, '_>, call: &aliveCall) -> Result<CallResult, StateError> {
    let Ok(node) = call.node.parse::<NodeId>() else {
        return Ok(Err(NO_NODE_ID));
    };
    let now = env.now();
    if call.height >= now.height || now.height - call.height > PROOF_BLOCKS {
        return Ok(Ok(Err(GovernanceRefusal::ProofHeight {
            found: call.height,
            height: now.height,
            accepted: PROOF_BLOCKS,
        })));
    }
    let Some((hash, unix_ms)) = env.ancestor(call.height)? else {
        return Ok(Err((NO_PERMISSION, "NotFound")));
    };
    if hash != call.blockHash {
        return Ok(Err((NO_PERMISSION, "WrongBlock")));
    }
    let signed = alive_bytes(&governance.genesis(), &node, call.height, &hash, call.version);
    if !env.is_signed(&node, &env.hash(&signed), &call.signature) {
        return Ok(Err((NO_PERMISSION, "InvalidSignature")));
    }
    let proof = Proof {
        node,
        height: call.height,
        unix_ms,
        version: call.version,
    };
    Ok(Ok(governance.alive(now, &proof)))
}

fn gas(input: &[u8]) -> u64 {
    let signatures = match selector(input) {
        Some(recoverCall::SELECTOR) => RECOVERY_BYTE_GAS * input.len() as u64,
        Some(aliveCall::SELECTOR) => PROOF_GAS,
        _ => 0,
    };
    governance_state::gas(input) + signatures
}

/// Verifies and applies the committee-signed document that replaces the sealers after a lost quorum. The outer error
/// means that the state could not be read.
fn recover(
    governance: &mut Governance,
    env: &mut Call<'_, '_>,
    input: &[u8],
) -> Result<Result<GovernanceOutcome, GovernanceRefusal>, StateError> {
    let now = env.now();
    let parent = now.height.saturating_sub(1);
    // Consensus reads the recovered sealers from the first transaction only, so a call elsewhere must have no effect.
    if !env.is_first_call_of_block() {
        return Ok(Err(RecoveryRefusal::NotFirstCall.into()));
    }
    let recovery = match decode_recovery(input) {
        Ok(recovery) => recovery,
        Err(fault) => return Ok(Err(fault.into())),
    };
    let Some((hash, _)) = env.ancestor(parent)? else {
        return Ok(Err(RecoveryRefusal::NotFirstCall.into()));
    };
    Ok(match check_recovery(governance, &recovery, (parent, hash), env.suite) {
        Ok(()) => governance.recover(now, &recovery, recovery.digest(env.suite.hash_fn())),
        Err(fault) => Err(fault.into()),
    })
}
