//! System contract 0x1100: Althing's own governance interface, for everything that FISCO's contracts lack.
//!
//! This module handles liveness attestations (`alive`) and recovery from a lost quorum (`recover`). The functions for
//! committee seats are in `seat_calls`.

use alloy_primitives::I256;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::abi::{aliveCall, recoverCall, stateCall};
use althing_governance::{Governance, GovernanceOutcome, GovernanceRefusal, PROOF_BLOCKS, Proof, RecoveryRefusal};
use althing_types::extension::Extensions;
use althing_types::{B256, Bytes, HashFn, NodeId, StateError};

use super::seat_calls::{self, CallResult, parse_node};
use crate::system::addresses::GOVERNANCE;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply, selector};
use crate::system::codes::{NO_PERMISSION, code};
use crate::system::governance_state;
use crate::system::reasons;
use crate::system::recovery::{check_recovery, decode_recovery};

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

/// Returns the digest that a node signs in an on-chain proof of liveness, to state that it has this block, supports
/// protocol versions up to `version`, and has these extensions.
pub fn alive_digest(
    hash: HashFn,
    genesis: &B256,
    node: &NodeId,
    height: u64,
    block: &B256,
    version: u32,
    extensions: &Extensions,
) -> B256 {
    let extensions: String = extensions.active().map(|setting| format!("{setting};")).collect();
    let parts = [
        ALIVE,
        genesis.as_slice(),
        node.as_bytes(),
        &height.to_be_bytes(),
        block.as_slice(),
        &version.to_be_bytes(),
        extensions.as_bytes(),
    ];
    hash(&parts.concat())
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
        _ => seat_calls::run(governance, env, input)?,
    };
    Ok(match result {
        None => Reply::Unknown,
        Some(Ok(outcome @ Ok(_))) => Reply::GovernanceChanged(encode_result(code(&outcome), "")),
        Some(Ok(Err(refusal))) => Reply::Output(encode_result(refusal.code(), &reasons::of_refusal(&refusal))),
        Some(Err((code, reason))) => Reply::Output(encode_result(code, &reason)),
    })
}

fn encode_result(code: i32, reason: &str) -> Vec<u8> {
    (I256::try_from(code).unwrap_or_default(), reason.to_owned()).abi_encode_params()
}

/// Handles a node's signed statement that it is running. Verifies that it names a recent block of this chain and has a
/// valid signature, and then passes it to `Governance::alive`.
fn alive(governance: &mut Governance, env: &mut Call<'_, '_>, call: &aliveCall) -> Result<CallResult, ContractError> {
    let node = match parse_node(&call.node) {
        Ok(node) => node,
        Err(invalid) => return Ok(Err(invalid)),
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
        return Ok(Err((NO_PERMISSION, "NotFound".into())));
    };
    if hash != call.blockHash {
        return Ok(Err((NO_PERMISSION, "WrongBlock".into())));
    }
    // The call does not say which of the two lists it covers, so that every attestation has the same size.
    let next = governance.next_extensions();
    if next.is_some() {
        env.charge(PROOF_GAS)?;
    }
    let is_covered = |extensions: &Extensions| {
        let genesis = governance.genesis();
        let digest = alive_digest(
            env.suite.hash_fn(),
            &genesis,
            &node,
            call.height,
            &hash,
            call.version,
            extensions,
        );
        env.is_signed(&node, &digest, &call.signature)
    };
    let Some(extensions) = next.into_iter().chain([*governance.extensions()]).find(is_covered) else {
        return Ok(Err((NO_PERMISSION, "InvalidSignature".into())));
    };
    let proof = Proof {
        node,
        height: call.height,
        unix_ms,
        version: call.version,
        extensions,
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
