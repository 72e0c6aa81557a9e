//! Filters that clients poll. An idle one is forgotten only when its room is needed: ethers polls when it sees a block, which on an idle group
//! may be after days.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_types::{B256, GroupId};
use parking_lot::Mutex;
use serde::Deserialize;
use tokio::sync::broadcast::{Receiver, error::TryRecvError};

use crate::backend::{GroupBackend, GroupEvent, LogFilter};
use crate::error::{RpcError, SERVER};
use crate::eth::logs::{next_logs, objects, search};
use crate::limits::Limits;
use crate::session::{Answer, Call, Session};
use crate::shares::{Asker, Place, Shares};
use crate::types::{BlockSelector, LogQuery, RangeQuery};

/// The time without a poll after which any filter makes room.
const ABANDONED: Duration = Duration::from_secs(7 * 24 * 3600);
/// A client with no more than one of so many shares of the places keeps its idle filters in a flood, whose own are never idle.
const SAFE_SHARES: usize = 64;

/// The number of a filter: random, so that nobody can poll or remove another client's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct FilterId(u128);

impl std::fmt::Display for FilterId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

impl<'de> Deserialize<'de> for FilterId {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let digits = text.strip_prefix("0x").filter(|digits| !digits.starts_with('+'));
        let number = digits.and_then(|digits| u128::from_str_radix(digits, 16).ok());
        number
            .map(Self)
            .ok_or_else(|| serde::de::Error::custom("a filter id is hex with 0x"))
    }
}

/// A filter's subject and its client's read position.
enum Watch {
    Logs {
        range: RangeQuery,
        filter: LogFilter,
        next: u64,
    },
    Blocks {
        next: u64,
    },
    Pending(Receiver<GroupEvent>),
}

struct Filter {
    group: GroupId,
    asker: Asker,
    connection: u64,
    places: Vec<Place>,
    asked: Instant,
    watch: Arc<Mutex<Watch>>,
}

/// The filters of one listener.
pub(crate) struct FilterStore {
    filters: Mutex<HashMap<FilterId, Filter>>,
    places: Shares,
    limit: usize,
    limit_per_connection: usize,
    idle: Duration,
}

impl FilterStore {
    /// An empty store.
    pub(crate) fn new(limits: &Limits) -> Self {
        Self {
            filters: Mutex::default(),
            places: Shares::new(limits.filters),
            limit: limits.filters,
            limit_per_connection: limits.filters_per_connection,
            idle: limits.filter_idle,
        }
    }

    /// Places for a filter of this weight, within the limits of its connection, its client and the node.
    fn find_room(
        &self,
        filters: &HashMap<FilterId, Filter>,
        session: &Session,
        weight: usize,
    ) -> Result<Vec<Place>, RpcError> {
        let own = filters
            .values()
            .filter(|filter| filter.connection == session.connection)
            .count();
        if own >= self.limit_per_connection {
            let limit = self.limit_per_connection;
            return Err(RpcError::limit(format!(
                "this connection has {own} filters, at most {limit}; uninstall one"
            )));
        }
        if filters.len() >= self.limit {
            return Err(RpcError::limit(format!(
                "the node has {} filters, at most {}",
                filters.len(),
                self.limit
            )));
        }
        let place = self.places.try_enter_many(&session.asker, weight);
        place.ok_or_else(|| RpcError::limit("this client has its share of the node's filters; uninstall one"))
    }

    /// The idle filters that may make room for `weight` more places, those of the largest holder and the longest idle first: the client's own, those
    /// of clients that would still hold more, and abandoned ones. For a full connection only its own count; for a client's first on a full node, any.
    fn displaceable(
        &self,
        filters: &HashMap<FilterId, Filter>,
        session: &Session,
        weight: usize,
        now: Instant,
    ) -> Vec<FilterId> {
        let mut idle: Vec<_> = filters
            .iter()
            .filter(|(_, it)| now.duration_since(it.asked) >= self.idle)
            .collect();
        if idle.is_empty() {
            return Vec::new();
        }
        let mut places: HashMap<&Asker, usize> = HashMap::new();
        for filter in filters.values() {
            *places.entry(&filter.asker).or_default() += filter.places.len();
        }
        let held = |asker: &Asker| places.get(asker).copied().unwrap_or_default();
        let is_own = |filter: &Filter| filter.connection == session.connection;
        let is_full = filters.values().filter(|it| is_own(it)).count() >= self.limit_per_connection;
        let is_locked_out = filters.len() >= self.limit && held(&session.asker) == 0;
        idle.retain(|(_, it)| match is_full {
            true => is_own(it),
            false => {
                is_locked_out
                    || (held(&it.asker) > self.limit / SAFE_SHARES
                        && (it.asker == session.asker || held(&it.asker) > held(&session.asker) + weight))
                    || now.duration_since(it.asked) >= ABANDONED
            }
        });
        idle.sort_by_key(|(_, it)| (Reverse(held(&it.asker)), it.asked));
        idle.into_iter().map(|(id, _)| *id).collect()
    }

    fn insert(&self, session: &Session, watch: Watch) -> Result<FilterId, RpcError> {
        let (group, connection) = (session.group_id()?, session.connection);
        let now = Instant::now();
        let weight = match &watch {
            Watch::Logs { filter, .. } => filter.weight(),
            Watch::Blocks { .. } | Watch::Pending(_) => 1,
        };
        let mut filters = self.filters.lock();
        let place = self.find_room(&filters, session, weight).or_else(|refusal| {
            let mut displaceable = self.displaceable(&filters, session, weight, now).into_iter();
            let found = displaceable.find_map(|id| {
                filters.remove(&id);
                self.find_room(&filters, session, weight).ok()
            });
            found.ok_or(refusal)
        })?;
        let id = FilterId(rand::random());
        filters.insert(
            id,
            Filter {
                group,
                asker: session.asker.clone(),
                connection,
                places: place,
                asked: now,
                watch: Arc::new(Mutex::new(watch)),
            },
        );
        Ok(id)
    }

    fn find(&self, id: FilterId, group: GroupId) -> Result<Arc<Mutex<Watch>>, RpcError> {
        let now = Instant::now();
        let mut filters = self.filters.lock();
        let filter = filters
            .get_mut(&id)
            .filter(|filter| filter.group == group)
            .ok_or_else(not_found)?;
        filter.asked = now;
        Ok(Arc::clone(&filter.watch))
    }

    fn remove(&self, id: FilterId, group: GroupId) -> bool {
        let mut filters = self.filters.lock();
        let known = filters.get(&id).is_some_and(|filter| filter.group == group);
        known && filters.remove(&id).is_some()
    }
}

fn not_found() -> RpcError {
    RpcError::new(SERVER, "filter not found")
}

fn install(call: &Call<'_>, watch: Watch) -> Answer {
    let session = call.session;
    let id = session.shared.filters.insert(session, watch)?;
    call.answer(&id.to_string())
}

/// `eth_newFilter`.
pub(super) fn new_filter(call: &Call<'_>) -> Answer {
    let query: LogQuery = call.arguments.required(0, "filter")?;
    let (range, filter) = query.split(call.limits())?;
    let next = call.group()?.head().height + 1;
    let next = match range {
        RangeQuery::Range {
            from: Some(BlockSelector::Height(from)),
            ..
        } => next.max(from),
        _ => next,
    };
    install(call, Watch::Logs { range, filter, next })
}

/// `eth_newBlockFilter`.
pub(super) fn new_block_filter(call: &Call<'_>) -> Answer {
    let next = call.group()?.head().height + 1;
    install(call, Watch::Blocks { next })
}

/// `eth_newPendingTransactionFilter`.
pub(super) fn new_pending_filter(call: &Call<'_>) -> Answer {
    let events = call.group()?.events();
    install(call, Watch::Pending(events))
}

/// `eth_uninstallFilter`.
pub(super) fn uninstall(call: &Call<'_>) -> Answer {
    let id = call.arguments.required(0, "filter id")?;
    call.answer(&call.session.shared.filters.remove(id, call.session.group_id()?))
}

fn watched(call: &Call<'_>) -> Result<Arc<Mutex<Watch>>, RpcError> {
    let id = call.arguments.required(0, "filter id")?;
    call.session.shared.filters.find(id, call.session.group_id()?)
}

/// `eth_getFilterChanges`: what came since the last time.
pub(super) fn changes(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let watch = watched(call)?;
    let mut watch = watch.lock();
    match &mut *watch {
        Watch::Logs { range, filter, next } => log_changes(call, &*group, range, filter, next),
        Watch::Blocks { next } => block_changes(call, &*group, next),
        Watch::Pending(events) => call.answer(&pending_changes(events, call.limits().log_results)),
    }
}

fn log_changes(
    call: &Call<'_>,
    group: &dyn GroupBackend,
    range: &RangeQuery,
    filter: &LogFilter,
    next: &mut u64,
) -> Answer {
    let last = match range {
        RangeQuery::Range {
            to: Some(BlockSelector::Height(to)),
            ..
        } => group.head().height.min(*to),
        RangeQuery::Range { .. } => group.head().height,
        // One block that was there before has no news.
        RangeQuery::Hash(_) => return objects(call, &[]),
    };
    if *next > last {
        return objects(call, &[]);
    }
    let (entries, reached) = next_logs(group, *next, last, filter, call.limits(), &call.cancel)?;
    let answer = objects(call, &entries)?;
    *next = reached + 1;
    Ok(answer)
}

fn block_changes(call: &Call<'_>, group: &dyn GroupBackend, next: &mut u64) -> Answer {
    let most = u64::try_from(call.limits().log_results).unwrap_or(u64::MAX).max(1);
    let last = group.head().height.min(next.saturating_add(most - 1));
    let mut hashes = Vec::new();
    for height in *next..=last {
        hashes.push(group.header(height)?.ok_or_else(|| RpcError::no_block(height))?.hash);
    }
    let answer = call.answer(&hashes)?;
    *next = (*next).max(last + 1);
    Ok(answer)
}

fn pending_changes(events: &mut Receiver<GroupEvent>, limit: usize) -> Vec<B256> {
    let mut hashes = Vec::new();
    while hashes.len() < limit {
        match events.try_recv() {
            Ok(GroupEvent::Pending(hash)) => hashes.push(hash),
            // A client that polls too seldom misses the oldest: the pool is not a ledger.
            Ok(GroupEvent::Committed { .. } | GroupEvent::Stopped) | Err(TryRecvError::Lagged(_)) => {}
            Err(TryRecvError::Empty | TryRecvError::Closed) => break,
        }
    }
    hashes
}

/// `eth_getFilterLogs`: everything the filter's range holds.
pub(super) fn logs(call: &Call<'_>) -> Answer {
    let group = call.group()?;
    let watch = watched(call)?;
    let (range, filter) = match &*watch.lock() {
        Watch::Logs { range, filter, .. } => (*range, filter.clone()),
        Watch::Blocks { .. } | Watch::Pending(_) => return Err(not_found()),
    };
    search(call, &*group, &range, &filter)
}
