//! Queues received frames for one module of a group, fairly among their senders.
//!
//! The sender whose frames have taken the least processing time is served next. When the inbox is full, frames are
//! dropped from the longest queue. A peer that sends too much therefore delays and loses only its own frames.
//!
//! The algorithms are start-time fair queueing (Goyal, Vin and Cheng, 1996), with measured time as the cost, and
//! longest queue drop (Suter and others, 1998).

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_types::NodeId;
use parking_lot::Mutex;

use crate::api::Inbound;

/// The memory overhead of a queued frame.
const FRAME_BYTES: usize = 128;
/// The maximum by which the processing time charged to one sender may run ahead of the fair queue's virtual clock.
/// Without this cap, a sender would wait for a long time if the machine happened to pause while its frame was handled.
const AHEAD_MAX: Duration = Duration::from_millis(100);

/// The queue of received frames for one module (a component such as block sync) of a group. Dropping it unregisters the
/// module.
#[derive(Debug)]
pub struct Inbox(pub(crate) Arc<Mutex<FairQueue<NodeId, Inbound>>>);

impl Inbox {
    /// Returns whether no frame is waiting.
    pub fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Passes the next frame to `work`, and charges the time that it takes to the frame's sender. Returns `false` if
    /// the inbox is empty.
    pub fn serve(&self, work: impl FnOnce(Inbound)) -> bool {
        let Some((sender, inbound)) = self.0.lock().take() else {
            return false;
        };
        let began = Instant::now();
        work(inbound);
        self.charge(&sender, began.elapsed());
        true
    }

    /// Charges processing time to a sender, which moves its next frames back in the order.
    pub fn charge(&self, sender: &NodeId, cost: Duration) {
        self.0.lock().charge(sender, cost);
    }
}

/// A fair queue that consists of one FIFO queue per sender, with a common limit on their total size.
#[derive(Debug)]
pub(crate) struct FairQueue<K, T> {
    queues: HashMap<K, SenderQueue<T>>,
    max_bytes: usize,
    bytes: usize,
    waiting: usize,
    /// The virtual clock of fair queueing: the processing time that had been charged to the last served sender when its
    /// turn began. New and idle senders start from this value.
    virtual_time: Duration,
}

#[derive(Debug)]
struct SenderQueue<T> {
    items: VecDeque<(T, usize)>,
    bytes: usize,
    /// The processing time charged to this sender; the sender with the least is served next. A new sender starts at the
    /// queue's `virtual_time` rather than at zero.
    spent: Duration,
}

impl<K: Copy + Eq + std::hash::Hash + Ord, T> FairQueue<K, T> {
    pub(crate) fn new(max_bytes: usize) -> Self {
        Self {
            queues: HashMap::new(),
            max_bytes,
            bytes: 0,
            waiting: 0,
            virtual_time: Duration::ZERO,
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.waiting == 0
    }

    /// Adds an item of size `bytes`, and returns the number of items dropped to make room. The oldest items of the
    /// longest queue are dropped, which may be the sender's own.
    pub(crate) fn push(&mut self, sender: K, item: T, bytes: usize) -> usize {
        if !self.queues.contains_key(&sender) {
            let virtual_time = self.virtual_time;
            self.queues
                .retain(|_, queue| !queue.items.is_empty() || queue.spent > virtual_time);
        }
        let bytes = bytes + FRAME_BYTES;
        let queue = self.queues.entry(sender).or_insert_with(|| SenderQueue {
            items: VecDeque::new(),
            bytes: 0,
            spent: self.virtual_time,
        });
        queue.spent = queue.spent.max(self.virtual_time);
        queue.items.push_back((item, bytes));
        queue.bytes += bytes;
        self.bytes += bytes;
        self.waiting += 1;
        let before = self.waiting;
        while self.bytes > self.max_bytes {
            let longest = self.queues.iter().max_by_key(|(key, queue)| (queue.bytes, **key));
            let Some(longest) = longest.map(|(key, _)| *key) else {
                break;
            };
            self.remove_first(&longest);
        }
        before - self.waiting
    }

    /// Removes the oldest item of the sender that has used the least processing time, and returns it with that sender.
    pub(crate) fn take(&mut self) -> Option<(K, T)> {
        let waiting = self.queues.iter().filter(|(_, queue)| !queue.items.is_empty());
        let (next, spent) = waiting
            .map(|(key, queue)| (*key, queue.spent))
            .min_by_key(|(key, spent)| (*spent, *key))?;
        self.virtual_time = self.virtual_time.max(spent);
        self.remove_first(&next).map(|item| (next, item))
    }

    /// Charges processing time to a sender, which moves its next items back in the order.
    pub(crate) fn charge(&mut self, sender: &K, cost: Duration) {
        let most = self.virtual_time + AHEAD_MAX;
        if let Some(queue) = self.queues.get_mut(sender) {
            queue.spent = (queue.spent + cost).min(most);
        }
    }

    fn remove_first(&mut self, sender: &K) -> Option<T> {
        let queue = self.queues.get_mut(sender)?;
        let (item, bytes) = queue.items.pop_front()?;
        queue.bytes -= bytes;
        self.bytes -= bytes;
        self.waiting -= 1;
        Some(item)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn queues() -> FairQueue<char, u32> {
        FairQueue::new(10 * (100 + FRAME_BYTES))
    }

    #[test]
    fn flood_delays_other_senders_by_one_turn_at_most() {
        let mut queues = queues();
        for number in 0..8 {
            assert_eq!(queues.push('f', number, 100), 0);
        }
        for number in 0..4 {
            assert!(queues.take().is_some_and(|(sender, _)| sender == 'f'));
            queues.charge(&'f', 20 * MS);
            queues.push('a', number, 100);
            assert_eq!(queues.take(), Some(('a', number)));
            queues.charge(&'a', MS);
        }
    }

    #[test]
    fn busy_senders_get_equal_time_rather_than_equal_counts() {
        let mut queues = queues();
        let mut served = HashMap::from([('a', 0), ('f', 0)]);
        for _ in 0..600 {
            queues.push('a', 0, 1);
            queues.push('f', 0, 1);
            let (sender, _) = queues.take().unwrap();
            queues.charge(&sender, if sender == 'f' { 5 * MS } else { MS });
            *served.get_mut(&sender).unwrap() += 1;
        }
        assert_eq!(served[&'a'], 5 * served[&'f']);
    }

    #[test]
    fn full_inbox_drops_the_oldest_of_the_longest_queue() {
        let mut queues = queues();
        assert_eq!(queues.push('a', 7, 100), 0);
        let dropped: usize = (0..20).map(|number| queues.push('f', number, 100)).sum();
        assert_eq!(dropped, 11);
        assert_eq!((queues.waiting, queues.queues[&'a'].items.len()), (10, 1));
        assert_eq!(queues.queues[&'f'].items[0].0, 11);
    }

    #[test]
    fn oversized_item_displaces_no_other() {
        let mut queues = queues();
        queues.push('a', 1, 100);
        assert_eq!(queues.push('f', 2, 1 << 20), 1);
        assert_eq!((queues.take(), queues.take()), (Some(('a', 1)), None));
        assert_eq!(queues.bytes, 0);
    }

    #[test]
    fn departed_senders_are_dropped_and_idle_ones_earn_no_credit() {
        let mut queues = queues();
        queues.push('i', 0, 1);
        queues.take();
        for _ in 0..100 {
            queues.push('b', 1, 1);
            queues.take();
            queues.charge(&'b', 10 * MS);
        }
        queues.push('i', 2, 1);
        assert_eq!(queues.queues.len(), 2);
        assert!(
            queues.queues[&'i'].spent >= queues.virtual_time,
            "its time away counts for nothing"
        );
    }
}
