//! The client load: bursts, single transactions, idle periods, documents, replacements, and transactions that appear executable to one node
//! only.

use althing_replication::WAITING_REPORTED;
use althing_types::codec::TRANSACTION_BYTES_MAX;

use crate::cluster::Cluster;
use crate::event::Event;
use crate::transaction::{self, PHANTOM};

/// The size of a transfer.
const SMALL_BYTES: usize = 100;
/// The interval between replacements, which is shorter than the shortest round.
pub(crate) const REPLACE_MS: u64 = 100;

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
            self.clock.after(at, Event::Phantom { node });
        }
    }

    /// A client of any node submits a transaction or a batch of documents. Some go on to replace what waits.
    pub(crate) fn submit_any(&mut self) {
        let node = self.random.index(self.nodes.len());
        let mut sizes = vec![SMALL_BYTES];
        if !self.is_healed && self.plan.has_documents && self.random.per_mille(500) {
            let largest = TRANSACTION_BYTES_MAX >> self.random.below(3).pow(2);
            let count = self.random.index(self.plan.block_transactions) + 1;
            sizes = (0..count).map(|_| largest - self.random.index(largest / 8)).collect();
        }
        self.submit(node, &sizes);
        if !self.is_healed && self.random.per_mille(100) {
            let times = self.random.between(1, 50);
            self.clock.after(REPLACE_MS, Event::Replace { node, times });
        }
    }

    /// Submits transactions of these sizes together.
    pub(crate) fn submit(&mut self, n: usize, sizes: &[usize]) {
        let transactions = self.invent(sizes);
        self.oracle.counts.submitted += if self.is_healed { 0 } else { sizes.len() as u64 };
        self.accept(n, &transactions);
    }

    /// Valid transactions of these sizes, which no node has yet.
    pub(crate) fn invent(&mut self, sizes: &[usize]) -> Vec<u64> {
        let slots = self.next_slot..;
        let transactions: Vec<u64> = slots.zip(sizes).map(|(slot, it)| transaction::new(slot, *it)).collect();
        self.next_slot += sizes.len() as u64;
        self.sign(&transactions);
        transactions
    }

    /// Replaces at once all the transactions that a node reports to its core, and does so again after a pause.
    pub(crate) fn replace(&mut self, n: usize, times: u64) {
        let first = self.nodes[n].pool.all().take(WAITING_REPORTED).map(|it| it.transaction);
        let replacements: Vec<u64> = first
            .filter(|it| *it != PHANTOM)
            .map(transaction::replacement)
            .collect();
        if replacements.is_empty() {
            return;
        }
        self.oracle.counts.replacements += replacements.len() as u64;
        self.sign(&replacements);
        self.accept(n, &replacements);
        if times > 1 {
            let times = times - 1;
            self.clock.after(REPLACE_MS, Event::Replace { node: n, times });
        }
    }

    fn sign(&mut self, transactions: &[u64]) {
        for transaction in transactions {
            self.submitted.insert(*transaction);
            self.oracle.submitted(*transaction);
        }
    }
}
