//! The numbers by which a frame tells clients apart. The receiver schedules and limits each number on its own, within the sender's share.
//!
//! ```text
//! 0 the node itself │ 1 fetched from it, of a third node │ 2 … its clients │ FORWARDED_FROM … clients of observers behind it
//! ```

use althing_types::NodeId;

/// The number of distinct clients per peer. Bounded, because the peer chooses their numbers.
pub const CLIENTS_OF_PEER: u64 = 256;
/// The first number for the clients of observers.
pub const FORWARDED_FROM: u64 = 192;
/// The numbers that one observer gets. It can invent clients, which compete with those of its uplink.
const OF_OBSERVER: u64 = 16;

/// The number under which a peer's client is passed on. The frame does not name the observer: a member could then spend any other's share.
pub(super) fn forwarded(peer: &NodeId, client: u64) -> u64 {
    let within = match client % CLIENTS_OF_PEER {
        // Proofs of life must not wait behind a client.
        0 => 0,
        1 => return 1,
        client => 1 + client % (OF_OBSERVER - 1),
    };
    let first = peer.as_bytes().first().copied().unwrap_or_default();
    FORWARDED_FROM + (u64::from(first) + within) % (CLIENTS_OF_PEER - FORWARDED_FROM)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn observer_s_clients_stay_apart_and_bounded_when_passed_on() {
        let numbers = |clients: std::ops::Range<u64>| -> BTreeSet<u64> {
            clients.map(|it| forwarded(&NodeId::new([250; 64]), it)).collect()
        };
        assert_eq!(numbers(2..17).len(), 15);
        let invented = numbers(2..CLIENTS_OF_PEER);
        assert_eq!(invented.len(), 15);
        assert!(invented.is_disjoint(&numbers(0..2)));
        assert!(invented.iter().all(|it| (FORWARDED_FROM..CLIENTS_OF_PEER).contains(it)));
    }
}
