//! Traces of a committed block: its transactions run again as they did, with a recorder beside them.

use std::sync::atomic::AtomicBool;

use alloy_rpc_types_trace::geth::GethTrace;
use althing_types::{RecoveredTransaction, StateReader};

use crate::recorder::{Recorder, Room, TraceTooLong, Tracer};
use crate::{BlockBuilder, BlockContext, ExecutionError, Limit, PushOutcome, RandomIds, Rules};

/// Runs `transactions`, the beginning of a block, over its parent's state, and traces those from index `first` on. The traces
/// together may take about `bytes_max`, in memory or as JSON.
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
            // First, because a transaction that its recorder ended counts with all its work, and may not fit any more.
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
