//! 0x5006: hashes of both editions, and SM2 (FISCO BCOS 2.x, `CryptoPrecompiled`). Nothing of it reads or writes state, and it is the
//! same in both editions. The gas is taken before the work is done.

use alloy_primitives::keccak256;
use alloy_sol_types::{SolCall, SolValue, sol};
use althing_crypto::{AccountSignature, Signer, SmSuite, Suite};
use althing_types::{Address, U256};
use revm::interpreter::InstructionResult;

use crate::system::addresses::CRYPTO;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply, selector};

sol! {
    interface Crypto {
        function sm3(bytes data) view returns (bytes32);
        /// FISCO called it `keccak256` at first, which Solidity has a function of.
        function keccak256Hash(bytes data) view returns (bytes32);
        function keccak256(bytes data) view returns (bytes32);
        /// `message` is the signed digest, which SM2 hashes again; the key is 64 bytes. The address is 0 if verification fails.
        function sm2Verify(bytes32 message, bytes publicKey, bytes32 r, bytes32 s) view returns (bool, address);
    }
}

use Crypto::*;

pub(super) const CONTRACT: Contract = Contract {
    address: CRYPTO,
    interfaces: &[CryptoCalls::SIGNATURES],
    gas: |_| CALL_GAS,
    run: |call, input| run(call, input).map(Reply::Output),
};

/// Gas of a call, beside that of its input.
const CALL_GAS: u64 = 100;
/// Gas of a verification, which takes 55 µs.
const SM2_VERIFY_GAS: u64 = 50_000;

fn run(env: &mut Call<'_, '_>, input: &[u8]) -> Result<Vec<u8>, ContractError> {
    let unknown = |_| ContractError::Halt(InstructionResult::PrecompileError);
    match selector(input) {
        Some(sm3Call::SELECTOR) => {
            let data = sm3Call::abi_decode(input).map_err(unknown)?.data;
            Ok((SmSuite.hash_fn())(&data).abi_encode())
        }
        Some(keccak256HashCall::SELECTOR) => {
            let data = keccak256HashCall::abi_decode(input).map_err(unknown)?.data;
            Ok(keccak256(data).abi_encode())
        }
        Some(keccak256Call::SELECTOR) => {
            let data = keccak256Call::abi_decode(input).map_err(unknown)?.data;
            Ok(keccak256(data).abi_encode())
        }
        Some(sm2VerifyCall::SELECTOR) => {
            env.charge(SM2_VERIFY_GAS)?;
            let call = sm2VerifyCall::abi_decode(input).map_err(unknown)?;
            let account = signer(&call);
            Ok((account.is_some(), account.unwrap_or_default()).abi_encode_params())
        }
        _ => Err(ContractError::Halt(InstructionResult::PrecompileError)),
    }
}

/// Returns the public key's account if the signature is valid.
fn signer(call: &sm2VerifyCall) -> Option<Address> {
    let key = <[u8; 64]>::try_from(call.publicKey.as_ref()).ok()?;
    let signature = AccountSignature {
        r: U256::from_be_bytes(call.r.0),
        s: U256::from_be_bytes(call.s.0),
        signer: Signer::PublicKey(key),
    };
    SmSuite.recover_account(&call.message, &signature).ok()
}
