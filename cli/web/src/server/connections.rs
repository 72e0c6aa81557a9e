//! Bounds the number of open connections, without letting strangers keep others out.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use futures::future::{AbortHandle, AbortRegistration};

/// The maximum number of open connections.
const CONNECTIONS_MAX: usize = 768;

/// The open connections, the oldest first.
#[derive(Default)]
pub(super) struct Connections(Vec<Open>);

struct Open {
    peer: IpAddr,
    is_admitted: Weak<AtomicBool>,
    abort: AbortHandle,
}

impl Connections {
    /// Registers a new connection. It counts until the returned flag is dropped, which the caller sets once a request has
    /// shown a valid credential. The registration aborts the connection when its place is needed.
    pub(super) fn add(&mut self, peer: IpAddr) -> (Arc<AtomicBool>, AbortRegistration) {
        self.0.retain(|open| open.is_admitted.strong_count() > 0);
        if self.0.len() >= CONNECTIONS_MAX {
            self.close_one();
        }
        let flag = Arc::default();
        let is_admitted = Arc::downgrade(&flag);
        let (abort, registration) = AbortHandle::new_pair();
        self.0.push(Open {
            peer,
            is_admitted,
            abort,
        });
        (flag, registration)
    }

    /// Closes a connection of the address that has the most: the oldest without a credential, or else the oldest.
    fn close_one(&mut self) {
        let mut counts = HashMap::<IpAddr, usize>::new();
        for open in &self.0 {
            *counts.entry(open.peer).or_default() += 1;
        }
        let rank = |(index, open): &(usize, &Open)| {
            let is_admitted = open.is_admitted.upgrade().is_some_and(|it| it.load(Ordering::Relaxed));
            (counts.get(&open.peer).copied(), !is_admitted, Reverse(*index))
        };
        if let Some((index, _)) = self.0.iter().enumerate().max_by_key(rank) {
            self.0.remove(index).abort.abort();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flood_of_silent_connections_closes_only_its_own() {
        let [probe, proxy] = [1, 2].map(|host| IpAddr::from([10, 0, 0, host]));
        let mut connections = Connections::default();
        let kept = [connections.add(probe), connections.add(proxy)];
        kept[1].0.store(true, Ordering::Relaxed);
        let flood: Vec<_> = (0..CONNECTIONS_MAX).map(|_| connections.add(proxy)).collect();
        let all = kept.iter().chain(&flood).enumerate();
        let closed = all.filter(|(_, (_, registration))| registration.handle().is_aborted());
        assert_eq!(Vec::from_iter(closed.map(|(index, _)| index)), [2, 3]);
    }
}
