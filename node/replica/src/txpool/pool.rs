//! The data structure of the transaction pool: insertion, replacement, eviction and expiry. It takes no lock, reads no
//! clock and verifies no signature; `TxPool` adds those.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroUsize;

use alloy_consensus::Transaction as _;
use althing_execution::InvalidReason;
use althing_types::events::Dropped;
use althing_types::{Address, B256, RecoveredTransaction, Transaction, U256};
use lru::LruCache;

use super::account::{PooledTransaction, SenderQueue, Slot};
use super::admission::PoolError;
use super::cost::Cost;
use super::limits::{PoolLimits, QUEUED_MIN, left_for_gossip};
use super::offer::Offer;
use super::quotas::ClientQuotas;
use super::scheduler::{Origin, Scheduler};
use super::standstill::Standstill;

/// The number of times that a transaction may exceed a whole block's time budget before it is dropped and banned.
const TRIES: u8 = 3;
/// The capacity of each cache of dropped transactions.
const DROPPED_KEPT: NonZeroUsize = NonZeroUsize::new(4096).expect("not zero");
/// The number of faulty transactions that the pool refuses to take again. They need about 100 bytes each.
const FAULTY_KEPT: NonZeroUsize = NonZeroUsize::new(65_536).expect("not zero");

/// The number and total size of the transactions in a pool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PoolSize {
    /// The number of transactions that could be included in a block now.
    pub executable: usize,
    /// The number of transactions that wait for an earlier nonce.
    pub queued: usize,
    /// The total encoded size of all transactions in the pool, in bytes.
    pub bytes: usize,
}

/// The waiting transactions of a group.
#[derive(Debug)]
pub struct Pool {
    limits: PoolLimits,
    senders: HashMap<Address, SenderQueue>,
    /// The sender and the nonce or FISCO randomid of each transaction, keyed by hash. The map is ordered to allow
    /// lookups by hash prefix.
    by_hash: BTreeMap<B256, (Address, Slot)>,
    /// The executable transactions, in a fair order among their clients.
    scheduler: Scheduler,
    /// Transactions that wait for an earlier nonce. They may fill only part of the pool and are evicted first.
    queued: ClientQuotas<(Address, u64)>,
    /// The accounts with pending transactions, grouped by the client that delivered each account's first transaction.
    accounts: ClientQuotas<Address>,
    /// Counts the executable transactions that each client delivered. Transactions behind a nonce gap are not counted,
    /// because they would use up the gossip quota that the missing transaction needs.
    carried: ClientQuotas<()>,
    /// The expiry height (block limit), sender and randomid (random nonce) of each FISCO transaction, ordered so that
    /// expired transactions are found quickly.
    block_limits: BTreeSet<(u64, Address, U256)>,
    /// For each transaction hash, how often executing it used up a whole block's time budget. The count is kept after
    /// the transaction is dropped, because peers gossip it again.
    too_long: LruCache<B256, u8>,
    /// The transactions that have made the execution of a block fail. A restart forgets them, because it may bring the
    /// fix.
    faulty: LruCache<B256, ()>,
    /// Recently dropped transactions, for clients that request their receipts.
    dropped: LruCache<B256, Dropped>,
    standstill: Standstill,
    next_sequence: u64,
    next_arrival: u64,
    bytes: usize,
}

impl Pool {
    /// Creates an empty pool.
    pub fn new(limits: PoolLimits) -> Self {
        Self {
            limits,
            senders: HashMap::new(),
            by_hash: BTreeMap::new(),
            scheduler: Scheduler::default(),
            queued: ClientQuotas::new(),
            accounts: ClientQuotas::new(),
            carried: ClientQuotas::new(),
            block_limits: BTreeSet::new(),
            too_long: LruCache::sparse(DROPPED_KEPT),
            faulty: LruCache::sparse(FAULTY_KEPT),
            dropped: LruCache::sparse(DROPPED_KEPT),
            standstill: Standstill::default(),
            next_sequence: 0,
            next_arrival: 0,
            bytes: 0,
        }
    }

    /// Sets the current monotonic time, in milliseconds, which the scheduler uses to throttle clients.
    pub const fn set_now(&mut self, now_ms: u64) {
        self.scheduler.now_ms = now_ms;
    }

    /// Returns whether the pool holds the transaction with this hash.
    pub fn contains(&self, hash: &B256) -> bool {
        self.by_hash.contains_key(hash)
    }

    /// Returns the pending transaction with this hash, if any.
    pub fn get(&self, hash: &B256) -> Option<&RecoveredTransaction> {
        self.waiting(self.by_hash.get(hash)?).map(|waiting| &waiting.recovered)
    }

    /// Returns the pending transaction in Ethereum's format with this sender and nonce, if any.
    pub fn with_nonce(&self, sender: &Address, nonce: u64) -> Option<&RecoveredTransaction> {
        Some(&self.senders.get(sender)?.waiting.get(&nonce)?.recovered)
    }

    /// Returns the transaction whose hash begins with `prefix`, or `None` unless exactly one matches.
    pub fn only_with_prefix(&self, prefix: &[u8; 8]) -> Option<&Transaction> {
        let from = self.by_hash.range(B256::right_padding_from(prefix)..);
        let mut found = from.take_while(|(hash, _)| hash.starts_with(prefix));
        let (_, place) = found.next()?;
        if found.next().is_some() {
            return None;
        }
        Some(&self.waiting(place)?.recovered.transaction)
    }

    fn waiting(&self, (sender, slot): &(Address, Slot)) -> Option<&PooledTransaction> {
        self.senders.get(sender)?.get(slot)
    }

    /// Returns whether this sender has any transaction in the pool.
    pub fn has_of(&self, sender: &Address) -> bool {
        self.senders.contains_key(sender)
    }

    /// Returns the sender's next on-chain nonce as cached by the pool, or `None` if the sender has no pending
    /// transactions.
    pub fn known_nonce(&self, sender: &Address) -> Option<u64> {
        self.senders.get(sender).map(|queue| queue.next)
    }

    /// Returns the first nonce after the sender's executable transactions, or `None` if the sender has no pending
    /// transactions.
    pub fn pending_nonce(&self, sender: &Address) -> Option<u64> {
        self.senders.get(sender).map(|queue| queue.first_missing)
    }

    /// Returns the number and total size of the pending transactions.
    pub fn size(&self) -> PoolSize {
        let executable = self.scheduler.len();
        PoolSize {
            executable,
            queued: self.queued.len(),
            bytes: self.bytes,
        }
    }

    /// Returns how many more transactions the pool accepts from this client of a peer. The peer keeps the rest and
    /// gossips them again.
    pub fn room_for_gossip(&self, origin: Origin) -> usize {
        // The limit on accounts is reached long before that on transactions. Without a quota for accounts, a flood's
        // transactions would be verified only to evict each other.
        let accounts = left_for_gossip(self.limits.senders, self.accounts.count(origin));
        left_for_gossip(self.limits.transactions, self.carried.count(origin)).min(accounts)
    }

    /// Estimates the number of transactions ahead of this client's next one, assuming round-robin scheduling.
    pub fn before(&self, origin: Origin) -> usize {
        self.carried.before(origin)
    }

    /// Adds a validated transaction, replacing or evicting others if necessary. `account_nonce` is the sender's next
    /// on-chain nonce, which is used unless the pool has cached it.
    ///
    /// # Errors
    ///
    /// Fails if the transaction is already known or banned, its nonce is out of range, it cannot replace a pending
    /// transaction with the same nonce or FISCO randomid, or the pool is full.
    pub fn insert(
        &mut self,
        recovered: RecoveredTransaction,
        origin: Origin,
        account_nonce: u64,
        now_ms: u64,
    ) -> Result<(), PoolError> {
        let hash = recovered.transaction.hash();
        // Pools expire a transaction at slightly different times, and would otherwise gossip it back to each other indefinitely.
        let is_echo = origin.is_relayed() && self.dropped.peek(&hash) == Some(&Dropped::Expired);
        if self.contains(&hash) || is_echo {
            return Err(PoolError::AlreadyKnown);
        }
        if self.too_long.peek(&hash) == Some(&TRIES) {
            return Err(PoolError::TooLong);
        }
        if self.faulty.get(&hash).is_some() {
            return Err(PoolError::Faulty);
        }
        let sender = recovered.sender;
        let slot = Slot::of(&recovered.transaction);
        let next = self.known_nonce(&sender).unwrap_or(account_nonce);
        let old = self.waiting(&(sender, slot));
        match (slot, old) {
            (Slot::Nonce(nonce), _) => self.check_nonce(nonce, next)?,
            (Slot::RandomId(id), Some(_)) => return Err(PoolError::RandomIdWaits(id)),
            (Slot::RandomId(_), None) => {}
        }
        let size = recovered.transaction.raw().len();
        match old {
            Some(old) if tip(&recovered) <= tip(&old.recovered) => return Err(PoolError::ReplacementUnderpriced),
            Some(old) if size > old.recovered.transaction.raw().len() && self.bytes + size > self.limits.bytes => {
                return Err(PoolError::Full);
            }
            Some(_) => {}
            None => self.make_room(origin, sender, slot, next, size)?,
        }
        self.place(recovered, origin, slot, next, now_ms);
        Ok(())
    }

    /// Evicts transactions to make room for a new one, or fails if the pool is full and none may be evicted. Those that
    /// wait for an earlier nonce go first, and also have a limit of their own. Next is the last transaction of the
    /// client that `Scheduler::last_of_longest` selects. At the limit on senders, a whole account is evicted.
    fn make_room(
        &mut self,
        origin: Origin,
        sender: Address,
        slot: Slot,
        next: u64,
        size: usize,
    ) -> Result<(), PoolError> {
        let first_missing = self.pending_nonce(&sender).unwrap_or(next);
        let is_executable = matches!(slot, Slot::RandomId(_)) || slot == Slot::Nonce(first_missing);
        if !is_executable && self.queued.len() >= self.limits.queued() {
            self.drop_queued(sender, slot)?;
        }
        if self.senders.len() >= self.limits.senders && !self.has_of(&sender) {
            self.drop_account_for(origin)?;
        }
        let is_full =
            |pool: &Self| pool.by_hash.len() >= pool.limits.transactions || pool.bytes + size > pool.limits.bytes;
        while is_full(self) {
            if !is_executable && self.queued.len() < QUEUED_MIN {
                return Err(PoolError::Full);
            }
            if !self.drop_queued(sender, slot)? {
                let (sender, slot) = self
                    .scheduler
                    .last_of_longest(origin, weight(size))
                    .ok_or(PoolError::Full)?;
                self.remove_at(sender, slot);
            }
        }
        Ok(())
    }

    /// Makes room for a new account by evicting the newest account of the client that has the most. Fails if that
    /// client is `origin` itself.
    fn drop_account_for(&mut self, origin: Origin) -> Result<(), PoolError> {
        let others = self.accounts.heaviest().filter(|(heaviest, _)| *heaviest != origin);
        let newest = others.and_then(|(_, mut accounts)| accounts.next_back());
        let sender = newest.ok_or(PoolError::Full)?;
        let queue = self.senders.get(&sender);
        let ids: Vec<U256> = queue.iter().flat_map(|it| it.unordered.keys().copied()).collect();
        ids.into_iter().for_each(|id| self.remove_by_random_id(sender, id));
        self.truncate(sender, 0);
        Ok(())
    }

    /// Evicts one transaction that waits for an earlier nonce, from the oldest account of the client that uses the most
    /// space for such transactions. Returns whether there was one. Fails if the new transaction, given by `for_sender`
    /// and `for_slot`, would itself be the one to evict.
    fn drop_queued(&mut self, for_sender: Address, for_slot: Slot) -> Result<bool, PoolError> {
        let Some((sender, _)) = self.queued.heaviest().and_then(|(_, mut places)| places.next()) else {
            return Ok(false);
        };
        // Evict only the account's highest nonce, because the lower ones can run without it.
        let Some((last, _)) = self
            .senders
            .get(&sender)
            .and_then(|queue| queue.waiting.last_key_value())
        else {
            return Ok(false);
        };
        if sender == for_sender && matches!(for_slot, Slot::Nonce(nonce) if nonce > *last) {
            return Err(PoolError::Full);
        }
        self.truncate(sender, *last);
        Ok(true)
    }

    fn check_nonce(&self, nonce: u64, next: u64) -> Result<(), PoolError> {
        if nonce < next {
            return Err(InvalidReason::NonceTooLow {
                transaction: nonce,
                account: next,
            }
            .into());
        }
        if nonce - next > self.limits.nonces_ahead {
            return Err(PoolError::NonceTooFar {
                next,
                found: nonce,
                ahead: self.limits.nonces_ahead,
            });
        }
        Ok(())
    }

    fn place(&mut self, recovered: RecoveredTransaction, origin: Origin, slot: Slot, next: u64, now_ms: u64) {
        let sender = recovered.sender;
        let hash = recovered.transaction.hash();
        let size = recovered.transaction.raw().len();
        self.bytes += size;
        self.by_hash.insert(hash, (sender, slot));
        let block_limit = recovered.transaction.fisco().map(|fisco| fisco.request.block_limit);
        let arrival = self.next_arrival;
        self.next_arrival += 1;
        let queue = self.senders.entry(sender).or_insert_with(|| {
            self.accounts.insert(origin, arrival, sender, 1);
            SenderQueue::new(next, origin, arrival)
        });
        let carrier = origin;
        let waiting = PooledTransaction {
            recovered,
            since_ms: now_ms,
            sequence: None,
            arrival,
            carrier,
        };
        // All transactions of an account share one client queue, regardless of their origin, so that they stay in order.
        let origin = queue.origin;
        match slot {
            Slot::RandomId(id) => {
                let sequence = Some(self.next_sequence);
                queue.unordered.insert(id, PooledTransaction { sequence, ..waiting });
                self.scheduler
                    .insert(origin, self.next_sequence, sender, slot, weight(size));
                self.carried.insert(carrier, arrival, (), 1);
                self.next_sequence += 1;
                self.block_limits.extend(block_limit.map(|limit| (limit, sender, id)));
            }
            Slot::Nonce(nonce) => {
                self.queued.insert(origin, arrival, (sender, nonce), weight(size));
                if let Some(old) = queue.waiting.insert(nonce, waiting) {
                    // A replacement inherits the old position, so that nonces stay in order.
                    self.bytes -= old.recovered.transaction.raw().len();
                    self.by_hash.remove(&old.recovered.transaction.hash());
                    self.queued.remove(origin, old.arrival);
                    self.carried.remove(old.carrier, old.arrival);
                    if let Some(new) = queue.waiting.get_mut(&nonce) {
                        new.sequence = old.sequence;
                    }
                    if let Some(sequence) = old.sequence {
                        self.scheduler.insert(origin, sequence, sender, slot, weight(size));
                        self.queued.remove(origin, arrival);
                        self.carried.insert(carrier, arrival, (), 1);
                    }
                }
                self.promote(sender);
            }
        }
    }

    /// Schedules the sender's transactions that have become executable.
    fn promote(&mut self, sender: Address) {
        let Some(queue) = self.senders.get_mut(&sender) else {
            return;
        };
        queue.first_missing = queue.first_missing.max(queue.next);
        while let Some(waiting) = queue.waiting.get_mut(&queue.first_missing) {
            let slot = Slot::Nonce(queue.first_missing);
            let size = waiting.recovered.transaction.raw().len();
            waiting.sequence = Some(self.next_sequence);
            self.scheduler
                .insert(queue.origin, self.next_sequence, sender, slot, weight(size));
            self.queued.remove(queue.origin, waiting.arrival);
            self.carried.insert(waiting.carrier, waiting.arrival, (), 1);
            self.next_sequence += 1;
            queue.first_missing += 1;
        }
    }

    /// Returns all executable transactions, including those of throttled clients.
    pub fn pending(&self) -> impl Iterator<Item = &RecoveredTransaction> {
        let places = self.scheduler.all();
        places.filter_map(|place| self.waiting(&place).map(|waiting| &waiting.recovered))
    }

    /// Returns the transactions that are eligible for the next block, in scheduling order. Those of throttled clients
    /// are left out.
    pub fn executable(&self) -> impl Iterator<Item = &RecoveredTransaction> {
        self.in_schedule_order(usize::MAX)
    }

    /// Returns whether a transaction of this node or its clients is eligible for the next block.
    pub fn has_own_executable(&self) -> bool {
        let mut senders = self
            .scheduler
            .in_order(1)
            .filter_map(|(sender, _)| self.senders.get(&sender));
        senders.any(|queue| queue.origin.is_ours())
    }

    fn in_schedule_order(&self, of_node: usize) -> impl Iterator<Item = &RecoveredTransaction> {
        let places = self.scheduler.in_order(of_node);
        places.filter_map(|place| self.waiting(&place).map(|waiting| &waiting.recovered))
    }

    /// Returns up to `limit` candidate transactions for the next block in scheduling order, with the execution time
    /// that each client may use.
    ///
    /// `decided` has the nonces and FISCO randomids of a block that is still being written. Its transactions stay in
    /// the pool, where clients find them, but are not offered and take none of their clients' turns.
    pub fn offer(&mut self, limit: usize, decided: &[(Address, Slot)]) -> Offer {
        let scheduled = |(sender, slot): &(Address, Slot)| {
            let queue = self.senders.get(sender)?;
            let waiting = queue.get(slot)?;
            let bytes = weight(waiting.recovered.transaction.raw().len());
            Some((queue.origin, waiting.sequence?, *sender, *slot, bytes))
        };
        let hidden: Vec<_> = decided.iter().filter_map(scheduled).collect();
        for (origin, sequence, ..) in &hidden {
            self.scheduler.remove(*origin, *sequence);
        }
        let with_client =
            |recovered: &RecoveredTransaction| Some((self.senders.get(&recovered.sender)?.origin, recovered.clone()));
        let waiting = self
            .in_schedule_order(self.scheduler.limit_of_node(limit))
            .take(limit)
            .filter_map(with_client);
        let offer = Offer::new(waiting.collect(), self.scheduler.allowances()).with_slow(self.scheduler.slow_clients());
        for (origin, sequence, sender, slot, bytes) in hidden {
            self.scheduler.insert(origin, sequence, sender, slot, bytes);
        }
        offer
    }

    /// Returns the transactions that wait for an earlier nonce.
    pub fn queued(&self) -> impl Iterator<Item = &RecoveredTransaction> {
        self.senders
            .values()
            .flat_map(|queue| queue.waiting.values())
            .filter(|waiting| waiting.sequence.is_none())
            .map(|waiting| &waiting.recovered)
    }

    /// Updates the pool after the block at `height` is committed. Removes the transactions whose nonce or FISCO
    /// randomid the block used (`taken`), and those whose nonce or block limit has passed.
    pub fn included(&mut self, height: u64, taken: impl Iterator<Item = (Address, Slot)>) {
        for (sender, slot) in taken {
            match slot {
                Slot::Nonce(nonce) => self.advance(sender, nonce + 1, Some(nonce)),
                Slot::RandomId(id) => self.remove_by_random_id(sender, id),
            }
        }
        let open = (height.saturating_add(1), Address::ZERO, U256::ZERO);
        let open = self.block_limits.split_off(&open);
        for (_, sender, id) in std::mem::replace(&mut self.block_limits, open) {
            self.remove_by_random_id(sender, id);
        }
    }

    /// Applies an account's new nonce and balance after a block, and drops the transactions that have become invalid.
    /// Call this after [`Self::included`].
    ///
    /// Only the account's next transaction is checked against the balance, because it may bring in the funds that later
    /// ones spend.
    pub fn follow(&mut self, sender: Address, nonce: u64, balance: U256) {
        self.advance(sender, nonce, None);
        let next = self
            .waiting(&(sender, Slot::Nonce(nonce)))
            .map(|next| &next.recovered.transaction);
        if let Some(hash) = next.filter(|next| next.value() > balance).map(|next| next.hash()) {
            self.drop_unusable(&hash);
        }
    }

    /// Sets the account nonce to `next`, drops lower nonces and schedules the transactions that have become executable.
    ///
    /// `signed` is the nonce that a committed transaction used. A pooled transaction with that nonce is not reported as
    /// dropped, because clients look for its replacement as long as they get neither a receipt nor an error.
    fn advance(&mut self, sender: Address, next: u64, signed: Option<u64>) {
        let Some(queue) = self.senders.get_mut(&sender) else {
            return;
        };
        if next <= queue.next {
            return;
        }
        let kept = queue.waiting.split_off(&next);
        let gone = std::mem::replace(&mut queue.waiting, kept);
        queue.next = next;
        let origin = queue.origin;
        self.promote(sender);
        self.forget_if_empty(sender);
        for (nonce, waiting) in gone {
            self.forget(origin, &waiting);
            if Some(nonce) != signed {
                self.dropped
                    .put(waiting.recovered.transaction.hash(), Dropped::NonceUsed);
            }
        }
    }

    /// Drops the transaction with this randomid (FISCO's random nonce). No other transaction depends on it.
    fn remove_by_random_id(&mut self, sender: Address, id: U256) {
        let Some(queue) = self.senders.get_mut(&sender) else {
            return;
        };
        let gone = queue.unordered.remove(&id);
        let origin = queue.origin;
        self.forget_if_empty(sender);
        if let Some(waiting) = gone {
            self.forget(origin, &waiting);
        }
    }

    fn forget_if_empty(&mut self, sender: Address) {
        if let Some(queue) = self.senders.get(&sender).filter(|queue| queue.is_empty()) {
            self.accounts.remove(queue.origin, queue.arrival);
            self.senders.remove(&sender);
        }
    }

    fn forget(&mut self, origin: Origin, waiting: &PooledTransaction) {
        self.bytes -= waiting.recovered.transaction.raw().len();
        self.by_hash.remove(&waiting.recovered.transaction.hash());
        self.queued.remove(origin, waiting.arrival);
        self.carried.remove(waiting.carrier, waiting.arrival);
        if let Some(sequence) = waiting.sequence {
            self.scheduler.remove(origin, sequence);
        }
        if let Some(fisco) = waiting.recovered.transaction.fisco() {
            let request = &fisco.request;
            let limit = (request.block_limit, waiting.recovered.sender, request.random_id);
            self.block_limits.remove(&limit);
        }
    }

    /// Drops a transaction that can never be included, and its sender's higher nonces.
    pub fn remove(&mut self, hash: &B256) {
        if let Some((sender, slot)) = self.by_hash.get(hash).copied() {
            self.remove_at(sender, slot);
        }
    }

    /// Drops a transaction that can never be included, along with its sender's higher nonces, and records the reason so
    /// that clients can query it.
    pub fn drop_unusable(&mut self, hash: &B256) {
        self.drop_for(hash, Dropped::Unusable);
    }

    /// Drops a transaction that has made the execution of a block fail, along with its sender's higher nonces. The pool
    /// refuses it from now on, because peers gossip it again.
    pub fn drop_faulty(&mut self, hash: B256) {
        self.faulty.put(hash, ());
        self.drop_for(&hash, Dropped::Faulty);
    }

    fn drop_for(&mut self, hash: &B256, reason: Dropped) {
        let Some((sender, slot)) = self.by_hash.get(hash).copied() else {
            return;
        };
        if let (Slot::Nonce(nonce), Some(queue)) = (slot, self.senders.get(&sender)) {
            for (_, later) in queue.waiting.range(nonce..) {
                self.dropped.put(later.recovered.transaction.hash(), reason);
            }
        }
        self.dropped.put(*hash, reason);
        self.remove_at(sender, slot);
    }

    /// Records that a transaction used up a whole block's time budget without finishing, and returns whether it was
    /// dropped. The first timeouts are tolerated, because the machine may have been overloaded.
    pub fn was_too_long(&mut self, hash: B256) -> bool {
        let tries = self.too_long.get_or_insert_mut(hash, u8::default);
        *tries = tries.saturating_add(1).min(TRIES);
        let is_over = *tries == TRIES;
        if is_over {
            self.remove(&hash);
        }
        is_over
    }

    fn remove_at(&mut self, sender: Address, slot: Slot) {
        match slot {
            Slot::Nonce(nonce) => self.truncate(sender, nonce),
            Slot::RandomId(id) => self.remove_by_random_id(sender, id),
        }
    }

    /// Drops expired transactions and their senders' higher nonces, and returns how many were dropped. The expiry time
    /// restarts while the group is stalled (see [`Standstill`]), so that an outage of the sealers loses no transaction.
    pub fn expire(&mut self, now_ms: u64, height: u64, has_quorum: bool) -> usize {
        self.standstill
            .update(now_ms, height, self.scheduler.len() > 0, has_quorum);
        let deadline = now_ms.saturating_sub(self.limits.expiration_ms);
        let is_old = |waiting: &&PooledTransaction| waiting.since_ms.max(self.standstill.last_seen_ms()) < deadline;
        let expired = self.senders.values().flat_map(|queue| {
            let ordered = queue.waiting.values().skip_while(|waiting| !is_old(waiting));
            ordered.chain(queue.unordered.values().filter(is_old))
        });
        let expired: Vec<B256> = expired.map(|waiting| waiting.recovered.transaction.hash()).collect();
        for hash in &expired {
            self.remove(hash);
            self.dropped.put(*hash, Dropped::Expired);
        }
        expired.len()
    }

    /// Returns the state of stall detection as of the last call of [`Self::expire`].
    pub const fn standstill(&self) -> Standstill {
        self.standstill
    }

    /// Returns why a transaction was recently dropped, or `None` if it was not dropped or is in the pool again.
    pub fn dropped(&self, hash: &B256) -> Option<Dropped> {
        let dropped = *self.dropped.peek(hash)?;
        if self.contains(hash) { None } else { Some(dropped) }
    }

    /// Drops transactions whose gas limit exceeds `limit`, and their senders' higher nonces.
    pub fn drop_above_gas(&mut self, limit: u64) {
        let above = |waiting: &PooledTransaction| waiting.recovered.transaction.gas_limit() > Some(limit);
        let first = self.senders.iter().filter_map(|(sender, queue)| {
            let first = queue.waiting.iter().find(|(_, waiting)| above(waiting));
            first.map(|(nonce, _)| (*sender, *nonce))
        });
        let first: Vec<(Address, u64)> = first.collect();
        for (sender, nonce) in first {
            self.truncate(sender, nonce);
        }
    }

    fn truncate(&mut self, sender: Address, nonce: u64) {
        let Some(queue) = self.senders.get_mut(&sender) else {
            return;
        };
        let gone = queue.truncate(nonce);
        let origin = queue.origin;
        self.forget_if_empty(sender);
        for waiting in gone.into_values() {
            self.forget(origin, &waiting);
        }
    }

    /// Returns the hashes of the executable transactions that `is_wanted` selects by origin and arrival time, including
    /// those of throttled clients.
    pub fn to_gossip(&self, is_wanted: impl Fn(Origin, u64) -> bool) -> impl Iterator<Item = B256> {
        self.scheduler.all().filter_map(move |(sender, slot)| {
            let queue = self.senders.get(&sender)?;
            let waiting = queue.get(&slot)?;
            is_wanted(queue.origin, waiting.since_ms).then(|| waiting.recovered.transaction.hash())
        })
    }

    /// Returns all transactions, each with the client that delivered it, grouped by account in order of arrival.
    ///
    /// An account's transactions are in nonce order so that they can be reinserted: only a share of the pool may wait
    /// for an earlier nonce.
    pub(super) fn by_arrival(&self) -> Vec<(Origin, &RecoveredTransaction)> {
        let mut queues: Vec<&SenderQueue> = self.senders.values().collect();
        queues.sort_unstable_by_key(|queue| queue.arrival);
        let all = queues
            .into_iter()
            .flat_map(|queue| queue.waiting.values().chain(queue.unordered.values()));
        all.map(|waiting| (waiting.carrier, &waiting.recovered)).collect()
    }

    /// Returns the pooled transactions among `hashes` with their origins, up to a total encoded size of `bytes`.
    pub fn requested(&self, hashes: &[B256], bytes: usize) -> Vec<(Origin, RecoveredTransaction)> {
        let found = hashes.iter().filter_map(|hash| {
            let recovered = self.get(hash)?;
            Some((self.senders.get(&recovered.sender)?.origin, recovered))
        });
        let mut left = bytes;
        found
            .map_while(|(origin, recovered)| {
                left = left.checked_sub(recovered.transaction.raw().len())?;
                Some((origin, recovered.clone()))
            })
            .collect()
    }

    /// Charges the cost of each executed transaction to the client under which its sender is scheduled. Call this
    /// before [`Self::included`] removes the senders.
    pub fn charge(&mut self, taken: impl Iterator<Item = (Address, Cost)>) {
        for (sender, cost) in taken {
            if let Some(queue) = self.senders.get(&sender) {
                self.scheduler.charge(queue.origin, cost);
            }
        }
    }
}

/// Returns the approximate memory use of a transaction with this encoded size, for comparing clients during eviction.
/// Even the smallest takes about 1 KiB.
const fn weight(bytes: usize) -> usize {
    bytes + 1024
}

/// Returns the priority fee per gas of an Ethereum transaction, or `None` for a FISCO transaction. The base fee is 0
/// and the tip is never charged, but a transaction with a higher tip replaces one with a lower tip (spec/ledger.md 5).
fn tip(recovered: &RecoveredTransaction) -> Option<u128> {
    recovered.transaction.ethereum().map(|envelope| {
        envelope
            .max_priority_fee_per_gas()
            .unwrap_or_else(|| envelope.max_fee_per_gas())
    })
}
