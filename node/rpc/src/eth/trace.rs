//! go-ethereum's `debug_trace*` methods, which execute transactions or calls with a tracer.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_types::rpc_code::{INCOMPLETE_TRACE, METHOD_NOT_FOUND, SERVER};
use althing_types::{Address, B256};
use serde::{Deserialize, Serialize};

use crate::backend::{
    BackendError, GethDebugTracingOptions, GethTrace, GroupBackend, TraceError, TraceOptions, TransactionTrace,
};
use crate::error::RpcError;
use crate::eth::call::{context_with, request};
use crate::session::{Answer, Call};
use crate::types::{AccountOverrideObject, BlockOverridesObject, BlockSelector};

/// Handles `debug_traceTransaction`: re-executes a committed transaction and returns its trace.
pub(super) fn transaction(call: &Call<'_>) -> Answer {
    let options = options(call, 1)?;
    let group = call.group()?;
    let hash: B256 = call.arguments.required(0, "hash")?;
    let unknown = || {
        RpcError::new(
            SERVER,
            format!("transaction not found: no block of this group has {hash}"),
        )
    };
    let at = group.transaction(&hash)?.ok_or_else(unknown)?.location;
    let traces = of_block(call, &*group, at.height, Some(at.index as usize), &options)?;
    let result = traces.first().ok_or_else(unknown)?.result.as_ref();
    call.answer(result.ok_or_else(|| too_long(&options))?)
}

/// One entry in the result of `debug_traceBlock*`. As in go-ethereum, it has either a result or an error.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct TraceObject<'a> {
    tx_hash: B256,
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<&'a GethTrace>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'static str>,
}

/// Handles `debug_traceBlockByNumber` and `debug_traceBlockByHash`: returns a trace for each transaction of a block.
pub(super) fn block(call: &Call<'_>) -> Answer {
    let options = options(call, 1)?;
    let group = call.group()?;
    let height = call.arguments.required::<BlockSelector>(0, "block")?.resolve(&*group)?;
    let traces = of_block(call, &*group, height, None, &options)?;
    let objects = traces.iter().map(|trace| TraceObject {
        tx_hash: trace.hash,
        result: trace.result.as_ref(),
        error: trace.result.is_none().then_some(INCOMPLETE_TRACE),
    });
    call.answer(&objects.collect::<Vec<_>>())
}

/// Traces all transactions of a block, or the one at the index `only`. Each call of a flat trace gets its block and
/// transaction, and the top call of an incomplete trace gets an error.
pub(super) fn of_block(
    call: &Call<'_>,
    group: &dyn GroupBackend,
    height: u64,
    only: Option<usize>,
    options: &TraceOptions,
) -> Result<Vec<TransactionTrace>, RpcError> {
    let mut traces = bounded(call, options, || group.trace_block(height, only, options, &call.cancel))?;
    let block_hash = group.header(height)?.map(|header| header.hash);
    for (position, trace) in (only.unwrap_or(0) as u64..).zip(&mut traces) {
        if !trace.is_complete {
            mark_incomplete(trace);
        }
        let Some(GethTrace::FlatCallTracer(calls)) = &mut trace.result else {
            continue;
        };
        for traced in calls {
            traced.block_hash = block_hash;
            traced.block_number = Some(height);
            traced.transaction_hash = Some(trace.hash);
            traced.transaction_position = Some(position);
        }
    }
    Ok(traces)
}

/// Sets the error of the trace's top call to [`INCOMPLETE_TRACE`]. If the call has failed, its own error comes first.
fn mark_incomplete(trace: &mut TransactionTrace) {
    let error = match &mut trace.result {
        Some(GethTrace::CallTracer(top)) => Some(&mut top.error),
        Some(GethTrace::FlatCallTracer(calls)) => calls.first_mut().map(|top| &mut top.trace.error),
        _ => None,
    };
    let Some(error) = error else { return };
    *error = Some(match error.take() {
        Some(own) => format!("{own}; {INCOMPLETE_TRACE}"),
        None => INCOMPLETE_TRACE.to_owned(),
    });
}

/// The options that `debug_traceCall` accepts in addition to those of the tracer.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct CallOptions {
    state_overrides: Option<BTreeMap<Address, AccountOverrideObject>>,
    block_overrides: Option<BlockOverridesObject>,
    tx_index: Option<serde::de::IgnoredAny>,
}

/// Handles `debug_traceCall`: executes a read-only call and returns its trace.
pub(super) fn call(call: &Call<'_>) -> Answer {
    let options = options(call, 2)?;
    let group = call.group()?;
    let request = request(call, &*group)?;
    let own: CallOptions = call.arguments.optional(2, "options")?.unwrap_or_default();
    if own.tx_index.is_some() {
        return Err(RpcError::invalid(
            "txIndex is not supported: a call sees the state after a whole block; leave it out",
        ));
    }
    let context = context_with(call, &*group, false, own.state_overrides, own.block_overrides)?;
    let trace = bounded(call, &options, || group.trace_call(&request, &context, &options))?;
    call.answer(&trace)
}

/// Parses the tracing options in the parameter at `index`. Fails if tracing is disabled on this node.
fn options(call: &Call<'_>, index: usize) -> Result<TraceOptions, RpcError> {
    let bytes_max = bytes_max(call)?;
    let geth: GethDebugTracingOptions = call.arguments.optional(index, "options")?.unwrap_or_default();
    Ok(TraceOptions { geth, bytes_max })
}

/// Returns the size limit for the traces of one request, which is at most that of a response. Fails if
/// tracing is disabled on this node.
pub(super) fn bytes_max(call: &Call<'_>) -> Result<usize, RpcError> {
    let bytes_max = call.limits().trace_bytes.min(call.limits().response_bytes) as usize;
    if bytes_max == 0 {
        let message = "this node serves no traces: its setting rpc.max_trace_bytes is 0; ask another node";
        return Err(RpcError::new(METHOD_NOT_FOUND, message));
    }
    Ok(bytes_max)
}

/// Runs `trace`, cancels it when the client's `timeout` option expires, and converts its errors. The request's own
/// deadline still applies.
pub(super) fn bounded<T>(
    call: &Call<'_>,
    options: &TraceOptions,
    trace: impl FnOnce() -> Result<T, TraceError>,
) -> Result<T, RpcError> {
    let malformed = || RpcError::invalid("timeout is not a duration; accepted: a duration such as 500ms, 10s or 1m30s");
    let timeout = options.geth.timeout.as_deref();
    let timeout = timeout.map(|text| duration(text).ok_or_else(malformed)).transpose()?;
    let timer = timeout.map(|timeout| {
        let cancel = call.cancel.clone();
        let timeout = timeout.min(call.limits().request_timeout);
        tokio::spawn(async move {
            tokio::time::sleep(timeout).await;
            cancel.cancel();
        })
    });
    let traced = trace();
    if let Some(timer) = timer {
        timer.abort();
    }
    traced.map_err(|error| match error {
        TraceError::Tracer(why) => RpcError::invalid(why),
        TraceError::TooLong => too_long(options),
        TraceError::Call(failure) => failure.into(),
        // This is go-ethereum's wording. After any other kind of cancellation, no client is waiting for the response.
        TraceError::Backend(BackendError::Cancelled) => RpcError::new(SERVER, "execution timeout"),
        TraceError::Backend(error) => error.into(),
    })
}

fn too_long(options: &TraceOptions) -> RpcError {
    RpcError::limit(format!(
        "the trace takes more than {} bytes (rpc.max_trace_bytes); ask for less: one transaction, callTracer, onlyTopCall, \
         disableStack, disableStorage, disableCode, or a limit of steps",
        options.bytes_max
    ))
}

/// Parses a duration in Go's syntax, such as `500ms` or `1m30s`.
fn duration(mut text: &str) -> Option<Duration> {
    let is_digit = |character: char| character.is_ascii_digit() || character == '.';
    let mut seconds = 0.0;
    loop {
        let (number, rest) = text.split_at(text.find(|it| !is_digit(it))?);
        let (unit, rest) = rest.split_at(rest.find(is_digit).unwrap_or(rest.len()));
        let factor = match unit {
            "h" => 3600.0,
            "m" => 60.0,
            "s" => 1.0,
            "ms" => 1e-3,
            "us" | "µs" => 1e-6,
            "ns" => 1e-9,
            _ => return None,
        };
        seconds += number.parse::<f64>().ok()? * factor;
        if rest.is_empty() {
            return Duration::try_from_secs_f64(seconds).ok();
        }
        text = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_go_writes_them() {
        for (text, millis) in [("500ms", 500), ("1m30s", 90_000), ("1.5s", 1_500), ("1h", 3_600_000)] {
            assert_eq!(duration(text), Some(Duration::from_millis(millis)), "{text}");
        }
        for text in [
            "",
            "5",
            "s",
            "-1s",
            "1s2",
            "1..s",
            "1é",
            &format!("{}h", "9".repeat(400)),
        ] {
            assert_eq!(duration(text), None, "{text}");
        }
    }
}
