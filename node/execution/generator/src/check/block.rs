//! The rules for a block: every way of executing it gives the same result, and that result can be sealed.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use althing_execution::genesis_snapshot::LOADER;
use althing_execution::{
    BlockBuilder, ExecutedBlock, ExecutionError, PushOutcome, Workers, calls_recover, execute_block_on,
};
use althing_types::{Account, Address, B256, Bytes, Receipt, RecoveredTransaction, StateError, StateReader, U256};

use super::context::{Context, NEVER};
use super::limits::Resource;
use crate::failure::{Checked, Failure, require, require_equal};
use crate::group::Group;

const PARALLEL_RULE: &str = "serial and parallel execution agree";

thread_local! {
    /// Worker threads that execute every transaction speculatively, however short it is.
    static WORKERS: Option<Workers> = Workers::new(2, || Duration::ZERO).map(Workers::eager);
}

/// A block as a leader has built it.
pub(crate) struct Built {
    pub(crate) transactions: Vec<RecoveredTransaction>,
    pub(crate) executed: ExecutedBlock,
}

/// The way in which a leader builds a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Leader {
    Serial,
    Parallel,
    /// Its time runs out at this read of the state, so that it undoes the running transaction. It then goes on with the
    /// others.
    Interrupted {
        read: u64,
    },
}

/// Builds a block from the `offered` transactions, and requires that a voter gets the same result and can seal it.
///
/// The leader goes on after a transaction that does not fit, so that anything which the undo leaves behind shows in the
/// later transactions too. It reads the ledger, and the voter reads the state in memory.
pub(crate) fn build(context: &Context<'_>, offered: &[RecoveredTransaction], leader: Leader) -> Checked<Built> {
    let built = WORKERS.with(|workers| lead(context, offered, leader, workers.as_ref()))?;
    let voted = vote(context, &built, None)?;
    require_same_result("a leader and a voter agree", &built.executed, &voted)?;
    for resource in Resource::OF_BLOCK {
        let total: u64 = voted.usage.iter().map(|usage| resource.used(usage)).sum();
        require(
            total <= resource.limit(&context.block.limits.resources),
            "a block stays within its limits",
            format_args!("it uses {total} of {resource:?}"),
        )?;
    }
    context
        .group
        .seal(&context.block, &built.transactions, &built.executed)?;
    Ok(built)
}

/// Requires that a voter refuses all `offered` transactions as a block exactly if a leader has left one out, and that it
/// gives the same answer when it executes in parallel.
pub(crate) fn check_unfiltered(context: &Context<'_>, offered: &[RecoveredTransaction], built: &Built) -> Checked {
    const RULE: &str = "a voter refuses what a leader leaves out";
    let serial = execute(context, offered, None);
    match &serial {
        Err(error @ (ExecutionError::State(_) | ExecutionError::Internal(_))) => return Err(Failure::fatal(error)),
        _ => require(
            serial.is_ok() == (built.transactions.len() == offered.len()),
            RULE,
            "only one of them takes all transactions",
        )?,
    }
    let parallel = WORKERS.with(|workers| execute(context, offered, workers.as_ref()));
    require_equal(PARALLEL_RULE, "a voter's answers", &serial, &parallel)
}

/// Requires that a leader and a voter that execute in parallel get the result of `serial`.
pub(crate) fn check_parallel(context: &Context<'_>, offered: &[RecoveredTransaction], serial: &Built) -> Checked {
    WORKERS.with(|workers| {
        let led = lead(context, offered, Leader::Parallel, workers.as_ref())?;
        require_same_result(PARALLEL_RULE, &serial.executed, &led.executed)?;
        require_same_result(
            PARALLEL_RULE,
            &serial.executed,
            &vote(context, serial, workers.as_ref())?,
        )
    })
}

/// Requires that a block does what its transactions do in one block each.
pub(crate) fn check_one_by_one(context: &Context<'_>, built: &Built) -> Checked {
    const RULE: &str = "a block does what its transactions do one by one";
    let parent = &context.group.state;
    let is_loading = context.is_loading(parent);
    // A recovery counts only as a block's first transaction, and a snapshot is complete only from the next block on.
    let depends_on_position = |recovered: &RecoveredTransaction| {
        calls_recover(&recovered.transaction) || (is_loading && recovered.transaction.to() != Some(LOADER))
    };
    if built.transactions.iter().skip(1).any(depends_on_position) {
        return Ok(());
    }
    let mut state = parent.clone();
    for (index, transaction) in built.transactions.iter().enumerate() {
        let alone = context.execute_alone(&state, transaction)?;
        let alone = alone.ok_or_else(|| Failure::new(RULE, format_args!("transaction {index} is invalid alone")))?;
        let receipt = Receipt {
            cumulative_gas_used: alone.gas_used,
            ..built.executed.receipts[index].clone()
        };
        require_equal(RULE, "receipts", &receipt, &alone.receipts[0])?;
        // Code that an earlier transaction of the block has loaded does not count again.
        let mut usage = built.executed.usage[index];
        usage.code_bytes = alone.usage[0].code_bytes;
        require_equal(RULE, "usages", &usage, &alone.usage[0])?;
        state.apply(&alone.changes);
    }
    let mut together = parent.clone();
    together.apply(&built.executed.changes);
    require_equal(RULE, "accounts", together.accounts(), state.accounts())?;
    require_equal(RULE, "slots", together.all_slots(), state.all_slots())
}

fn lead(
    context: &Context<'_>,
    offered: &[RecoveredTransaction],
    leader: Leader,
    workers: Option<&Workers>,
) -> Checked<Built> {
    let group = context.group;
    let state = InterruptingState {
        inner: &group.ledger.state_latest(),
        reads: AtomicU64::new(0),
        leader,
        is_over: AtomicBool::new(false),
    };
    let mut builder = BlockBuilder::new(&group.rules, &state, &group.used, &context.block, &state.is_over)
        .with_workers(if leader == Leader::Parallel { workers } else { None });
    let mut has_undone = false;
    for (index, transaction) in offered.iter().enumerate() {
        builder.speculate(offered[index..].iter());
        match builder.try_push(transaction).map_err(Failure::fatal)? {
            PushOutcome::Included { .. } => context.counts.borrow_mut().after_undo += u64::from(has_undone),
            PushOutcome::Full(_) => has_undone = true,
            PushOutcome::Skipped(_) => {}
        }
        state.is_over.store(false, Ordering::Relaxed);
    }
    let (transactions, executed) = builder.finish().map_err(Failure::fatal)?;
    Ok(Built { transactions, executed })
}

fn vote(context: &Context<'_>, built: &Built, workers: Option<&Workers>) -> Checked<ExecutedBlock> {
    execute(context, &built.transactions, workers)
        .map_err(|error| Failure::new("a voter accepts a leader's block", error))
}

fn execute(
    context: &Context<'_>,
    transactions: &[RecoveredTransaction],
    workers: Option<&Workers>,
) -> Result<ExecutedBlock, ExecutionError> {
    let Group { rules, state, used, .. } = context.group;
    let (executed, report) = execute_block_on(workers, rules, state, used, &context.block, transactions, &NEVER)?;
    context.counts.borrow_mut().parallel += report.adopted as u64;
    Ok(executed)
}

fn require_same_result(rule: &'static str, left: &ExecutedBlock, right: &ExecutedBlock) -> Checked {
    require_equal(rule, "receipts", &left.receipts, &right.receipts)?;
    require_equal(rule, "changes", &left.changes, &right.changes)?;
    require_equal(rule, "usages", &left.usage, &right.usage)?;
    require_equal(rule, "totals", left, right)
}

/// A state that sets a cancellation flag at the read at which a [`Leader::Interrupted`] runs out of time.
struct InterruptingState<'a> {
    inner: &'a dyn StateReader,
    reads: AtomicU64,
    leader: Leader,
    is_over: AtomicBool,
}

impl InterruptingState<'_> {
    fn counted(&self) -> &dyn StateReader {
        let read = self.reads.fetch_add(1, Ordering::Relaxed);
        if self.leader == (Leader::Interrupted { read }) {
            self.is_over.store(true, Ordering::Relaxed);
        }
        self.inner
    }
}

impl StateReader for InterruptingState<'_> {
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError> {
        self.counted().account(address)
    }

    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        self.counted().storage(address, slot)
    }

    fn code(&self, code_hash: &B256) -> Result<Bytes, StateError> {
        self.counted().code(code_hash)
    }

    fn block_hash(&self, height: u64) -> Result<Option<B256>, StateError> {
        self.counted().block_hash(height)
    }

    fn block_ms(&self, height: u64) -> Result<Option<u64>, StateError> {
        self.counted().block_ms(height)
    }
}
