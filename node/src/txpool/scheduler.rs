//! Fair scheduling of transactions. Gas and accounts are free, so scheduling is by client: the client with the lowest recent use of the
//! group's blocks goes first, and one with many or slow transactions delays only its own.
//!
//! ```text
//! a round of turns among: this node's clients, each peer ──▶ within each: its clients ──▶ within each: by arrival
//! ```
//!
//! While others are active, a client gets a quarter of the time and is paused if it uses more.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use althing_types::{Address, NodeId};

use super::account::Slot;
use super::cost::{BLOCK, Cost};

/// Room by which one client, or one node, may be ahead of another: that of the largest transaction. Any more would be saved up, and spent
/// on blocks that hold nothing of the others.
const AHEAD_MAX: u64 = BLOCK / 5;
/// The room that a transaction of a client without a history is taken to need.
const USUAL: u64 = BLOCK / 1000;
/// Of so many parts of the time a client has one, while others work.
const PARTS: u64 = 4;
/// Execution time that a client may use in one burst, in microseconds.
pub(super) const BURST: u64 = 100_000;
/// Microseconds from which on a transaction is slow, and which any other client may take of every block. A token transfer takes about ten.
pub(super) const SLOW: u64 = 10_000;
/// The longest rest, milliseconds: half of the usual round. Each node measures for itself, and the others' round runs while a leader waits.
const REST_MS_MAX: u64 = 1_500;
/// Clients of one peer that are told apart: the peer chooses their numbers.
pub(super) const CLIENTS_OF_PEER: u64 = 256;
/// How long ago others worked, if they still count, milliseconds.
const LATELY_MS: u64 = 2_000;
/// Clients without transactions that are remembered.
const IDLE_MAX: usize = 1_024;

/// Where a transaction came from, as far as clients can be told apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Origin {
    peer: Option<NodeId>,
    client: u64,
}

impl Origin {
    /// This node itself.
    pub const OWN: Self = Self::client(0);

    /// A client of this node.
    pub const fn client(number: u64) -> Self {
        Self {
            peer: None,
            client: number,
        }
    }

    /// A client of a peer, by the number that the peer gave it.
    pub const fn of_peer(peer: NodeId, number: u64) -> Self {
        Self {
            peer: Some(peer),
            client: number % CLIENTS_OF_PEER,
        }
    }

    /// The peer that told of it; none for this node and its clients.
    pub(super) const fn peer(&self) -> Option<NodeId> {
        self.peer
    }

    /// The first of its node's clients, in their order.
    pub(super) const fn first_of_node(self) -> Self {
        Self { client: 0, ..self }
    }

    /// Whether this node took it from a client, and has to tell its peers of it.
    pub const fn is_ours(&self) -> bool {
        self.peer.is_none()
    }

    /// Whether a peer passes on what it has from another peer, and no client of its own has sent.
    pub(super) const fn is_relayed(&self) -> bool {
        self.peer.is_some() && self.client == 1
    }

    /// The number by which peers know the client. The node itself and all that it relays have numbers that no client shares.
    pub const fn number(&self) -> u64 {
        match (self.peer, self.client) {
            (None, 0) => 0,
            (Some(_), _) => 1,
            (None, client) => 2 + client % (CLIENTS_OF_PEER - 2),
        }
    }
}

/// The transactions that could be included now, in a line for each client.
#[derive(Debug, Default)]
pub(super) struct Scheduler {
    queues: BTreeMap<Origin, ClientQueue>,
    /// The room that all clients of a node took together, so that a peer gains nothing by inventing clients.
    taken_by_nodes: BTreeMap<Option<NodeId>, u64>,
    len: usize,
    idle: usize,
    /// For each node, the most that one of its clients has taken. Nodes advance at different speeds, so their clients are not compared.
    most_taken: BTreeMap<Option<NodeId>, u64>,
    /// The time, on the node's monotonic clock.
    pub(super) now_ms: u64,
}

/// `taken` and `usual` are room, `over` is time ([`Cost`]).
#[derive(Debug, Default)]
struct ClientQueue {
    places: BTreeMap<u64, QueueEntry>,
    bytes: usize,
    /// It counts as no less than [`Scheduler::least_taken`].
    taken: u64,
    /// Estimated cost of the client's next transaction: the larger of the last cost and the moving average.
    usual: u64,
    /// When it took something last.
    taken_ms: Option<u64>,
    /// Time used beyond the client's share, in microseconds.
    over: u64,
    was_slow: bool,
}

#[derive(Clone, Copy, Debug)]
struct QueueEntry {
    sender: Address,
    slot: Slot,
    bytes: usize,
}

impl ClientQueue {
    /// The excess that remains at `now_ms`.
    fn over_at(&self, now_ms: u64) -> u64 {
        let since_ms = now_ms.saturating_sub(self.taken_ms.unwrap_or(now_ms));
        self.over.saturating_sub(since_ms.saturating_mul(1000 / PARTS))
    }

    fn was_active(&self, now_ms: u64) -> bool {
        self.taken_ms.is_some_and(|at| now_ms.saturating_sub(at) < LATELY_MS)
    }

    fn is_throttled(&self, now_ms: u64) -> bool {
        self.over_at(now_ms) > BURST
    }
}

impl Scheduler {
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    pub(super) fn insert(&mut self, origin: Origin, sequence: u64, sender: Address, slot: Slot, bytes: usize) {
        let line = self.queues.entry(origin).or_insert_with(|| {
            self.idle += 1;
            ClientQueue {
                usual: USUAL,
                ..ClientQueue::default()
            }
        });
        self.idle -= usize::from(line.places.is_empty());
        line.bytes += bytes;
        self.len += 1;
        if let Some(replaced) = line.places.insert(sequence, QueueEntry { sender, slot, bytes }) {
            line.bytes -= replaced.bytes;
            self.len -= 1;
        }
    }

    pub(super) fn remove(&mut self, origin: Origin, sequence: u64) {
        let Some(line) = self.queues.get_mut(&origin) else {
            return;
        };
        let Some(place) = line.places.remove(&sequence) else {
            return;
        };
        line.bytes -= place.bytes;
        self.len -= 1;
        self.idle += usize::from(line.places.is_empty());
        if self.idle > IDLE_MAX {
            self.queues.retain(|_, line| !line.places.is_empty());
            self.idle = 0;
        }
    }

    /// Counts what a transaction of a client took in a block.
    pub(super) fn charge(&mut self, origin: Origin, Cost { time, room }: Cost) {
        let now_ms = self.now_ms;
        let has_others = self
            .queues
            .iter()
            .any(|(other, line)| *other != origin && line.was_active(now_ms));
        let least = self.least_taken(origin.peer);
        let Some(line) = self.queues.get_mut(&origin) else {
            return;
        };
        let over = line.over_at(now_ms).saturating_add(if has_others { time } else { 0 });
        line.over = over.min(BURST + REST_MS_MAX * 1000 / PARTS);
        line.taken_ms = Some(now_ms);
        line.was_slow = time >= SLOW;
        line.taken = line.taken.max(least).saturating_add(room);
        line.usual = room.max((line.usual.saturating_mul(7).saturating_add(room)) / 8);
        let most = self.most_taken.entry(origin.peer).or_default();
        *most = line.taken.max(*most);
        let of_node = self.taken_by_node(origin.peer).saturating_add(room);
        self.taken_by_nodes.insert(origin.peer, of_node);
    }

    /// The least that a client of a node counts as having taken.
    fn least_taken(&self, node: Option<NodeId>) -> u64 {
        self.most_taken
            .get(&node)
            .map_or(0, |most| most.saturating_sub(AHEAD_MAX))
    }

    fn taken_by_node(&self, node: Option<NodeId>) -> u64 {
        let most = self.taken_by_nodes.values().copied().max().unwrap_or_default();
        let taken = self.taken_by_nodes.get(&node).copied().unwrap_or_default();
        taken.max(most.saturating_sub(AHEAD_MAX))
    }

    /// All of them, clients with few bytes first.
    pub(super) fn all(&self) -> impl Iterator<Item = (Address, Slot)> {
        let mut queues: Vec<&ClientQueue> = self.queues.values().collect();
        queues.sort_by_key(|line| line.bytes);
        let places = queues.into_iter().flat_map(|line| line.places.values());
        places.map(|place| (place.sender, place.slot))
    }

    /// The clients that have transactions waiting, or had some in a block lately.
    fn present(&self) -> impl Iterator<Item = (&Origin, &ClientQueue)> {
        let queues = self.queues.iter();
        queues.filter(|(_, line)| !line.places.is_empty() || line.was_active(self.now_ms))
    }

    /// How many of a block's `limit` transactions the clients of one node may have: half while another node has clients too. Those wait
    /// for the block under way and for their own, and a node can keep every block full without any one of its clients taking much time.
    pub(super) fn limit_of_node(&self, limit: usize) -> usize {
        let mut nodes = self.present().map(|(origin, _)| origin.peer);
        let first = nodes.next();
        match nodes.any(|node| Some(node) != first) {
            true => limit.div_ceil(2),
            false => limit,
        }
    }

    /// Microseconds that each client may take of the next block. The only client has no more: the next one to come waits for that block.
    pub(super) fn allowances(&self) -> BTreeMap<Origin, u64> {
        // A client that does not rest begins one transaction at least.
        let allowance = |line: &ClientQueue| BURST.saturating_sub(line.over_at(self.now_ms)).max(1);
        self.present()
            .map(|(origin, line)| (*origin, allowance(line)))
            .collect()
    }

    /// The clients whose last transaction was slow, for no longer than a rest: others could keep them out of every block otherwise.
    pub(super) fn slow_clients(&self) -> BTreeSet<Origin> {
        let is_recent = |at: u64| self.now_ms.saturating_sub(at) < REST_MS_MAX;
        let slow = self
            .present()
            .filter(|(_, line)| line.was_slow && line.taken_ms.is_some_and(is_recent));
        slow.map(|(origin, _)| *origin).collect()
    }

    /// Those whose clients do not rest, each client's in their order, as if each took what is usual for its client; `of_node` of each node at most.
    pub(super) fn in_order(&self, of_node: usize) -> impl Iterator<Item = (Address, Slot)> {
        let mut rounds: BTreeMap<Option<NodeId>, Round<'_>> = BTreeMap::new();
        let awake = self.queues.iter().filter(|(_, line)| !line.is_throttled(self.now_ms));
        for (origin, line) in awake.filter(|(_, line)| !line.places.is_empty()) {
            let round = rounds.entry(origin.peer).or_default();
            let taken = line.taken.max(self.least_taken(origin.peer));
            round
                .next
                .push(Reverse((taken.saturating_add(line.usual), round.queues.len())));
            round.queues.push(Turn {
                places: line.places.values(),
                usual: line.usual,
            });
        }
        let taken = rounds.keys().map(|node| self.taken_by_node(*node));
        let mut next: BinaryHeap<_> = taken
            .enumerate()
            .map(|(round, taken)| Reverse((taken, round)))
            .collect();
        let mut rounds: Vec<Round<'_>> = rounds.into_values().collect();
        std::iter::from_fn(move || {
            while let Some(Reverse((taken, number))) = next.pop() {
                if let Some((place, usual)) = rounds.get_mut(number)?.take(of_node) {
                    next.push(Reverse((taken.saturating_add(usual), number)));
                    return Some((place.sender, place.slot));
                }
            }
            None
        })
    }

    /// The transaction that makes room for so many more bytes of a client: the last of the longest line of the node with the most bytes.
    /// None where that node, or within the client's own node that line, would not have more than the client's.
    pub(super) fn last_of_longest(&self, than: Origin, more: usize) -> Option<(Address, Slot)> {
        let mut nodes = BTreeMap::from([(than.peer, more)]);
        for (origin, line) in &self.queues {
            *nodes.entry(origin.peer).or_default() += line.bytes;
        }
        let (fullest, _) = nodes
            .into_iter()
            .max_by_key(|(node, bytes)| (*bytes, *node == than.peer))?;
        let queues = self.queues.iter().filter(|(origin, _)| origin.peer == fullest);
        let (_, longest) = queues.max_by_key(|(_, line)| line.bytes)?;
        let own = self.queues.get(&than).map_or(0, |line| line.bytes);
        let (_, last) = longest.places.last_key_value()?;
        (fullest != than.peer || longest.bytes > own + more).then_some((last.sender, last.slot))
    }
}

/// A client in a block.
struct Turn<'a> {
    places: std::collections::btree_map::Values<'a, u64, QueueEntry>,
    usual: u64,
}

/// The turns among the clients of one node.
#[derive(Default)]
struct Round<'a> {
    queues: Vec<Turn<'a>>,
    next: BinaryHeap<Reverse<(u64, usize)>>,
    count: usize,
}

impl Round<'_> {
    /// The next transaction, and what it is taken to need; none after `most`.
    fn take(&mut self, most: usize) -> Option<(QueueEntry, u64)> {
        if self.count == most {
            return None;
        }
        self.count += 1;
        while let Some(Reverse((taken, number))) = self.next.pop() {
            let turn = self.queues.get_mut(number)?;
            let Some(place) = turn.places.next() else { continue };
            self.next.push(Reverse((taken.saturating_add(turn.usual), number)));
            return Some((*place, turn.usual));
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn insert(scheduler: &mut Scheduler, origin: Origin, sequence: u64, client: u8) {
        let sender = Address::with_last_byte(client);
        scheduler.insert(origin, sequence, sender, Slot::Nonce(sequence), 100);
    }

    const fn of_time(time: u64) -> Cost {
        Cost { time, room: time }
    }

    fn scheduler(queues: &[(u8, u64)]) -> Scheduler {
        let mut scheduler = Scheduler::default();
        let mut sequence = 0;
        for (client, count) in queues {
            for _ in 0..*count {
                insert(&mut scheduler, Origin::client(u64::from(*client)), sequence, *client);
                sequence += 1;
            }
        }
        scheduler
    }

    fn order(scheduler: &Scheduler) -> Vec<u8> {
        scheduler
            .in_order(usize::MAX)
            .map(|(sender, _)| sender.0.0[19])
            .collect()
    }

    #[test]
    fn clients_take_turns_and_keep_their_own_order() {
        let scheduler = scheduler(&[(1, 4), (2, 2)]);
        assert_eq!(order(&scheduler), [1, 2, 1, 2, 1, 1]);
        let of_first = |(sender, _): &(Address, Slot)| sender.0.0[19] == 1;
        let own: Vec<Slot> = scheduler
            .in_order(usize::MAX)
            .filter(of_first)
            .map(|(_, slot)| slot)
            .collect();
        assert_eq!(own, [0, 1, 2, 3].map(Slot::Nonce));
    }

    #[test]
    fn client_with_short_transactions_goes_first() {
        let mut scheduler = scheduler(&[(1, 3), (2, 3)]);
        scheduler.charge(Origin::client(1), of_time(30_000));
        scheduler.charge(Origin::client(2), of_time(30));
        assert_eq!(order(&scheduler), [2, 2, 2, 1, 1, 1]);
    }

    #[test]
    fn client_over_its_share_pauses_while_others_are_active() {
        let mut scheduler = scheduler(&[(1, 2), (2, 2)]);
        (0..20).for_each(|_| scheduler.charge(Origin::client(1), of_time(100_000)));
        assert!(order(&scheduler).contains(&1), "nobody else was there");
        scheduler.charge(Origin::client(2), of_time(30));
        (0..20).for_each(|_| scheduler.charge(Origin::client(1), of_time(100_000)));
        assert_eq!(order(&scheduler), [2, 2]);
        assert_eq!(scheduler.all().count(), 4, "peers are told of all");
        scheduler.now_ms += REST_MS_MAX;
        assert_eq!(order(&scheduler), [2, 2, 1, 1]);
        assert_eq!(scheduler.allowances()[&Origin::client(1)], 1);
    }

    #[test]
    fn client_has_an_allowance_also_when_it_is_alone() {
        let mut scheduler = scheduler(&[(1, 9)]);
        assert_eq!(scheduler.allowances(), [(Origin::client(1), BURST)].into());
        insert(&mut scheduler, Origin::client(2), 100, 2);
        scheduler.charge(Origin::client(2), of_time(0));
        scheduler.charge(Origin::client(1), of_time(40_000));
        let expected = [(Origin::client(1), BURST - 40_000), (Origin::client(2), BURST)];
        assert_eq!(scheduler.allowances(), expected.into());
    }

    #[test]
    fn client_goes_last_without_a_rest_when_it_fills_blocks() {
        let mut scheduler = scheduler(&[(1, 3), (2, 2)]);
        scheduler.charge(Origin::client(2), of_time(20_000));
        (0..5).for_each(|_| scheduler.charge(Origin::client(1), Cost { time: 5, room: 150_000 }));
        assert_eq!(order(&scheduler), [2, 2, 1, 1, 1]);
    }

    #[test]
    fn client_is_in_the_third_block_at_the_latest() {
        let burns = Cost {
            time: 5,
            room: BLOCK / 5,
        };
        let peer = Origin::of_peer(NodeId::new([1; 64]), 2);
        let attackers = [Origin::client(1), Origin::client(2), peer];
        for (blocks_before, own_use) in [(0, 50), (1, 50), (100, 0), (100, 50)] {
            let (mut scheduler, honest) = (Scheduler::default(), Origin::client(3));
            insert(&mut scheduler, honest, 0, 3);
            (0..own_use).for_each(|_| scheduler.charge(honest, of_time(20_000)));
            scheduler.remove(honest, 0);
            for (index, origin) in (0..).zip(attackers) {
                (0..600).for_each(|sequence| insert(&mut scheduler, origin, sequence, index));
            }
            let commit = |scheduler: &mut Scheduler| {
                let block: Vec<_> = scheduler.in_order(usize::MAX).take(5).collect();
                let index = |sender: Address| usize::from(sender.0.0[19]);
                for (sender, slot) in &block {
                    if let (Some(origin), Slot::Nonce(sequence)) = (attackers.get(index(*sender)), slot) {
                        scheduler.charge(*origin, burns);
                        scheduler.remove(*origin, *sequence);
                    }
                }
                block.iter().any(|(sender, _)| index(*sender) == 3)
            };
            (0..blocks_before).for_each(|_| assert!(!commit(&mut scheduler)));
            insert(&mut scheduler, honest, 1, 3);
            // Another node and another client of this one may each fill a block before their costs are known.
            assert!((0..3).any(|_| commit(&mut scheduler)), "{blocks_before}, {own_use}");
        }
    }

    #[test]
    fn peers_get_equal_turns_regardless_of_client_count() {
        let mut scheduler = Scheduler::default();
        let [crowded, quiet] = [1, 2].map(|peer| NodeId::new([peer; 64]));
        for number in 0..20 {
            insert(&mut scheduler, Origin::of_peer(crowded, number), number, 1);
        }
        for number in 20..25 {
            insert(&mut scheduler, Origin::of_peer(quiet, 0), number, 2);
        }
        assert_eq!(order(&scheduler)[..10], [1, 2, 1, 2, 1, 2, 1, 2, 1, 2]);
    }

    #[test]
    fn node_has_half_of_a_block_when_another_has_clients() {
        let mut scheduler = scheduler(&[(1, 9), (2, 9)]);
        assert_eq!(scheduler.limit_of_node(9), 9);
        insert(&mut scheduler, Origin::of_peer(NodeId::new([1; 64]), 0), 100, 3);
        assert_eq!([1, 9].map(|limit| scheduler.limit_of_node(limit)), [1, 5]);
        assert_eq!(scheduler.in_order(6).count(), 7);
    }

    #[test]
    fn a_peer_goes_last_and_makes_room_when_it_invents_clients() {
        let mut scheduler = scheduler(&[(2, 3)]);
        scheduler.charge(Origin::client(2), of_time(50_000));
        for number in 10..30 {
            let invented = Origin::of_peer(NodeId::new([1; 64]), number);
            insert(&mut scheduler, invented, number, 1);
            scheduler.charge(invented, of_time(20_000));
        }
        assert_eq!(order(&scheduler)[..2], [2, 2]);
        let (dropped, _) = scheduler.last_of_longest(Origin::client(2), 500).unwrap();
        assert_eq!(dropped, Address::with_last_byte(1));
    }

    #[test]
    fn a_line_grows_when_a_transaction_is_replaced_by_a_larger_one() {
        let mut scheduler = scheduler(&[(1, 1), (2, 3)]);
        let sender = Address::with_last_byte(1);
        scheduler.insert(Origin::client(1), 0, sender, Slot::Nonce(0), 9_000);
        assert_eq!(scheduler.len(), 4);
        assert_eq!(
            scheduler.last_of_longest(Origin::client(3), 1),
            Some((sender, Slot::Nonce(0)))
        );
    }

    #[test]
    fn the_longest_line_makes_room_for_others_and_not_for_itself() {
        let scheduler = scheduler(&[(1, 5), (2, 1)]);
        let last = scheduler.last_of_longest(Origin::client(2), 100);
        assert_eq!(last, Some((Address::with_last_byte(1), Slot::Nonce(4))));
        assert_eq!(scheduler.last_of_longest(Origin::client(2), 400), None);
        assert_eq!(scheduler.last_of_longest(Origin::client(1), 0), None);
    }

    #[test]
    fn idle_clients_are_evicted_when_there_are_many() {
        let mut scheduler = Scheduler::default();
        for number in 0..10 * IDLE_MAX as u64 {
            insert(&mut scheduler, Origin::client(number), number, 1);
            scheduler.remove(Origin::client(number), number);
        }
        assert!(scheduler.queues.len() <= IDLE_MAX + 1);
        assert_eq!((scheduler.len(), scheduler.in_order(usize::MAX).count()), (0, 0));
    }

    #[test]
    fn client_is_no_longer_slow_when_it_has_waited_for_a_rest() {
        let mut scheduler = scheduler(&[(1, 2)]);
        scheduler.charge(Origin::client(1), of_time(SLOW));
        assert_eq!(scheduler.slow_clients(), [Origin::client(1)].into());
        scheduler.now_ms += REST_MS_MAX;
        assert!(scheduler.slow_clients().is_empty());
    }
}
