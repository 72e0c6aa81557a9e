//! Runs simulations (`eth_simulateV1`) against a group's ledger.

use std::sync::Arc;

use althing_execution::simulate::{self as evm, CallRefusal, SimulationError};
use althing_execution::{CallOutcome as EvmOutcome, InvalidReason};
use althing_rpc::backend::{
    BackendError, BlockView, CallContext, CallOutcome, SimulatedBlock, SimulatedCall, SimulationFault,
    SimulationOutcome,
};
use althing_types::call::Simulation;
use althing_types::{B256, Block, Bytes, Section};

use super::calls;
use crate::group::Group;

pub(super) fn simulate(
    group: &Group,
    simulation: &Simulation,
    context: &CallContext,
) -> Result<SimulationOutcome, BackendError> {
    let parent = context.height;
    let query = |context: &althing_execution::CallContext<'_>| match evm::simulate(context, parent, simulation) {
        Ok(blocks) => Ok(Ok(blocks
            .into_iter()
            .map(|it| block(it, context.rules.version()))
            .collect())),
        Err(SimulationError::Call(error)) => Err(error),
        Err(error) => Ok(Err((fault(&error), error.to_string()))),
    };
    // Refusals of calls are part of the outcome, so only a failure of the EVM is left.
    calls::with_state(group, context, query)?.map_err(|error| BackendError::Internal(error.to_string()))
}

fn block(evm::SimulatedBlock { hash, header, calls }: evm::SimulatedBlock, protocol_version: u32) -> SimulatedBlock {
    let section = Section {
        protocol_version,
        unix_ms: header.timestamp.saturating_mul(1000),
        proposer: Bytes::new(),
        next_sealers: B256::ZERO,
        genesis: None,
        proof_roots: None,
        totals: None,
        snapshot_schedule: None,
        snapshot: None,
    };
    let recovered = calls.iter().map(|call| &call.transaction);
    let (transactions, senders) = recovered.map(|it| (Arc::clone(&it.transaction), it.sender)).unzip();
    SimulatedBlock {
        view: BlockView {
            hash,
            block: Arc::new(Block {
                header,
                section,
                transactions,
            }),
            senders: Arc::new(senders),
        },
        calls: calls.into_iter().map(call).collect(),
    }
}

fn call(evm::SimulatedCall { outcome, gas_spent, .. }: evm::SimulatedCall) -> SimulatedCall {
    let (outcome, logs) = match outcome {
        EvmOutcome::Success { output, gas_used, logs } => (CallOutcome::Returned { output, gas_used }, logs),
        EvmOutcome::Revert {
            output,
            gas_used,
            status,
        } => (
            CallOutcome::Failed(calls::reverted(output, gas_used, status)),
            Vec::new(),
        ),
        EvmOutcome::Halt(halt) => (CallOutcome::Failed(calls::halted(halt)), Vec::new()),
    };
    SimulatedCall {
        outcome,
        logs,
        gas_spent,
    }
}

fn fault(error: &SimulationError) -> SimulationFault {
    match error {
        SimulationError::NumberOrder { .. } => SimulationFault::NumberOrder,
        SimulationError::TimeOrder { .. } => SimulationFault::TimeOrder,
        SimulationError::Limit(_) => SimulationFault::Limit,
        SimulationError::MoveToItself(_) => SimulationFault::MoveToItself,
        SimulationError::MovesCollide(_) => SimulationFault::MovesCollide,
        SimulationError::NoPrecompile(_) | SimulationError::Call(_) => SimulationFault::Other,
        SimulationError::Refused { reason, .. } => match reason {
            CallRefusal::Fee { .. } => SimulationFault::BaseFee,
            CallRefusal::BlockGas { .. } | CallRefusal::Invalid(InvalidReason::GasLimit { .. }) => {
                SimulationFault::BlockGas
            }
            CallRefusal::Invalid(InvalidReason::NonceTooLow { .. }) => SimulationFault::NonceTooLow,
            CallRefusal::Invalid(InvalidReason::NonceTooHigh { .. }) => SimulationFault::NonceTooHigh,
            CallRefusal::Invalid(InvalidReason::IntrinsicGas { .. }) => SimulationFault::IntrinsicGas,
            CallRefusal::Invalid(InvalidReason::InsufficientFunds { .. }) => SimulationFault::Funds,
            CallRefusal::Invalid(InvalidReason::InitCode { .. }) => SimulationFault::InitCode,
            CallRefusal::Invalid(_) => SimulationFault::Other,
        },
    }
}
