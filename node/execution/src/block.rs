//! Executes blocks. A voter verifies a complete block with `execute_block`, and a leader builds one transaction by
//! transaction with `BlockBuilder`. Both use [`Execution::push`], so they get the same results.

use std::collections::HashSet;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use alloy_primitives::U512;
use althing_types::{
    Bloom, Bytes, ChangeSet, FiscoTransaction, Receipt, RecoveredTransaction, StateError, StateReader, U256, json_size,
};

use crate::evm::{Machine, Purpose, TransactError, begin, machine, transact};
use crate::executed::Executed;
use crate::genesis_snapshot::{Chunk, Gate, Treatment};
use crate::host::effects;
use crate::parallel::{ParallelReport, Progress, Speculator, Workers};
use crate::random_ids::{RandomId, RandomIds, check_block_limit};
use crate::receipt::{BloomHashes, status};
use crate::state::{AncestorPolicy, StateCache};
use crate::transaction::{check_group, environment, intrinsic_gas, reason};
use crate::{BlockContext, Hooks, InvalidReason, Limit, ResourceLimits, Rules, Usage};

/// The result of executing a block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExecutedBlock {
    /// One receipt per transaction, in order.
    pub receipts: Vec<Receipt>,
    /// What each transaction has used of the limits, in order.
    pub usage: Vec<Usage>,
    /// The net changes against the parent's state.
    pub changes: ChangeSet,
    /// The gas used by all of the block's transactions. It may exceed the header's gas limit, which applies to each
    /// transaction separately.
    pub gas_used: u64,
    /// The Bloom filter of all logs in the block.
    pub logs_bloom: Bloom,
}

/// The reason why a block could not be executed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExecutionError {
    /// The block is invalid because it contains an invalid transaction.
    #[error("the block is invalid: transaction {index}: {reason}")]
    InvalidTransaction {
        /// The index of the invalid transaction in the block.
        index: usize,
        reason: InvalidReason,
    },
    /// The block is invalid because it exceeds a block limit.
    #[error("the block is invalid: {found} {limit}, at most {accepted} are accepted")]
    OverLimit {
        limit: Limit,
        /// The block's total of the limited resource. If that is known only from execution, it is the total up to the
        /// transaction that exceeded the limit.
        found: u64,
        /// The maximum that the exceeded block limit allows.
        accepted: u64,
    },
    /// The block is invalid because it raises the total of all balances. Only a bug in execution can cause this.
    #[error("the block is invalid: it creates {amount} wei")]
    CoinsCreated {
        /// The rise in wei, beyond the balances that the block loads from the genesis snapshot.
        amount: U256,
    },
    /// The state could not be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// The caller set the cancellation flag.
    #[error("execution was cancelled")]
    Cancelled,
    /// The EVM failed in a way that no block should be able to cause.
    #[error("the EVM failed: {0}")]
    Internal(String),
}

/// The state of a partly executed block.
struct Execution<'a> {
    rules: Rules,
    block: BlockContext,
    /// The replay protection ids of the FISCO transactions in recent blocks.
    used: &'a RandomIds,
    /// The replay protection ids of the FISCO transactions in this block so far.
    random_ids: HashSet<RandomId>,
    machine: Machine<'a>,
    /// The rule for the time in which a genesis snapshot is loaded, or `None` before the first transaction.
    gate: Option<Gate>,
    receipts: Vec<Receipt>,
    usage: Vec<Usage>,
    /// The sums of `usage` that the block's limits apply to.
    totals: Totals,
    /// The sum of the balances that the block has loaded from the genesis snapshot, in wei.
    loaded_coins: U256,
    gas_used: u64,
    logs_bloom: Bloom,
    bloom_hashes: BloomHashes,
    /// The scheduler of parallel execution, or `None` if the block is executed serially.
    speculator: Option<Speculator<'a>>,
    /// The processor time that was spent executing the last transaction speculatively.
    time_ahead: Duration,
}

/// The reason why a transaction was not added to the block being executed. The block is left unchanged.
enum PushRefusal {
    Invalid(InvalidReason),
    /// With the transaction, the block would have `found` of a resource of which `accepted` are allowed.
    Full {
        limit: Limit,
        found: u64,
        accepted: u64,
    },
    Cancelled,
}

/// What a block's transactions have used together.
#[derive(Clone, Copy, Default)]
struct Totals {
    work: u64,
    code_bytes: u64,
    json_bytes: u64,
}

impl Totals {
    /// Returns the totals with one more transaction, or the limit that they would exceed.
    fn with(self, usage: &Usage, limits: &ResourceLimits) -> Result<Self, PushRefusal> {
        let within = |limit, found: u64, accepted: u64| {
            if found > accepted {
                return Err(PushRefusal::Full { limit, found, accepted });
            }
            Ok(found)
        };
        let json_bytes = self.json_bytes + usage.json_bytes as u64;
        Ok(Self {
            work: within(Limit::Work, self.work.saturating_add(usage.work), limits.block_work)?,
            code_bytes: within(Limit::Code, self.code_bytes + usage.code_bytes, limits.block_code_bytes)?,
            json_bytes: within(Limit::Json, json_bytes, limits.block_json_bytes as u64)?,
        })
    }
}

impl<'a> Execution<'a> {
    fn new(
        rules: &Rules,
        state: &'a dyn StateReader,
        used: &'a RandomIds,
        block: &BlockContext,
        cancel: &'a AtomicBool,
    ) -> Self {
        let cache = StateCache::new(state, AncestorPolicy::MustExist);
        Self {
            rules: rules.clone(),
            block: block.clone(),
            used,
            random_ids: HashSet::new(),
            machine: machine(rules, block, rules.block_env(block), cache, cancel),
            gate: None,
            receipts: Vec::new(),
            usage: Vec::new(),
            totals: Totals::default(),
            loaded_coins: U256::ZERO,
            gas_used: 0,
            logs_bloom: Bloom::ZERO,
            bloom_hashes: BloomHashes::default(),
            speculator: None,
            time_ahead: Duration::ZERO,
        }
    }

    fn set_workers(&mut self, workers: Option<&'a Workers>) {
        self.speculator = workers.map(|workers| Speculator::new(workers, &self.block));
    }

    fn speculate<'t>(&mut self, upcoming: impl Iterator<Item = &'t RecoveredTransaction>) {
        if let Some(speculator) = &mut self.speculator {
            let progress = Progress {
                rules: &self.rules,
                block: &self.block,
                machine: &self.machine,
                transactions: self.receipts.len(),
                work: self.totals.work,
            };
            speculator.speculate(&progress, upcoming);
        }
    }

    /// Returns a transaction's speculative result if that is still valid, or `None` if it must be executed normally.
    fn adopt(&mut self, recovered: &RecoveredTransaction) -> Option<Executed> {
        let host = &mut self.machine.ctx;
        let adopted;
        (adopted, self.time_ahead) = self.speculator.as_mut()?.turn(recovered, |speculation| {
            if host.chain.cancel.load(Ordering::Relaxed) {
                return None;
            }
            speculation.validate(&mut host.journaled_state.database)
        });
        adopted
    }

    fn report(&self) -> ParallelReport {
        self.speculator.as_ref().map(Speculator::report).unwrap_or_default()
    }

    /// Adds an executed transaction to the block if it fits. Nothing else changes the block's state.
    fn include(
        &mut self,
        recovered: &RecoveredTransaction,
        random_id: Option<RandomId>,
        executed: Executed,
    ) -> Result<(), PushRefusal> {
        let mut receipt = executed.receipt;
        let state = &mut self.machine.ctx.journaled_state.database;
        let usage = Usage {
            code_bytes: state.unpaid_code_bytes(&executed.effects),
            json_bytes: json_size::transaction(&recovered.transaction) + json_size::receipt(&receipt),
            ..executed.usage
        };
        self.totals = self.totals.with(&usage, &self.block.limits.resources)?;
        state.commit(executed.effects);
        self.random_ids.extend(random_id);
        self.usage.push(usage);
        self.gas_used += receipt.gas_used;
        receipt.cumulative_gas_used = self.gas_used;
        self.logs_bloom.accrue_bloom(&receipt.logs_bloom);
        self.receipts.push(receipt);
        Ok(())
    }

    /// Executes a transaction and adds it to the block. The inner error rejects only this transaction; the outer error
    /// aborts the block.
    fn push(&mut self, recovered: &RecoveredTransaction) -> Result<Result<(), PushRefusal>, ExecutionError> {
        if let Some(hooks) = self.rules.hooks() {
            hooks.before_transaction(recovered).map_err(ExecutionError::Internal)?;
        }
        let (purpose, random_id) = match recovered.transaction.fisco() {
            None => (Purpose::Transaction, None),
            Some(fisco) => match self.check_fisco(fisco, recovered) {
                Ok(random_id) => (Purpose::WithoutNonce, Some(random_id)),
                Err(reason) => return Ok(Err(PushRefusal::Invalid(reason))),
            },
        };
        let gate = match &self.gate {
            Some(gate) => gate,
            None => self
                .gate
                .insert(Gate::of(&self.rules, self.machine.ctx.journaled_state.database.reader)?),
        };
        match gate.check(recovered) {
            Ok(Treatment::Execute) => {}
            Ok(Treatment::Load(chunk)) => return self.load(Some(chunk), recovered, random_id),
            Ok(Treatment::Skip) => return self.load(None, recovered, random_id),
            Err(reason) => return Ok(Err(PushRefusal::Invalid(reason))),
        }
        if let Some(adopted) = self.adopt(recovered) {
            return Ok(self.include(recovered, random_id, adopted));
        }
        let limits = &self.block.limits;
        let transaction = environment(recovered, limits);
        self.machine.precompiles.is_first_transaction = self.receipts.is_empty();
        match transact(
            &mut self.machine,
            transaction,
            purpose,
            limits.resources.transaction_work,
        ) {
            Ok(result) => {
                let executed = Executed::of(&mut self.machine.ctx, result, &mut self.bloom_hashes);
                Ok(self.include(recovered, random_id, executed))
            }
            Err(TransactError::Invalid(error)) => {
                let reason = reason(error, &self.machine.ctx.tx, &self.rules, limits.gas, self.block.ids.evm);
                Ok(Err(PushRefusal::Invalid(reason)))
            }
            Err(TransactError::IntrinsicWork { needed, accepted }) => {
                let reason = InvalidReason::IntrinsicWork { needed, accepted };
                Ok(Err(PushRefusal::Invalid(reason)))
            }
            Err(TransactError::Cancelled) => Ok(Err(PushRefusal::Cancelled)),
            Err(TransactError::State(error)) => Err(error.into()),
            Err(TransactError::Internal(why)) => Err(ExecutionError::Internal(why)),
        }
    }

    /// Includes a transaction without executing it, and loads its chunk of the genesis snapshot if it has one. Only the block's
    /// limits apply, since nobody can divide a chunk.
    fn load(
        &mut self,
        chunk: Option<Chunk>,
        recovered: &RecoveredTransaction,
        random_id: Option<RandomId>,
    ) -> Result<Result<(), PushRefusal>, ExecutionError> {
        let gas_used = intrinsic_gas(&self.rules, &recovered.transaction);
        let work = chunk.as_ref().map_or(gas_used, |chunk| chunk.work(self.rules.state()));
        let coins = chunk.as_ref().map_or(U256::ZERO, Chunk::coins);
        let host = &mut self.machine.ctx;
        if host.chain.cancel.load(Ordering::Relaxed) {
            return Ok(Err(PushRefusal::Cancelled));
        }
        begin(host, environment(recovered, &self.block.limits), work);
        if let Some(chunk) = chunk
            && let Err(reason) = chunk.apply(host)?
        {
            return Ok(Err(PushRefusal::Invalid(reason)));
        }
        let receipt = Receipt {
            transaction_type: host.tx.tx_type,
            status: status::OK,
            gas_used,
            cumulative_gas_used: gas_used,
            logs: Vec::new(),
            logs_bloom: Bloom::ZERO,
            contract: Bytes::new(),
            output: Bytes::new(),
        };
        let executed = Executed {
            receipt,
            usage: Usage {
                work,
                ..Usage::default()
            },
            effects: effects(host),
        };
        let included = self.include(recovered, random_id, executed);
        if included.is_ok() {
            self.loaded_coins += coins;
        }
        Ok(included)
    }

    /// Checks the replay protection that a FISCO transaction has in place of an account nonce: its chain and group ids,
    /// its expiry height (`blockLimit`), and that the sender has not recently used its `randomid`.
    fn check_fisco(
        &self,
        fisco: &FiscoTransaction,
        recovered: &RecoveredTransaction,
    ) -> Result<RandomId, InvalidReason> {
        check_group(&self.block.ids, fisco)?;
        check_block_limit(fisco, self.block.number)?;
        let number = fisco.request.random_id;
        let random_id = RandomId::new(&recovered.sender, &number, self.rules.suite().hash_fn());
        if self.used.contains(&random_id) || self.random_ids.contains(&random_id) {
            Err(InvalidReason::RandomIdUsed(number))
        } else {
            Ok(random_id)
        }
    }

    /// Completes the block, and fails if it has created coins. `plant` lets the hooks of a test program edit its changes.
    fn finish(self, plant: impl FnOnce(&dyn Hooks, &mut ChangeSet)) -> Result<ExecutedBlock, ExecutionError> {
        let state = &self.machine.ctx.journaled_state.database;
        let mut changes = state.changes();
        if let Some(hooks) = self.rules.hooks() {
            plant(hooks, &mut changes);
        }
        let created = state
            .coins_created(&changes)
            .saturating_sub(U512::from(self.loaded_coins));
        if !created.is_zero() {
            let amount = created.saturating_to();
            return Err(ExecutionError::CoinsCreated { amount });
        }
        Ok(ExecutedBlock {
            receipts: self.receipts,
            usage: self.usage,
            changes,
            gas_used: self.gas_used,
            logs_bloom: self.logs_bloom,
        })
    }
}

/// Executes a whole block on its parent's `state`. `used` holds the replay protection ids of the FISCO transactions in
/// recent blocks.
///
/// # Errors
///
/// Fails if any transaction is invalid, the block exceeds a limit or creates coins, the state is unreadable, or
/// `cancel` is set.
pub fn execute_block(
    rules: &Rules,
    state: &dyn StateReader,
    used: &RandomIds,
    block: &BlockContext,
    transactions: &[RecoveredTransaction],
    cancel: &AtomicBool,
) -> Result<ExecutedBlock, ExecutionError> {
    execute_block_on(None, rules, state, used, block, transactions, cancel).map(|(executed, _)| executed)
}

/// Executes a block in parallel on `workers`, if given, and also returns statistics about the parallelism. The result
/// and the errors are those of [`execute_block`].
pub fn execute_block_on(
    workers: Option<&Workers>,
    rules: &Rules,
    state: &dyn StateReader,
    used: &RandomIds,
    block: &BlockContext,
    transactions: &[RecoveredTransaction],
    cancel: &AtomicBool,
) -> Result<(ExecutedBlock, ParallelReport), ExecutionError> {
    let limits = block.limits;
    let over = |limit, found, accepted| Err(ExecutionError::OverLimit { limit, found, accepted });
    if transactions.len() as u64 > u64::from(limits.transactions) {
        return over(
            Limit::Transactions,
            transactions.len() as u64,
            u64::from(limits.transactions),
        );
    }
    let bytes = transactions.iter().map(size).sum();
    if bytes > limits.bytes {
        return over(Limit::Bytes, bytes, limits.bytes);
    }
    let mut execution = Execution::new(rules, state, used, block, cancel);
    execution.set_workers(workers);
    for (index, recovered) in transactions.iter().enumerate() {
        execution.speculate(transactions[index..].iter());
        match execution.push(recovered)? {
            Ok(()) => {}
            Err(PushRefusal::Invalid(reason)) => return Err(ExecutionError::InvalidTransaction { index, reason }),
            Err(PushRefusal::Full { limit, found, accepted }) => return over(limit, found, accepted),
            Err(PushRefusal::Cancelled) => return Err(ExecutionError::Cancelled),
        }
    }
    let report = execution.report();
    let executed = execution.finish(|hooks, changes| hooks.after_verifying(transactions, changes))?;
    Ok((executed, report))
}

fn size(recovered: &RecoveredTransaction) -> u64 {
    recovered.transaction.raw().len() as u64
}

/// The result of offering a transaction to a [`BlockBuilder`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PushOutcome {
    /// The transaction was executed and added to the block.
    Included {
        /// The gas that the transaction used.
        gas_used: u64,
    },
    /// The transaction is invalid in this block and was left out. Other transactions may still be added.
    Skipped(InvalidReason),
    /// The transaction was left out because the block has reached this limit.
    Full(Limit),
}

/// Builds a block incrementally. The leader offers transactions until the block is full or its pool is empty.
pub struct BlockBuilder<'a> {
    execution: Execution<'a>,
    transactions: Vec<RecoveredTransaction>,
    /// Every transaction that was offered. It is recorded only for the hooks of a test program.
    offered: Vec<RecoveredTransaction>,
    bytes: u64,
}

impl fmt::Debug for BlockBuilder<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BlockBuilder")
            .field("block", &self.execution.block)
            .field("transactions", &self.transactions.len())
            .field("gas_used", &self.execution.gas_used)
            .finish_non_exhaustive()
    }
}

impl<'a> BlockBuilder<'a> {
    /// Starts an empty block on the parent's `state`. Once `cancel` is set, the block counts as full, and a transaction
    /// that is still running is left out.
    pub fn new(
        rules: &Rules,
        state: &'a dyn StateReader,
        used: &'a RandomIds,
        block: &BlockContext,
        cancel: &'a AtomicBool,
    ) -> Self {
        Self {
            execution: Execution::new(rules, state, used, block, cancel),
            transactions: Vec::new(),
            offered: Vec::new(),
            bytes: 0,
        }
    }

    /// Enables parallel execution by giving [`Self::speculate`] these worker threads.
    pub fn with_workers(mut self, workers: Option<&'a Workers>) -> Self {
        self.execution.set_workers(workers);
        self
    }

    /// Executes some of the `upcoming` transactions speculatively, if that is worthwhile. Call it before each
    /// `try_push` with the transactions that will probably be offered, in order. It never changes a result, even if
    /// others are offered.
    pub fn speculate<'t>(&mut self, upcoming: impl Iterator<Item = &'t RecoveredTransaction>) {
        self.execution.speculate(upcoming);
    }

    /// Returns and resets the processor time that [`Self::speculate`] spent on the last offered transaction, or zero if
    /// it spent none. A timer around [`Self::try_push`] misses this time. The reset keeps the caller from counting it
    /// twice.
    pub fn take_time_ahead(&mut self) -> Duration {
        std::mem::take(&mut self.execution.time_ahead)
    }

    /// Returns the statistics of parallel execution for the block so far.
    pub fn report(&self) -> ParallelReport {
        self.execution.report()
    }

    /// Executes a transaction, and adds it to the block if it is valid and fits.
    ///
    /// # Errors
    ///
    /// Fails if the state is unreadable or the EVM has an internal error. The builder must then be discarded.
    pub fn try_push(&mut self, recovered: &RecoveredTransaction) -> Result<PushOutcome, ExecutionError> {
        if let Some(hooks) = self.execution.rules.hooks() {
            self.offered.push(recovered.clone());
            if hooks.skips(recovered) {
                return Ok(PushOutcome::Skipped(InvalidReason::NonceTooHigh {
                    transaction: 1,
                    account: 0,
                }));
            }
        }
        let limits = self.execution.block.limits;
        let size = size(recovered);
        if size > limits.bytes {
            return Ok(PushOutcome::Skipped(InvalidReason::Bytes {
                found: size,
                accepted: limits.bytes,
            }));
        }
        if self.transactions.len() as u64 >= u64::from(limits.transactions) {
            return Ok(PushOutcome::Full(Limit::Transactions));
        }
        if self.bytes.saturating_add(size) > limits.bytes {
            return Ok(PushOutcome::Full(Limit::Bytes));
        }
        let gas_before = self.execution.gas_used;
        Ok(match self.execution.push(recovered)? {
            Ok(()) => {
                self.bytes += size;
                self.transactions.push(recovered.clone());
                PushOutcome::Included {
                    gas_used: self.execution.gas_used - gas_before,
                }
            }
            Err(PushRefusal::Invalid(reason)) => PushOutcome::Skipped(reason),
            Err(PushRefusal::Full { limit, .. }) => PushOutcome::Full(limit),
            Err(PushRefusal::Cancelled) => PushOutcome::Full(Limit::Time),
        })
    }

    /// Returns the EVM instance, so that a tracer can attach its recorder.
    pub(crate) const fn machine(&mut self) -> &mut Machine<'a> {
        &mut self.execution.machine
    }

    /// Returns the transactions that have been added so far.
    pub fn transactions(&self) -> &[RecoveredTransaction] {
        &self.transactions
    }

    /// Returns the gas used by the transactions that have been added so far.
    pub const fn gas_used(&self) -> u64 {
        self.execution.gas_used
    }

    /// Completes the block, and returns its transactions and their results. [`execute_block`] gives the same results
    /// for these transactions.
    ///
    /// # Errors
    ///
    /// Fails if the block as a whole is invalid, which only a bug in execution can cause.
    pub fn finish(self) -> Result<(Vec<RecoveredTransaction>, ExecutedBlock), ExecutionError> {
        let executed = self
            .execution
            .finish(|hooks, changes| hooks.after_building(&self.offered, changes))?;
        Ok((self.transactions, executed))
    }
}
