//! Filters that clients poll. An idle one is forgotten only when its room is needed: ethers polls when it sees a block, which on an idle group
//! may be after days.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_types::GroupId;
use parking_lot::Mutex;
use serde::Deserialize;
use tokio::sync::broadcast::Receiver;

use crate::backend::{GroupEvent, LogFilter};
use crate::error::{RpcError, SERVER};
use crate::limits::Limits;
use crate::shares::{Asker, Place, Shares};
use crate::types::RangeQuery;

/// The time without a poll after which any filter makes room.
const ABANDONED: Duration = Duration::from_secs(7 * 24 * 3600);
/// A client with no more than one of so many shares of the places keeps its idle filters in a flood, whose own are never idle.
const SAFE_SHARES: usize = 64;

/// The number of a filter: random, so that nobody can poll or remove another client's.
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

/// A filter's subject and its client's read position.
pub(super) enum Watch {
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

/// The client and the connection whose limits a new filter counts against.
pub(super) struct Owner<'a> {
    pub(super) asker: &'a Asker,
    pub(super) connection: u64,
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
        owner: &Owner<'_>,
        weight: usize,
    ) -> Result<Vec<Place>, RpcError> {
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
        let place = self.places.try_enter_many(owner.asker, weight);
        place.ok_or_else(|| RpcError::limit("this client has its share of the node's filters; uninstall one"))
    }

    /// The idle filters that may make room for `weight` more places, those of the largest holder and the longest idle first: the client's own, those
    /// of clients that would still hold more, and abandoned ones. For a full connection only its own count; for a client's first on a full node, any.
    fn displaceable(
        &self,
        filters: &HashMap<FilterId, Filter>,
        owner: &Owner<'_>,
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
        let is_own = |filter: &Filter| filter.connection == owner.connection;
        let is_full = filters.values().filter(|it| is_own(it)).count() >= self.limit_per_connection;
        let is_locked_out = filters.len() >= self.limit && held(owner.asker) == 0;
        idle.retain(|(_, it)| match is_full {
            true => is_own(it),
            false => {
                is_locked_out
                    || (held(&it.asker) > self.limit / SAFE_SHARES
                        && (it.asker == *owner.asker || held(&it.asker) > held(owner.asker) + weight))
                    || now.duration_since(it.asked) >= ABANDONED
            }
        });
        idle.sort_by_key(|(_, it)| (Reverse(held(&it.asker)), it.asked));
        idle.into_iter().map(|(id, _)| *id).collect()
    }

    pub(super) fn insert(&self, group: GroupId, owner: &Owner<'_>, watch: Watch) -> Result<FilterId, RpcError> {
        let now = Instant::now();
        let weight = match &watch {
            Watch::Logs { filter, .. } => filter.weight(),
            Watch::Blocks { .. } | Watch::Pending(_) => 1,
        };
        let mut filters = self.filters.lock();
        let place = self.find_room(&filters, owner, weight).or_else(|refusal| {
            let mut displaceable = self.displaceable(&filters, owner, weight, now).into_iter();
            let found = displaceable.find_map(|id| {
                filters.remove(&id);
                self.find_room(&filters, owner, weight).ok()
            });
            found.ok_or(refusal)
        })?;
        let id = FilterId(rand::random());
        filters.insert(
            id,
            Filter {
                group,
                asker: owner.asker.clone(),
                connection: owner.connection,
                places: place,
                asked: now,
                watch: Arc::new(Mutex::new(watch)),
            },
        );
        Ok(id)
    }

    pub(super) fn find(&self, id: FilterId, group: GroupId) -> Result<Arc<Mutex<Watch>>, RpcError> {
        let now = Instant::now();
        let mut filters = self.filters.lock();
        let filter = filters
            .get_mut(&id)
            .filter(|filter| filter.group == group)
            .ok_or_else(not_found)?;
        filter.asked = now;
        Ok(Arc::clone(&filter.watch))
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
