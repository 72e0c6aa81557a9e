//! The arguments of a call as slices of its input.

use alloy_sol_types::SolCall;
use alloy_sol_types::abi::decode_sequence;

use super::budget::ContractError;

const MALFORMED: &str = "the arguments do not fit the function's signature";

/// Unlike `abi_decode`, it keeps strings that are no UTF-8, and copies nothing however their offsets overlap.
pub(super) fn arguments<'i, C: SolCall>(input: &'i [u8]) -> Result<C::Token<'i>, ContractError> {
    decode_sequence(input.get(4..).unwrap_or_default()).map_err(|_| ContractError::Exception(MALFORMED.into()))
}
