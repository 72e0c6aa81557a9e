//! Accepts inbound TCP connections, and limits the number of concurrent handshakes.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rand::seq::IteratorRandom as _;
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;

use crate::context::NetworkContext;
use crate::handshake;
use crate::refusal::{Direction, Refusal, RefusalReason};

/// The pause after `accept` fails, for example for lack of file descriptors, so that the system can recover.
const PAUSE: Duration = Duration::from_millis(100);

/// The inbound handshakes in progress, each with its remote address and a token that cancels it.
#[derive(Debug, Default)]
struct PendingHandshakes(Mutex<Vec<(IpAddr, Arc<CancellationToken>)>>);

/// One of the limited number of places for concurrent inbound handshakes. Dropping it frees the place.
struct Slot {
    pending: Arc<PendingHandshakes>,
    /// Cancelled when this handshake is evicted to make room for a new one.
    displaced: Arc<CancellationToken>,
}

impl PendingHandshakes {
    /// Reserves one of `max` handshake slots for `address`. When all are taken, a random handshake of the address with
    /// the most is evicted, so that a few addresses cannot keep other peers out.
    ///
    /// A new connection is never refused. Behind a proxy, all peers have the same address, and one of them could
    /// otherwise hold every slot with idle connections. The choice is random because a fast enough flood would make
    /// every genuine handshake the oldest before it ends.
    fn enter(self: &Arc<Self>, address: IpAddr, max: usize) -> Slot {
        let mut pending = self.0.lock();
        if pending.len() >= max {
            let mut counts = HashMap::from([(address, 1_usize)]);
            for (other, _) in pending.iter() {
                *counts.entry(*other).or_default() += 1;
            }
            let most = counts.values().max();
            let candidates = pending
                .iter()
                .enumerate()
                .filter(|(_, (other, _))| counts.get(other) == most);
            if let Some((index, _)) = candidates.choose(&mut rand::rng()) {
                pending.swap_remove(index).1.cancel();
            }
        }
        let displaced = Arc::new(CancellationToken::new());
        pending.push((address, Arc::clone(&displaced)));
        Slot {
            pending: Arc::clone(self),
            displaced,
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut pending = self.pending.0.lock();
        pending.retain(|(_, token)| !Arc::ptr_eq(token, &self.displaced));
    }
}

/// Accepts inbound connections and starts their handshakes, until the network stops.
pub(crate) async fn run(context: Arc<NetworkContext>, listener: TcpListener) {
    let pending = Arc::new(PendingHandshakes::default());
    loop {
        let accepted = tokio::select! {
            () = context.stop.cancelled() => return,
            accepted = listener.accept() => accepted,
        };
        match accepted {
            Ok((tcp, mut address)) => {
                // A socket bound to `::` reports an IPv4 peer as `::ffff:a.b.c.d`.
                address.set_ip(address.ip().to_canonical());
                enter(&context, &pending, tcp, address);
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

fn enter(context: &Arc<NetworkContext>, pending: &Arc<PendingHandshakes>, tcp: TcpStream, address: SocketAddr) {
    let slot = pending.enter(address.ip(), context.config.limits.handshakes);
    if let Err(error) = tcp.set_nodelay(true) {
        tracing::debug!(%address, %error, "inbound connection lost");
        return;
    }
    let task = Arc::clone(context);
    context.spawn(async move {
        let stop = task.stop.clone();
        tokio::select! {
            () = stop.cancelled() => {}
            () = slot.displaced.cancelled() => {
                let detail = "the handshake limit is reached, and this address had the most handshakes".to_owned();
                task.refuse(&Refusal::new(RefusalReason::Limit, detail), address.ip(), Direction::Inbound);
            }
            () = handshake::accept(Arc::clone(&task), tcp, address) => {}
        }
        drop(slot);
    });
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Starts a handshake from each of `hosts` in turn, and returns which of them were evicted.
    fn evicted<const N: usize>(hosts: [u8; N], max: usize) -> [bool; N] {
        let pending = Arc::new(PendingHandshakes::default());
        let held = hosts.map(|host| pending.enter(IpAddr::from([10, 0, 0, host]), max));
        assert_eq!(pending.0.lock().len(), max.min(N));
        let evicted = held.each_ref().map(|slot| slot.displaced.is_cancelled());
        drop(held);
        assert!(pending.0.lock().is_empty());
        evicted
    }

    #[test]
    fn address_with_the_most_handshakes_loses_one_when_all_slots_are_taken() {
        assert_eq!(evicted([1, 2, 2, 3], 4), [false; 4]);
        assert!(matches!(
            evicted([1, 2, 2, 3], 3),
            [false, true, false, false] | [false, false, true, false]
        ));
        assert_eq!(evicted([1, 2, 2], 2), [false, true, false], "the newcomer counts");
    }

    #[test]
    fn any_handshake_of_a_shared_address_can_outlast_a_newcomer() {
        let outcomes: BTreeSet<_> = (0..200).map(|_| evicted([1, 1, 1], 2)).collect();
        assert_eq!(outcomes, BTreeSet::from([[true, false, false], [false, true, false]]));
    }
}
