//! Traces the transactions of a committed block by executing them again with a recorder attached.

use std::collections::BinaryHeap;
use std::sync::atomic::AtomicBool;

use althing_types::{RecoveredTransaction, StateReader};

use crate::recorder::{Recorder, Trace, TraceTooLong, Tracer};
use crate::{BlockBuilder, BlockContext, ExecutionError, Limit, PushOutcome, RandomIds, Rules};

/// The recording of a transaction is never stopped below this fraction of the limit for its block, however many traces
/// before it were too large. With the default limit, that is 1 MiB.
const SHARES_MAX: usize = 32;

/// Re-executes `transactions`, a prefix of a block, on the parent's `state`, and traces those from index `first` on.
///
/// The traces together take at most `bytes_max` in JSON, and about twice as much memory while they are recorded. If they
/// do not fit, the largest ones are incomplete. A trace within an equal share of `bytes_max` is always complete.
///
/// # Errors
///
/// The inner error means that not even the shortest forms of the traces fit. For the largest possible block, these take
/// less than half of [`althing_types::json_size::BLOCK_BYTES_MAX`]. The outer error means that execution failed or was
/// cancelled.
pub fn trace_block(
    rules: &Rules,
    state: &dyn StateReader,
    block: &BlockContext,
    transactions: &[RecoveredTransaction],
    first: usize,
    tracer: Tracer,
    bytes_max: usize,
    cancel: &AtomicBool,
) -> Result<Result<Vec<Trace>, TraceTooLong>, ExecutionError> {
    // The block was valid, so none of its randomids had been used.
    let used = RandomIds::default();
    let mut builder = BlockBuilder::new(rules, state, &used, block, cancel);
    let mut traces = BlockTraces::new(bytes_max);
    for (index, transaction) in transactions.iter().enumerate() {
        let machine = builder.machine();
        machine.inspector = (index >= first).then(|| Recorder::new(tracer, traces.next_bytes_max()));
        let outcome = builder.try_push(transaction)?;
        let machine = builder.machine();
        let finished = match (machine.inspector.take(), outcome) {
            (Some(recorder), PushOutcome::Included { gas_used }) => recorder.finish(&machine.ctx, gas_used),
            (None, PushOutcome::Included { .. }) => continue,
            (_, PushOutcome::Full(Limit::Time)) => return Err(ExecutionError::Cancelled),
            (_, other) => {
                let why = format!("transaction {index} of block {} does not run again", block.number);
                return Err(ExecutionError::Internal(format!("{why}: {other:?}")));
            }
        };
        if let Err(too_long) = traces.push(finished?) {
            return Ok(Err(too_long));
        }
    }
    Ok(Ok(traces.all))
}

/// The traces of a block, which share one size limit.
struct BlockTraces {
    all: Vec<Trace>,
    /// The size and index of each trace that may still be shortened, with the largest on top.
    by_size: BinaryHeap<(usize, usize)>,
    bytes: usize,
    bytes_max: usize,
    /// The number of incomplete traces.
    incomplete: usize,
}

impl BlockTraces {
    const fn new(bytes_max: usize) -> Self {
        Self {
            all: Vec::new(),
            by_size: BinaryHeap::new(),
            bytes: 0,
            bytes_max,
            incomplete: 0,
        }
    }

    /// Returns the size at which the recording of the next transaction stops. It falls with each incomplete trace, or a
    /// block of many cheap transactions could make the node record and discard `bytes_max` for every one of them.
    fn next_bytes_max(&self) -> usize {
        self.bytes_max / (self.incomplete + 1).min(SHARES_MAX)
    }

    /// Adds a trace, and shortens the largest ones until all fit.
    fn push(&mut self, trace: Trace) -> Result<(), TraceTooLong> {
        self.bytes += trace.bytes();
        self.incomplete += usize::from(!trace.is_complete);
        self.by_size.push((trace.bytes(), self.all.len()));
        self.all.push(trace);
        while self.bytes > self.bytes_max {
            let (bytes, index) = self.by_size.pop().ok_or(TraceTooLong)?;
            let largest = &mut self.all[index];
            self.incomplete += usize::from(largest.is_complete);
            if largest.shorten() {
                self.bytes = self.bytes - bytes + largest.bytes();
                self.by_size.push((largest.bytes(), index));
            }
        }
        Ok(())
    }
}
