//! The node's one memory budget for responses. It covers results, errors and notifications on all transports and for
//! all groups, from before they are serialised until their last byte is sent.
//!
//! Memory is held as a [`Reservation`], which counts towards the node's total and towards its client's share. A response
//! that does not fit waits in a queue, first for its client's share and then for the node's total. Each connection also
//! has a small allowance that never waits, so that large responses do not delay short ones.

use std::sync::Arc;
use std::time::Duration;

use althing_types::config::RpcConfig;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::limits::permits::{ClientId, PerClient};

/// A client's share of the budget, in responses of the maximum size.
const RESPONSES_PER_CLIENT: usize = 2;
/// The whole budget, in responses of the maximum size.
const RESPONSES_PER_NODE: usize = 6;
/// The bytes that a connection may hold even if the budget is exhausted.
pub(crate) const ALLOWANCE_BYTES: usize = 128 << 10;
/// The size up to which a response is never refused memory. The handlers that must not run twice, such as those that
/// submit transactions, have such responses. `ConnectionBacklog::has_capacity` keeps them from piling up.
pub(crate) const SHORT_BYTES: usize = 16 << 10;

/// The memory budget for the responses of all clients.
#[derive(Debug)]
pub(crate) struct ResponseBudget {
    node: Arc<Pool>,
    clients: PerClient<Pool>,
    client_bytes_max: usize,
}

impl ResponseBudget {
    /// Creates the budget of a node whose responses have at most `response_bytes`. A limit below the default does not
    /// shrink the budget, because notifications are not subject to that limit.
    pub(crate) fn new(response_bytes: u32) -> Self {
        let largest = response_bytes.max(RpcConfig::RESPONSE_BYTES_DEFAULT) as usize;
        Self {
            node: Arc::new(Pool::new(RESPONSES_PER_NODE * largest)),
            clients: PerClient::default(),
            client_bytes_max: RESPONSES_PER_CLIENT * largest,
        }
    }

    /// Opens the account of a new connection of this client.
    pub(crate) fn account(&self, client_id: &ClientId) -> Arc<Account> {
        // Local clients cannot be told apart, so only the node's total limits them.
        let share = if *client_id == ClientId::Local {
            usize::MAX
        } else {
            self.client_bytes_max
        };
        let client = self.clients.get_or_insert_with(client_id, || Pool::new(share));
        Arc::new(Account {
            node: Arc::clone(&self.node),
            client,
            held: Mutex::default(),
        })
    }
}

/// A limited number of bytes, with a queue of the responses that wait for them.
#[derive(Debug)]
struct Pool {
    bytes_max: usize,
    state: Mutex<PoolState>,
    /// Held by the first response in the queue. tokio's mutex is granted in the order of the requests.
    first: tokio::sync::Mutex<()>,
    released: Notify,
}

#[derive(Debug, Default)]
struct PoolState {
    bytes: usize,
    /// The number of responses in the queue.
    waiting: usize,
    /// The time since which the queue has never been empty.
    contended_since: Option<Instant>,
}

/// Counts one response as waiting in a pool's queue until dropped.
struct Waiting<'a>(&'a Pool);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.waiting -= 1;
        if state.waiting == 0 {
            state.contended_since = None;
        }
    }
}

impl Pool {
    fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            state: Mutex::default(),
            first: tokio::sync::Mutex::default(),
            released: Notify::new(),
        }
    }

    /// Waits until `bytes` are free and all earlier responses have left the queue. Later responses wait until the
    /// returned guard is dropped.
    async fn wait_for(&self, bytes: usize) -> (tokio::sync::MutexGuard<'_, ()>, Waiting<'_>) {
        let waiting = {
            let mut state = self.state.lock();
            state.waiting += 1;
            state.contended_since.get_or_insert_with(Instant::now);
            Waiting(self)
        };
        let first = self.first.lock().await;
        while self.state.lock().bytes + bytes > self.bytes_max {
            // `notify_one` stores a permit, so a release since the check is not missed.
            self.released.notified().await;
        }
        (first, waiting)
    }

    fn release(&self, bytes: usize) {
        let mut state = self.state.lock();
        state.bytes -= bytes;
        if state.waiting > 0 {
            self.released.notify_one();
        }
    }
}

/// One connection's use of the [`ResponseBudget`].
#[derive(Debug)]
pub(crate) struct Account {
    node: Arc<Pool>,
    client: Arc<Pool>,
    held: Mutex<Held>,
}

#[derive(Debug, Default)]
struct Held {
    bytes: usize,
    /// The time since which the connection has held more than its allowance.
    above_allowance_since: Option<Instant>,
}

impl Account {
    /// Returns a reservation of no bytes, which can grow.
    pub(crate) fn reservation(self: &Arc<Self>) -> Reservation {
        Reservation {
            account: Arc::clone(self),
            bytes: 0,
        }
    }

    /// Waits in the queues until `bytes` are free, and reserves them. It reserves at most the client's whole share.
    pub(crate) async fn reserve(self: &Arc<Self>, bytes: usize) -> Reservation {
        let bytes = bytes.min(self.client.bytes_max).min(self.node.bytes_max);
        // The client's queue comes first, so that each client has at most one response in the node's queue.
        let _of_client = self.client.wait_for(bytes).await;
        let _of_node = self.node.wait_for(bytes).await;
        let mut reservation = self.reservation();
        reservation.grow_to(bytes);
        reservation
    }

    /// Returns whether the client has used more than half of its share, or the node's budget is exhausted.
    pub(crate) fn is_tight(&self) -> bool {
        let client_bytes = self.client.state.lock().bytes;
        let node = self.node.state.lock();
        client_bytes > self.client.bytes_max / 2 || node.bytes > self.node.bytes_max || node.waiting > 0
    }

    /// Returns whether this connection holds more than its allowance while a response of the same client waits.
    pub(crate) fn delays_own_client(&self) -> bool {
        let is_above_allowance = self.held.lock().above_allowance_since.is_some();
        is_above_allowance && self.client.state.lock().waiting > 0
    }

    /// Returns for how long this connection has held more than its allowance while responses waited for the node's
    /// budget.
    pub(crate) fn delays_node_for(&self) -> Duration {
        let held_since = self.held.lock().above_allowance_since;
        let contended_since = self.node.state.lock().contended_since;
        let both = held_since.zip(contended_since);
        both.map_or(Duration::ZERO, |(held, contended)| held.max(contended).elapsed())
    }

    /// Counts `bytes` more as held, and returns true. Unless `is_forced`, it returns false instead if they fit neither
    /// into the connection's allowance nor into the budget.
    fn take(&self, bytes: usize, is_forced: bool) -> bool {
        let mut held = self.held.lock();
        let mut client = self.client.state.lock();
        let mut node = self.node.state.lock();
        let fits_allowance = held.bytes + bytes <= ALLOWANCE_BYTES;
        // Smaller responses must not overtake the node's queue, or a large one could wait for ever.
        let fits_node = node.waiting == 0 && node.bytes + bytes <= self.node.bytes_max;
        let fits_client = client.bytes + bytes <= self.client.bytes_max;
        if !(is_forced || fits_allowance || (fits_node && fits_client)) {
            return false;
        }
        held.bytes += bytes;
        client.bytes += bytes;
        node.bytes += bytes;
        if !fits_allowance {
            held.above_allowance_since.get_or_insert_with(Instant::now);
        }
        true
    }

    fn release(&self, bytes: usize) {
        if bytes == 0 {
            return;
        }
        let mut held = self.held.lock();
        held.bytes -= bytes;
        if held.bytes <= ALLOWANCE_BYTES {
            held.above_allowance_since = None;
        }
        self.client.release(bytes);
        self.node.release(bytes);
    }
}

/// Memory from the [`ResponseBudget`], which is returned when this is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    account: Arc<Account>,
    bytes: usize,
}

impl Reservation {
    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Enlarges the reservation to at least `bytes` without waiting. Returns false if the budget has no room.
    pub(crate) fn try_grow_to(&mut self, bytes: usize) -> bool {
        let is_granted = bytes <= self.bytes || self.account.take(bytes - self.bytes, bytes <= SHORT_BYTES);
        if is_granted {
            self.bytes = self.bytes.max(bytes);
        }
        is_granted
    }

    /// Sets the reservation to the size of a finished response. That may be up to [`SHORT_BYTES`] more than was
    /// reserved, for the envelope. Returns false if it is larger still, and the budget has no room.
    pub(crate) fn try_resize(&mut self, bytes: usize) -> bool {
        if bytes > self.bytes + SHORT_BYTES {
            return self.try_grow_to(bytes);
        }
        self.grow_to(bytes);
        self.shrink_to(bytes);
        true
    }

    /// Returns what exceeds `bytes` to the budget.
    pub(crate) fn shrink_to(&mut self, bytes: usize) {
        self.account.release(self.bytes.saturating_sub(bytes));
        self.bytes = self.bytes.min(bytes);
    }

    /// Adds another reservation of the same connection to this one.
    pub(crate) fn merge(&mut self, mut other: Self) {
        self.bytes += std::mem::take(&mut other.bytes);
    }

    /// Enlarges the reservation to at least `bytes`, even if that exceeds the budget.
    fn grow_to(&mut self, bytes: usize) {
        if bytes > self.bytes {
            self.account.take(bytes - self.bytes, true);
            self.bytes = bytes;
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.account.release(self.bytes);
    }
}

#[cfg(test)]
mod tests {
    use futures::future::poll_immediate;

    use super::*;

    const LARGEST: usize = RpcConfig::RESPONSE_BYTES_DEFAULT as usize;

    fn budget() -> ResponseBudget {
        ResponseBudget::new(RpcConfig::RESPONSE_BYTES_DEFAULT)
    }

    fn connection(budget: &ResponseBudget, host: u8) -> Arc<Account> {
        budget.account(&ClientId::at([10, 0, 0, host].into()))
    }

    fn try_reserve(account: &Arc<Account>, bytes: usize) -> Option<Reservation> {
        let mut reservation = account.reservation();
        reservation.try_grow_to(bytes).then_some(reservation)
    }

    /// Reserves the largest response for each host, as far as the budget allows.
    fn fill(budget: &ResponseBudget, hosts: impl IntoIterator<Item = u8>) -> Vec<Reservation> {
        let reserve = |host| try_reserve(&connection(budget, host), LARGEST);
        hosts.into_iter().filter_map(reserve).collect()
    }

    #[test]
    fn one_client_gets_its_share_and_all_clients_the_budget() {
        let budget = budget();
        let of_one = fill(&budget, [1; 9]);
        let of_others = fill(&budget, 2..100);
        assert_eq!(of_one.len(), RESPONSES_PER_CLIENT);
        assert_eq!(of_one.len() + of_others.len(), RESPONSES_PER_NODE);
        drop((of_one, of_others));
        assert_eq!(fill(&budget, 0..100).len(), RESPONSES_PER_NODE);
    }

    #[test]
    fn local_clients_together_may_use_the_whole_budget() {
        let budget = budget();
        let reserve = |_| try_reserve(&budget.account(&ClientId::Local), LARGEST);
        let held: Vec<_> = (0..100).filter_map(reserve).collect();
        assert_eq!(held.len(), RESPONSES_PER_NODE);
    }

    #[test]
    fn connection_has_its_allowance_when_the_budget_is_exhausted() {
        let budget = budget();
        let _held = fill(&budget, 0..100);
        let account = connection(&budget, 1);
        let allowance = try_reserve(&account, ALLOWANCE_BYTES);
        assert!(allowance.is_some());
        assert!(try_reserve(&account, SHORT_BYTES + 1).is_none());
        assert!(try_reserve(&account, SHORT_BYTES).is_some());
    }

    #[tokio::test]
    async fn waiting_response_is_not_overtaken_by_smaller_ones() {
        let budget = budget();
        let mut held = fill(&budget, 0..100);
        let account = connection(&budget, 200);
        let mut waiting = Box::pin(account.reserve(LARGEST));
        assert!(poll_immediate(&mut waiting).await.is_none());
        held[0].shrink_to(LARGEST / 2);
        assert!(poll_immediate(&mut waiting).await.is_none());
        assert!(try_reserve(&connection(&budget, 201), 1 << 20).is_none());
        held.pop();
        assert!(poll_immediate(&mut waiting).await.is_some());
        assert!(try_reserve(&connection(&budget, 201), 1 << 20).is_some());
    }

    #[tokio::test]
    async fn client_that_waits_for_its_own_share_delays_no_other() {
        let budget = budget();
        let held = fill(&budget, [1; 9]);
        let account = connection(&budget, 1);
        let mut waiting = Box::pin(account.reserve(LARGEST));
        assert!(poll_immediate(&mut waiting).await.is_none());
        assert!(held[0].account.delays_own_client());
        assert_eq!(held[0].account.delays_node_for(), Duration::ZERO);
        assert_eq!(fill(&budget, [2]).len(), 1);
        drop(waiting);
        assert!(!held[0].account.delays_own_client());
    }
}
