//! The pool behind a lock, with a callback that notifies consensus and gossip of new transactions.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use althing_execution::genesis_snapshot::{Gate, LOADER};
use althing_execution::{InvalidReason, SendPermission, SenderError};
use althing_ledger::Ledger;
use althing_types::{Address, B256, Bytes, RecoveredTransaction, StateReader, Transaction, U256};
use parking_lot::{Mutex, MutexGuard};
use rayon::prelude::*;

use super::admission::{Admission, Admitted, PoolError};
use super::exemption::{Allowances, has_form_of_a_node};
use super::limits::PoolLimits;
use super::offer::Offer;
use super::pool::{Pool, PoolSize};
use super::scheduler::Origin;
use super::taken::Taken;
use crate::env::{Clock, Metrics};

/// A callback that receives the transactions that have just entered the pool. It runs outside the pool's lock.
pub type OnEntered = Box<dyn Fn(&[Admitted], Origin) + Send + Sync>;

/// The thread-safe transaction pool of one group, shared by the RPC server and the replica's tasks.
pub struct TxPool {
    admission: Admission,
    pool: Mutex<Pool>,
    /// The rate limiters for transactions that are exempt from the `send` permission. Lock this only while holding the
    /// lock of `pool`.
    allowances: Mutex<Allowances>,
    /// Whether the pool may hold chunks of a genesis snapshot.
    has_chunks: AtomicBool,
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
    /// Creates an empty pool that calls `on_entered` whenever transactions are inserted.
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
            has_chunks: AtomicBool::new(false),
            clock,
            metrics,
            on_entered,
        }
    }

    /// Validates encoded transactions and adds them to the pool. Returns the hash or the error of each, in input order.
    ///
    /// This method blocks, so it must not run on an async thread. It avoids the rayon pool, where a flood would delay
    /// block verification.
    pub fn submit(&self, raw: Vec<Bytes>, origin: Origin, ledger: &Ledger) -> Vec<Result<B256, PoolError>> {
        let cpu = self.clock.cpu_timer();
        let admitted = raw.into_iter().map(|raw| self.admission.admit(raw, origin)).collect();
        self.metrics.stage("admit", cpu.seconds());
        self.insert(admitted, origin, ledger)
    }

    pub(crate) const fn admission(&self) -> &Admission {
        &self.admission
    }

    /// Checks validated transactions against the chain state and inserts them. Returns the hash or the error of each.
    ///
    /// Nonces and randomids (FISCO's random nonces) are read under the pool's lock, so that each block is either
    /// reflected in them or still to be reported by [`Self::included`]. The pool would never correct a stale nonce that
    /// was inserted after that report.
    pub(crate) fn insert(
        &self,
        admitted: Vec<Result<Admitted, PoolError>>,
        origin: Origin,
        ledger: &Ledger,
    ) -> Vec<Result<B256, PoolError>> {
        let mut entered = Vec::with_capacity(admitted.len());
        let now_ms = self.clock.monotonic_ms();
        let mut pool = self.lock();
        let state = ledger.state_latest();
        let permission = SendPermission::of(&state);
        let gate = Gate::of(&self.admission.rules, &state);
        let answers = admitted
            .into_iter()
            .map(|admitted| {
                let Admitted { recovered, hint } = admitted?;
                let hash = recovered.transaction.hash();
                let denied = |from_node| {
                    let denied = permission.clone().and_then(|it| it.check(&recovered, from_node));
                    denied.map_err(|error| PoolError::State(error.to_string()))
                };
                let is_chunk = gate.clone().and_then(|gate| gate.admit(&state, &recovered));
                if is_chunk.map_err(|error| PoolError::State(error.to_string()))?? {
                    self.has_chunks.store(true, Ordering::Relaxed);
                } else if let Some(reason) = denied(false)? {
                    // A duplicate of a pooled transaction does not count against the rate limit for exempt transactions.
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
                entered.push(Admitted { recovered, hint });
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

    /// Runs `read` while holding the pool's lock. The closure must be quick, because it blocks all other users of the
    /// pool.
    pub fn with<T>(&self, read: impl FnOnce(&mut Pool) -> T) -> T {
        read(&mut self.lock())
    }

    /// Returns the number and total size of the pending transactions.
    pub fn size(&self) -> PoolSize {
        self.lock().size()
    }

    /// Returns the pending transaction with this hash, if any.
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

    /// Returns each transaction with its sender, in input order. Senders that are not cached are recovered from the
    /// signatures in parallel.
    pub fn senders(&self, transactions: &[Arc<Transaction>]) -> Vec<Result<RecoveredTransaction, SenderError>> {
        let transactions = transactions.par_iter().with_min_len(4);
        let senders = transactions.map(|transaction| self.admission.sender(Arc::clone(transaction)));
        senders.collect()
    }

    /// Returns up to `limit` executable transactions from which the leader builds the next block. `unwritten` describes
    /// its parent if [`Self::included`] may not have been called for that yet.
    pub fn offer(&self, limit: usize, unwritten: Option<&Taken>) -> Offer {
        self.lock().offer(limit, unwritten.map_or(&[], |taken| &taken.slots))
    }

    /// Removes the transactions that the written block at `height` included or made invalid.
    pub fn included(&self, height: u64, taken: &Taken) {
        let mut pool = self.lock();
        pool.included(height, taken.slots.iter().copied());
        for &(address, nonce, balance) in &taken.accounts {
            pool.follow(address, nonce, balance);
        }
    }

    /// Drops the chunks of a genesis snapshot that another sender's transaction has loaded. They would otherwise make the group
    /// look stalled.
    pub(crate) fn drop_loaded_chunks(&self, ledger: &Ledger) {
        if !self.has_chunks.swap(false, Ordering::Relaxed) {
            return;
        }
        let is_chunk = |it: &&RecoveredTransaction| it.transaction.to() == Some(LOADER);
        let chunks: Vec<_> = self.lock().pending().filter(is_chunk).cloned().collect();
        let state = ledger.state_latest();
        let gate = Gate::of(&self.admission.rules, &state);
        for chunk in chunks {
            match gate.clone().and_then(|gate| gate.admit(&state, &chunk)) {
                Ok(Err(_)) => self.lock().remove(&chunk.transaction.hash()),
                Ok(Ok(_)) | Err(_) => self.has_chunks.store(true, Ordering::Relaxed),
            }
        }
    }

    /// Drops the transactions that have been pending for too long, and updates stall detection. `height` is the
    /// ledger's height, and `has_quorum` is whether a quorum of sealers is live.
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

    /// Returns the hashes of up to `limit` executable transactions that `is_due` selects by origin and by age in
    /// milliseconds.
    pub fn waiting_hashes(&self, limit: usize, is_due: impl Fn(Origin, u64) -> bool) -> Vec<B256> {
        let now_ms = self.clock.monotonic_ms();
        let pool = self.lock();
        let due = pool.to_gossip(|origin, since_ms| is_due(origin, now_ms.saturating_sub(since_ms)));
        due.take(limit).collect()
    }
}
