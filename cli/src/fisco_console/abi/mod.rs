//! Encodes and decodes contract calls with an ABI that is loaded at run time.
//!
//! `artifact` reads the files of compilers, `value` and `input` encode what the user typed, and `output` decodes
//! results, events and revert reasons. `interface`, `standard` and `system` provide indexed ABIs for the web console. An ABI may
//! come from the chain, so it is treated as untrusted.

mod artifact;
mod input;
mod interface;
mod output;
mod standard;
mod system;
#[cfg(test)]
mod tests;
mod value;

pub(super) use artifact::{Artifact, functions_by_contract};
pub(super) use input::{creation, invocation};
pub use interface::{Decoded, Field, Fit, Interface, ReadFunction, revert_reason};
pub use output::Log;
pub(super) use output::{event, reason, returned};
pub use standard::TokenStandard;
pub use system::{system_contract, system_contracts};

use alloy_dyn_abi::{DynSolType, Specifier};
use alloy_json_abi::{Function, JsonAbi, StateMutability};
use althing_crypto::{HashFn, SmSuite, StandardSuite, Suite};
use anyhow::{Context, ensure};

/// The maximum number of values that one ABI type may expand to through fixed-size arrays and tuples. The limit is
/// needed because the decoder allocates them before it reads any data.
const TYPE_VALUES_MAX: usize = 65_536;

/// EVM bytecode that returns the result of the `KECCAK256` opcode for empty input. Running it reveals whether a group's
/// EVM hashes with Keccak-256 or SM3 (`evmHash`).
pub const HASH_PROBE: &str = "0x600060002060005260206000f3";

/// Returns the two hash functions that a group's EVM may use (`evmHash`): Keccak-256 and SM3.
pub fn hashes() -> [HashFn; 2] {
    [StandardSuite.hash_fn(), SmSuite.hash_fn()]
}

fn selector(hash: HashFn, signature: &str) -> [u8; 4] {
    let [a, b, c, d, ..] = hash(signature.as_bytes()).0;
    [a, b, c, d]
}

/// Reads an ABI in JSON, which may come from the chain.
pub(super) fn parse(json: &str) -> anyhow::Result<JsonAbi> {
    JsonAbi::from_json_str(json).context("it is not an ABI in JSON")
}

/// Returns whether the function is `view` or `pure`. The `constant` flag of old ABIs counts as `view`.
pub(super) const fn is_view(function: &Function) -> bool {
    matches!(function.state_mutability, StateMutability::View | StateMutability::Pure)
}

/// Resolves the Solidity type of an ABI parameter. Fails if the type is invalid or too large to decode safely.
fn resolve(parameter: &impl Specifier<DynSolType>) -> anyhow::Result<DynSolType> {
    let resolved = parameter.resolve()?;
    ensure!(
        count_values(&resolved) <= TYPE_VALUES_MAX,
        "the ABI has a type with more than {TYPE_VALUES_MAX} values"
    );
    Ok(resolved)
}

/// Counts the values that the decoder allocates for a type before it reads any data. Each array and tuple counts as a
/// value itself, and a dynamic array is counted with one element.
fn count_values(of: &DynSolType) -> usize {
    match of {
        DynSolType::Array(item) => count_values(item).saturating_add(1),
        DynSolType::FixedArray(item, length) => count_values(item).saturating_mul(*length).saturating_add(1),
        DynSolType::Tuple(items) => items.iter().map(count_values).fold(1, usize::saturating_add),
        _ => 1,
    }
}
