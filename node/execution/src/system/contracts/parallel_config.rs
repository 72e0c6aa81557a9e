//! System contract 0x1006: FISCO's registry of *conflict keys*, the arguments that show whether two calls use the same
//! state.
//!
//! Declarations only determine which transactions share a thread (ADR 0066), so any account may make one for any
//! contract, as in FISCO. Each is stored in the slot formed from the contract's address and the function's selector.

use alloy_sol_types::SolCall;
use alloy_sol_types::abi::token::{PackedSeqToken as Text, WordToken};
use althing_governance::fisco_abi::PARALLEL_CONFIG;
use althing_governance::fisco_abi::ParallelConfig::*;
use althing_types::{Address, StateReader, U256};

use crate::prices::WORD_WORK;
use crate::system::arguments::arguments;
use crate::system::budget::ContractError;
use crate::system::call::{CALL_GAS, Call, Contract, Reply, selector};
use crate::system::codes::encode_code;
use crate::system::storage::{StorageWriter, number_in};

pub(super) const CONTRACT: Contract = Contract {
    address: PARALLEL_CONFIG,
    interfaces: &[ParallelConfigCalls::SIGNATURES],
    // The cost per word covers hashing and parsing the function signature.
    gas: |input| CALL_GAS + input.len().div_ceil(32) as u64 * WORD_WORK,
    run,
};

/// The maximum number of conflict keys (arguments that show whether two calls use the same state) that are extracted
/// from a transaction, each limited to `KEY_BYTES_MAX`. No gas pays for the extraction.
const KEYS_MAX: usize = 8;
const KEY_BYTES_MAX: usize = 256;

/// A hint for parallel execution that names a function's leading arguments as conflict keys. Calls that share a key run
/// on the same thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Declaration {
    count: u64,
    /// A bit mask of the conflict keys (arguments that show whether two calls use the same state) whose type is
    /// `string` or `bytes`.
    texts: u64,
}

impl Declaration {
    /// Returns the declaration for a function whose conflict keys (arguments that show whether two calls use the same
    /// state) are its first `count` arguments, all of them strings.
    pub(crate) const fn of_texts(count: u64) -> Self {
        Self { count, texts: u64::MAX }
    }

    /// Declares up to `count` leading parameters of a function signature as conflict keys (arguments that show whether
    /// two calls use the same state), stopping at the first array or tuple.
    fn of_signature(signature: &[u8], count: usize) -> Self {
        let parameters = signature.splitn(2, |byte| *byte == b'(').nth(1).unwrap_or_default();
        let types = parameters.split(|byte| matches!(byte, b',' | b')'));
        let plain = types.take_while(|name| !name.is_empty() && name.iter().all(u8::is_ascii_alphanumeric));
        let mut declaration = Self { count: 0, texts: 0 };
        for name in plain.take(count.min(KEYS_MAX)) {
            declaration.texts |= u64::from(matches!(name, b"string" | b"bytes")) << declaration.count;
            declaration.count += 1;
        }
        declaration
    }

    /// Reads the conflict keys (arguments that show whether two calls use the same state) declared for a contract's
    /// function. A failed read yields `None`, because declarations are only hints.
    pub(crate) fn find(state: &dyn StateReader, contract: Address, selector: [u8; 4]) -> Option<Self> {
        let word = state.storage(&PARALLEL_CONFIG, &slot(contract, &selector)).ok()?;
        (!word.is_zero()).then(|| Self {
            count: number_in(word, 0),
            texts: number_in(word, 1),
        })
    }

    /// Encodes this declaration of a function's conflict keys (arguments that show whether two calls use the same
    /// state) as a storage word. It is never zero, even without keys, because zero means that there is no declaration.
    const fn word(self) -> U256 {
        U256::from_limbs([self.count, self.texts, 1, 0])
    }

    /// Extracts the values of the conflict keys (arguments that show whether two calls use the same state) from call
    /// data, skipping malformed arguments.
    pub(crate) fn keys(self, input: &[u8]) -> impl Iterator<Item = &[u8]> {
        let arguments = input.get(4..).unwrap_or_default();
        let word = move |at: usize| arguments.get(at..)?.get(..32);
        let number = move |at| word(at).map(|word| U256::from_be_slice(word).saturating_to::<usize>());
        (0..KEYS_MAX.min(self.count as usize)).filter_map(move |index| {
            if self.texts >> index & 1 == 0 {
                return word(32 * index);
            }
            let offset = number(32 * index)?;
            let length = number(offset)?.min(KEY_BYTES_MAX);
            arguments.get(offset + 32..)?.get(..length)
        })
    }
}

fn slot(contract: Address, selector: &[u8]) -> U256 {
    U256::from_be_slice(&[contract.as_slice(), selector].concat())
}

fn run(call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let (WordToken(contract), signature, word) = match selector(input) {
        Some(registerParallelFunctionInternalCall::SELECTOR) => {
            let (contract, Text(signature), WordToken(count)) =
                arguments::<registerParallelFunctionInternalCall>(input)?;
            let count = U256::from_be_bytes(count.0).saturating_to();
            (contract, signature, Declaration::of_signature(signature, count).word())
        }
        Some(unregisterParallelFunctionInternalCall::SELECTOR) => {
            let (contract, Text(signature)) = arguments::<unregisterParallelFunctionInternalCall>(input)?;
            (contract, signature, U256::ZERO)
        }
        _ => return Ok(Reply::Output(vec![])),
    };
    let slot = slot(Address::from_word(contract), &(call.context.chain.hash)(signature)[..4]);
    call.storage().write(PARALLEL_CONFIG, slot, word)?;
    Ok(Reply::Output(encode_code(0)))
}

#[cfg(test)]
mod tests {
    use alloy_sol_types::SolValue;

    use super::*;

    #[test]
    fn keys_are_the_leading_arguments_that_are_there() {
        let arguments = (String::from("ann"), U256::from(7), "b".repeat(300)).abi_encode_params();
        let input = [&[0; 4], &arguments[..]].concat();
        let lengths = |signature: &str, count, input: &[u8]| -> Vec<usize> {
            let declaration = Declaration::of_signature(signature.as_bytes(), count);
            declaration.keys(input).map(<[u8]>::len).collect()
        };
        assert_eq!(lengths("f(string,uint256,bytes)", usize::MAX, &input), [3, 32, 256]);
        assert_eq!(lengths("f(string,uint256,bytes)", 1, &input), [3]);
        assert_eq!(lengths("f(string,uint8[],bytes)", 3, &input), [3]);
        assert_eq!(lengths("f(string,uint256,bytes)", 3, &[0xff; 200]), [32]);
        assert!(lengths("f", 3, &input).is_empty() && lengths("f(bool)", 1, &[]).is_empty());
    }
}
