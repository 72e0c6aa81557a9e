//! The transactions that a leader tries for one block, and each client's time allowance.
//!
//! The scheduling order depends on a client's past costs, which the client controls. The limit within a block therefore uses the measured
//! time.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{NodeId, RecoveredTransaction};

use super::scheduler::{BURST, Origin, SLOW};

/// Microseconds that the clients of one node may take after the shared allowance. A peer can invent a client for each transaction.
const EXCESS_MAX: u64 = BURST / 4;

/// Transactions in scheduling order.
#[derive(Debug, Default)]
pub struct Offer {
    waiting: std::vec::IntoIter<(Origin, RecoveredTransaction)>,
    /// Microseconds that each client has left.
    left: BTreeMap<Origin, u64>,
    /// Microseconds that each client has taken. One with slow transactions begins at [`SLOW`].
    taken: BTreeMap<Origin, u64>,
    /// Microseconds that all clients together have left. After them only clients below [`SLOW`] go on: a program that sends to every node is a client of
    /// each, and would have an allowance at each.
    shared: u64,
    /// Microseconds of the longest transaction so far. `shared` counts as used when no other one of that length fits.
    longest: u64,
    /// Microseconds that the clients of each node have taken since `shared` was used.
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

    pub fn is_empty(&self) -> bool {
        self.waiting.as_slice().is_empty()
    }

    /// The next transaction of a client that has time left. It may overrun; if other clients are active, the excess throttles the client
    /// afterwards.
    pub(crate) fn take(&mut self) -> Option<(Origin, RecoveredTransaction)> {
        let mut waiting = std::mem::take(&mut self.waiting);
        let next = waiting.find(|(origin, _)| self.has_time(origin));
        self.waiting = waiting;
        next
    }

    /// The transactions that [`Self::take`] will give unless their clients run out of time.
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

    /// Counts the microseconds that a client's transaction took.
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

/// Transactions of one client without a limit.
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
