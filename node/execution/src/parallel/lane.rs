//! Speculative execution on one thread, called a *lane*. A lane takes batches of transactions from a shared list, runs
//! them on its own EVM instance over the block's current state, and records what they read and write.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use alloy_primitives::map::{AddressMap, B256Map, HashMap};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, RecoveredTransaction, StateError, StateReader, U256};

use super::speculation::{Reads, Seen, Speculation};
use crate::effects::Effects;
use crate::evm::{Machine, Purpose, machine, transact};
use crate::executed::Executed;
use crate::receipt::BloomHashes;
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
    /// The recorded reads and writes. `None` if the execution had an error or exceeded a limit. It is boxed
    /// because it is large and is moved several times.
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
            batch: Mutex::default(),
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
            *view.batch() = Batch::default();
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
                        .work_of_code(host.journaled_state.database.read_code_bytes);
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
        let outcome = transact(machine, transaction, purpose, work);
        let host = &mut machine.ctx;
        let executed = match outcome {
            Ok(result) if host.chain.meter.left() >= WORK_LEFT_MIN => Some(Executed::of(host, result, hashes)),
            _ => None,
        };
        host.journaled_state.database.forget_reads();
        let batch = &mut *view.batch();
        let reads = std::mem::take(&mut batch.reads);
        let executed = executed?;
        batch.assume(&executed.effects);
        Some(Box::new(Speculation { reads, executed }))
    }
}

/// What the transactions of a batch are assumed to write, and what the running one has read.
#[derive(Default)]
struct Batch {
    accounts: AddressMap<Option<Account>>,
    slots: HashMap<(Address, U256), U256>,
    /// New contract code and table rows, by hash.
    bytes: B256Map<Bytes>,
    reads: Reads,
}

impl Batch {
    /// Makes a transaction's writes visible to the later transactions of its batch.
    fn assume(&mut self, effects: &Effects) {
        self.accounts.extend(effects.accounts.iter().copied());
        self.slots.extend(effects.slots.iter().copied());
        self.bytes.extend(effects.values.iter().cloned());
        let new_code = effects.new_code.iter();
        self.bytes
            .extend(new_code.map(|(hash, code)| (*hash, code.original_bytes())));
    }
}

/// The state that a speculative execution sees: the writes of earlier transactions in its batch (a sequence run on one
/// thread), then the block's changes so far, then the parent's state. It records every read.
struct View<'t> {
    task: &'t Task<'t>,
    /// Only one thread uses this lock.
    batch: Mutex<Batch>,
}

impl View<'_> {
    fn batch(&self) -> MutexGuard<'_, Batch> {
        self.batch.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Assumes, for a speculative execution, that the sender's nonce is `nonce`, because its earlier transactions may
    /// run on other threads. Like every other read, the assumption is validated before the result is used.
    fn assume_nonce(&self, sender: Address, nonce: u64) {
        let mut batch = self.batch();
        let Ok(seen) = self.seen_account(&batch, &sender) else {
            return;
        };
        let account = seen.value.unwrap_or(Account {
            nonce: 0,
            balance: U256::ZERO,
            code_hash: EMPTY_CODE_HASH,
        });
        if account.nonce != nonce {
            batch.accounts.insert(sender, Some(Account { nonce, ..account }));
        }
    }

    fn seen_account(&self, batch: &Batch, address: &Address) -> Result<Seen<Option<Account>>, StateError> {
        let cache = self.task.cache;
        Ok(match (batch.accounts.get(address), cache.cached_account(address)) {
            (Some(account), _) => Seen::assumed(*account),
            (None, Some(account)) => Seen::found(account),
            (None, None) => Seen::found(cache.reader.account(address)?),
        })
    }
}

impl StateReader for View<'_> {
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError> {
        let mut batch = self.batch();
        let seen = self.seen_account(&batch, address)?;
        batch.reads.accounts.push((*address, seen));
        Ok(seen.value)
    }

    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        let key = (*address, *slot);
        let cache = self.task.cache;
        let mut batch = self.batch();
        let seen = match (batch.slots.get(&key), cache.cached_slot(&key)) {
            (Some(word), _) => Seen::assumed(*word),
            (None, Some(word)) => Seen::found(word),
            (None, None) => Seen::found(cache.reader.storage(address, slot)?),
        };
        batch.reads.slots.push((key, seen));
        Ok(seen.value)
    }

    /// Returns the code or table row with this hash. The read needs no conflict check: the hash determines the
    /// contents, and the account or slot that holds the hash is checked.
    fn code(&self, hash: &B256) -> Result<Bytes, StateError> {
        let written = self.batch().bytes.get(hash).cloned();
        written.map_or_else(|| self.task.cache.bytes(hash), Ok)
    }

    fn block_hash(&self, height: u64) -> Result<Option<B256>, StateError> {
        self.task.cache.reader.block_hash(height)
    }

    fn block_ms(&self, height: u64) -> Result<Option<u64>, StateError> {
        self.task.cache.reader.block_ms(height)
    }
}
