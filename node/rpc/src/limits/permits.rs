//! Semaphores with a limit for each client, so that no single client exhausts a resource.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::{Arc, Weak};

use althing_types::AgencyKeyHash;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The identity to which per-client limits apply.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum ClientId {
    /// Any client on localhost, including those behind a local proxy. They cannot be told apart, so together they may
    /// use a resource's whole capacity instead of one client's share.
    Local,
    /// All clients at one IPv4 address, or in one IPv6 /64 network, which typically belongs to one customer.
    Address(IpAddr),
    /// The key in a client's certificate.
    Certificate(AgencyKeyHash),
    /// The issuer and the subject of a client's bearer token.
    Subject(Arc<str>, Arc<str>),
}

impl ClientId {
    /// Identifies a client by address. An IPv6 /64 counts as one client.
    pub(crate) fn at(address: IpAddr) -> Self {
        match address.to_canonical() {
            IpAddr::V4(Ipv4Addr::LOCALHOST) | IpAddr::V6(Ipv6Addr::LOCALHOST) => Self::Local,
            IpAddr::V6(address) => {
                let network = u128::from(address) >> 64 << 64;
                Self::Address(IpAddr::V6(Ipv6Addr::from(network)))
            }
            address => Self::Address(address),
        }
    }
}

/// A map with one shared value per client. An entry lives only as long as somebody holds a reference to it.
#[derive(Debug)]
pub(crate) struct PerClient<T>(Mutex<HashMap<ClientId, Weak<T>>>);

impl<T> Default for PerClient<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> PerClient<T> {
    pub(crate) fn get_or_insert_with(&self, client_id: &ClientId, create: impl FnOnce() -> T) -> Arc<T> {
        let mut clients = self.0.lock();
        clients.get(client_id).and_then(Weak::upgrade).unwrap_or_else(|| {
            clients.retain(|_, value| value.strong_count() > 0);
            let value = Arc::new(create());
            clients.insert(client_id.clone(), Arc::downgrade(&value));
            value
        })
    }
}

/// A remote client that already holds this many of a semaphore's permits is refused the last eighth of them by
/// `PermitPool::try_acquire`, which keeps those for other clients.
const RESERVE_PER_CLIENT: usize = 2;

/// A semaphore that also limits each client's share, by default to three quarters of the permits.
#[derive(Debug)]
pub(crate) struct PermitPool {
    all: Arc<Semaphore>,
    per_client: usize,
    /// The number of semaphore permits kept for clients that hold fewer than `RESERVE_PER_CLIENT`, so that a few busy
    /// clients cannot lock out the operator.
    reserve: usize,
    clients: PerClient<Semaphore>,
    /// The per-client semaphore for localhost. Local clients may hold every permit, but their excess requests queue
    /// here instead of ahead of other clients.
    local: Arc<Semaphore>,
}

/// A permit from a `PermitPool`, which is released when dropped.
#[derive(Debug)]
pub(crate) struct Permit {
    _of_client: Option<OwnedSemaphorePermit>,
    _of_all: OwnedSemaphorePermit,
}

impl PermitPool {
    pub(crate) fn new(permits: usize) -> Self {
        Self {
            all: Arc::new(Semaphore::new(permits.max(1))),
            per_client: (permits - permits / 4).max(1),
            reserve: permits / 8,
            clients: PerClient::default(),
            local: Arc::new(Semaphore::new(permits.max(1))),
        }
    }

    /// Creates a pool in which one client may hold at most half of the permits.
    pub(crate) fn with_half_per_client(permits: usize) -> Self {
        Self {
            per_client: (permits / 2).max(1),
            ..Self::new(permits)
        }
    }

    /// Returns the semaphore that counts the permits of all clients together.
    pub(crate) const fn all(&self) -> &Arc<Semaphore> {
        &self.all
    }

    /// Returns the semaphore for this client's share, or `None` for local clients, whose share is not limited.
    fn client_semaphore(&self, client_id: &ClientId) -> Option<Arc<Semaphore>> {
        (*client_id != ClientId::Local).then(|| {
            self.clients
                .get_or_insert_with(client_id, || Semaphore::new(self.per_client))
        })
    }

    /// Waits for a permit within the client's share. Returns `None` if the semaphore has been closed.
    pub(crate) async fn acquire(&self, client_id: &ClientId) -> Option<Permit> {
        // The client's semaphore first: a client that waits at its own limit must hold no permit of the pool.
        let left = self
            .client_semaphore(client_id)
            .unwrap_or_else(|| Arc::clone(&self.local));
        Some(Permit {
            _of_client: Some(left.acquire_owned().await.ok()?),
            _of_all: Arc::clone(&self.all).acquire_owned().await.ok()?,
        })
    }

    /// Acquires `count` permits without waiting, or returns `None` if they are not all available.
    pub(crate) fn try_acquire_many(&self, client_id: &ClientId, count: usize) -> Option<Vec<Permit>> {
        (0..count).map(|_| self.try_acquire(client_id)).collect()
    }

    /// Acquires a permit without waiting. Returns `None` if the pool or the client's share is exhausted.
    pub(crate) fn try_acquire(&self, client_id: &ClientId) -> Option<Permit> {
        let of_client = match self.client_semaphore(client_id) {
            Some(left)
                if self.all.available_permits() <= self.reserve
                    && self.per_client - left.available_permits() >= RESERVE_PER_CLIENT =>
            {
                return None;
            }
            Some(left) => Some(left.try_acquire_owned().ok()?),
            None => None,
        };
        Some(Permit {
            _of_client: of_client,
            _of_all: Arc::clone(&self.all).try_acquire_owned().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    fn at(address: &str) -> ClientId {
        ClientId::at(address.parse().unwrap())
    }

    #[test]
    fn one_client_never_holds_every_permit() {
        let pool = PermitPool::new(4);
        let held: Vec<Permit> = (0..4).filter_map(|_| pool.try_acquire(&at("10.0.0.1"))).collect();
        assert_eq!(held.len(), 3);
        let other = pool.try_acquire(&at("10.0.0.2"));
        assert!(other.is_some());
        assert!(pool.try_acquire(&at("10.0.0.3")).is_none(), "there are four");
        drop(held);
        assert!(pool.try_acquire(&at("10.0.0.1")).is_some());
        assert_eq!(pool.clients.0.lock().len(), 2, "who holds nothing is forgotten");
    }

    #[test]
    fn new_client_gets_a_permit_when_sixty_hold_all_they_can() {
        let pool = PermitPool::new(1024);
        let mut held = vec![];
        for host in 0..60 {
            held.extend(std::iter::from_fn(|| pool.try_acquire(&at(&format!("10.0.0.{host}")))));
        }
        assert!(pool.try_acquire(&at("10.0.1.1")).is_some(), "{} are held", held.len());
    }

    #[test]
    fn programs_of_this_machine_may_hold_every_permit() {
        let pool = PermitPool::new(2);
        let held: Vec<Permit> = (0..3)
            .filter_map(|_| pool.try_acquire(&at("::ffff:127.0.0.1")))
            .collect();
        assert_eq!(held.len(), 2);
    }

    #[tokio::test]
    async fn client_is_next_although_local_requests_waited_longer() {
        let pool = PermitPool::new(1);
        let local = at("127.0.0.1");
        let other = at("10.0.0.1");
        let held = pool.acquire(&local).await;
        let mut earlier = Box::pin(pool.acquire(&local));
        let mut later = Box::pin(pool.acquire(&other));
        assert!((&mut earlier).now_or_never().is_none() && (&mut later).now_or_never().is_none());
        drop(held);
        assert!((&mut earlier).now_or_never().is_none() && later.now_or_never().is_some());
    }

    #[test]
    fn addresses_of_one_ipv6_network_are_one_client() {
        assert_eq!(at("2001:db8:1:2::1"), at("2001:db8:1:2:ffff::9"));
        assert_ne!(at("2001:db8:1:2::1"), at("2001:db8:1:3::1"));
        assert_eq!(at("::ffff:10.0.0.1"), at("10.0.0.1"));
    }
}
