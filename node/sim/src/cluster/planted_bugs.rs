//! Clients that trigger the bugs which are planted in every node's execution, and the check that nodes drop no other
//! transaction as faulty (ADR 0120).

use alloy_primitives::TxKind;
use althing_test_faults::Bug;
use althing_types::{Address, Bytes};

use super::Cluster;
use crate::invariants::require;
use crate::plan::CLIENT;
use crate::swarm::Fault;

/// The number of the account that signs the transactions which trigger bugs, and no others.
const TRIGGERER: u64 = 9;

impl Cluster {
    /// Submits a few transactions that trigger random bugs to node `n`, among ordinary ones.
    pub(super) fn trigger_bugs(&mut self, n: usize) {
        if self.nodes[n].replica().is_none() || self.offers_false_chain(n) {
            return;
        }
        let mut transactions = Vec::new();
        for _ in 0..self.random.between(1, 6) {
            let bug = Bug::ALL[self.random.index(Bug::ALL.len())];
            self.say(format_args!("a client of node {n} triggers the bug {bug:?}"));
            transactions.push(self.trigger(n, bug));
            if self.random.per_mille(500) {
                transactions.push(self.document(n, 10));
            }
        }
        self.submit(n, transactions);
    }

    /// Returns a new transaction for node `n` that triggers `bug`.
    pub(crate) fn trigger(&mut self, n: usize, bug: Bug) -> Bytes {
        self.sign(n, TRIGGERER, TxKind::Call(bug.address()), Bytes::new())
    }

    /// Checks that a transaction which node `n` reports as faulty does trigger a bug.
    pub(super) fn check_faulty_transaction(&mut self, n: usize, sender: Address) {
        self.counts.faulty_transactions += 1;
        self.reached.faults.insert(Fault::ExecutionBug);
        // A real signature fits any transaction, so one that a liar has altered has some unknown sender.
        let may_be_altered = self.plan.crypto.has_real_signatures && sender != self.address(CLIENT);
        let verdict = require(
            sender == self.address(TRIGGERER) || may_be_altered,
            "no false accusation",
            format_args!("it reports a sound transaction of {sender} as faulty"),
        );
        self.judge(format_args!("node {n}"), verdict);
    }
}
