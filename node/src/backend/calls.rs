//! Runs read-only EVM calls against a group's ledger.

use alloy_eips::eip2930::AccessList;
use althing_execution as evm;
use althing_rpc::backend::{BackendError, CallContext, CallFailure, CallOutcome, EstimateOutcome};
use althing_types::Bytes;
use althing_types::call::{AccessListOutcome, CallRequest};
use althing_types::extension::Extensions;

use super::reads;
use crate::group::Group;

pub(super) fn rules(group: &Group, version: u32, extensions: &Extensions) -> Result<evm::Rules, BackendError> {
    let rules = group.assembler().genesis_rules().under(version, extensions);
    rules.map_err(|error| BackendError::Unsupported(error.to_string()))
}

/// Runs `query` with the state, block environment and overrides of `context`. The outer error is a storage failure or a
/// cancellation, and the inner one is the EVM's rejection of the call.
pub(super) fn with_state<T>(
    group: &Group,
    context: &CallContext,
    query: impl FnOnce(&evm::CallContext<'_>) -> Result<T, evm::CallError>,
) -> Result<Result<T, evm::CallError>, BackendError> {
    let ledger = group.ledger();
    let state = ledger.state_at(context.height).map_err(reads::error)?;
    let header = ledger.header(context.height).map_err(reads::error)?;
    let header = header.ok_or(BackendError::UnknownBlock(context.height))?;
    let assembler = group.assembler();
    // The head's configuration is cached, which saves most calls from reading the governance state.
    let config = if context.height == ledger.head().height {
        assembler.active_config().config()
    } else {
        assembler.active_config().of_state(&state).map_err(reads::state_error)?
    };
    let (height, unix_ms, proposer) = if context.in_next_block {
        let unix_ms = group.clock().unix_ms().max(header.section.unix_ms + 1);
        (context.height + 1, unix_ms, group.consensus().leader)
    } else {
        (context.height, header.section.unix_ms, header.section.proposer())
    };
    let block = assembler.context(height, unix_ms, proposer.as_ref(), &config);
    let version = if context.in_next_block {
        config.protocol_version
    } else {
        header.section.protocol_version
    };
    let rules = rules(group, version, &config.extensions)?;
    let state = evm::Stubbed::new(&rules, &state).map_err(reads::state_error)?;
    let context = evm::CallContext {
        rules: &rules,
        state: &state,
        block: &block,
        state_overrides: &context.state,
        block_overrides: &context.block,
        gas_cap: config.gas,
        cancel: context.cancel.flag(),
    };
    match query(&context) {
        Err(evm::CallError::State(error)) => Err(reads::state_error(error)),
        Err(evm::CallError::Cancelled) => Err(BackendError::Cancelled),
        other => Ok(other),
    }
}

pub(super) fn call(group: &Group, request: &CallRequest, context: &CallContext) -> Result<CallOutcome, BackendError> {
    Ok(
        match with_state(group, context, |context| evm::call(context, request))? {
            Ok(evm::CallOutcome::Success { output, gas_used, .. }) => CallOutcome::Returned { output, gas_used },
            Ok(evm::CallOutcome::Revert {
                output,
                gas_used,
                status,
            }) => CallOutcome::Failed(reverted(output, gas_used, status)),
            Ok(evm::CallOutcome::Halt(halt)) => CallOutcome::Failed(halted(halt)),
            Err(error) => CallOutcome::Failed(CallFailure::Refused(error.to_string())),
        },
    )
}

pub(super) fn estimate(
    group: &Group,
    request: &CallRequest,
    context: &CallContext,
) -> Result<EstimateOutcome, BackendError> {
    let last_second = group.ledger().head().unix_ms() / 1000;
    let query = |asked: &evm::CallContext<'_>| {
        let now = evm::estimate_gas(asked, request)?;
        let is_same_second = context.in_next_block && asked.block.timestamp() <= last_second;
        let (evm::GasEstimate::Gas(gas), true) = (&now, is_same_second) else {
            return Ok(now);
        };
        // The block may come in this second or in a later one, and contracts such as Uniswap's pairs write more in a later one.
        let block = &evm::BlockContext {
            unix_ms: (last_second + 1) * 1000,
            ..asked.block.clone()
        };
        Ok(
            match evm::estimate_gas(&evm::CallContext { block, ..*asked }, request) {
                Ok(evm::GasEstimate::Gas(later)) => evm::GasEstimate::Gas(later.max(*gas)),
                _ => now,
            },
        )
    };
    Ok(match with_state(group, context, query)? {
        Ok(evm::GasEstimate::Gas(gas)) => EstimateOutcome::Gas(gas),
        Ok(evm::GasEstimate::Revert { output, status }) => EstimateOutcome::Failed(reverted(output, 0, status)),
        Ok(evm::GasEstimate::Halt(halt)) => EstimateOutcome::Failed(halted(halt)),
        Err(error) => EstimateOutcome::Failed(CallFailure::Refused(error.to_string())),
    })
}

pub(super) fn access_list(
    group: &Group,
    request: &CallRequest,
    context: &CallContext,
) -> Result<AccessListOutcome, BackendError> {
    let outcome = with_state(group, context, |context| evm::create_access_list(context, request))?;
    Ok(outcome.unwrap_or_else(|error| AccessListOutcome {
        access_list: AccessList::default(),
        gas_used: 0,
        error: Some(error.to_string()),
    }))
}

pub(super) fn reverted(output: Bytes, gas_used: u64, status: u32) -> CallFailure {
    CallFailure::Reverted {
        reason: evm::decode_revert_reason(&output),
        output,
        gas_used,
        status,
    }
}

pub(super) fn halted(halt: evm::Halt) -> CallFailure {
    CallFailure::Halted {
        reason: halt.reason,
        status: halt.status,
        gas_used: halt.gas_used,
    }
}
