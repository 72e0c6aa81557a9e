//! Executes blocks. A voter verifies a complete block with `execute_block`, and a leader builds one transaction by
//! transaction with `BlockBuilder`. Both use [`Execution::push`], so they get the same results.

use std::collections::HashSet;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use althing_types::json_size;
use althing_types::{
    Bloom, Bytes, ChangeSet, FiscoTransaction, Receipt, RecoveredTransaction, StateError, StateReader,
};
use revm::context::JournalTr;

use crate::evm::{Machine, Purpose, TransactError, WorkBounds, machine, transact};
use crate::genesis_snapshot::{Chunk, Gate, Treatment};
use crate::parallel::{ParallelReport, Progress, Speculator, Workers};
use crate::random_ids::{RandomId, RandomIds, check_block_limit};
use crate::receipt::{BloomHashes, receipt, status};
use crate::state::{AncestorPolicy, StateCache};
use crate::transaction::{check_group, environment, intrinsic_gas, reason};
use crate::{BlockContext, InvalidReason, Limit, Rules, Usage};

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
        /// The block's total of the limited resource. For work (metered execution time), it is the total up to the
        /// transaction that exceeded the limit. For receipts, it is the total before that transaction.
        found: u64,
        /// The maximum that the exceeded block limit allows.
        accepted: u64,
    },
    /// The state could not be read. This is a local fault, which halts the group on this node.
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
    work_used: u64,
    /// The total size of the transactions and receipts in JSON.
    json_bytes: usize,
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
    Work { used: u64 },
    Code { bytes: u64 },
    Receipts,
    Cancelled,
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
            work_used: 0,
            json_bytes: 0,
            gas_used: 0,
            logs_bloom: Bloom::ZERO,
            bloom_hashes: BloomHashes::default(),
            speculator: None,
            time_ahead: Duration::ZERO,
        }
    }

    fn work_bounds(&self) -> WorkBounds {
        WorkBounds {
            own: self.block.limits.resources.transaction_work,
            block_left: self.block.limits.resources.block_work.saturating_sub(self.work_used),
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
                work: self.work_used,
            };
            speculator.speculate(&progress, upcoming);
        }
    }

    /// Applies a transaction's speculative result to the journal if that result is still valid, and returns its
    /// receipt, work (metered execution time) and memory use. Returns `None` if the transaction must be executed
    /// normally.
    fn adopt(&mut self, recovered: &RecoveredTransaction, work_left: u64) -> Option<(Receipt, Usage)> {
        let host = &mut self.machine.ctx;
        let adopted;
        (adopted, self.time_ahead) = self.speculator.as_mut()?.turn(recovered, |speculation| {
            let speculation = Some(speculation).filter(|_| !host.chain.cancel.load(Ordering::Relaxed))?;
            speculation.adopt(&mut host.journaled_state, &host.chain.limits, work_left)
        });
        adopted
    }

    fn report(&self) -> ParallelReport {
        self.speculator.as_ref().map(Speculator::report).unwrap_or_default()
    }

    /// Records the receipt, work (metered execution time) and memory use of a transaction whose effects are already in
    /// the journal. `loaded` is the number of code bytes that the block had loaded before it.
    fn include(
        &mut self,
        recovered: &RecoveredTransaction,
        (mut receipt, mut usage): (Receipt, Usage),
        random_id: Option<RandomId>,
        loaded: u64,
    ) {
        self.random_ids.extend(random_id);
        usage.code_bytes = self.machine.ctx.journaled_state.database.code_bytes - loaded;
        usage.json_bytes = json_size::transaction(&recovered.transaction) + json_size::receipt(&receipt);
        self.usage.push(usage);
        self.work_used += usage.work;
        self.json_bytes += usage.json_bytes;
        self.gas_used += receipt.gas_used;
        receipt.cumulative_gas_used = self.gas_used;
        self.logs_bloom.accrue_bloom(&receipt.logs_bloom);
        self.receipts.push(receipt);
    }

    /// Executes a transaction and adds it to the block. The inner error rejects only this transaction; the outer error
    /// aborts the block.
    fn push(&mut self, recovered: &RecoveredTransaction) -> Result<Result<(), PushRefusal>, ExecutionError> {
        // Only the earlier receipts count, so no transaction has to be undone, and any receipt fits into an empty block.
        if self.json_bytes > self.block.limits.resources.block_json_bytes {
            return Ok(Err(PushRefusal::Receipts));
        }
        let (purpose, random_id) = match recovered.transaction.fisco() {
            None => (Purpose::Transaction, None),
            Some(fisco) => match self.check_fisco(fisco, recovered) {
                Ok(random_id) => (Purpose::WithoutNonce, Some(random_id)),
                Err(reason) => return Ok(Err(PushRefusal::Invalid(reason))),
            },
        };
        let gate = match self.gate {
            Some(gate) => gate,
            None => *self
                .gate
                .insert(Gate::of(&self.rules, self.machine.ctx.journaled_state.database.reader)?),
        };
        match gate.check(recovered) {
            Ok(Treatment::Execute) => {}
            Ok(Treatment::Load(chunk)) => return self.load(Some(chunk), recovered, random_id),
            Ok(Treatment::Skip) => return self.load(None, recovered, random_id),
            Err(reason) => return Ok(Err(PushRefusal::Invalid(reason))),
        }
        let work = self.work_bounds();
        let loaded = self.machine.ctx.journaled_state.database.code_bytes;
        if let Some(adopted) = self.adopt(recovered, work.block_left) {
            self.include(recovered, adopted, random_id, loaded);
            return Ok(Ok(()));
        }
        let transaction = environment(recovered, &self.block.limits);
        let transaction_type = transaction.tx_type;
        self.machine.precompiles.is_first_transaction = self.receipts.is_empty();
        let outcome = transact(&mut self.machine, transaction, purpose, work);
        if outcome.is_err() {
            // Voters never run a rejected transaction, so the code that it loaded must be counted again for the next
            // one.
            let journal = &mut self.machine.ctx.journaled_state;
            journal.database.unload_code(loaded, &mut journal.inner.state);
        }
        match outcome {
            Ok(result) => {
                let usage = result.usage;
                let evm_hash = self.rules.evm_hash();
                let receipt = receipt(
                    transaction_type,
                    result,
                    self.gas_used,
                    evm_hash,
                    &mut self.bloom_hashes,
                );
                self.include(recovered, (receipt, usage), random_id, loaded);
                Ok(Ok(()))
            }
            Err(TransactError::Invalid(error)) => {
                let gas = self.block.limits.gas;
                let chain_id = self.block.ids.evm;
                Ok(Err(PushRefusal::Invalid(reason(
                    error,
                    &self.machine.ctx.tx,
                    &self.rules,
                    gas,
                    chain_id,
                ))))
            }
            Err(TransactError::IntrinsicWork { needed, accepted }) => {
                Ok(Err(PushRefusal::Invalid(InvalidReason::IntrinsicWork {
                    needed,
                    accepted,
                })))
            }
            Err(TransactError::BlockWork { used }) => Ok(Err(PushRefusal::Work { used })),
            Err(TransactError::BlockCode { bytes }) => Ok(Err(PushRefusal::Code { bytes })),
            Err(TransactError::Cancelled) => Ok(Err(PushRefusal::Cancelled)),
            Err(TransactError::State(error)) => Err(error.into()),
            Err(TransactError::Internal(why)) => Err(ExecutionError::Internal(why)),
        }
    }

    /// Includes a transaction without executing it, and loads its chunk of the genesis snapshot if it has one. Only the block's
    /// limit on work applies, since nobody can divide a chunk.
    fn load(
        &mut self,
        chunk: Option<Chunk>,
        recovered: &RecoveredTransaction,
        random_id: Option<RandomId>,
    ) -> Result<Result<(), PushRefusal>, ExecutionError> {
        let gas_used = intrinsic_gas(&self.rules, &recovered.transaction);
        let work = chunk.as_ref().map_or(gas_used, |chunk| chunk.work(self.rules.state()));
        let work_left = self.work_bounds().block_left;
        let host = &mut self.machine.ctx;
        if host.chain.cancel.load(Ordering::Relaxed) {
            return Ok(Err(PushRefusal::Cancelled));
        }
        if let Some(chunk) = &chunk
            && chunk.is_loaded(host)?
        {
            return Ok(Err(PushRefusal::Invalid(InvalidReason::ChunkLoaded)));
        }
        if work > work_left {
            return Ok(Err(PushRefusal::Work { used: work }));
        }
        // A tracer reads the transaction from here.
        host.tx = environment(recovered, &self.block.limits);
        host.chain.reset(work, host.journaled_state.database.code_bytes);
        if let Some(chunk) = chunk {
            chunk.apply(host)?;
        }
        let receipt = Receipt {
            transaction_type: host.tx.tx_type,
            status: status::OK,
            gas_used,
            cumulative_gas_used: 0,
            logs: Vec::new(),
            logs_bloom: Bloom::ZERO,
            contract: Bytes::new(),
            output: Bytes::new(),
        };
        let loaded = host.journaled_state.database.code_bytes;
        self.include(
            recovered,
            (
                receipt,
                Usage {
                    work,
                    ..Usage::default()
                },
            ),
            random_id,
            loaded,
        );
        Ok(Ok(()))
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

    fn finish(mut self) -> ExecutedBlock {
        let state = self.machine.ctx.journaled_state.finalize();
        ExecutedBlock {
            receipts: self.receipts,
            usage: self.usage,
            changes: self.machine.ctx.journaled_state.database.changes(state),
            gas_used: self.gas_used,
            logs_bloom: self.logs_bloom,
        }
    }
}

/// Executes a whole block on its parent's `state`. `used` holds the replay protection ids of the FISCO transactions in
/// recent blocks.
///
/// # Errors
///
/// Fails if any transaction is invalid, the block exceeds a limit, the state is unreadable, or `cancel` is set.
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
            Err(PushRefusal::Work { used }) => {
                return over(
                    Limit::Work,
                    execution.work_used.saturating_add(used),
                    limits.resources.block_work,
                );
            }
            Err(PushRefusal::Code { bytes }) => return over(Limit::Code, bytes, limits.resources.block_code_bytes),
            Err(PushRefusal::Receipts) => {
                return over(
                    Limit::Receipts,
                    execution.json_bytes as u64,
                    limits.resources.block_json_bytes as u64,
                );
            }
            Err(PushRefusal::Cancelled) => return Err(ExecutionError::Cancelled),
        }
    }
    let report = execution.report();
    Ok((execution.finish(), report))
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
            Err(PushRefusal::Work { .. }) => PushOutcome::Full(Limit::Work),
            Err(PushRefusal::Code { .. }) => PushOutcome::Full(Limit::Code),
            Err(PushRefusal::Receipts) => PushOutcome::Full(Limit::Receipts),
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
        Ok((self.transactions, self.execution.finish()))
    }
}
