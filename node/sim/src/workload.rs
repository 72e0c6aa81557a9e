//! The client load: bursts, single transactions, idle periods, and transactions that appear executable to one node only.

use crate::cluster::Cluster;
use crate::event::Event;
use crate::node::PHANTOMS_FROM;

/// The number of recent transactions that gossip repeats.
const GOSSIP_BACK: usize = 12;

impl Cluster {
    /// Queues the clients' work.
    pub(crate) fn submit_work(&mut self) {
        let chaos_ms = self.plan.chaos_ms;
        for _ in 0..self.random.between(1, 4) {
            let at = self.random.below(chaos_ms);
            for _ in 0..self.random.between(1, 5) {
                let later = at + self.random.below(1_500);
                self.clock.after(later, Event::Submit);
            }
        }
        for _ in 0..self.random.below(6) {
            let at = self.random.below(chaos_ms);
            self.clock.after(at, Event::Submit);
        }
        if self.random.per_mille(150) {
            self.oracle.counts.phantoms += 1;
            let (at, node) = (self.random.below(chaos_ms), self.random.index(self.nodes.len()));
            self.clock.after(
                at,
                Event::Gossip {
                    node,
                    transaction: PHANTOMS_FROM,
                },
            );
        }
    }

    /// Submits a transaction, which reaches each node after a random delay.
    pub(crate) fn submit(&mut self) {
        let transaction = self.submitted.len() as u64;
        self.submitted.push(transaction);
        self.oracle.counts.submitted += u64::from(!self.is_healed);
        self.oracle.submitted(transaction);
        let slow = if self.is_healed || !self.random.per_mille(200) {
            30
        } else {
            2_000
        };
        for node in 0..self.nodes.len() {
            let after = self.random.below(slow);
            self.clock.after(after, Event::Gossip { node, transaction });
        }
    }

    /// The recent transactions that gossip still repeats.
    pub(crate) fn recent(&self) -> Vec<u64> {
        self.submitted.iter().rev().take(GOSSIP_BACK).copied().collect()
    }
}
