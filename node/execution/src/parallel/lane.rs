//! Speculative execution on one thread, called a *lane*. A lane takes batches of transactions from a shared list, runs
//! them on its own EVM instance over the block's current state, and records what they read and write.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use alloy_primitives::map::{AddressMap, Entry, HashMap};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, RecoveredTransaction, StateError, StateReader, U256};
use revm::state::EvmState;

use super::speculation::{AccountUse, NO_ACCOUNT, Seen, Speculation, WordUse, plain};
use crate::evm::{Machine, Purpose, WorkBounds, machine, transact};
use crate::receipt::{BloomHashes, receipt};
use crate::state::{AncestorPolicy, StateCache};
use crate::transaction::environment;
use crate::{BlockContext, Rules};

/// The memory limit of a speculative execution in bytes, chosen so that all threads together use about as much as one
/// ordinary transaction. A transaction that needs more runs serially.
const MEMORY_BYTES_MAX: usize = 4 << 20;
/// The work (metered execution time) that a speculative execution must leave unspent for its result to be kept.
///
/// Speculation has a lower work limit than serial execution. The results can differ only if it exceeded that limit, or
/// if the limit capped the gas of a precompiled contract that then failed (`precompiles::run`). Both cases leave almost
/// no work.
const WORK_LEFT_MIN: u64 = 1_000;

/// The inputs that all threads share while they execute a block's next transactions speculatively.
pub(super) struct Task<'t> {
    pub(super) rules: &'t Rules,
    pub(super) block: &'t BlockContext,
    pub(super) journal: &'t EvmState,
    pub(super) cache: &'t StateCache<'t>,
    pub(super) cancel: &'t AtomicBool,
    pub(super) clock: fn() -> Duration,
    pub(super) window: &'t [&'t RecoveredTransaction],
    pub(super) batches: &'t [Vec<usize>],
    pub(super) next_batch: AtomicUsize,
    /// The limit on the work (metered execution time) of each thread, which is at most that of one transaction.
    pub(super) budget: u64,
    /// The mean work (metered execution time) of the block's transactions so far, used as an estimate for the next.
    pub(super) mean: u64,
}

/// The results and resource use of one thread's speculative executions.
#[derive(Default)]
pub(super) struct Lane {
    /// The thread's speculative executions, each with the transaction's index among those scheduled together.
    pub(super) runs: Vec<(usize, Run)>,
    /// The total work (metered execution time) of the thread's executions, plus an equivalent for the code that they
    /// loaded.
    pub(super) work: u64,
    pub(super) time: Duration,
}

/// The result and cost of executing one transaction speculatively.
pub(super) struct Run {
    /// The recorded reads and writes. `None` if the execution had an error, exceeded a limit, or has effects that only
    /// serial execution supports. It is boxed because it is large and is moved several times.
    pub(super) speculation: Option<Box<Speculation>>,
    pub(super) lane: usize,
    pub(super) work: u64,
    pub(super) time: Duration,
}

impl Task<'_> {
    pub(super) fn run_lane(&self, number: usize) -> Lane {
        let began = (self.clock)();
        let view = View {
            task: self,
            known: Mutex::default(),
        };
        let cache = StateCache::new(&view, AncestorPolicy::MustExist);
        let environment = self.rules.block_env(self.block);
        let mut machine = machine(self.rules, self.block, environment, cache, self.cancel);
        machine.ctx.chain.limits.memory_bytes = MEMORY_BYTES_MAX.min(self.block.limits.resources.memory_bytes);
        let mut lane = Lane::default();
        let mut hashes = BloomHashes::default();
        let mut work_of_runs = 0;
        let goes_on = |lane: &Lane| lane.work + self.mean <= self.budget && !self.cancel.load(Ordering::Relaxed);
        let mut last = (self.clock)();
        while goes_on(&lane)
            && let Some(batch) = self.batches.get(self.next_batch.fetch_add(1, Ordering::Relaxed))
        {
            view.known().clear();
            for index in batch {
                if !goes_on(&lane) {
                    break;
                }
                let speculation = self.run(&mut machine, &view, &mut hashes, *index, self.budget - lane.work);
                let host = &machine.ctx;
                let now = (self.clock)();
                let run = Run {
                    speculation,
                    lane: number,
                    work: host.chain.meter.used(),
                    time: now.saturating_sub(std::mem::replace(&mut last, now)),
                };
                work_of_runs += run.work;
                lane.work = work_of_runs
                    + self
                        .block
                        .limits
                        .resources
                        .work_of_code(host.journaled_state.database.code_bytes);
                lane.runs.push((*index, run));
            }
        }
        lane.time = last.saturating_sub(began);
        lane
    }

    /// Executes transaction `index` speculatively, and returns its reads and writes if they are usable. Afterwards
    /// clears all cached state except code, so that the next transaction's reads are recorded too.
    fn run(
        &self,
        machine: &mut Machine<'_>,
        view: &View<'_>,
        hashes: &mut BloomHashes,
        index: usize,
        work: u64,
    ) -> Option<Box<Speculation>> {
        let recovered = self.window[index];
        let purpose = match recovered.transaction.nonce() {
            Some(nonce) => {
                view.assume_nonce(recovered.sender, nonce);
                Purpose::Transaction
            }
            None => Purpose::WithoutNonce,
        };
        let transaction = environment(recovered, &self.block.limits);
        let transaction_type = transaction.tx_type;
        let outcome = transact(machine, transaction, purpose, WorkBounds::alone(work));
        let has_work_left = machine.ctx.chain.meter.left() >= WORK_LEFT_MIN;
        let journal = &mut machine.ctx.journaled_state;
        let state = &mut journal.inner.state;
        let cache = &mut journal.database;
        let speculation = outcome.ok().filter(|_| has_work_left).and_then(|result| {
            let known = &mut *view.known();
            let speculation = Box::new(Speculation {
                words: known.words_used(state)?,
                accounts: known.accounts_used(state)?,
                values: cache.values.drain().collect(),
                usage: result.usage,
                receipt: receipt(transaction_type, result, 0, self.rules.evm_hash(), hashes),
            });
            known.assume(&speculation);
            Some(speculation)
        });
        view.known().words_read.clear();
        state.clear();
        cache.accounts.clear();
        cache.slots.clear();
        cache.values.clear();
        speculation
    }
}

/// The accounts, slots and table rows that a batch of transactions has read or written so far.
#[derive(Default)]
struct Known {
    accounts: AddressMap<Seen<Option<Account>>>,
    /// The slots that earlier transactions of the batch have changed.
    words_written: HashMap<(Address, U256), U256>,
    /// The slots that the current transaction has read. Each is listed once, because the EVM's cache answers repeated
    /// reads. `words_used` relies on that.
    words_read: Vec<((Address, U256), Seen<U256>)>,
    values: HashMap<B256, Bytes>,
}

impl Known {
    fn clear(&mut self) {
        self.accounts.clear();
        self.words_written.clear();
        self.values.clear();
    }

    /// Returns the storage slots that a transaction accessed. Returns `None` if a slot was used without being read from
    /// the state, which happens in a contract creation, even a reverted one.
    fn words_used(&self, state: &EvmState) -> Option<Vec<WordUse>> {
        let used = |&(key, seen): &((Address, U256), Seen<U256>)| {
            let loaded = state.get(&key.0).and_then(|account| account.storage.get(&key.1));
            let after = loaded.map(|word| word.present_value);
            WordUse { key, seen, after }
        };
        let words: Vec<WordUse> = self.words_read.iter().map(used).collect();
        let loaded: usize = state.values().map(|account| account.storage.len()).sum();
        (loaded == words.iter().filter(|word| word.after.is_some()).count()).then_some(words)
    }

    /// Returns the accounts that a transaction accessed, or `None` if it created or destroyed one, or changed its code.
    fn accounts_used(&self, state: &mut EvmState) -> Option<Vec<AccountUse>> {
        let mut accounts = Vec::with_capacity(state.len());
        for (address, account) in state {
            let seen = *self.accounts.get(address)?;
            let after = plain(account).filter(|after| after.code_hash == seen.value.unwrap_or(NO_ACCOUNT).code_hash)?;
            accounts.push(AccountUse {
                address: *address,
                seen,
                after,
                is_touched: account.is_touched(),
                code: account.info.code.take().filter(|_| after.code_hash != EMPTY_CODE_HASH),
            });
        }
        Some(accounts)
    }

    /// Makes a transaction's writes visible to the later transactions of its batch.
    fn assume(&mut self, speculation: &Speculation) {
        for account in &speculation.accounts {
            if account.after != account.seen.value.unwrap_or(NO_ACCOUNT) {
                self.accounts
                    .insert(account.address, Seen::assumed(Some(account.after)));
            }
        }
        for word in &speculation.words {
            if let Some(after) = word.after.filter(|after| *after != word.seen.value) {
                self.words_written.insert(word.key, after);
            }
        }
        self.values.extend(speculation.values.iter().cloned());
    }
}

/// The state that a speculative execution sees: the writes of earlier transactions in its batch (a sequence run on one
/// thread), then the block's changes so far, then the parent's state.
struct View<'t> {
    task: &'t Task<'t>,
    /// The values that the current batch of speculatively executed transactions has read or written. Only one thread
    /// uses this lock.
    known: Mutex<Known>,
}

impl View<'_> {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Assumes, for a speculative execution, that the sender's nonce is `nonce`, because its earlier transactions may
    /// run on other threads. Like every other read, the assumption is validated before the result is used.
    fn assume_nonce(&self, sender: Address, nonce: u64) {
        if let Ok(account) = self.account(&sender).map(|account| account.unwrap_or(NO_ACCOUNT))
            && account.nonce != nonce
        {
            let assumed = Seen::assumed(Some(Account { nonce, ..account }));
            self.known().accounts.insert(sender, assumed);
        }
    }

    /// Reads an account as the block has left it so far.
    ///
    /// Fails, which abandons the speculation, if the block has created or destroyed the account or changed its code.
    /// Only serial execution implements the rules for these cases: new code is exempt from the limit on loaded code,
    /// and a new contract's storage starts empty.
    fn account_of_block(&self, address: &Address) -> Result<Option<Account>, StateError> {
        let Task { journal, cache, .. } = self.task;
        let Some(account) = journal.get(address) else {
            return cache.reader.account(address);
        };
        let old = cache.accounts.get(address).copied().flatten().unwrap_or(NO_ACCOUNT);
        let account = plain(account).filter(|account| account.code_hash == old.code_hash);
        account
            .map(Some)
            .ok_or_else(|| crate::state::unexpected("its code has changed in this block".to_owned()))
    }

    fn word_of_block(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        let Task { journal, cache, .. } = self.task;
        let loaded = journal.get(address).and_then(|account| account.storage.get(slot));
        let known = loaded.map(|word| word.present_value);
        match known.or_else(|| cache.slots.get(&(*address, *slot)).copied()) {
            Some(word) => Ok(word),
            None => cache.reader.storage(address, slot),
        }
    }
}

impl StateReader for View<'_> {
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError> {
        Ok(match self.known().accounts.entry(*address) {
            Entry::Occupied(known) => known.get().value,
            Entry::Vacant(new) => new.insert(Seen::found(self.account_of_block(address)?)).value,
        })
    }

    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        let key = (*address, *slot);
        let mut known = self.known();
        let seen = match known.words_written.get(&key) {
            Some(word) => Seen::assumed(*word),
            None => Seen::found(self.word_of_block(address, slot)?),
        };
        known.words_read.push((key, seen));
        Ok(seen.value)
    }

    /// Returns the code or table row with this hash. The read needs no conflict check: the hash determines the
    /// contents, and the account or slot that holds the hash is checked.
    fn code(&self, hash: &B256) -> Result<Bytes, StateError> {
        let written = self.known().values.get(hash).cloned();
        written.map_or_else(|| self.task.cache.value(hash), Ok)
    }

    fn block_hash(&self, height: u64) -> Result<Option<B256>, StateError> {
        self.task.cache.reader.block_hash(height)
    }

    fn block_ms(&self, height: u64) -> Result<Option<u64>, StateError> {
        self.task.cache.reader.block_ms(height)
    }
}
