//! Traces a read-only call for `debug_traceCall`.

use alloy_rpc_types_trace::geth::GethTrace;
use althing_types::call::CallRequest;

use super::{CallContext, CallError, allowance, run_on, with_machine};
use crate::recorder::{Recorder, TraceTooLong, Tracer};

/// Traces a call (`debug_traceCall`), with the limits and errors of [`call`](super::call). The inner error means that
/// the trace would exceed about `bytes_max`.
pub fn trace_call(
    context: &CallContext<'_>,
    request: &CallRequest,
    tracer: Tracer,
    bytes_max: usize,
) -> Result<Result<GethTrace, TraceTooLong>, CallError> {
    let gas = allowance(context, request);
    let work = context.block.limits.resources.call_work;
    with_machine(context, |machine| {
        machine.ctx.chain.may_always_deploy = true;
        machine.inspector = Some(Recorder::new(tracer, bytes_max));
        let outcome = run_on(machine, context, request, request.access_list.clone(), gas, work)?;
        let lost = || CallError::Internal("the recorder is gone".to_owned());
        let recorder = machine.inspector.take().ok_or_else(lost)?;
        let trace = recorder.finish(&machine.ctx, outcome.result.tx_gas_used())?;
        Ok(match trace.result {
            Some(result) if trace.is_complete => Ok(result),
            _ => Err(TraceTooLong),
        })
    })
}
