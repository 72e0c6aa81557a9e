//! The pool behind a lock, with a callback that notifies consensus and gossip of new transactions.

use std::sync::Arc;

use althing_execution::{InvalidReason, SendPermission, SenderError};
use althing_ledger::Ledger;
use althing_types::{Address, B256, Bytes, RecoveredTransaction, StateReader, Transaction, U256};
use parking_lot::{Mutex, MutexGuard};
use rayon::prelude::*;

use super::admission::{Admission, PoolError};
use super::cost::Cost;
use super::exemption::{Allowances, has_form_of_a_node};
use super::limits::PoolLimits;
use super::offer::Offer;
use super::pool::{Pool, PoolSize};
use super::scheduler::Origin;
use super::taken::Taken;
use crate::env::{Clock, Metrics};

/// Called with newly inserted transactions, outside the pool's lock.
pub type OnEntered = Box<dyn Fn(&[RecoveredTransaction], Origin) + Send + Sync>;

/// The pool of one group, shared by RPC, gossip, sealer and executor.
pub struct TxPool {
    admission: Admission,
    pool: Mutex<Pool>,
    /// Locked only under the lock of `pool`.
    allowances: Mutex<Allowances>,
    clock: Arc<dyn Clock>,
    metrics: Arc<dyn Metrics>,
    on_entered: OnEntered,
}

impl std::fmt::Debug for TxPool {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TxPool")
            .field("size", &self.size())
            .finish_non_exhaustive()
    }
}

impl TxPool {
    /// `on_entered` is called for all inserted transactions.
    pub fn new(
        admission: Admission,
        limits: PoolLimits,
        clock: Arc<dyn Clock>,
        metrics: Arc<dyn Metrics>,
        on_entered: OnEntered,
    ) -> Self {
        Self {
            admission,
            pool: Mutex::new(Pool::new(limits)),
            allowances: Mutex::default(),
            clock,
            metrics,
            on_entered,
        }
    }

    /// Admits raw transactions and returns the results in input order. It blocks, so it must not run on an async thread. It avoids the
    /// rayon pool, where a flood would delay block verification.
    pub fn submit(&self, raw: Vec<Bytes>, origin: Origin, ledger: &Ledger) -> Vec<Result<B256, PoolError>> {
        let admitted = raw.into_iter().map(|bytes| self.admit(bytes, origin)).collect();
        self.insert(admitted, origin, ledger)
    }

    /// Inserts admitted transactions. Nonces and randomids are read under the lock, so that a block is either in them or still to be
    /// reported by [`Self::included`]. The pool never corrects a nonce that was read before such a report.
    pub(crate) fn insert(
        &self,
        admitted: Vec<Result<RecoveredTransaction, PoolError>>,
        origin: Origin,
        ledger: &Ledger,
    ) -> Vec<Result<B256, PoolError>> {
        let mut entered = Vec::with_capacity(admitted.len());
        let now_ms = self.clock.monotonic_ms();
        let mut pool = self.lock();
        let state = ledger.state_latest();
        let permission = SendPermission::of(&state);
        let answers = admitted
            .into_iter()
            .map(|admitted| {
                let recovered = admitted?;
                let hash = recovered.transaction.hash();
                let denied = |from_node| {
                    let denied = permission.clone().and_then(|it| it.check(&recovered, from_node));
                    denied.map_err(|error| PoolError::State(error.to_string()))
                };
                // A copy of one that waits already costs no allowance.
                if let Some(reason) = denied(false)? {
                    let is_of_a_node = has_form_of_a_node(&recovered.transaction) && denied(true)?.is_none();
                    let is_allowed = || self.allowances.lock().take(origin, &ledger.head().next_sealers, now_ms);
                    if !(is_of_a_node && (pool.contains(&hash) || is_allowed())) {
                        return Err(reason.into());
                    }
                }
                self.admission.used.check_id(&recovered)?;
                self.admission
                    .check_room(&recovered.transaction, || pool.before(origin))?;
                let nonce = self.account_nonce(&pool, &recovered, &state)?;
                pool.insert(recovered.clone(), origin, nonce, now_ms)?;
                entered.push(recovered);
                Ok(hash)
            })
            .collect();
        drop(pool);
        if !entered.is_empty() {
            (self.on_entered)(&entered, origin);
        }
        answers
    }

    fn lock(&self) -> MutexGuard<'_, Pool> {
        let mut pool = self.pool.lock();
        pool.set_now(self.clock.monotonic_ms());
        pool
    }

    fn admit(&self, raw: Bytes, origin: Origin) -> Result<RecoveredTransaction, PoolError> {
        let cpu = self.clock.cpu_timer();
        let admitted = self.admission.admit(raw, origin);
        self.metrics.stage("admit", cpu.seconds());
        admitted
    }

    fn account_nonce(
        &self,
        pool: &Pool,
        recovered: &RecoveredTransaction,
        state: &dyn StateReader,
    ) -> Result<u64, PoolError> {
        let value = recovered.transaction.value();
        if let (Some(nonce), true) = (pool.known_nonce(&recovered.sender), value.is_zero()) {
            return Ok(nonce);
        }
        let account = state
            .account(&recovered.sender)
            .map_err(|e| PoolError::State(e.to_string()))?;
        let balance = account.map_or(U256::ZERO, |account| account.balance);
        if value > balance {
            return Err(InvalidReason::InsufficientFunds { balance, value }.into());
        }
        Ok(account.map_or(0, |account| account.nonce))
    }

    /// Runs `read` on the pool under its lock: short work only.
    pub fn with<T>(&self, read: impl FnOnce(&mut Pool) -> T) -> T {
        read(&mut self.lock())
    }

    pub fn size(&self) -> PoolSize {
        self.lock().size()
    }

    pub fn get(&self, hash: &B256) -> Option<RecoveredTransaction> {
        self.lock().get(hash).cloned()
    }

    /// Returns the senders of the pooled transactions among `hashes`, under one lock, so that verifying a proposal need not recover them.
    pub fn known(&self, hashes: impl Iterator<Item = B256>) -> Vec<Option<Address>> {
        let pool = self.lock();
        hashes
            .map(|hash| pool.get(&hash).map(|recovered| recovered.sender))
            .collect()
    }

    /// The senders of transactions, found in parallel where they are not known, in the order given.
    pub fn senders(&self, transactions: &[Arc<Transaction>]) -> Vec<Result<RecoveredTransaction, SenderError>> {
        let transactions = transactions.par_iter().with_min_len(4);
        let senders = transactions.map(|transaction| self.admission.sender(Arc::clone(transaction)));
        senders.collect()
    }

    /// The next executable transactions, for the sealer.
    pub fn offer(&self, limit: usize) -> Offer {
        self.lock().offer(limit)
    }

    /// Charges the costs of the block at `height` to the clients, then removes the transactions that it included or made invalid.
    pub fn included(&self, height: u64, taken: Taken, costs: impl Iterator<Item = (Address, Cost)>) {
        let mut pool = self.lock();
        pool.charge(costs);
        pool.included(height, taken.slots.into_iter());
        for (address, nonce, balance) in taken.accounts {
            pool.follow(address, nonce, balance);
        }
    }

    pub fn expire(&self, height: u64, has_quorum: bool) {
        let now_ms = self.clock.monotonic_ms();
        let count = self.lock().expire(now_ms, height, has_quorum);
        if count > 0 {
            tracing::warn!(
                count,
                "transactions waited longer than txs_expiration_time and are dropped; usually an earlier nonce is missing"
            );
            self.metrics.pool_expired(count);
        }
    }

    /// The first `limit` executable transactions that `is_due` selects by origin and by age in milliseconds.
    pub fn waiting_hashes(&self, limit: usize, is_due: impl Fn(Origin, u64) -> bool) -> Vec<B256> {
        let now_ms = self.clock.monotonic_ms();
        let pool = self.lock();
        let due = pool.to_gossip(|origin, since_ms| is_due(origin, now_ms.saturating_sub(since_ms)));
        due.take(limit).collect()
    }
}
