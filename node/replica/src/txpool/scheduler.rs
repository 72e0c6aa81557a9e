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

use althing_replication::gossip::{CLIENTS_OF_PEER, FORWARDED_FROM};
use althing_types::{Address, NodeId};

use super::account::Slot;
use super::cost::{BLOCK, Cost};

/// The maximum scheduling credit that one client or node can build up over another, in millionths of a block. It equals
/// the cost of the largest transaction. More credit could be saved up and spent on blocks that exclude everyone else.
const AHEAD_MAX: u64 = BLOCK / 5;
/// The estimated cost of a transaction from a client without history, in millionths of a block's capacity.
const DEFAULT_ESTIMATE: u64 = BLOCK / 1000;
/// The divisor of a client's share of execution time: while other clients are active, each may use 1/`PARTS` of the
/// elapsed time.
const PARTS: u64 = 4;
/// Execution time that a client may use in one burst, in microseconds.
pub(super) const BURST: u64 = 100_000;
/// The execution time from which a transaction counts as slow, in microseconds. It is also the time that a client
/// without slow transactions may use in every block. A token transfer takes about 10 microseconds.
pub(super) const SLOW: u64 = 10_000;
/// The longest time for which a client is throttled, in milliseconds. It is half of the default consensus timeout:
/// other sealers do not know that the leader is holding transactions back, and a longer wait could make them start a
/// view change.
const THROTTLE_MS_MAX: u64 = 1_500;
/// How long a client counts as active after one of its transactions was executed, in milliseconds.
const ACTIVE_MS: u64 = 2_000;
/// The maximum number of clients without pending transactions whose usage history is kept.
const IDLE_MAX: usize = 1_024;

/// The node and client that a transaction came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Origin {
    peer: Option<NodeId>,
    client: u64,
}

impl Origin {
    /// The origin of the transactions that this node creates itself, such as liveness attestations.
    pub const OWN: Self = Self::client(0);

    /// Returns the origin for the client of this node with the given number.
    pub const fn client(number: u64) -> Self {
        Self {
            peer: None,
            client: number,
        }
    }

    /// Returns the origin for a client of `peer`, identified by the number that the peer gave it.
    pub const fn of_peer(peer: NodeId, number: u64) -> Self {
        Self {
            peer: Some(peer),
            client: number % CLIENTS_OF_PEER,
        }
    }

    /// Returns the peer that gossiped the transaction, or `None` if it came from this node or one of its clients.
    pub(super) const fn peer(&self) -> Option<NodeId> {
        self.peer
    }

    /// Returns the client's full number on this node. [`Self::number`] maps it to the smaller range that gossip uses.
    pub(super) const fn own_number(&self) -> u64 {
        self.client
    }

    /// Returns the lowest origin of the same node, as the start of a range query over that node's clients.
    pub(super) const fn first_of_node(self) -> Self {
        Self { client: 0, ..self }
    }

    /// Returns whether the transaction came from this node or one of its clients, in which case this node must gossip
    /// it.
    pub const fn is_ours(&self) -> bool {
        self.peer.is_none()
    }

    /// Returns whether the transaction came from a peer that had itself received it from another peer.
    pub(super) const fn is_relayed(&self) -> bool {
        self.peer.is_some() && self.client == 1
    }

    /// Returns the number that identifies the client in gossip messages. 0 is reserved for the node itself and 1 for
    /// relayed transactions.
    pub const fn number(&self) -> u64 {
        match (self.peer, self.client) {
            (None, 0) => 0,
            (Some(_), _) => 1,
            (None, client) => 2 + client % (FORWARDED_FROM - 2),
        }
    }
}

/// The executable transactions, in one queue per client.
#[derive(Debug, Default)]
pub(super) struct Scheduler {
    queues: BTreeMap<Origin, ClientQueue>,
    /// The block capacity used by all clients of each node (`None` is this node). Scheduling is fair among nodes first,
    /// so a peer gains nothing by attributing its transactions to many clients.
    taken_by_nodes: BTreeMap<Option<NodeId>, u64>,
    len: usize,
    idle: usize,
    /// For each node, the most block capacity that any one of its clients has used. Nodes accumulate usage at different
    /// rates, so clients of different nodes are not compared.
    most_taken: BTreeMap<Option<NodeId>, u64>,
    /// The current time, in milliseconds on the node's monotonic clock.
    pub(super) now_ms: u64,
}

/// One client's executable transactions and its usage history. `taken` and `estimate` measure block capacity, and
/// `excess` measures time (see [`Cost`]).
#[derive(Debug, Default)]
struct ClientQueue {
    entries: BTreeMap<u64, QueueEntry>,
    bytes: usize,
    /// The block capacity that the client has used so far, in millionths of a block. For scheduling it counts as at
    /// least [`Scheduler::least_taken`].
    taken: u64,
    /// Estimated cost of the client's next transaction: the larger of the last cost and the moving average.
    estimate: u64,
    /// The monotonic time at which the client was last charged for an executed transaction, or `None` if it never was.
    taken_ms: Option<u64>,
    /// The execution time that the client has used beyond its fair share, in microseconds.
    excess: u64,
    was_slow: bool,
}

#[derive(Clone, Copy, Debug)]
struct QueueEntry {
    sender: Address,
    slot: Slot,
    bytes: usize,
}

impl ClientQueue {
    /// Returns the execution time by which the client still exceeds its fair share at `now_ms`, in microseconds. The
    /// excess decays as time passes.
    fn excess_at(&self, now_ms: u64) -> u64 {
        let since_ms = now_ms.saturating_sub(self.taken_ms.unwrap_or(now_ms));
        self.excess.saturating_sub(since_ms.saturating_mul(1000 / PARTS))
    }

    fn was_active(&self, now_ms: u64) -> bool {
        self.taken_ms.is_some_and(|at| now_ms.saturating_sub(at) < ACTIVE_MS)
    }

    fn is_throttled(&self, now_ms: u64) -> bool {
        self.excess_at(now_ms) > BURST
    }
}

impl Scheduler {
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    pub(super) fn insert(&mut self, origin: Origin, sequence: u64, sender: Address, slot: Slot, bytes: usize) {
        let queue = self.queues.entry(origin).or_insert_with(|| {
            self.idle += 1;
            ClientQueue {
                estimate: DEFAULT_ESTIMATE,
                ..ClientQueue::default()
            }
        });
        self.idle -= usize::from(queue.entries.is_empty());
        queue.bytes += bytes;
        self.len += 1;
        if let Some(replaced) = queue.entries.insert(sequence, QueueEntry { sender, slot, bytes }) {
            queue.bytes -= replaced.bytes;
            self.len -= 1;
        }
    }

    pub(super) fn remove(&mut self, origin: Origin, sequence: u64) {
        let Some(queue) = self.queues.get_mut(&origin) else {
            return;
        };
        let Some(item) = queue.entries.remove(&sequence) else {
            return;
        };
        queue.bytes -= item.bytes;
        self.len -= 1;
        self.idle += usize::from(queue.entries.is_empty());
        if self.idle > IDLE_MAX {
            self.queues.retain(|_, queue| !queue.entries.is_empty());
            self.idle = 0;
        }
    }

    /// Charges a transaction's cost to its client.
    pub(super) fn charge(&mut self, origin: Origin, Cost { time, room }: Cost) {
        let now_ms = self.now_ms;
        let has_others = self
            .queues
            .iter()
            .any(|(other, queue)| *other != origin && queue.was_active(now_ms));
        let least = self.least_taken(origin.peer);
        let Some(queue) = self.queues.get_mut(&origin) else {
            return;
        };
        let excess = queue
            .excess_at(now_ms)
            .saturating_add(if has_others { time } else { 0 });
        queue.excess = excess.min(BURST + THROTTLE_MS_MAX * 1000 / PARTS);
        queue.taken_ms = Some(now_ms);
        queue.was_slow = time >= SLOW;
        queue.taken = queue.taken.max(least).saturating_add(room);
        queue.estimate = room.max((queue.estimate.saturating_mul(7).saturating_add(room)) / 8);
        let most = self.most_taken.entry(origin.peer).or_default();
        *most = queue.taken.max(*most);
        let of_node = self.taken_by_node(origin.peer).saturating_add(room);
        self.taken_by_nodes.insert(origin.peer, of_node);
    }

    /// Returns the minimum block capacity that any client of `node` is treated as having used. This limits the
    /// advantage of a new or idle client.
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

    /// Returns all executable transactions, starting with the clients that have the fewest bytes in the pool.
    pub(super) fn all(&self) -> impl Iterator<Item = (Address, Slot)> {
        let mut queues: Vec<&ClientQueue> = self.queues.values().collect();
        queues.sort_by_key(|queue| queue.bytes);
        let entries = queues.into_iter().flat_map(|queue| queue.entries.values());
        entries.map(|item| (item.sender, item.slot))
    }

    /// Returns the clients that have pending transactions or recently had some in a block.
    fn present(&self) -> impl Iterator<Item = (&Origin, &ClientQueue)> {
        let queues = self.queues.iter();
        queues.filter(|(_, queue)| !queue.entries.is_empty() || queue.was_active(self.now_ms))
    }

    /// Returns how many of a block's `limit` transactions may come from one node: half if another node also has active
    /// clients, and otherwise all.
    ///
    /// Full blocks take longer, which delays the other nodes' clients. The time limit per client does not prevent this,
    /// because a node can spread its load over many clients.
    pub(super) fn limit_of_node(&self, limit: usize) -> usize {
        let mut nodes = self.present().map(|(origin, _)| origin.peer);
        let first = nodes.next();
        if nodes.any(|node| Some(node) != first) {
            limit.div_ceil(2)
        } else {
            limit
        }
    }

    /// Returns the execution time that each client may use in the next block, in microseconds. The limit applies even
    /// if there is only one client, because a long block would delay any client that arrives meanwhile.
    pub(super) fn allowances(&self) -> BTreeMap<Origin, u64> {
        // An unthrottled client can start at least one transaction.
        let allowance = |queue: &ClientQueue| BURST.saturating_sub(queue.excess_at(self.now_ms)).max(1);
        self.present()
            .map(|(origin, queue)| (*origin, allowance(queue)))
            .collect()
    }

    /// Returns the clients whose last transaction was slow to execute and ran within the last `THROTTLE_MS_MAX`. Such
    /// clients get no time once a block's shared budget is exhausted, so without the expiry others could keep them out
    /// of every block.
    pub(super) fn slow_clients(&self) -> BTreeSet<Origin> {
        let is_recent = |at: u64| self.now_ms.saturating_sub(at) < THROTTLE_MS_MAX;
        let slow = self
            .present()
            .filter(|(_, queue)| queue.was_slow && queue.taken_ms.is_some_and(is_recent));
        slow.map(|(origin, _)| *origin).collect()
    }

    /// Returns the transactions of unthrottled clients, interleaved fairly by estimated cost, with at most `of_node`
    /// per node. Each client's order is kept.
    ///
    /// All that have waited for a while count as having used the same. Of those, the one that has really used the least
    /// goes first. A fixed order would starve the last ones whenever a block holds only a few transactions.
    pub(super) fn in_order(&self, of_node: usize) -> impl Iterator<Item = (Address, Slot)> {
        let mut rounds: BTreeMap<Option<NodeId>, Round<'_>> = BTreeMap::new();
        let unthrottled = self.queues.iter().filter(|(_, queue)| !queue.is_throttled(self.now_ms));
        for (origin, queue) in unthrottled.filter(|(_, queue)| !queue.entries.is_empty()) {
            let round = rounds.entry(origin.peer).or_default();
            let taken = queue.taken.max(self.least_taken(origin.peer));
            round.next.push(Reverse((
                taken.saturating_add(queue.estimate),
                queue.taken,
                round.queues.len(),
            )));
            round.queues.push(Turn {
                entries: queue.entries.values(),
                estimate: queue.estimate,
            });
        }
        let position = |(number, node): (usize, &Option<NodeId>)| {
            let used = self.taken_by_nodes.get(node).copied().unwrap_or_default();
            Reverse((self.taken_by_node(*node), used, number))
        };
        let mut next: BinaryHeap<_> = rounds.keys().enumerate().map(position).collect();
        let mut rounds: Vec<Round<'_>> = rounds.into_values().collect();
        std::iter::from_fn(move || {
            while let Some(Reverse((taken, used, number))) = next.pop() {
                if let Some((item, estimate)) = rounds.get_mut(number)?.take(of_node) {
                    next.push(Reverse((taken.saturating_add(estimate), used, number)));
                    return Some((item.sender, item.slot));
                }
            }
            None
        })
    }

    /// Selects a transaction to evict so that the client `than` can add `more` bytes: the last one in the longest
    /// client queue of the node with the most bytes. Returns `None` if that is the client's own node and the queue
    /// would not be longer than the client's.
    pub(super) fn last_of_longest(&self, than: Origin, more: usize) -> Option<(Address, Slot)> {
        let mut nodes = BTreeMap::from([(than.peer, more)]);
        for (origin, queue) in &self.queues {
            *nodes.entry(origin.peer).or_default() += queue.bytes;
        }
        let (fullest, _) = nodes
            .into_iter()
            .max_by_key(|(node, bytes)| (*bytes, *node == than.peer))?;
        let queues = self.queues.iter().filter(|(origin, _)| origin.peer == fullest);
        let (_, longest) = queues.max_by_key(|(_, queue)| queue.bytes)?;
        let own = self.queues.get(&than).map_or(0, |queue| queue.bytes);
        let (_, last) = longest.entries.last_key_value()?;
        (fullest != than.peer || longest.bytes > own + more).then_some((last.sender, last.slot))
    }
}

/// A cursor into one client's queue of transactions, used while interleaving the clients' transactions for a block.
struct Turn<'a> {
    entries: std::collections::btree_map::Values<'a, u64, QueueEntry>,
    estimate: u64,
}

/// The iteration state for fairly interleaving the transaction queues of one node's clients.
#[derive(Default)]
struct Round<'a> {
    queues: Vec<Turn<'a>>,
    next: BinaryHeap<Reverse<(u64, u64, usize)>>,
    count: usize,
}

impl Round<'_> {
    /// Returns the node's next transaction and its estimated cost, or `None` when none is left or `most` have been
    /// returned.
    fn take(&mut self, most: usize) -> Option<(QueueEntry, u64)> {
        if self.count == most {
            return None;
        }
        self.count += 1;
        while let Some(Reverse((taken, used, number))) = self.next.pop() {
            let turn = self.queues.get_mut(number)?;
            let Some(item) = turn.entries.next() else { continue };
            self.next
                .push(Reverse((taken.saturating_add(turn.estimate), used, number)));
            return Some((*item, turn.estimate));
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
    fn nobody_starves_when_a_block_holds_few_of_the_waiting_nodes_or_clients() {
        let large = Cost {
            time: 0,
            room: AHEAD_MAX,
        };
        let of_node = |number: u8| Origin::of_peer(NodeId::new([number; 64]), 0);
        let of_client = |number: u8| Origin::client(number.into());
        for origin in [of_node, of_client] {
            let mut scheduler = Scheduler::default();
            for number in 0..20 {
                insert(&mut scheduler, origin(number), 0, number);
                scheduler.charge(origin(number), large);
            }
            let mut served = BTreeSet::new();
            for _ in 0..8 {
                for number in order(&scheduler).into_iter().take(5) {
                    scheduler.charge(origin(number), large);
                    served.insert(number);
                }
            }
            assert_eq!(served.len(), 20);
        }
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
        scheduler.now_ms += THROTTLE_MS_MAX;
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
            let mut scheduler = Scheduler::default();
            let honest = Origin::client(3);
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
        scheduler.now_ms += THROTTLE_MS_MAX;
        assert!(scheduler.slow_clients().is_empty());
    }
}
