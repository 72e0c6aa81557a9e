//! The transactions that a leader tries for one block, and each client's time allowance.
//!
//! The scheduling order depends on a client's past costs, which the client controls. The limit within a block therefore uses the measured
//! time.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{NodeId, RecoveredTransaction};

use super::scheduler::{BURST, Origin, SLOW};

/// The execution time, in microseconds, that all clients of one node may still use in a block after its shared time
/// budget is exhausted. The limit is per node because a peer can attribute each transaction that it gossips to a
/// different client.
const EXCESS_MAX: u64 = BURST / 4;

/// The candidate transactions for one block in scheduling order, with the execution time that each client may use in
/// it.
#[derive(Debug, Default)]
pub struct Offer {
    waiting: std::vec::IntoIter<(Origin, RecoveredTransaction)>,
    /// The execution time that each client has left in this block, in microseconds.
    left: BTreeMap<Origin, u64>,
    /// The execution time that each client has used in this block, in microseconds. A client whose last transaction was
    /// slow starts at [`SLOW`], so that it gets no time once the block's shared budget is exhausted.
    taken: BTreeMap<Origin, u64>,
    /// The execution time that all clients together have left in this block, in microseconds. Once it is exhausted,
    /// only clients that have used less than [`SLOW`] continue.
    ///
    /// Without this limit, a program that sends to every node would get a separate allowance as a client of each.
    shared: u64,
    /// The execution time of the block's longest transaction so far, in microseconds. The `shared` budget counts as
    /// exhausted when less than this remains.
    longest: u64,
    /// The execution time that each node's clients have used since the `shared` budget was exhausted, in microseconds.
    /// The key `None` is this node.
    excess: BTreeMap<Option<NodeId>, u64>,
}

impl Offer {
    pub(crate) fn new(waiting: Vec<(Origin, RecoveredTransaction)>, left: BTreeMap<Origin, u64>) -> Self {
        Self {
            waiting: waiting.into_iter(),
            left,
            shared: BURST,
            ..Self::default()
        }
    }

    pub(crate) fn with_slow(self, slow: BTreeSet<Origin>) -> Self {
        let taken = slow.into_iter().map(|origin| (origin, SLOW)).collect();
        Self { taken, ..self }
    }

    /// Returns whether no candidate transaction remains.
    pub fn is_empty(&self) -> bool {
        self.waiting.as_slice().is_empty()
    }

    /// Removes and returns the next transaction whose client has execution time left. The transaction may overrun that
    /// time; if other clients are active, its client is throttled afterwards.
    pub(crate) fn take(&mut self) -> Option<(Origin, RecoveredTransaction)> {
        let mut waiting = std::mem::take(&mut self.waiting);
        let next = waiting.find(|(origin, _)| self.has_time(origin));
        self.waiting = waiting;
        next
    }

    /// Returns the transactions that [`Self::take`] will yield unless their clients run out of time, without removing
    /// them.
    pub(crate) fn upcoming(&self) -> impl Iterator<Item = &RecoveredTransaction> {
        let waiting = self.waiting.as_slice().iter();
        waiting
            .filter(|(origin, _)| self.has_time(origin))
            .map(|(_, recovered)| recovered)
    }

    fn has_time(&self, origin: &Origin) -> bool {
        let is_modest = self.taken.get(origin) < Some(&SLOW) && self.excess.get(&origin.peer()) < Some(&EXCESS_MAX);
        self.left.get(origin) > Some(&0) && (self.shared >= self.longest || is_modest)
    }

    /// Deducts a transaction's execution time, in microseconds, from its client's allowance and from the block's shared
    /// budget.
    pub(crate) fn charge(&mut self, origin: Origin, micros: u64) {
        if let Some(left) = self.left.get_mut(&origin) {
            *left = left.saturating_sub(micros);
        }
        let taken = self.taken.entry(origin).or_default();
        *taken = taken.saturating_add(micros);
        if self.shared < self.longest {
            *self.excess.entry(origin.peer()).or_default() += micros;
        }
        self.longest = self.longest.max(micros);
        self.shared = self.shared.saturating_sub(micros);
    }
}

/// Creates an offer in which all transactions belong to one client with unlimited time, for tests.
#[cfg(test)]
impl From<&[RecoveredTransaction]> for Offer {
    fn from(transactions: &[RecoveredTransaction]) -> Self {
        let waiting = transactions.iter().map(|recovered| (Origin::OWN, recovered.clone()));
        Self {
            shared: u64::MAX,
            ..Self::new(waiting.collect(), [(Origin::OWN, u64::MAX)].into())
        }
    }
}
