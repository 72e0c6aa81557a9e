//! Runs a drawn transaction through the read-only interfaces, none of which may panic or fail fatally.

use std::collections::BTreeMap;

use alloy_consensus::{Transaction as _, TxType};
use althing_execution::memory::MemoryState;
use althing_execution::simulate::{SimulationError, simulate};
use althing_execution::{CallContext, CallError, call, create_access_list, estimate_gas};
use althing_types::call::{
    AccountOverride, BlockOverrides, BlockPlan, CallRequest, PlannedCall, Simulation, StateOverrides, StorageOverride,
};
use althing_types::{RecoveredTransaction, U256};

use super::context::Context;
use crate::choices::Choices;
use crate::draw::program;
use crate::draw::scope::{Scope, precompile, word};
use crate::failure::{Checked, Failure};

/// Runs `transaction` on `state` as a call, a gas estimate, a request for an access list or a simulation.
pub(crate) fn check(
    choices: &mut Choices<'_>,
    scope: &Scope,
    context: &Context<'_>,
    state: &MemoryState,
    transaction: &RecoveredTransaction,
) -> Checked {
    let request = request_of(transaction);
    let state_overrides = state_overrides(choices, scope);
    let block_overrides = block_overrides(choices, scope);
    let plain = context.for_call(state);
    let overridden = CallContext {
        state_overrides: &state_overrides,
        block_overrides: &block_overrides,
        ..plain
    };
    let (name, error) = match choices.index(4) {
        0 => ("a call", call(&overridden, &request).err()),
        1 => ("an estimate", estimate_gas(&overridden, &request).err()),
        2 => ("an access list", create_access_list(&overridden, &request).err()),
        _ => match simulate(&plain, scope.height, &simulation(choices, scope, &request)) {
            Err(SimulationError::Call(error)) => ("a simulation", Some(error)),
            _ => return Ok(()),
        },
    };
    match error {
        Some(error @ (CallError::State(_) | CallError::Internal(_))) => Err(Failure::fatal(error).during(
            format_args!("as {name} with {state_overrides:?} and {block_overrides:?}"),
        )),
        _ => Ok(()),
    }
}

fn request_of(recovered: &RecoveredTransaction) -> CallRequest {
    let transaction = &recovered.transaction;
    let access_list = transaction.ethereum().and_then(|envelope| envelope.access_list());
    CallRequest {
        from: recovered.sender,
        to: transaction.to(),
        gas: transaction.ethereum().map(|envelope| envelope.gas_limit()),
        value: transaction.value(),
        input: transaction.input().clone(),
        is_fisco: transaction.fisco().is_some(),
        access_list: access_list.cloned().unwrap_or_default(),
        authorizations: transaction.authorizations().into(),
    }
}

fn state_overrides(choices: &mut Choices<'_>, scope: &Scope) -> StateOverrides {
    let overrides = choices.list(0..=1, |choices| {
        let slots = BTreeMap::from([(U256::ZERO, word(choices))]);
        let account = AccountOverride {
            balance: choices.one_in(2).then(|| word(choices)),
            nonce: choices.one_in(3).then(|| word(choices).saturating_to()),
            code: choices
                .one_in(3)
                .then(|| program::contract(choices, scope).bytes.into()),
            storage: match choices.index(3) {
                0 => StorageOverride::Keep,
                1 => StorageOverride::Replace(slots),
                _ => StorageOverride::Patch(slots),
            },
        };
        (scope.address(choices), account)
    });
    overrides.into_iter().collect()
}

fn block_overrides(choices: &mut Choices<'_>, scope: &Scope) -> BlockOverrides {
    if !choices.one_in(3) {
        return BlockOverrides::default();
    }
    let mut number = |usual: u64| choices.pick(&[None, Some(usual), Some(usual), Some(0), Some(u64::MAX)]);
    BlockOverrides {
        number: number(scope.height + 3),
        timestamp: number(scope.unix_ms / 1_000 + 100),
        gas_limit: number(500_000),
        beneficiary: Some(scope.address(choices)),
        prevrandao: Some(word(choices).into()),
    }
}

fn simulation(choices: &mut Choices<'_>, scope: &Scope, request: &CallRequest) -> Simulation {
    let planned_call = |choices: &mut Choices<'_>| PlannedCall {
        request: request.clone(),
        nonce: choices.mostly(&[None], &[Some(0), Some(u64::MAX)]),
        kind: choices.pick(&[TxType::Eip1559, TxType::Legacy, TxType::Eip2930, TxType::Eip7702]),
        max_fee: choices.mostly(&[0], &[u128::MAX]),
        tip: 0,
    };
    let blocks = choices.list(1..=2, |choices| BlockPlan {
        state: state_overrides(choices, scope),
        block: block_overrides(choices, scope),
        base_fee: choices.mostly(&[0], &[1]),
        blob_base_fee: choices.mostly(&[None], &[Some(5)]),
        moves: BTreeMap::from_iter(choices.one_in(4).then(|| (precompile(choices), scope.address(choices)))),
        calls: choices.list(1..=2, planned_call),
    });
    Simulation {
        blocks,
        validation: choices.one_in(3),
        trace_transfers: choices.one_in(2),
    }
}
