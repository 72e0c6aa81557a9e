//! Parity's `trace_*` methods. They present the results of `flatCallTracer` and `prestateTracer` in Parity's format.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use alloy_primitives::U64;
use alloy_rpc_types_trace::filter::{TraceFilter, TraceFilterMode};
use alloy_rpc_types_trace::geth::{AccountState, DiffMode, FlatCallConfig, PreStateConfig, PreStateFrame};
use alloy_rpc_types_trace::parity::{
    AccountDiff, Delta, LocalizedTransactionTrace, StateDiff, TraceOutput, TraceResults, TraceType,
};
use althing_types::rpc_code::{INCOMPLETE_TRACE, SERVER};
use althing_types::{Address, B256};
use serde::{Deserialize, Serialize};

use super::call::{context_at, request};
use super::trace::{bounded, bytes_max, of_block};
use crate::backend::{GethDebugTracingOptions, GethTrace, GroupBackend, TraceOptions};
use crate::error::RpcError;
use crate::eth::range_advice::range_too_large;
use crate::session::{Answer, Call};
use crate::types::{BlockSelector, Quantity};

/// The maximum number of blocks in one `trace_filter`. No index helps, so each of them is executed again.
const FILTER_BLOCKS_MAX: u64 = 2_000;

fn call_options(call: &Call<'_>) -> Result<TraceOptions, RpcError> {
    let geth = GethDebugTracingOptions::flat_call_tracer(FlatCallConfig::default());
    let bytes_max = bytes_max(call)?;
    Ok(TraceOptions { geth, bytes_max })
}

fn diff_options(call: &Call<'_>) -> Result<TraceOptions, RpcError> {
    let geth = GethDebugTracingOptions::prestate_tracer(PreStateConfig {
        diff_mode: Some(true),
        ..PreStateConfig::default()
    });
    let bytes_max = bytes_max(call)?;
    Ok(TraceOptions { geth, bytes_max })
}

/// Returns the calls of a block's transactions, or of the one at the index `only`.
fn calls_of(
    call: &Call<'_>,
    group: &dyn GroupBackend,
    height: u64,
    only: Option<usize>,
) -> Result<Vec<LocalizedTransactionTrace>, RpcError> {
    let traces = of_block(call, group, height, only, &call_options(call)?)?;
    Ok(traces.into_iter().flat_map(|trace| calls_in(trace.result)).collect())
}

fn calls_in(trace: Option<GethTrace>) -> Vec<LocalizedTransactionTrace> {
    trace
        .and_then(|it| it.try_into_flat_call_frame().ok())
        .unwrap_or_default()
}

/// Returns the calls of the transaction whose hash is the first parameter, or `None` if no block has it.
fn calls_of_transaction(call: &Call<'_>) -> Result<Option<Vec<LocalizedTransactionTrace>>, RpcError> {
    let group = call.group()?;
    let mined = group.transaction(&call.arguments.required(0, "hash")?)?;
    let at = mined.map(|mined| mined.location);
    at.map(|at| calls_of(call, &*group, at.height, Some(at.index as usize)))
        .transpose()
}

/// Handles `trace_transaction`: returns the calls of a committed transaction, or null.
pub(super) fn transaction(call: &Call<'_>) -> Answer {
    call.answer(&calls_of_transaction(call)?)
}

/// Handles `trace_get`: returns the call of a transaction that has the given `traceAddress`, or null.
pub(super) fn get(call: &Call<'_>) -> Answer {
    let path: Vec<Quantity> = call.arguments.required(1, "indices")?;
    let is_at_path = |it: &LocalizedTransactionTrace| {
        let own = it.trace.trace_address.iter().map(|index| *index as u64);
        own.eq(path.iter().map(|index| index.0))
    };
    call.answer(&calls_of_transaction(call)?.into_iter().flatten().find(is_at_path))
}

/// Handles `trace_block`: returns the calls of all transactions of a block, or null if there is no such block. Blocks pay no
/// rewards, so the result has none.
pub(super) fn block(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let height = call.arguments.required::<BlockSelector>(0, "block")?.find(&*group)?;
    call.answer(&height.map(|height| calls_of(call, &*group, height, None)).transpose()?)
}

/// The parameter of `trace_filter`. Unlike the library's type, it accepts the names of blocks, and null for a list.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Filter {
    from_block: Option<BlockSelector>,
    to_block: Option<BlockSelector>,
    from_address: Option<Vec<Address>>,
    to_address: Option<Vec<Address>>,
    mode: Option<TraceFilterMode>,
    after: Option<usize>,
    count: Option<usize>,
}

/// Handles `trace_filter`: returns the calls in a range of blocks that have one of the given senders and recipients.
pub(super) fn filter(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let filter: Filter = call.arguments.required(0, "filter")?;
    let first = filter.from_block.unwrap_or_default().resolve(&*group)?;
    let last = filter.to_block.unwrap_or_default().resolve(&*group)?;
    if first > last {
        return Err(RpcError::invalid(format!("fromBlock {first} is after toBlock {last}")));
    }
    if last - first >= FILTER_BLOCKS_MAX {
        let limit = format!("{FILTER_BLOCKS_MAX} blocks");
        return Err(range_too_large(&limit, first..=last, first + FILTER_BLOCKS_MAX));
    }
    let addresses = TraceFilter::default()
        .from_address(filter.from_address.unwrap_or_default())
        .to_address(filter.to_address.unwrap_or_default())
        .mode(filter.mode.unwrap_or(TraceFilterMode::Intersection));
    let matcher = addresses.matcher();
    let count = filter.count.unwrap_or(usize::MAX);
    let mut to_skip = filter.after.unwrap_or(0);
    let bytes_max = bytes_max(call)?;
    // A request that times out cannot suggest a shorter range, so the search gives up well before.
    let time_max = call.limits().request_timeout / 2;
    let began = Instant::now();
    let mut bytes = 0;
    let mut found = Vec::new();
    for height in first..=last {
        if found.len() == count {
            break;
        }
        if group.header(height)?.is_none_or(|header| header.transactions == 0) {
            continue;
        }
        if height > first && began.elapsed() > time_max {
            let limit = format!("{} seconds of tracing", time_max.as_secs_f64());
            return Err(range_too_large(&limit, first..=last, height));
        }
        for traced in calls_of(call, &*group, height, None)? {
            if !matcher.matches(&traced.trace) || found.len() == count {
                continue;
            }
            if to_skip > 0 {
                to_skip -= 1;
                continue;
            }
            bytes += serde_json::to_vec(&traced).map_or(0, |json| json.len()) + ",".len();
            // The traces of one block always fit, because they were recorded within the same limit.
            if height > first && bytes >= bytes_max {
                return Err(range_too_large(&format!("{bytes_max} bytes"), first..=last, height));
            }
            found.push(traced);
        }
    }
    call.answer(&found)
}

/// The kinds of result that a request asks for.
#[derive(Clone, Copy)]
struct Wanted {
    calls: bool,
    state_diff: bool,
}

impl Wanted {
    /// Reads the kinds from the second parameter.
    fn of(call: &Call<'_>) -> Result<Self, RpcError> {
        let types: Vec<TraceType> = call.arguments.required(1, "trace types")?;
        if types.contains(&TraceType::VmTrace) {
            let message =
                "vmTrace is not supported; ask for trace or stateDiff, or use debug_traceTransaction for instructions";
            return Err(RpcError::invalid(message));
        }
        Ok(Self {
            calls: types.contains(&TraceType::Trace),
            state_diff: types.contains(&TraceType::StateDiff),
        })
    }

    /// Returns `options` with the part of the size limit that each of the requested traces gets.
    const fn share(self, mut options: TraceOptions) -> TraceOptions {
        if self.state_diff {
            options.bytes_max /= 2;
        }
        options
    }

    /// Combines the flat trace of one transaction with its `prestateTracer` result, if that was asked for.
    fn results(self, calls: Option<GethTrace>, diff: Option<GethTrace>) -> TraceResults {
        let mut trace: Vec<_> = calls_in(calls).into_iter().map(|it| it.trace).collect();
        let output = trace
            .first()
            .and_then(|top| top.result.as_ref())
            .map(TraceOutput::output);
        let output = output.cloned().unwrap_or_default();
        trace.retain(|_| self.calls);
        let state_diff = match diff {
            Some(GethTrace::PreStateTracer(PreStateFrame::Diff(diff))) => Some(state_diff(&diff)),
            _ => None,
        };
        TraceResults {
            output,
            state_diff,
            trace,
            vm_trace: None,
        }
    }
}

/// The result of replaying one transaction.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ReplayObject {
    #[serde(flatten)]
    results: TraceResults,
    /// The transaction's hash, which only `trace_replayBlockTransactions` shows.
    #[serde(skip_serializing_if = "Option::is_none")]
    transaction_hash: Option<B256>,
    /// Set if the calls or the changes of state were too large.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'static str>,
}

fn replay(
    call: &Call<'_>,
    group: &dyn GroupBackend,
    height: u64,
    only: Option<usize>,
) -> Result<Vec<ReplayObject>, RpcError> {
    let wanted = Wanted::of(call)?;
    let trace = |options| of_block(call, group, height, only, &wanted.share(options));
    let traces = trace(call_options(call)?)?;
    let diffs = wanted.state_diff.then(|| trace(diff_options(call)?));
    let mut diffs = diffs.transpose()?.into_iter().flatten();
    let objects = traces.into_iter().map(|calls| {
        let diff = diffs.next();
        let is_complete = calls.is_complete && diff.as_ref().is_none_or(|diff| diff.is_complete);
        ReplayObject {
            results: wanted.results(calls.result, diff.and_then(|diff| diff.result)),
            transaction_hash: only.is_none().then_some(calls.hash),
            error: (!is_complete).then_some(INCOMPLETE_TRACE),
        }
    });
    Ok(objects.collect())
}

/// Handles `trace_replayTransaction`: returns the output of a committed transaction, and its calls or its changes of state.
pub(super) fn replay_transaction(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let hash: B256 = call.arguments.required(0, "hash")?;
    let unknown = || {
        RpcError::new(
            SERVER,
            format!("transaction not found: no block of this group has {hash}"),
        )
    };
    let at = group.transaction(&hash)?.ok_or_else(unknown)?.location;
    let replayed = replay(call, &*group, at.height, Some(at.index as usize))?;
    call.answer(replayed.first().ok_or_else(unknown)?)
}

/// Handles `trace_replayBlockTransactions`: returns what `trace_replayTransaction` does, for each transaction of a block.
pub(super) fn replay_block(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let height = call.arguments.required::<BlockSelector>(0, "block")?.resolve(&*group)?;
    call.answer(&replay(call, &*group, height, None)?)
}

/// Handles `trace_call`: returns the output of a read-only call, and its calls or its changes of state.
pub(super) fn call(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let wanted = Wanted::of(call)?;
    let request = request(call, &*group)?;
    let selector = call.arguments.optional(2, "block")?.unwrap_or_default();
    let context = context_at(call, &*group, selector, false, None, None)?;
    let trace = |options: TraceOptions| bounded(call, &options, || group.trace_call(&request, &context, &options));
    let calls = trace(call_options(call)?)?;
    let diff = wanted.state_diff.then(|| trace(diff_options(call)?)).transpose()?;
    call.answer(&wanted.results(Some(calls), diff))
}

/// Converts the result of `prestateTracer`. That lists a new account only in `post`, a deleted one only in `pre`, and for any
/// other only the changed values in `post`.
fn state_diff(diff: &DiffMode) -> StateDiff {
    let addresses: BTreeSet<_> = diff.pre.keys().chain(diff.post.keys()).collect();
    let account = |address: &Address| (*address, account_diff(diff.pre.get(address), diff.post.get(address)));
    StateDiff(addresses.into_iter().map(account).collect())
}

fn account_diff(before: Option<&AccountState>, after: Option<&AccountState>) -> AccountDiff {
    /// `read` gives a value of an account, or `None` if the tracer has left it out.
    fn delta<T: PartialEq + Default>(
        before: Option<&AccountState>,
        after: Option<&AccountState>,
        read: impl Fn(&AccountState) -> Option<T>,
    ) -> Delta<T> {
        match (before.map(|it| read(it).unwrap_or_default()), after.map(read)) {
            (None, Some(new)) => Delta::Added(new.unwrap_or_default()),
            (Some(old), None) => Delta::Removed(old),
            (Some(old), Some(Some(new))) if old != new => Delta::changed(old, new),
            _ => Delta::Unchanged,
        }
    }
    // The tracer lists a slot only on the side on which it is not zero.
    let slots: BTreeSet<_> = before
        .into_iter()
        .chain(after)
        .flat_map(|it| it.storage.keys())
        .collect();
    let word = |slot: &B256| {
        (
            *slot,
            delta(before, after, |it| {
                Some(it.storage.get(slot).copied().unwrap_or_default())
            }),
        )
    };
    AccountDiff {
        balance: delta(before, after, |it| it.balance),
        code: delta(before, after, |it| it.code.clone()),
        nonce: delta(before, after, |it| it.nonce.map(U64::from)),
        storage: slots.into_iter().map(word).collect::<BTreeMap<_, _>>(),
    }
}
