//! The EVM hash function set by a group's genesis, and the contract addresses and code hashes derived with it.
//!
//! System contract storage, blooms and the empty code hash use Keccak-256 in every group (ADR 0029).

use alloy_rlp::{Encodable, Header};
use alloy_sol_types::{Revert, SolError};
use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_types::genesis::EvmHash;
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Address, B256, Bytes, HashFn};

/// Returns the hash function that the genesis field `evmHash` selects.
pub(crate) fn hash_of(evm_hash: EvmHash) -> HashFn {
    match evm_hash {
        EvmHash::Keccak256 => StandardSuite.hash_fn(),
        EvmHash::Sm3 => SmSuite.hash_fn(),
    }
}

/// Returns the hash under which the state stores `code`. Empty code has the same constant in every group.
pub(crate) fn code_hash(hash: HashFn, code: &[u8]) -> B256 {
    if code.is_empty() { EMPTY_CODE_HASH } else { hash(code) }
}

/// Returns the address of the contract that `creator` deploys at this nonce, with `CREATE` or a transaction without a
/// recipient.
pub(crate) fn create_address(hash: HashFn, creator: &Address, nonce: u64) -> Address {
    let payload_length = creator.length() + nonce.length();
    let mut bytes = Vec::with_capacity(payload_length + 1);
    Header {
        list: true,
        payload_length,
    }
    .encode(&mut bytes);
    creator.encode(&mut bytes);
    nonce.encode(&mut bytes);
    Address::from_word(hash(&bytes))
}

/// Returns the address of a contract deployed with `CREATE2` (EIP-1014), which depends on the salt and the
/// initialisation code instead of a nonce.
pub(crate) fn create2_address(hash: HashFn, creator: &Address, salt: &B256, init_code: &[u8]) -> Address {
    let code_hash = hash(init_code);
    let parts = [&[0xff], creator.as_slice(), salt.as_slice(), code_hash.as_slice()];
    Address::from_word(hash(&parts.concat()))
}

/// Returns the ABI selector of a function or error: the first four bytes of the hash of its signature.
pub(crate) fn selector(hash: HashFn, signature: &str) -> [u8; 4] {
    let [a, b, c, d, ..] = hash(signature.as_bytes()).0;
    [a, b, c, d]
}

/// Encodes `message` as Solidity's `Error(string)` revert data, which both Ethereum and FISCO clients decode. The
/// selector is computed with `hash`.
pub(crate) fn error_output(message: &str, hash: HashFn) -> Bytes {
    let mut output = Revert::from(message).abi_encode();
    output.splice(..4, selector(hash, Revert::SIGNATURE));
    output.into()
}

#[cfg(test)]
mod tests {
    use alloy_primitives::keccak256;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn by_keccak_they_are_ethereums(creator: [u8; 20], nonce: u64, salt: [u8; 32], code: Vec<u8>) {
            let hash: HashFn = |bytes| keccak256(bytes);
            let creator = Address::new(creator);
            for nonce in [0, 1, 0x7f, 0x80, nonce] {
                prop_assert_eq!(create_address(hash, &creator, nonce), creator.create(nonce));
            }
            let expected = creator.create2_from_code(salt, &code);
            prop_assert_eq!(create2_address(hash, &creator, &salt.into(), &code), expected);
        }
    }
}
