//! The waiting transactions of one sender.

use std::collections::BTreeMap;

use alloy_consensus::Transaction as _;
use althing_types::transaction::Envelope;
use althing_types::{RecoveredTransaction, Transaction, U256};

use super::scheduler::Origin;

/// The nonce or FISCO randomid that identifies a transaction among those of its sender. The pool holds at most one
/// transaction per sender and slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Slot {
    /// The account nonce of an Ethereum transaction.
    Nonce(u64),
    /// The random number that a FISCO transaction carries in place of a nonce.
    RandomId(U256),
}

impl Slot {
    /// Returns the nonce or FISCO randomid of `transaction`.
    pub fn of(transaction: &Transaction) -> Self {
        match transaction.envelope() {
            Envelope::Ethereum(envelope) => Self::Nonce(envelope.nonce()),
            Envelope::Fisco(fisco) => Self::RandomId(fisco.request.random_id),
        }
    }
}

/// A transaction in the pool, with the data needed to schedule and expire it.
#[derive(Clone, Debug)]
pub(super) struct PooledTransaction {
    pub(super) recovered: RecoveredTransaction,
    /// The time at which the transaction entered the pool, in milliseconds on the monotonic clock.
    pub(super) since_ms: u64,
    /// The sequence number that the transaction received on becoming executable, or `None` while an earlier nonce is
    /// missing.
    pub(super) sequence: Option<u64>,
    /// The transaction's position in the order of arrival in the pool.
    pub(super) arrival: u64,
    /// The client that submitted this transaction. It may differ from the client that is charged for it in fair
    /// scheduling, which is the one that submitted the sender's first pooled transaction.
    pub(super) carrier: Origin,
}

/// One sender's account nonce and pending transactions.
#[derive(Debug)]
pub(super) struct SenderQueue {
    /// The client that delivered the sender's first pooled transaction. All the sender's transactions are scheduled
    /// under this client.
    pub(super) origin: Origin,
    /// The position of the sender's first pooled transaction in the order of arrival.
    pub(super) arrival: u64,
    /// The account's next nonce on chain.
    pub(super) next: u64,
    /// The first missing nonce at or above `next`. Cached to avoid a search under the pool's lock for each transaction.
    pub(super) first_missing: u64,
    /// The sender's pending Ethereum transactions, keyed by nonce. No nonce is below `next`.
    pub(super) waiting: BTreeMap<u64, PooledTransaction>,
    /// The sender's pending FISCO transactions, keyed by randomid (FISCO's random nonce). They have no order, so all
    /// are executable.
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

    /// Removes and returns the transactions whose nonce is `nonce` or higher.
    pub(super) fn truncate(&mut self, nonce: u64) -> BTreeMap<u64, PooledTransaction> {
        self.first_missing = self.first_missing.min(nonce).max(self.next);
        self.waiting.split_off(&nonce)
    }
}
