//! Produces EVM traces by re-executing committed blocks, or by executing read-only calls.

use std::sync::Arc;

use althing_execution::{self as evm, ExecutionError, TraceTooLong, Tracer};
use althing_rpc::backend::{
    BackendError, CallContext, CallFailure, Cancel, GethTrace, TraceError, TraceOptions, TransactionTrace,
};
use althing_types::RecoveredTransaction;
use althing_types::call::CallRequest;

use super::{calls, reads};
use crate::group::Group;

fn tracer(options: &TraceOptions) -> Result<Tracer, TraceError> {
    Tracer::try_from(&options.geth).map_err(|error| TraceError::Tracer(error.to_string()))
}

pub(super) fn block(
    group: &Group,
    height: u64,
    only: Option<usize>,
    options: &TraceOptions,
    cancel: &Cancel,
) -> Result<Vec<TransactionTrace>, TraceError> {
    let tracer = tracer(options)?;
    let ledger = group.ledger();
    let assembler = group.assembler();
    let stored = reads::block(ledger, height)?.ok_or(BackendError::UnknownBlock(height))?;
    if height == ledger.genesis().height() {
        return Ok(Vec::new());
    }
    let state = ledger.state_at(height - 1).map_err(reads::error)?;
    // Use the configuration of that time. Its limits decide whether a transaction fails, and how much gas a FISCO
    // transaction gets.
    let config = assembler.active_config().of_state(&state).map_err(reads::state_error)?;
    let section = &stored.block.section;
    let rules = calls::rules(group, section.protocol_version, &config.extensions)?;
    let state = evm::Stubbed::new(&rules, &state).map_err(reads::state_error)?;
    let context = assembler.context(height, section.unix_ms, section.proposer().as_ref(), &config);
    let (first, count) = only.map_or((0, usize::MAX), |index| (index, index + 1));
    let all = stored.block.transactions.iter().zip(stored.senders.iter());
    let transactions: Vec<_> = all
        .take(count)
        .map(|(transaction, sender)| RecoveredTransaction {
            transaction: Arc::clone(transaction),
            sender: *sender,
        })
        .collect();
    let traced = evm::trace_block(
        &rules,
        &state,
        &context,
        &transactions,
        first,
        tracer,
        options.bytes_max,
        cancel.flag(),
    );
    let traces = traced.map_err(|error| match error {
        ExecutionError::Cancelled => BackendError::Cancelled,
        other => BackendError::Internal(other.to_string()),
    })?;
    let traces = traces.map_err(|TraceTooLong| TraceError::TooLong)?;
    let traces = transactions.iter().skip(first).zip(traces);
    let traces = traces.map(|(recovered, trace)| TransactionTrace {
        hash: recovered.transaction.hash(),
        result: trace.result,
        is_complete: trace.is_complete,
    });
    Ok(traces.collect())
}

pub(super) fn call(
    group: &Group,
    request: &CallRequest,
    context: &CallContext,
    options: &TraceOptions,
) -> Result<GethTrace, TraceError> {
    let tracer = tracer(options)?;
    let query = |context: &evm::CallContext<'_>| evm::trace_call(context, request, tracer, options.bytes_max);
    let trace = calls::with_state(group, context, query)?
        .map_err(|error| TraceError::Call(CallFailure::Refused(error.to_string())))?;
    trace.map_err(|TraceTooLong| TraceError::TooLong)
}
