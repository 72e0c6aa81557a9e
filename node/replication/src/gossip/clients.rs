//! Client numbers, by which a gossip frame tells apart the clients that submitted its transactions. The receiver
//! schedules and limits each number separately, within the sender's share of the pool.
//!
//! ```text
//! 0 the node itself │ 1 fetched from it, of a third node │ 2 … its clients │ FORWARDED_FROM … clients of observers behind it
//! ```

use althing_types::NodeId;

/// The number of submitting clients that are told apart in one peer's transaction gossip, for fair sharing of the pool.
/// It is bounded because the peer chooses the numbers that identify them.
pub const CLIENTS_OF_PEER: u64 = 256;
/// The lowest client number (the label that tells submitters apart in gossip) under which a node gossips transactions
/// that it forwards for observers. Its own clients have lower numbers.
pub const FORWARDED_FROM: u64 = 192;
/// How many client numbers (the labels that tell submitters apart in gossip) a node uses when it forwards one
/// observer's transactions. The limit is needed because an observer can invent clients, which compete with the
/// forwarding node's own.
const OF_OBSERVER: u64 = 16;

/// Maps a client number (the label that tells submitters apart in gossip) of the observer `peer` to the number under
/// which this node forwards its transactions. The frame does not name the observer, because a member could then use up
/// any other's share of the pool.
pub(super) fn forwarded(peer: &NodeId, client: u64) -> u64 {
    let within = match client % CLIENTS_OF_PEER {
        // The observer's own transactions keep a separate number: liveness attestations must not wait behind a client.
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
