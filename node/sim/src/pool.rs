//! A minimal pool: one transaction for each slot, taken in the order of the slots.

use std::collections::BTreeMap;

use crate::disk::Ledger;
use crate::plan::Plan;
use crate::transaction::{self, PHANTOM};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Waiting {
    pub(crate) transaction: u64,
    pub(crate) since_ms: u64,
    /// Whether a client submitted it to this node.
    pub(crate) is_ours: bool,
}

impl Waiting {
    /// The number of its client in gossip.
    pub(crate) const fn client(&self) -> u64 {
        if self.is_ours { 2 } else { 1 }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Pool(BTreeMap<u64, Waiting>);

impl Pool {
    /// Returns whether it has entered.
    pub(crate) fn insert(&mut self, waiting: Waiting, ledger: &Ledger) -> bool {
        let slot = transaction::slot(waiting.transaction);
        let is_newer = self
            .0
            .get(&slot)
            .is_none_or(|old| old.transaction < waiting.transaction);
        let enters = is_newer && !ledger.includes(waiting.transaction) && (waiting.is_ours || slot != PHANTOM);
        if enters {
            self.0.insert(slot, waiting);
        }
        enters
    }

    pub(crate) fn get(&self, transaction: u64) -> Option<&Waiting> {
        let found = self.0.get(&transaction::slot(transaction));
        found.filter(|waiting| waiting.transaction == transaction)
    }

    pub(crate) fn all(&self) -> impl ExactSizeIterator<Item = &Waiting> {
        self.0.values()
    }

    pub(crate) fn included(&mut self, transactions: &[u64]) {
        for included in transactions {
            self.0.remove(&transaction::slot(*included));
        }
    }

    /// The transactions that a leader puts into a block.
    pub(crate) fn offer(&self, plan: &Plan) -> Vec<u64> {
        let mut bytes = 0;
        let real = self.all().map(|it| it.transaction).filter(|it| *it != PHANTOM);
        let fitting = real.take(plan.block_transactions).take_while(|it| {
            bytes += transaction::bytes(*it);
            bytes <= plan.block_bytes
        });
        fitting.collect()
    }
}
