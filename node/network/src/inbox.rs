//! Frames that wait for one module of a group, by sender. The sender that cost the module least is served next, and when there is
//! no more room, whoever holds most of it loses: a peer that sends too much delays and displaces itself.
//!
//! The order is that of start-time fair queueing (Goyal, Vin and Cheng, 1996), with measured time for costs; what is dropped is
//! that of the longest queue (Suter and others, 1998).

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_types::NodeId;
use parking_lot::Mutex;

use crate::api::Inbound;

/// The memory overhead of a queued frame.
const FRAME_BYTES: usize = 128;
/// How far ahead of the others a sender's costs count: a pause of the machine during its turn is not its fault.
const AHEAD_MAX: Duration = Duration::from_millis(100);

/// The frames of one module of a group, to be taken by whoever registered for them. Dropping it ends the registration.
#[derive(Debug)]
pub struct Inbox(pub(crate) Arc<Mutex<Lines<NodeId, Inbound>>>);

impl Inbox {
    /// Whether no frame waits.
    pub fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Gives the next frame to `work`, whose time is charged to the sender. False when none waits.
    pub fn serve(&self, work: impl FnOnce(Inbound)) -> bool {
        let Some((sender, inbound)) = self.0.lock().take() else {
            return false;
        };
        let began = Instant::now();
        work(inbound);
        self.0.lock().charge(&sender, began.elapsed());
        true
    }
}

/// Things that wait, in a line for each sender.
#[derive(Debug)]
pub(crate) struct Lines<K, T> {
    lines: HashMap<K, Line<T>>,
    max_bytes: usize,
    bytes: usize,
    waiting: usize,
    /// The costs of whoever was served last, when it was.
    reached: Duration,
}

#[derive(Debug)]
struct Line<T> {
    items: VecDeque<(T, usize)>,
    bytes: usize,
    /// Processing time charged to this sender, starting from the other senders' level when it joined.
    spent: Duration,
}

impl<K: Copy + Eq + std::hash::Hash + Ord, T> Lines<K, T> {
    pub(crate) fn new(max_bytes: usize) -> Self {
        Self {
            lines: HashMap::new(),
            max_bytes,
            bytes: 0,
            waiting: 0,
            reached: Duration::ZERO,
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.waiting == 0
    }

    /// Adds an item of so many bytes and says how many were dropped for it: the oldest of the longest line,
    /// which may be its own.
    pub(crate) fn push(&mut self, sender: K, item: T, bytes: usize) -> usize {
        if !self.lines.contains_key(&sender) {
            let reached = self.reached;
            self.lines
                .retain(|_, line| !line.items.is_empty() || line.spent > reached);
        }
        let bytes = bytes + FRAME_BYTES;
        let line = self.lines.entry(sender).or_insert_with(|| Line {
            items: VecDeque::new(),
            bytes: 0,
            spent: self.reached,
        });
        line.spent = line.spent.max(self.reached);
        line.items.push_back((item, bytes));
        line.bytes += bytes;
        self.bytes += bytes;
        self.waiting += 1;
        let before = self.waiting;
        while self.bytes > self.max_bytes {
            let longest = self.lines.iter().max_by_key(|(key, line)| (line.bytes, **key));
            let Some(longest) = longest.map(|(key, _)| *key) else {
                break;
            };
            self.remove_first(&longest);
        }
        before - self.waiting
    }

    /// The next item: the oldest of whoever cost least.
    pub(crate) fn take(&mut self) -> Option<(K, T)> {
        let waiting = self.lines.iter().filter(|(_, line)| !line.items.is_empty());
        let (next, spent) = waiting
            .map(|(key, line)| (*key, line.spent))
            .min_by_key(|(key, spent)| (*spent, *key))?;
        self.reached = self.reached.max(spent);
        self.remove_first(&next).map(|item| (next, item))
    }

    /// Adds to what a sender has cost.
    pub(crate) fn charge(&mut self, sender: &K, cost: Duration) {
        let most = self.reached + AHEAD_MAX;
        if let Some(line) = self.lines.get_mut(sender) {
            line.spent = (line.spent + cost).min(most);
        }
    }

    fn remove_first(&mut self, sender: &K) -> Option<T> {
        let line = self.lines.get_mut(sender)?;
        let (item, bytes) = line.items.pop_front()?;
        line.bytes -= bytes;
        self.bytes -= bytes;
        self.waiting -= 1;
        Some(item)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn lines() -> Lines<char, u32> {
        Lines::new(10 * (100 + FRAME_BYTES))
    }

    #[test]
    fn one_who_floods_delays_nobody_else_by_more_than_one_turn() {
        let mut lines = lines();
        for number in 0..8 {
            assert_eq!(lines.push('f', number, 100), 0);
        }
        for number in 0..4 {
            assert!(lines.take().is_some_and(|(sender, _)| sender == 'f'));
            lines.charge(&'f', 20 * MS);
            lines.push('a', number, 100);
            assert_eq!(lines.take(), Some(('a', number)));
            lines.charge(&'a', MS);
        }
    }

    #[test]
    fn busy_senders_get_equal_time_rather_than_equal_counts() {
        let mut lines = lines();
        let mut served = HashMap::from([('a', 0), ('f', 0)]);
        for _ in 0..600 {
            lines.push('a', 0, 1);
            lines.push('f', 0, 1);
            let (sender, _) = lines.take().unwrap();
            lines.charge(&sender, if sender == 'f' { 5 * MS } else { MS });
            *served.get_mut(&sender).unwrap() += 1;
        }
        assert_eq!(served[&'a'], 5 * served[&'f']);
    }

    #[test]
    fn a_full_inbox_drops_the_oldest_of_whoever_holds_most() {
        let mut lines = lines();
        assert_eq!(lines.push('a', 7, 100), 0);
        let dropped: usize = (0..20).map(|number| lines.push('f', number, 100)).sum();
        assert_eq!(dropped, 11);
        assert_eq!((lines.waiting, lines.lines[&'a'].items.len()), (10, 1));
        assert_eq!(lines.lines[&'f'].items[0].0, 11);
    }

    #[test]
    fn a_longer_item_than_there_is_room_for_takes_nobodys_place() {
        let mut lines = lines();
        lines.push('a', 1, 100);
        assert_eq!(lines.push('f', 2, 1 << 20), 1);
        assert_eq!((lines.take(), lines.take()), (Some(('a', 1)), None));
        assert_eq!(lines.bytes, 0);
    }

    #[test]
    fn departed_senders_are_dropped_and_idle_ones_earn_no_credit() {
        let mut lines = lines();
        lines.push('i', 0, 1);
        lines.take();
        for _ in 0..100 {
            lines.push('b', 1, 1);
            lines.take();
            lines.charge(&'b', 10 * MS);
        }
        lines.push('i', 2, 1);
        assert_eq!(lines.lines.len(), 2);
        assert!(
            lines.lines[&'i'].spent >= lines.reached,
            "its time away counts for nothing"
        );
    }
}
