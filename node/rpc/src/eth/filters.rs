//! The methods that install, poll and uninstall filters.

use std::sync::Arc;

use althing_types::B256;
use althing_types::query::LogFilter;
use althing_types::rpc_code::RESPONSE_TOO_LARGE;
use parking_lot::Mutex;
use tokio::sync::broadcast::{Receiver, error::TryRecvError};

use crate::backend::{GroupBackend, GroupEvent, LogCursor};
use crate::error::RpcError;
use crate::eth::filter_store::{FilterState, Owner, not_found};
use crate::eth::logs::{PageLimits, next_logs, objects, search};
use crate::session::{Answer, Call};
use crate::types::{BlockSelector, LogArguments, RangeQuery};

/// The maximum number of block or transaction hashes in the response to one poll.
const HASHES_MAX: usize = 10_000;
/// The size of a hash in a JSON list, in bytes.
const HASH_BYTES: usize = 69;

fn install(call: &Call<'_>, state: FilterState) -> Answer {
    let session = call.session;
    let owner = Owner {
        client_id: &session.client_id,
        connection: session.connection,
    };
    let id = session.context.filters.insert(session.group_id()?, &owner, state)?;
    call.answer(&id.to_string())
}

/// Handles `eth_newFilter`: installs a filter for logs and returns its id.
pub(super) fn new_filter(call: &Call<'_>) -> Answer {
    let query: LogArguments = call.arguments.required(0, "filter")?;
    let (range, filter) = query.split(call.limits())?;
    let next = call.group()?.head().height + 1;
    let next = LogCursor::at(match range {
        RangeQuery::Range {
            from: Some(BlockSelector::Height(from)),
            ..
        } => next.max(from),
        _ => next,
    });
    install(call, FilterState::Logs { range, filter, next })
}

/// Handles `eth_newBlockFilter`: installs a filter for new blocks and returns its id.
pub(super) fn new_block_filter(call: &Call<'_>) -> Answer {
    let next = call.group()?.head().height + 1;
    install(call, FilterState::Blocks { next })
}

/// Handles `eth_newPendingTransactionFilter`: installs a filter for transactions that enter the pool, and returns its
/// id.
pub(super) fn new_pending_filter(call: &Call<'_>) -> Answer {
    let events = call.group()?.events();
    install(call, FilterState::Pending(events))
}

/// Handles `eth_uninstallFilter`: removes a filter and returns whether it existed.
pub(super) fn uninstall(call: &Call<'_>) -> Answer {
    let id = call.arguments.required(0, "filter id")?;
    call.answer(&call.session.context.filters.remove(id, call.session.group_id()?))
}

fn filter_state(call: &Call<'_>) -> Result<Arc<Mutex<FilterState>>, RpcError> {
    let id = call.arguments.required(0, "filter id")?;
    call.session.context.filters.find(id, call.session.group_id()?)
}

/// Handles `eth_getFilterChanges`: returns what the filter has matched since it was last polled.
pub(super) fn changes(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let state = filter_state(call)?;
    let mut state = state.lock();
    match &mut *state {
        FilterState::Logs { range, filter, next } => log_changes(call, &*group, range, filter, next),
        FilterState::Blocks { next } => block_changes(call, &*group, next),
        FilterState::Pending(events) => pending_changes(call, events),
    }
}

fn log_changes(
    call: &Call<'_>,
    group: &dyn GroupBackend,
    range: &RangeQuery,
    filter: &LogFilter,
    next: &mut LogCursor,
) -> Answer {
    let last = match range {
        RangeQuery::Range {
            to: Some(BlockSelector::Height(to)),
            ..
        } => group.head().height.min(*to),
        RangeQuery::Range {
            to: Some(BlockSelector::Earliest),
            ..
        } => group.info().genesis_height,
        RangeQuery::Range { .. } => group.head().height,
        // A filter for one existing block never has new logs.
        RangeQuery::Hash(_) => return objects(call, &[]),
    };
    if next.height > last {
        return objects(call, &[]);
    }
    let limits = PageLimits {
        bytes_max: call.limits().response_bytes as usize,
        work: call.limits().log_work,
    };
    let (entries, after) = next_logs(group, *next, last, filter, limits, &call.cancel)?;
    let answer = match (objects(call, &entries), entries.as_slice()) {
        // Only a page with a single log can be too long. The cursor moves past it, or every later poll would fail too.
        (Err(error), [entry]) if error.code == RESPONSE_TOO_LARGE => Err(RpcError::limit(format!(
            "event {:#x} of block {:#x} is longer than rpc.max_response_bytes and is left out; poll again for those after it",
            entry.log_index, entry.location.height
        ))),
        (answer, _) => Ok(answer?),
    };
    *next = after;
    answer
}

fn block_changes(call: &Call<'_>, group: &dyn GroupBackend, next: &mut u64) -> Answer {
    let last = group.head().height.min(next.saturating_add(HASHES_MAX as u64 - 1));
    let mut hashes = Vec::new();
    for height in *next..=last {
        hashes.push(group.header(height)?.ok_or_else(|| RpcError::no_block(height))?.hash);
    }
    let answer = call.answer(&hashes)?;
    *next = (*next).max(last + 1);
    Ok(answer)
}

fn pending_changes(call: &Call<'_>, events: &mut Receiver<GroupEvent>) -> Answer {
    let limit = events.len().min(HASHES_MAX);
    // An event can be received only once, so the memory for the response must be certain before the first is taken.
    call.writer.reserve(limit * HASH_BYTES + "[]".len())?;
    let mut hashes: Vec<B256> = Vec::new();
    while hashes.len() < limit {
        match events.try_recv() {
            Ok(GroupEvent::Pending(hash)) => hashes.push(hash),
            // A client that polls too rarely misses the oldest hashes, since the pool keeps no history.
            Ok(GroupEvent::Committed { .. } | GroupEvent::Stopped) | Err(TryRecvError::Lagged(_)) => {}
            Err(TryRecvError::Empty | TryRecvError::Closed) => break,
        }
    }
    call.answer(&hashes)
}

/// Handles `eth_getFilterLogs`: returns all logs in a log filter's block range, regardless of earlier polls.
pub(super) fn logs(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let state = filter_state(call)?;
    let (range, filter) = match &*state.lock() {
        FilterState::Logs { range, filter, .. } => (*range, filter.clone()),
        FilterState::Blocks { .. } | FilterState::Pending(_) => return Err(not_found()),
    };
    search(call, &*group, &range, &filter)
}
