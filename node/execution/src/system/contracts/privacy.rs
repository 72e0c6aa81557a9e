//! 0x5003 to 0x5005: FISCO's contracts for Paillier addition, group signatures and ring signatures, in groups whose genesis has
//! `privacyContracts` (spec/ledger.md 13). Not audited. They read and write no state, and are the same in both editions.

use alloy_primitives::{I256, address};
use alloy_sol_types::abi::token::PackedSeqToken as Text;
use alloy_sol_types::{SolCall, SolValue, sol};
use althing_privacy::{Malformed, group, paillier, ring};

use crate::system::arguments::arguments;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, GenesisOption, Reply, selector};
use crate::system::codes::encode_code;

sol! {
    function paillierAdd(string left, string right) view returns (string);
    function groupSigVerify(string signature, string message, string issuer, string label) view returns (bool, int256);
    function ringSigVerify(string signature, string message, string ring) view returns (bool, int256);
}

const BAD_CIPHERTEXT: i32 = -51_600;
const BAD_GROUP_SIGNATURE: i32 = -51_700;
const BAD_RING_SIGNATURE: i32 = -51_800;

/// The cost of a Paillier addition, as both gas and work (metered execution time), in addition to that of the input.
/// The next constants are for a group signature and for each key of a ring.
///
/// Malformed input costs the same, because decoding points takes much of the time. On a machine twice as fast as the
/// one on which costs are calibrated, a 4,096-bit sum took 0.11 ms, a group signature 8 ms and a ring's key 0.14 ms.
const PAILLIER_GAS: u64 = 40_000;
const GROUP_GAS: u64 = 2_500_000;
const RING_KEY_GAS: u64 = 60_000;

pub(super) const OPTION: GenesisOption = GenesisOption {
    is_set: |options| options.privacy_contracts,
    refusal: "this group has no privacy contracts: they need privacyContracts in the genesis of a new group",
};

pub(super) const PAILLIER: Contract = Contract {
    address: address!("0000000000000000000000000000000000005003"),
    interfaces: &[&[paillierAddCall::SIGNATURE]],
    gas: |_| PAILLIER_GAS,
    run: add,
};

pub(super) const GROUP_SIGNATURE: Contract = Contract {
    address: address!("0000000000000000000000000000000000005004"),
    interfaces: &[&[groupSigVerifyCall::SIGNATURE]],
    gas: |_| GROUP_GAS,
    run: verify_group,
};

pub(super) const RING_SIGNATURE: Contract = Contract {
    address: address!("0000000000000000000000000000000000005005"),
    interfaces: &[&[ringSigVerifyCall::SIGNATURE]],
    // This covers the tag and the digest. The keys are charged once the ring's size is known.
    gas: |_| RING_KEY_GAS,
    run: verify_ring,
};

fn add(_: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let (Some(paillierAddCall::SELECTOR), Ok((Text(left), Text(right)))) =
        (selector(input), arguments::<paillierAddCall>(input))
    else {
        return Ok(Reply::Unknown);
    };
    Ok(Reply::Output(match paillier::add(left, right) {
        Ok(sum) => sum.abi_encode(),
        Err(_) => encode_code(BAD_CIPHERTEXT),
    }))
}

fn verify_group(_: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let (Some(groupSigVerifyCall::SELECTOR), Ok((Text(signature), Text(message), Text(issuer), Text(label)))) =
        (selector(input), arguments::<groupSigVerifyCall>(input))
    else {
        return Ok(Reply::Unknown);
    };
    Ok(reply(
        group::verify(signature, message, issuer, label),
        BAD_GROUP_SIGNATURE,
    ))
}

fn verify_ring(call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let (Some(ringSigVerifyCall::SELECTOR), Ok((Text(signature), Text(message), Text(keys)))) =
        (selector(input), arguments::<ringSigVerifyCall>(input))
    else {
        return Ok(Reply::Unknown);
    };
    call.charge(RING_KEY_GAS * ring::size(keys) as u64)?;
    Ok(reply(ring::verify(signature, message, keys), BAD_RING_SIGNATURE))
}

/// Encodes the result of a signature check as `(valid, code)`, where the code is `malformed` for malformed input and
/// otherwise 0.
///
/// This deliberately differs from FISCO, which returns the error code in place of the `bool`, so that Solidity 0.4 and
/// 0.5 take malformed input for a valid signature (ADR 0065).
fn reply(verdict: Result<bool, Malformed>, malformed: i32) -> Reply {
    let code = if verdict.is_ok() { 0 } else { malformed };
    Reply::Output((verdict == Ok(true), I256::try_from(code).unwrap_or_default()).abi_encode_params())
}
