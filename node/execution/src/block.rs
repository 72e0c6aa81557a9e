//! Blocks: verified as a whole, or made one transaction at a time. Both ways go through [`Execution::push`].

use std::collections::HashSet;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use althing_types::{Bloom, ChangeSet, FiscoTransaction, Receipt, RecoveredTransaction, StateError, StateReader};
use revm::context::JournalTr;

use crate::evm::{Machine, Purpose, TransactError, WorkBounds, machine, transact};
use crate::parallel::{ParallelReport, Progress, Speculator, Workers};
use crate::prices::CODE_BYTES_MAX;
use crate::random_ids::{RandomId, RandomIds, check_block_limit};
use crate::receipt::{BloomHashes, receipt};
use crate::state::{AncestorPolicy, StateCache};
use crate::transaction::{check_group, environment, reason};
use crate::{BlockContext, InvalidReason, Limit, Rules};

/// The result of executing a block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExecutedBlock {
    /// One receipt per transaction, in order.
    pub receipts: Vec<Receipt>,
    /// The work of each transaction.
    pub work: Vec<u64>,
    /// The count of memory at the end of each. It decides a result only at the limit, so comparing it finds differences far earlier.
    pub memory_bytes: Vec<usize>,
    /// For each transaction, the bytes of contracts that it was the first of the block to load.
    pub code_bytes: Vec<u64>,
    /// The net changes against the parent's state.
    pub changes: ChangeSet,
    /// Gas used by all transactions. It may exceed the limit that the header names.
    pub gas_used: u64,
    /// The bloom of all events.
    pub logs_bloom: Bloom,
}

/// Why there is no result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExecutionError {
    /// A transaction of the block must not be in it: the block is invalid.
    #[error("the block is invalid: transaction {index}: {reason}")]
    InvalidTransaction {
        /// Its place in the block.
        index: usize,
        reason: InvalidReason,
    },
    /// The block holds more than it may: it is invalid.
    #[error("the block is invalid: {found} {limit}, at most {accepted} are accepted")]
    OverLimit {
        limit: Limit,
        /// The block's total; for work, the total at the transaction that exceeded the limit.
        found: u64,
        /// The maximum allowed.
        accepted: u64,
    },
    /// The state could not be read: this node's fault, and the end of the group here.
    #[error(transparent)]
    State(#[from] StateError),
    /// The caller's flag was raised.
    #[error("execution was cancelled")]
    Cancelled,
    /// The EVM failed in a way no block may cause.
    #[error("the EVM failed: {0}")]
    Internal(String),
}

/// A block under way.
struct Execution<'a> {
    rules: Rules,
    block: BlockContext,
    /// The randomids of the blocks before.
    used: &'a RandomIds,
    /// Those of this block.
    random_ids: HashSet<RandomId>,
    machine: Machine<'a>,
    receipts: Vec<Receipt>,
    work: Vec<u64>,
    memory_bytes: Vec<usize>,
    work_used: u64,
    code_bytes: Vec<u64>,
    gas_used: u64,
    logs_bloom: Bloom,
    bloom_hashes: BloomHashes,
    /// None in serial execution.
    speculator: Option<Speculator<'a>>,
    /// The processor time that the last transaction took ahead of its turn.
    time_ahead: Duration,
}

/// Why a transaction did not join the block under way, which is as it was before.
enum PushRefusal {
    Invalid(InvalidReason),
    Work { used: u64 },
    Code { bytes: u64 },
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
            receipts: Vec::new(),
            work: Vec::new(),
            memory_bytes: Vec::new(),
            work_used: 0,
            code_bytes: Vec::new(),
            gas_used: 0,
            logs_bloom: Bloom::ZERO,
            bloom_hashes: BloomHashes::default(),
            speculator: None,
            time_ahead: Duration::ZERO,
        }
    }

    fn work_bounds(&self) -> WorkBounds {
        WorkBounds {
            own: self.block.limits.transaction_work_max(),
            block_left: self.block.limits.block_work_max().saturating_sub(self.work_used),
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

    /// The receipt, work and memory of a transaction that ran ahead with the result that it would have now. Its effects are then in the journal.
    fn adopt(&mut self, recovered: &RecoveredTransaction, work_left: u64) -> Option<(Receipt, u64, usize)> {
        let host = &mut self.machine.ctx;
        let adopted;
        (adopted, self.time_ahead) = self.speculator.as_mut()?.turn(recovered, |speculation| {
            let speculation = Some(speculation).filter(|_| !host.chain.cancel.load(Ordering::Relaxed))?;
            speculation.adopt(&mut host.journaled_state, work_left)
        });
        adopted
    }

    fn report(&self) -> ParallelReport {
        self.speculator.as_ref().map(Speculator::report).unwrap_or_default()
    }

    /// Adds a transaction whose effects are in the journal. `loaded` is the block's code before it.
    fn include(
        &mut self,
        (mut receipt, work, memory_bytes): (Receipt, u64, usize),
        random_id: Option<RandomId>,
        loaded: u64,
    ) {
        self.random_ids.extend(random_id);
        self.work.push(work);
        self.memory_bytes.push(memory_bytes);
        self.work_used += work;
        self.gas_used += receipt.gas_used;
        receipt.cumulative_gas_used = self.gas_used;
        self.logs_bloom.accrue_bloom(&receipt.logs_bloom);
        self.receipts.push(receipt);
        self.code_bytes
            .push(self.machine.ctx.journaled_state.database.code_bytes - loaded);
    }

    /// The one way of a transaction into a block. The outer error ends the block.
    fn push(&mut self, recovered: &RecoveredTransaction) -> Result<Result<(), PushRefusal>, ExecutionError> {
        let (purpose, random_id) = match recovered.transaction.fisco() {
            None => (Purpose::Transaction, None),
            Some(fisco) => match self.check_fisco(fisco, recovered) {
                Ok(random_id) => (Purpose::WithoutNonce, Some(random_id)),
                Err(reason) => return Ok(Err(PushRefusal::Invalid(reason))),
            },
        };
        let work = self.work_bounds();
        let loaded = self.machine.ctx.journaled_state.database.code_bytes;
        if let Some(adopted) = self.adopt(recovered, work.block_left) {
            self.include(adopted, random_id, loaded);
            return Ok(Ok(()));
        }
        let transaction = environment(recovered, &self.block.limits);
        let transaction_type = transaction.tx_type;
        self.machine.precompiles.is_first_transaction = self.receipts.is_empty();
        let outcome = transact(&mut self.machine, transaction, purpose, work);
        if outcome.is_err() {
            // The voters never run it, so its code must not be free for the next transaction.
            let journal = &mut self.machine.ctx.journaled_state;
            journal.database.unload_code(loaded, &mut journal.inner.state);
        }
        match outcome {
            Ok(result) => {
                let work = result.work;
                let memory_bytes = result.memory_bytes;
                let evm_hash = self.rules.evm_hash();
                let receipt = receipt(
                    transaction_type,
                    result,
                    self.gas_used,
                    evm_hash,
                    &mut self.bloom_hashes,
                );
                self.include((receipt, work, memory_bytes), random_id, loaded);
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

    /// Checks the replay protection that a FISCO transaction has in place of a nonce: group, block limit and an unused randomid.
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
            work: self.work,
            memory_bytes: self.memory_bytes,
            code_bytes: self.code_bytes,
            changes: self.machine.ctx.journaled_state.database.changes(state),
            gas_used: self.gas_used,
            logs_bloom: self.logs_bloom,
        }
    }
}

/// Executes a whole block over its parent's state, after blocks that used these randomids. One transaction that must not be in it makes
/// the block invalid.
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

/// [`execute_block`] with the help of these threads, and with the same result.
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
                    limits.block_work_max(),
                );
            }
            Err(PushRefusal::Code { bytes }) => return over(Limit::Code, bytes, CODE_BYTES_MAX),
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
    /// It is in the block.
    Included {
        /// The gas it used.
        gas_used: u64,
    },
    /// It cannot be in this block; others can.
    Skipped(InvalidReason),
    /// The block holds all it may; this transaction is not in it.
    Full(Limit),
}

/// Makes a block: the leader offers transactions until the block is full or its pool is empty.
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
    /// A block with nothing in it yet. Raising `cancel` makes it full at once, a transaction under way is left out.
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

    /// Lets [`Self::speculate`] use these threads.
    pub fn with_workers(mut self, workers: Option<&'a Workers>) -> Self {
        self.execution.set_workers(workers);
        self
    }

    /// To be called before each offer, with the transactions that will probably be offered, in their order. Now and then it runs some of them
    /// ahead. That changes no result, whatever is offered afterwards.
    pub fn speculate<'t>(&mut self, upcoming: impl Iterator<Item = &'t RecoveredTransaction>) {
        self.execution.speculate(upcoming);
    }

    /// The processor time that the last offered transaction took in [`Self::speculate`], which a clock around [`Self::try_push`] misses.
    /// Zero if it did not run ahead. The call resets it, so that its client is charged once.
    pub fn take_time_ahead(&mut self) -> Duration {
        std::mem::take(&mut self.execution.time_ahead)
    }

    /// How speculation has gone so far.
    pub fn report(&self) -> ParallelReport {
        self.execution.report()
    }

    /// Offers a transaction. After an error the builder is of no use.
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
            Err(PushRefusal::Cancelled) => PushOutcome::Full(Limit::Time),
        })
    }

    /// For a trace, which puts its recorder there.
    pub(crate) const fn machine(&mut self) -> &mut Machine<'a> {
        &mut self.execution.machine
    }

    /// The transactions that are in.
    pub fn transactions(&self) -> &[RecoveredTransaction] {
        &self.transactions
    }

    /// Gas used so far.
    pub const fn gas_used(&self) -> u64 {
        self.execution.gas_used
    }

    /// Ends the block: its transactions and what they did, equal to what [`execute_block`] gives for them.
    pub fn finish(self) -> (Vec<RecoveredTransaction>, ExecutedBlock) {
        (self.transactions, self.execution.finish())
    }
}
