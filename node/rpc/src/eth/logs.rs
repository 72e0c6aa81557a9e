//! Searches for logs (contract events), for `eth_getLogs`, filters and subscriptions.

use althing_types::query::{LogEntry, LogFilter, LogQuery, PageEnd};

use crate::backend::{Cancel, GroupBackend, LogCursor};
use crate::error::RpcError;
use crate::eth::objects::LogObject;
use crate::limits::Limits;
use crate::session::{Answer, Call};
use crate::types::{LogArguments, RangeQuery};

/// An upper bound on the JSON size of a log with less than one KiB of data. Each further KiB adds at most as much.
const RESULT_BYTES: usize = 3 << 10;

/// Handles `eth_getLogs`: returns the logs that match a filter in a range of blocks.
pub(super) fn logs(call: &Call<'_>) -> Answer {
    let query: LogArguments = call.arguments.required(0, "filter")?;
    let (range, filter) = query.split(call.limits())?;
    search(call, &*call.group()?, &range, &filter)
}

/// Returns all matching logs in a block range as JSON. The result is never truncated: if it exceeds a limit, the error
/// suggests a shorter range that fits.
pub(super) fn search(call: &Call<'_>, group: &dyn GroupBackend, range: &RangeQuery, filter: &LogFilter) -> Answer {
    let (from, to) = range.resolve(group)?;
    let search = within(call.limits(), from, to, filter);
    let page = group.logs(&search, &call.cancel)?;
    let (why, next) = match page.end {
        PageEnd::Complete => return objects(call, &page.entries),
        PageEnd::Full(next) if next == from => return Err(crowded_block(&search)),
        PageEnd::Full(next) => (format!("query returned more than {} results", search.limit), next),
        PageEnd::Work(next) => (format!("query needs more than {} reads", search.work), next),
    };
    // Indexers find the range by these words, which hosted Ethereum nodes use.
    let last = next.saturating_sub(1);
    Err(RpcError::limit(format!(
        "{why}. Try with this block range [{from:#x}, {last:#x}]"
    )))
}

/// Builds a log query whose limit on results is low enough for them to fit into one response. Otherwise every poll of a
/// filter could fail on the same oversized page of logs.
fn within(limits: &Limits, from: u64, to: u64, filter: &LogFilter) -> LogQuery {
    let fitting = limits.response_bytes as usize / RESULT_BYTES;
    LogQuery {
        from,
        to,
        filter: filter.clone(),
        limit: limits.log_results.min(fitting.max(1)),
        work: limits.log_work,
    }
}

/// Creates the error for a single block with too many matching logs. It avoids the wording that makes indexers retry
/// with a shorter range, which would not help.
fn crowded_block(search: &LogQuery) -> RpcError {
    RpcError::limit(format!(
        "block {:#x} alone has more matching events than one answer holds ({}; each full KiB of data counts as one more); \
         narrow the filter, or call eth_getTransactionReceipt for each of the block's transactions",
        search.from, search.limit
    ))
}

/// Serialises logs as the JSON result of a call.
pub(super) fn objects(call: &Call<'_>, entries: &[LogEntry]) -> Answer {
    call.answer(&entries.iter().map(LogObject::new).collect::<Vec<_>>())
}

/// Returns the next page of matching logs from the cursor `from` up to block `last`, and the cursor at which to
/// continue.
///
/// It splits a block if necessary, so that it always advances and skips nothing. This matters because any client can
/// fill a block with logs that match other clients' filters.
pub(crate) fn next_logs(
    group: &dyn GroupBackend,
    from: LogCursor,
    last: u64,
    filter: &LogFilter,
    limits: &Limits,
    cancel: &Cancel,
) -> Result<(Vec<LogEntry>, LogCursor), RpcError> {
    let search = within(limits, from.height, last, filter);
    if from == LogCursor::at(from.height) {
        let page = group.logs(&search, cancel)?;
        match page.end {
            PageEnd::Complete => return Ok((page.entries, LogCursor::at(last + 1))),
            PageEnd::Full(next) if next == from.height => {}
            PageEnd::Full(next) | PageEnd::Work(next) => return Ok((page.entries, LogCursor::at(next))),
        }
    }
    Ok(group.block_logs(from, filter, search.limit)?)
}
