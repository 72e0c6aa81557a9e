//! Places that clients share: nobody holds them all, however often it asks.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A client, as far as clients can be told apart.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Asker {
    /// Programs of this machine, or of a proxy on it: they are all one to the listener, and not held to a share of places.
    Local,
    /// All programs at this address; of IPv6, in this network of 64 bits, which one customer has.
    Address(IpAddr),
    /// The agency and the name of a client's certificate.
    Certificate(String, String),
}

impl Asker {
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

/// A value for each client, kept while somebody holds it.
#[derive(Debug)]
pub(crate) struct PerClient<T>(Mutex<HashMap<Asker, Weak<T>>>);

impl<T> Default for PerClient<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> PerClient<T> {
    pub(crate) fn get_or_insert_with(&self, asker: &Asker, create: impl FnOnce() -> T) -> Arc<T> {
        let mut clients = self.0.lock();
        clients.get(asker).and_then(Weak::upgrade).unwrap_or_else(|| {
            clients.retain(|_, value| value.strong_count() > 0);
            let value = Arc::new(create());
            clients.insert(asker.clone(), Arc::downgrade(&value));
            value
        })
    }
}

/// A client that holds so many places gets none of the reserve.
const FEW: usize = 2;

/// A number of places, of which one client may hold three quarters at most.
#[derive(Debug)]
pub(crate) struct Shares {
    all: Arc<Semaphore>,
    each: usize,
    /// The last places, kept for clients that hold few: the operator still connects when two addresses hold all that they may.
    reserve: usize,
    clients: PerClient<Semaphore>,
}

/// A place, until it is dropped.
#[derive(Debug)]
pub(crate) struct Place {
    _of_client: Option<OwnedSemaphorePermit>,
    _of_all: OwnedSemaphorePermit,
}

impl Shares {
    pub(crate) fn new(places: usize) -> Self {
        Self {
            all: Arc::new(Semaphore::new(places.max(1))),
            each: (places - places / 4).max(1),
            reserve: places / 8,
            clients: PerClient::default(),
        }
    }

    /// Places of which one client may hold half.
    pub(crate) fn in_halves(places: usize) -> Self {
        Self {
            each: (places / 2).max(1),
            ..Self::new(places)
        }
    }

    /// All places.
    pub(crate) const fn all(&self) -> &Arc<Semaphore> {
        &self.all
    }

    /// The places that are left to this client; none where it has no share of its own.
    fn left_to(&self, asker: &Asker) -> Option<Arc<Semaphore>> {
        (*asker != Asker::Local).then(|| self.clients.get_or_insert_with(asker, || Semaphore::new(self.each)))
    }

    /// Waits for a place. None when the listener is closed.
    pub(crate) async fn enter(&self, asker: &Asker) -> Option<Place> {
        // The client's own first: whoever waits for that keeps no place from others.
        let of_client = match self.left_to(asker) {
            Some(left) => Some(left.acquire_owned().await.ok()?),
            None => None,
        };
        Some(Place {
            _of_client: of_client,
            _of_all: Arc::clone(&self.all).acquire_owned().await.ok()?,
        })
    }

    /// So many places, or none.
    pub(crate) fn try_enter_many(&self, asker: &Asker, count: usize) -> Option<Vec<Place>> {
        (0..count).map(|_| self.try_enter(asker)).collect()
    }

    /// A place, if there is one at this moment.
    pub(crate) fn try_enter(&self, asker: &Asker) -> Option<Place> {
        let of_client = match self.left_to(asker) {
            Some(left)
                if self.all.available_permits() <= self.reserve && self.each - left.available_permits() >= FEW =>
            {
                return None;
            }
            Some(left) => Some(left.try_acquire_owned().ok()?),
            None => None,
        };
        Some(Place {
            _of_client: of_client,
            _of_all: Arc::clone(&self.all).try_acquire_owned().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(address: &str) -> Asker {
        Asker::at(address.parse().unwrap())
    }

    #[test]
    fn one_client_never_holds_every_place() {
        let shares = Shares::new(4);
        let held: Vec<Place> = (0..4).filter_map(|_| shares.try_enter(&at("10.0.0.1"))).collect();
        assert_eq!(held.len(), 3);
        let other = shares.try_enter(&at("10.0.0.2"));
        assert!(other.is_some());
        assert!(shares.try_enter(&at("10.0.0.3")).is_none(), "there are four");
        drop(held);
        assert!(shares.try_enter(&at("10.0.0.1")).is_some());
        assert_eq!(shares.clients.0.lock().len(), 2, "who holds nothing is forgotten");
    }

    #[test]
    fn newcomer_gets_a_place_when_sixty_addresses_hold_all_they_can() {
        let shares = Shares::new(1024);
        let mut held = vec![];
        for host in 0..60 {
            held.extend(std::iter::from_fn(|| shares.try_enter(&at(&format!("10.0.0.{host}")))));
        }
        assert!(shares.try_enter(&at("10.0.1.1")).is_some(), "{} are held", held.len());
    }

    #[test]
    fn programs_of_this_machine_may_hold_every_place() {
        let shares = Shares::new(2);
        let held: Vec<Place> = (0..3)
            .filter_map(|_| shares.try_enter(&at("::ffff:127.0.0.1")))
            .collect();
        assert_eq!(held.len(), 2);
    }

    #[test]
    fn addresses_of_one_ipv6_network_are_one_client() {
        assert_eq!(at("2001:db8:1:2::1"), at("2001:db8:1:2:ffff::9"));
        assert_ne!(at("2001:db8:1:2::1"), at("2001:db8:1:3::1"));
        assert_eq!(at("::ffff:10.0.0.1"), at("10.0.0.1"));
    }
}
