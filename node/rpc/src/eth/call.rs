//! The Ethereum methods that execute a call without a transaction: `eth_call`, `eth_estimateGas` and
//! `eth_createAccessList`.

use std::collections::BTreeMap;

use alloy_eips::eip2930::AccessList;
use althing_types::Address;
use althing_types::call::CallRequest;
use serde::Serialize;

use crate::backend::{CallContext, CallOutcome, EstimateOutcome, GroupBackend};
use crate::error::RpcError;
use crate::session::{Answer, Call};
use crate::types::{
    AccountOverrideObject, BlockOverridesObject, BlockSelector, CallArguments, Quantity, block_overrides,
    state_overrides,
};

pub(super) fn request(call: &Call<'_>, group: &dyn GroupBackend) -> Result<CallRequest, RpcError> {
    let arguments: CallArguments = call.arguments.required(0, "call")?;
    arguments.request(group.info().evm_chain_id)
}

/// Builds the execution context for a method whose third and fourth parameters are state and block overrides.
fn context(call: &Call<'_>, group: &dyn GroupBackend, is_estimate: bool) -> Result<CallContext, RpcError> {
    let state = call.arguments.optional(2, "state overrides")?;
    let block = call.arguments.optional(3, "block overrides")?;
    context_with(call, group, is_estimate, state, block)
}

/// Builds the execution context for the block that the second parameter selects, with the given overrides.
///
/// Set `is_estimate` if the result is meant for a future transaction. `latest` then runs in the environment of the next
/// block, as `pending` always does.
pub(super) fn context_with(
    call: &Call<'_>,
    group: &dyn GroupBackend,
    is_estimate: bool,
    state: Option<BTreeMap<Address, AccountOverrideObject>>,
    block: Option<BlockOverridesObject>,
) -> Result<CallContext, RpcError> {
    let selector = call.arguments.optional(1, "block")?.unwrap_or_default();
    context_at(call, group, selector, is_estimate, state, block)
}

/// Builds the execution context for the block `selector`. The other arguments are those of [`context_with`].
pub(super) fn context_at(
    call: &Call<'_>,
    group: &dyn GroupBackend,
    selector: BlockSelector,
    is_estimate: bool,
    state: Option<BTreeMap<Address, AccountOverrideObject>>,
    block: Option<BlockOverridesObject>,
) -> Result<CallContext, RpcError> {
    let limit = call.limits().override_values;
    Ok(CallContext {
        height: selector.resolve(group)?,
        in_next_block: selector == BlockSelector::Pending || (is_estimate && selector == BlockSelector::Head),
        state: state_overrides(state.unwrap_or_default(), limit)?,
        block: block_overrides(block.unwrap_or_default(), limit)?,
        cancel: call.cancel.clone(),
    })
}

/// Handles `eth_call`: executes a read-only call and returns its output. A failed call is a JSON-RPC error.
pub(super) fn call(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    match group.call(&request(call, &*group)?, &context(call, &*group, false)?)? {
        CallOutcome::Returned { output, .. } => call.answer(&output),
        CallOutcome::Failed(failure) => Err(failure.into()),
    }
}

/// Handles `eth_estimateGas`: returns the gas limit that a transaction needs to succeed.
pub(super) fn estimate(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    match group.estimate(&request(call, &*group)?, &context(call, &*group, true)?)? {
        EstimateOutcome::Gas(gas) => call.answer(&Quantity(gas)),
        EstimateOutcome::Failed(failure) => Err(failure.into()),
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct AccessListObject {
    access_list: AccessList,
    gas_used: Quantity,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// Handles `eth_createAccessList`. A failed call still returns its access list, with an `error` field.
pub(super) fn create_access_list(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let outcome = group.access_list(&request(call, &*group)?, &context(call, &*group, true)?)?;
    call.answer(&AccessListObject {
        access_list: outcome.access_list,
        gas_used: Quantity(outcome.gas_used),
        error: outcome.error,
    })
}
