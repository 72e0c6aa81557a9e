//! Events.

use althing_types::query::{LogEntry, LogFilter, LogQuery, PageEnd};

use crate::backend::{Cancel, GroupBackend, LogCursor};
use crate::error::RpcError;
use crate::eth::objects::LogObject;
use crate::limits::Limits;
use crate::session::{Answer, Call};
use crate::types::{LogArguments, RangeQuery};

/// An upper bound on the JSON of an event with less than a KiB of data, and of each further KiB.
const RESULT_BYTES: usize = 3 << 10;

/// `eth_getLogs`.
pub(super) fn logs(call: &Call<'_>) -> Answer {
    let query: LogArguments = call.arguments.required(0, "filter")?;
    let (range, filter) = query.split(call.limits())?;
    search(call, &*call.group()?, &range, &filter)
}

/// The events of a range as JSON. A part of them is never answered: the error names the range of that part.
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

/// A page must fit into an answer, or a filter would never get past it.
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

/// It avoids the words at which indexers shorten their range, since no range helps.
fn crowded_block(search: &LogQuery) -> RpcError {
    RpcError::limit(format!(
        "block {:#x} alone has more matching events than one answer holds ({}; each full KiB of data counts as one more); \
         narrow the filter, or call eth_getTransactionReceipt for each of the block's transactions",
        search.from, search.limit
    ))
}

/// Events as JSON.
pub(super) fn objects(call: &Call<'_>, entries: &[LogEntry]) -> Answer {
    call.answer(&entries.iter().map(LogObject::new).collect::<Vec<_>>())
}

/// The events from a cursor up to block `last` that one answer can hold, and the cursor after them. It always gets further and skips
/// nothing: any client can crowd a block with events that match the filters of others.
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
