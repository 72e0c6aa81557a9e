//! The trace of a call.

use alloy_rpc_types_trace::geth::GethTrace;

use super::overrides::OverriddenState;
use super::{CallContext, CallError, CallRequest, allowance, block_env, call_error, environment};
use crate::evm::{Purpose, WorkBounds, machine, transact};
use crate::recorder::{Recorder, Room, Tracer};
use crate::state::{AncestorPolicy, StateCache};

/// Answers `debug_traceCall`, with the gas and work of [`call`](super::call). None if the trace takes more than about `bytes_max`.
pub fn trace_call(
    context: &CallContext<'_>,
    request: &CallRequest,
    tracer: Tracer,
    bytes_max: usize,
) -> Result<Option<GethTrace>, CallError> {
    let state = OverriddenState::new(context.state, context.state_overrides, context.rules.evm_hash());
    let cache = StateCache::new(&state, AncestorPolicy::MayBeMissing);
    let mut machine = machine(context.rules, context.block, block_env(context), cache, context.cancel);
    machine.inspector = Some(Recorder::new(tracer, Room::new(bytes_max), &machine.ctx));
    let gas = allowance(context, request);
    let transaction = environment(context, request, request.access_list.clone(), gas);
    let work = WorkBounds::alone(context.block.limits.call_work_max());
    let outcome = transact(&mut machine, transaction, Purpose::Call, work)
        .map_err(|error| call_error(error, context, &machine.ctx.tx))?;
    let finish = |recorder: Box<Recorder>| recorder.finish(&machine.ctx, &state, outcome.result.tx_gas_used());
    let finished = machine.inspector.take().map_or(Ok(None), finish)?;
    Ok(finished.map(|(trace, _)| trace))
}
