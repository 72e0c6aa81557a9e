//! Stores the filters that clients poll with `eth_getFilterChanges`. An idle filter is evicted only when a new one
//! needs its capacity, because ethers.js polls only after a new block, which may take days in an idle group.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_types::GroupId;
use althing_types::query::LogFilter;
use althing_types::rpc_code::SERVER;
use parking_lot::Mutex;
use serde::Deserialize;
use tokio::sync::broadcast::Receiver;

use crate::backend::{GroupEvent, LogCursor};
use crate::error::RpcError;
use crate::limits::Limits;
use crate::limits::permits::{ClientId, Permit, PermitPool};
use crate::types::RangeQuery;

/// The time without a poll after which any filter may be evicted.
const ABANDONED: Duration = Duration::from_secs(7 * 24 * 3600);
/// Protects small clients from filter eviction: one that uses at most `1 / SAFE_SHARES` of the filter capacity does not
/// lose its idle filters to a client that floods the node. `FilterStore::evictable` has the exact rules.
const SAFE_SHARES: usize = 64;

/// The id of a filter. It is random, so that a client cannot poll or remove another client's filter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct FilterId(u128);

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

/// What a filter watches (logs, blocks or pending transactions), and how far its client has read.
pub(super) enum FilterState {
    Logs {
        range: RangeQuery,
        filter: LogFilter,
        next: LogCursor,
    },
    Blocks {
        next: u64,
    },
    Pending(Receiver<GroupEvent>),
}

/// The client and the connection whose limits a new filter counts against.
pub(super) struct Owner<'a> {
    pub(super) client_id: &'a ClientId,
    pub(super) connection: u64,
}

struct Filter {
    group: GroupId,
    client_id: ClientId,
    connection: u64,
    permits: Vec<Permit>,
    polled_at: Instant,
    state: Arc<Mutex<FilterState>>,
}

/// The polled filters of all clients of one RPC listener.
pub(crate) struct FilterStore {
    filters: Mutex<HashMap<FilterId, Filter>>,
    permits: PermitPool,
    limit: usize,
    limit_per_connection: usize,
    idle: Duration,
}

impl FilterStore {
    /// Creates an empty filter store with the given limits.
    pub(crate) fn new(limits: &Limits) -> Self {
        Self {
            filters: Mutex::default(),
            permits: PermitPool::new(limits.filters),
            limit: limits.filters,
            limit_per_connection: limits.filters_per_connection,
            idle: limits.filter_idle,
        }
    }

    /// Reserves `weight` units of the filter capacity for a new filter. Fails if the connection, the client or the node
    /// has reached its limit.
    fn acquire_permits(
        &self,
        filters: &HashMap<FilterId, Filter>,
        owner: &Owner<'_>,
        weight: usize,
    ) -> Result<Vec<Permit>, RpcError> {
        let own = filters
            .values()
            .filter(|filter| filter.connection == owner.connection)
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
        let acquired = self.permits.try_acquire_many(owner.client_id, weight);
        acquired
            .ok_or_else(|| RpcError::limit("this client has used up its share of the node's filters; uninstall one"))
    }

    /// Returns the idle filters that may be evicted to give `owner` another `weight` units of filter capacity. Those of
    /// the client that uses the most come first, and then the longest idle.
    ///
    /// If the owner's connection is at its limit, only that connection's filters qualify. Failing that, if the node is
    /// full and the owner has no filter yet, every idle filter qualifies.
    ///
    /// Otherwise, filters that were not polled for `ABANDONED` qualify. So do those of a client that uses more than `1
    /// / SAFE_SHARES` of the capacity, if it is the owner or would still use more than the owner.
    fn evictable(
        &self,
        filters: &HashMap<FilterId, Filter>,
        owner: &Owner<'_>,
        weight: usize,
        now: Instant,
    ) -> Vec<FilterId> {
        let mut idle: Vec<_> = filters
            .iter()
            .filter(|(_, it)| now.duration_since(it.polled_at) >= self.idle)
            .collect();
        if idle.is_empty() {
            return Vec::new();
        }
        let mut permits: HashMap<&ClientId, usize> = HashMap::new();
        for filter in filters.values() {
            *permits.entry(&filter.client_id).or_default() += filter.permits.len();
        }
        let held = |client_id: &ClientId| permits.get(client_id).copied().unwrap_or_default();
        let is_own = |filter: &Filter| filter.connection == owner.connection;
        let is_full = filters.values().filter(|it| is_own(it)).count() >= self.limit_per_connection;
        let is_locked_out = filters.len() >= self.limit && held(owner.client_id) == 0;
        idle.retain(|(_, it)| {
            if is_full {
                is_own(it)
            } else {
                is_locked_out
                    || (held(&it.client_id) > self.limit / SAFE_SHARES
                        && (it.client_id == *owner.client_id || held(&it.client_id) > held(owner.client_id) + weight))
                    || now.duration_since(it.polled_at) >= ABANDONED
            }
        });
        idle.sort_by_key(|(_, it)| (Reverse(held(&it.client_id)), it.polled_at));
        idle.into_iter().map(|(id, _)| *id).collect()
    }

    pub(super) fn insert(&self, group: GroupId, owner: &Owner<'_>, state: FilterState) -> Result<FilterId, RpcError> {
        let now = Instant::now();
        let weight = match &state {
            FilterState::Logs { filter, .. } => filter.weight(),
            FilterState::Blocks { .. } | FilterState::Pending(_) => 1,
        };
        let mut filters = self.filters.lock();
        let acquired = self.acquire_permits(&filters, owner, weight).or_else(|refusal| {
            let mut evictable = self.evictable(&filters, owner, weight, now).into_iter();
            let found = evictable.find_map(|id| {
                filters.remove(&id);
                self.acquire_permits(&filters, owner, weight).ok()
            });
            found.ok_or(refusal)
        })?;
        let id = FilterId(rand::random());
        filters.insert(
            id,
            Filter {
                group,
                client_id: owner.client_id.clone(),
                connection: owner.connection,
                permits: acquired,
                polled_at: now,
                state: Arc::new(Mutex::new(state)),
            },
        );
        Ok(id)
    }

    pub(super) fn find(&self, id: FilterId, group: GroupId) -> Result<Arc<Mutex<FilterState>>, RpcError> {
        let now = Instant::now();
        let mut filters = self.filters.lock();
        let filter = filters
            .get_mut(&id)
            .filter(|filter| filter.group == group)
            .ok_or_else(not_found)?;
        filter.polled_at = now;
        Ok(Arc::clone(&filter.state))
    }

    pub(super) fn remove(&self, id: FilterId, group: GroupId) -> bool {
        let mut filters = self.filters.lock();
        let known = filters.get(&id).is_some_and(|filter| filter.group == group);
        known && filters.remove(&id).is_some()
    }
}

pub(super) fn not_found() -> RpcError {
    RpcError::new(SERVER, "filter not found")
}
