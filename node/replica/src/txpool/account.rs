//! The waiting transactions of one sender.

use std::collections::BTreeMap;

use alloy_consensus::Transaction as _;
use althing_types::transaction::Envelope;
use althing_types::{RecoveredTransaction, Transaction, U256};

use super::scheduler::Origin;

/// Identifies a transaction among its sender's; a slot holds at most one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Slot {
    /// An account nonce.
    Nonce(u64),
    /// A randomid (FISCO's format).
    RandomId(U256),
}

impl Slot {
    pub fn of(transaction: &Transaction) -> Self {
        match transaction.envelope() {
            Envelope::Ethereum(envelope) => Self::Nonce(envelope.nonce()),
            Envelope::Fisco(fisco) => Self::RandomId(fisco.request.random_id),
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct PooledTransaction {
    pub(super) recovered: RecoveredTransaction,
    /// The arrival time on the monotonic clock.
    pub(super) since_ms: u64,
    /// Its position among the executable transactions; `None` while an earlier nonce is missing.
    pub(super) sequence: Option<u64>,
    /// Its position among all transactions.
    pub(super) arrival: u64,
    /// The client that delivered it. It is scheduled under the origin of its account's first transaction.
    pub(super) carrier: Origin,
}

/// One sender's account nonce and pending transactions.
#[derive(Debug)]
pub(super) struct SenderQueue {
    /// The origin of the sender's first transaction.
    pub(super) origin: Origin,
    /// The arrival number of that transaction.
    pub(super) arrival: u64,
    /// The account's next nonce on chain.
    pub(super) next: u64,
    /// The first missing nonce at or above `next`. Cached to avoid a search under the pool's lock for each transaction.
    pub(super) first_missing: u64,
    /// Waiting transactions by nonce; none is below `next`.
    pub(super) waiting: BTreeMap<u64, PooledTransaction>,
    /// Waiting transactions by randomid; all are executable.
    pub(super) unordered: BTreeMap<U256, PooledTransaction>,
}

impl SenderQueue {
    pub(super) const fn new(next: u64, origin: Origin, arrival: u64) -> Self {
        Self {
            origin,
            arrival,
            next,
            first_missing: next,
            waiting: BTreeMap::new(),
            unordered: BTreeMap::new(),
        }
    }

    pub(super) fn get(&self, slot: &Slot) -> Option<&PooledTransaction> {
        match slot {
            Slot::Nonce(nonce) => self.waiting.get(nonce),
            Slot::RandomId(id) => self.unordered.get(id),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.unordered.is_empty()
    }

    /// Takes out the transactions from this nonce on.
    pub(super) fn truncate(&mut self, nonce: u64) -> BTreeMap<u64, PooledTransaction> {
        self.first_missing = self.first_missing.min(nonce).max(self.next);
        self.waiting.split_off(&nonce)
    }
}
