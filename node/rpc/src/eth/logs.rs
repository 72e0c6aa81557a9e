//! Searches for logs (contract events), for `eth_getLogs`, filters and subscriptions.

use althing_types::query::{LogEntry, LogFilter, LogQuery, PageEnd};

use crate::backend::{Cancel, GroupBackend, LogCursor};
use crate::error::RpcError;
use crate::eth::objects::LogObject;
use crate::eth::range_advice::range_too_large;
use crate::session::{Answer, Call};
use crate::types::{LogArguments, RangeQuery};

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
    let search = LogQuery {
        from,
        to,
        filter: filter.clone(),
        bytes_max: call.limits().response_bytes as usize,
        work: call.limits().log_work,
    };
    let page = group.logs(&search, &call.cancel)?;
    let (limit, next) = match page.end {
        PageEnd::Complete => return objects(call, &page.entries),
        // Every block fits into a response of the default size, so this node has a lower limit.
        PageEnd::Full(next) if next == from => return Err(RpcError::response_too_large(search.bytes_max)),
        PageEnd::Full(next) => (format!("{} bytes", search.bytes_max), next),
        PageEnd::Work(next) => (format!("{} database reads", search.work), next),
    };
    Err(range_too_large(&limit, from..=to, next))
}

/// Serialises logs as the JSON result of a call.
pub(super) fn objects(call: &Call<'_>, entries: &[LogEntry]) -> Answer {
    call.answer(&entries.iter().map(LogObject::new).collect::<Vec<_>>())
}

/// The limits of one page of logs, in the units of [`LogQuery::bytes_max`] and [`LogQuery::work`].
#[derive(Clone, Copy)]
pub(crate) struct PageLimits {
    pub(crate) bytes_max: usize,
    pub(crate) work: u64,
}

/// Returns the next page of matching logs from the cursor `from` up to block `last`, and the cursor at which to
/// continue.
///
/// It splits a block that is larger than a page, so that it always advances and skips nothing.
pub(crate) fn next_logs(
    group: &dyn GroupBackend,
    from: LogCursor,
    last: u64,
    filter: &LogFilter,
    limits: PageLimits,
    cancel: &Cancel,
) -> Result<(Vec<LogEntry>, LogCursor), RpcError> {
    if from == LogCursor::at(from.height) {
        let search = LogQuery {
            from: from.height,
            to: last,
            filter: filter.clone(),
            bytes_max: limits.bytes_max,
            work: limits.work,
        };
        let page = group.logs(&search, cancel)?;
        match page.end {
            PageEnd::Complete => return Ok((page.entries, LogCursor::at(last + 1))),
            PageEnd::Full(next) if next == from.height => {}
            PageEnd::Full(next) | PageEnd::Work(next) => return Ok((page.entries, LogCursor::at(next))),
        }
    }
    Ok(group.block_logs(from, filter, limits.bytes_max)?)
}
