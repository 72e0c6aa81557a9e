//! Traces the transactions of a committed block by executing them again with a recorder attached.

use std::sync::atomic::AtomicBool;

use alloy_rpc_types_trace::geth::GethTrace;
use althing_types::{RecoveredTransaction, StateReader};

use crate::recorder::{Recorder, Room, TraceTooLong, Tracer};
use crate::{BlockBuilder, BlockContext, ExecutionError, Limit, PushOutcome, RandomIds, Rules};

/// Re-executes `transactions`, a prefix of a block, on the parent's `state`, and traces those from index `first` on.
///
/// # Errors
///
/// The inner error means that the traces exceed about `bytes_max`, in memory or as JSON. The outer error means that
/// execution failed or was cancelled.
pub fn trace_block(
    rules: &Rules,
    state: &dyn StateReader,
    block: &BlockContext,
    transactions: &[RecoveredTransaction],
    first: usize,
    tracer: Tracer,
    bytes_max: usize,
    cancel: &AtomicBool,
) -> Result<Result<Vec<GethTrace>, TraceTooLong>, ExecutionError> {
    // The block was valid, so none of its randomids had been used.
    let used = RandomIds::default();
    let mut builder = BlockBuilder::new(rules, state, &used, block, cancel);
    let mut traces = Vec::new();
    let mut room = Room::new(bytes_max);
    for (index, transaction) in transactions.iter().enumerate() {
        let machine = builder.machine();
        machine.inspector = (index >= first).then(|| Recorder::new(tracer, room, &machine.ctx));
        let outcome = builder.try_push(transaction)?;
        let machine = builder.machine();
        let finished = match (machine.inspector.take(), outcome) {
            // Check this first: a transaction that the recorder aborted is charged its whole work limit, and may no
            // longer fit into the block.
            (Some(recorder), _) if recorder.is_full() => Ok(Err(TraceTooLong)),
            (Some(recorder), PushOutcome::Included { gas_used }) => recorder.finish(&machine.ctx, state, gas_used),
            (None, PushOutcome::Included { .. }) => continue,
            (_, PushOutcome::Full(Limit::Time)) => return Err(ExecutionError::Cancelled),
            (_, other) => {
                let why = format!("transaction {index} of block {} does not run again", block.number);
                return Err(ExecutionError::Internal(format!("{why}: {other:?}")));
            }
        };
        let Ok((trace, left)) = finished? else {
            return Ok(Err(TraceTooLong));
        };
        traces.push(trace);
        room = left;
    }
    Ok(Ok(traces))
}
