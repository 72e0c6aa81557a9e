//! Accepts inbound TCP connections, and limits the number of concurrent handshakes in total and per IP address.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;

use crate::context::NetworkContext;
use crate::handshake;
use crate::refusal::{Direction, Refusal, RefusalReason};

/// The pause after `accept` fails, for example for lack of file descriptors, so that the system can recover.
const PAUSE: Duration = Duration::from_millis(100);

/// The inbound handshakes in progress, oldest first, each with its remote address and a token that cancels it.
#[derive(Debug, Default)]
struct PendingHandshakes(Mutex<Vec<(IpAddr, Arc<CancellationToken>)>>);

/// One of the limited number of places for concurrent inbound handshakes. Dropping it frees the place.
struct Slot {
    pending: Arc<PendingHandshakes>,
    /// Cancelled when this handshake is evicted to make room for one from another IP address.
    displaced: Arc<CancellationToken>,
}

impl PendingHandshakes {
    /// Reserves a handshake slot for `address`, or returns `None` if a limit forbids it.
    ///
    /// When all slots are taken, the address with the most handshakes loses its oldest to an address with fewer, so
    /// that a few addresses cannot keep other peers out.
    fn enter(self: &Arc<Self>, address: IpAddr, max: usize, max_per_address: usize) -> Option<Slot> {
        let mut pending = self.0.lock();
        let mut counts: HashMap<IpAddr, usize> = HashMap::new();
        for (address, _) in pending.iter() {
            *counts.entry(*address).or_default() += 1;
        }
        let same = counts.get(&address).copied().unwrap_or(0);
        if same >= max_per_address {
            return None;
        }
        if pending.len() >= max {
            let most = counts.values().max().filter(|most| **most > same)?;
            let oldest = pending.iter().position(|(other, _)| counts.get(other) == Some(most))?;
            pending.remove(oldest).1.cancel();
        }
        let displaced = Arc::new(CancellationToken::new());
        pending.push((address, Arc::clone(&displaced)));
        Some(Slot {
            pending: Arc::clone(self),
            displaced,
        })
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
    let limits = &context.config.limits;
    let Some(slot) = pending.enter(address.ip(), limits.handshakes, limits.handshakes_per_address) else {
        let detail = format!(
            "more than {} handshakes at once, or {} from this address",
            limits.handshakes, limits.handshakes_per_address
        );
        context.refuse(
            &Refusal::new(RefusalReason::Limit, detail),
            address.ip(),
            Direction::Inbound,
        );
        return;
    };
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
    use super::*;

    #[test]
    fn handshakes_are_bounded_in_all_and_by_address() {
        let pending = Arc::new(PendingHandshakes::default());
        let [first, second] = [IpAddr::from([10, 0, 0, 1]), IpAddr::from([10, 0, 0, 2])];
        let held = pending.enter(first, 2, 1).unwrap();
        assert!(pending.enter(first, 2, 1).is_none());
        let other = pending.enter(second, 2, 1).unwrap();
        assert!(pending.enter(second, 2, 2).is_none(), "nobody has more than it");
        drop(held);
        let again = pending.enter(first, 2, 1);
        assert!(again.is_some());
        drop((other, again));
        assert!(pending.0.lock().is_empty());
    }

    #[test]
    fn newcomer_displaces_a_handshake_when_all_places_are_taken() {
        let pending = Arc::new(PendingHandshakes::default());
        let enter = |host| pending.enter(IpAddr::from([10, 0, 0, host]), 4, 3);
        let held = [1, 2, 2, 2, 3].map(|host| enter(host).unwrap());
        let displaced = held.each_ref().map(|slot| slot.displaced.is_cancelled());
        assert_eq!(displaced, [false, true, false, false, false]);
        assert_eq!(pending.0.lock().len(), 4);
    }
}
