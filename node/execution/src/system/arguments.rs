//! Decodes the ABI arguments of a system contract call without copying them.

use alloy_sol_types::SolCall;
use alloy_sol_types::abi::decode_sequence;

use super::budget::ContractError;

const MALFORMED: &str = "the arguments do not fit the function's signature";

/// Decodes the arguments of function `C` as slices of `input`. Unlike `abi_decode`, it preserves strings that are not
/// UTF-8, and copies nothing even if their offsets overlap.
pub(super) fn arguments<'i, C: SolCall>(input: &'i [u8]) -> Result<C::Token<'i>, ContractError> {
    decode_sequence(input.get(4..).unwrap_or_default()).map_err(|_| ContractError::Exception(MALFORMED.into()))
}
