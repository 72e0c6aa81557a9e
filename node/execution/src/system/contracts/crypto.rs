//! System contract 0x5006: SM3 and Keccak-256 hashes, and SM2 signature verification (FISCO BCOS 2.x,
//! `CryptoPrecompiled`). It uses no state, is the same in both editions, and charges gas before computing.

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
        /// Returns the Keccak-256 hash of `data`. FISCO's earlier name, `keccak256`, clashes with Solidity's built-in
        /// function.
        function keccak256Hash(bytes data) view returns (bytes32);
        function keccak256(bytes data) view returns (bytes32);
        /// Verifies an SM2 signature, and returns whether it is valid and the signer's address (zero if invalid).
        /// `message` is the signed digest, which SM2 hashes again. The key has 64 bytes.
        function sm2Verify(bytes32 message, bytes publicKey, bytes32 r, bytes32 s) view returns (bool, address);
        /// FISCO's check of a verifiable random function, which is not implemented. It always reverts.
        function curve25519VRFVerify(string input, string publicKey, string proof) view returns (bool, uint256);
    }
}

use Crypto::*;

pub(super) const CONTRACT: Contract = Contract {
    address: CRYPTO,
    interfaces: &[CryptoCalls::SIGNATURES],
    gas: |_| CALL_GAS,
    run: |call, input| run(call, input).map(Reply::Output),
};

/// The base gas of a call, in addition to the cost of its input.
const CALL_GAS: u64 = 100;
/// The gas for verifying one SM2 signature, which takes 55 µs.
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
        Some(curve25519VRFVerifyCall::SELECTOR) => Err(ContractError::Exception(
            "curve25519VRFVerify is not implemented in Althing; verify the proof in a contract or off the chain"
                .to_owned(),
        )),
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
