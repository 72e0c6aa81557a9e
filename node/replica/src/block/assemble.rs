//! Builds new blocks and verifies proposed ones.
//!
//! A header is a function of the parent, the execution results and the block's *section* (the fields beyond the
//! Ethereum header, such as the proposer). The leader and the voters compute it with the same code, so a proposal is
//! valid if it equals this node's result.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use althing_crypto::Suite;
use althing_execution::{
    BlockBuilder, BlockContext, ChainIds, ExecutedBlock, ParallelReport, PushOutcome, Rules, Stubbed, Versions,
    Workers, add_salt, beneficiary, carried_recovery, changed_governance, check_recovery, execute_block_on, governance,
};
use althing_governance::{RecoveryRefusal, SystemConfig};
use althing_ledger::{Ledger, PreparedState, Tip};
use althing_types::permissions::Grantees;
use althing_types::{
    Address, B256, Block, Bytes, Header, NodeId, RecoveredTransaction, SealerSet, Section, Transaction,
};
use tracing::warn;

use crate::block::active_config::ActiveConfig;
use crate::block::error::{AssembleError, FaultKind, catch_panic};
use crate::block::fill::{FillRecord, Supply};
use crate::block::parallel::{ExecutionTime, Parallelism};
use crate::block::roots::Roots;
use crate::block::schedule::{block_ms, check_turn};
use crate::block::time_budget::TimeBudget;
use crate::block::used_ids::UsedIds;
use crate::env::Clock;
use crate::halt_reason::HaltReason;
use crate::members::members;
use crate::recovery::BlockRecovery;

/// An executed block, together with everything that is needed to commit it to the ledger.
#[derive(Debug)]
pub struct SealedBlock {
    pub block: Arc<Block>,
    pub hash: B256,
    /// The senders, one per transaction.
    pub senders: Vec<Address>,
    /// The results of the block's transactions.
    pub executed: ExecutedBlock,
    /// The state root and the data that the ledger needs to write it.
    pub prepared: PreparedState,
    /// The sealers that will vote on the following block.
    pub next_sealers: SealerSet,
    /// The configuration that applies to the next block.
    pub next_config: SystemConfig,
    /// The clients that hold the `read` permission after this block, or `None` if the block does not change the
    /// governance state.
    pub next_readers: Option<Grantees>,
    /// The group's sealers and observers after this block, or `None` if the block does not change the governance state.
    pub next_members: Option<BTreeSet<NodeId>>,
    /// The quorum-recovery document that the block records as its first transaction, if any.
    pub(crate) carried: Option<BlockRecovery>,
    /// The CPU time that executing the block took on this node, in seconds, excluding speculative work that was
    /// discarded.
    pub(crate) seconds: f64,
}

/// The inputs of a new block, apart from the pool's transactions.
pub(crate) struct Draft {
    /// The parent.
    pub(crate) tip: Tip,
    /// The transaction with which the block must begin, if any.
    pub(crate) first: Option<RecoveredTransaction>,
    pub(crate) proposer: NodeId,
    /// The leader's wall clock, in Unix milliseconds.
    pub(crate) wall_ms: u64,
}

/// CPU time of each stage of a block, in seconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct StageTimes {
    /// The time spent executing the transactions in the EVM.
    pub execute: f64,
    /// The time spent computing the Merkle roots of the transactions and receipts.
    pub roots: f64,
    pub state_root: f64,
    /// What parallel execution has contributed to the first stage.
    pub parallel: ParallelReport,
}

/// Builds and verifies the blocks of one group by executing their transactions.
#[derive(Debug)]
pub struct Assembler {
    suite: Arc<dyn Suite>,
    clock: Arc<dyn Clock>,
    genesis_rules: Rules,
    active_config: ActiveConfig,
    used: UsedIds,
    ids: ChainIds,
    parallelism: Parallelism,
    /// Derives the time that a leader may spend filling a block from the configured execution limit in milliseconds.
    /// Tests replace this function to force a timeout, which no transaction can cause reliably with the real budget.
    pub(crate) time_budget: fn(u64) -> TimeBudget,
}

impl Assembler {
    /// Creates an assembler from the ledger's genesis and its current system configuration.
    ///
    /// # Errors
    ///
    /// Fails if the ledger cannot be read, or if the group needs a protocol version or an extension that is not in `versions`.
    pub fn new(ledger: &Ledger, versions: Versions, clock: Arc<dyn Clock>) -> Result<Self, HaltReason> {
        let suite = Arc::clone(ledger.suite());
        let genesis = ledger.genesis();
        let assembler = Self {
            genesis_rules: Rules::among(versions, genesis, Arc::clone(&suite))?,
            suite,
            clock,
            active_config: ActiveConfig::of(ledger).map_err(HaltReason::storage)?,
            used: UsedIds::of(ledger)?,
            ids: ChainIds::of(genesis),
            parallelism: Parallelism::default(),
            time_budget: TimeBudget::from_execution_ms,
        };
        assembler.rules_after(ledger.head().height)?;
        Ok(assembler)
    }

    pub(crate) fn with_parallelism(self, parallelism: Parallelism) -> Self {
        Self { parallelism, ..self }
    }

    /// Returns the execution rules that apply to block 1. [`Rules::under`] gives the rules of a later block.
    pub const fn genesis_rules(&self) -> &Rules {
        &self.genesis_rules
    }

    /// Returns the execution rules for the next block. `head`, the height of the latest block, is only used in the
    /// error message.
    ///
    /// # Errors
    ///
    /// Fails if this program does not support the group's current protocol version and extensions. The group must then halt.
    pub fn rules_after(&self, head: u64) -> Result<Rules, HaltReason> {
        let config = self.active_config.config();
        let rules = self.genesis_rules.under(config.protocol_version, &config.extensions);
        rules.map_err(|error| HaltReason::from(error).context(&format!("this node stops before block {}", head + 1)))
    }

    /// Returns the shared handle to the group's current system configuration.
    pub const fn active_config(&self) -> &ActiveConfig {
        &self.active_config
    }

    /// Returns the randomids (FISCO's replacement for nonces) that recent blocks have used, and that the next block may
    /// not repeat.
    pub const fn used(&self) -> &UsedIds {
        &self.used
    }

    /// Returns the chain and group identifiers that transactions must carry.
    pub const fn ids(&self) -> &ChainIds {
        &self.ids
    }

    /// Returns the execution environment for a block with the given height, timestamp and proposer, with the limits of
    /// `config`.
    pub fn context(&self, height: u64, unix_ms: u64, proposer: Option<&NodeId>, config: &SystemConfig) -> BlockContext {
        BlockContext {
            number: height,
            unix_ms,
            beneficiary: beneficiary(proposer, self.suite.hash_fn()),
            ids: self.ids,
            limits: self.active_config.limits_of(config),
        }
    }

    /// Validates and returns the quorum-recovery document in the first transaction of `block`, or `None` if there is
    /// none. A block that records a recovery is certified by the sealers that the
    /// recovery names.
    pub(crate) fn carried(&self, tip: &Tip, block: &Block) -> Result<Option<BlockRecovery>, AssembleError> {
        catch_panic(|| self.carried_in(tip, block.transactions.first()))
    }

    fn carried_in(&self, tip: &Tip, first: Option<&Arc<Transaction>>) -> Result<Option<BlockRecovery>, AssembleError> {
        let invalid_recovery = |fault: RecoveryRefusal| invalid(format!("it begins with an invalid recovery: {fault}"));
        let Some(recovery) = carried_recovery(first).map_err(invalid_recovery)? else {
            return Ok(None);
        };
        let state = governance(tip.state())?;
        let state = state.ok_or_else(|| invalid_recovery(RecoveryRefusal::NoCommittee))?;
        let suite = self.suite.as_ref();
        check_recovery(&state, &recovery, (tip.head().height, tip.head().hash), suite).map_err(invalid_recovery)?;
        Ok(Some(BlockRecovery {
            digest: recovery.digest(suite.hash_fn()),
            sealers: recovery.sealers,
        }))
    }

    pub(crate) fn clock(&self) -> &dyn Clock {
        &*self.clock
    }

    /// Returns the time that a leader may spend on filling the next block.
    pub(crate) fn budget(&self) -> TimeBudget {
        (self.time_budget)(self.active_config.limits().execution_ms())
    }

    /// Makes one attempt to build a block from as many transactions of `supply` as fit. Returns the block and the CPU
    /// time of each stage. `record` learns what was tried, also if the attempt fails.
    ///
    /// `retry_until` is set for an attempt that follows a fault. Such an attempt executes serially, and starts no new
    /// transaction after that monotonic time.
    ///
    /// # Errors
    ///
    /// Fails if the draft's first transaction cannot be included, with a fault, or with a fatal error.
    pub(crate) fn build_once(
        &self,
        draft: &Draft,
        supply: Supply<'_>,
        retry_until: Option<Duration>,
        record: &mut FillRecord,
    ) -> Result<(SealedBlock, StageTimes), AssembleError> {
        catch_panic(|| self.build_unguarded(draft, supply, retry_until, record))
    }

    fn build_unguarded(
        &self,
        draft: &Draft,
        supply: Supply<'_>,
        retry_until: Option<Duration>,
        record: &mut FillRecord,
    ) -> Result<(SealedBlock, StageTimes), AssembleError> {
        let Draft {
            tip, first, proposer, ..
        } = draft;
        let carried = self.carried_in(tip, first.as_ref().map(|first| &first.transaction))?;
        let parent = tip.head();
        let unix_ms = block_ms(tip, carried.as_ref(), proposer, draft.wall_ms);
        let config = self.active_config.config();
        let context = self.context(parent.height + 1, unix_ms, Some(proposer), &config);
        let rules = self.rules_after(parent.height).map_err(AssembleError::Fatal)?;
        let state = Stubbed::new(&rules, tip.state())?;
        let used = self.used.after(parent.height).map_err(AssembleError::Fatal)?;
        let cpu = self.clock.cpu_timer();
        let workers = self.parallelism.workers(self.clock.monotonic());
        let workers = if retry_until.is_none() { workers } else { None };
        let (report, (transactions, mut executed)) = self.budget().run(&*self.clock, |last_start, is_over| {
            let mut builder = BlockBuilder::new(&rules, &state, &used, &context, is_over).with_workers(workers);
            if let Some(first) = first {
                let pushed = builder.try_push(first)?;
                if !matches!(pushed, PushOutcome::Included { .. }) {
                    return Err(invalid(format!("its first transaction cannot be included: {pushed:?}")));
                }
            }
            let deadline = retry_until.unwrap_or(last_start);
            record.fill(&mut builder, &state, supply, &*self.clock, deadline)?;
            Ok((builder.report(), builder.finish()?))
        })?;
        drop(used);
        state.add_to(&mut executed.changes);
        let ExecutionTime { total: execute, useful } =
            self.parallelism.record(report, cpu.seconds(), self.clock.monotonic());
        let (mut sealed, times) = self.seal(tip, unix_ms, proposer, transactions, executed, None)?;
        sealed.seconds = useful;
        Ok((
            sealed,
            StageTimes {
                execute,
                parallel: report,
                ..times
            },
        ))
    }

    /// Executes `block` on `tip` and checks that its header matches the result. `recovered` holds the
    /// block's transactions with their senders.
    ///
    /// # Errors
    ///
    /// Fails if the block is invalid, if `cancel` is set during execution, with a fault, or with a fatal error.
    pub fn verify(
        &self,
        tip: &Tip,
        block: &Block,
        recovered: Vec<RecoveredTransaction>,
        cancel: &AtomicBool,
    ) -> Result<(SealedBlock, StageTimes), AssembleError> {
        let proposer = proposer_of(block)?;
        let carried = self.carried(tip, block)?;
        let turn = check_turn(tip, carried.as_ref(), &proposer, block.section.unix_ms);
        turn.map_err(|error| invalid(error.to_string()))?;
        let compared = |recovered, workers| {
            let own = catch_panic(|| self.execute(tip, block, recovered, workers, cancel))?;
            compare(own, block)
        };
        let Some(workers) = self.parallelism.workers(self.clock.monotonic()) else {
            return compared(recovered, None);
        };
        match compared(recovered.clone(), Some(workers)) {
            // Serial execution defines the result, so a bug in parallel execution must not decide a vote.
            Err(error @ (AssembleError::Invalid(_) | AssembleError::Fault(_))) => {
                compared(recovered, None).inspect(|_| {
                    warn!("a valid block has failed in parallel execution; report this bug with the log: {error}")
                })
            }
            other => other,
        }
    }

    /// Executes a block that this node has built as a voter would, serially, and compares the results.
    ///
    /// # Errors
    ///
    /// Fails with a fault, which is a mismatch if a voter would find the block invalid, if `cancel` is set, or with a
    /// fatal error.
    pub(crate) fn check(
        &self,
        tip: &Tip,
        block: &Block,
        senders: &[Address],
        cancel: &AtomicBool,
    ) -> Result<(), AssembleError> {
        let recovered = block.transactions.iter().cloned().zip(senders.iter().copied());
        let recovered = recovered.map(|(transaction, sender)| RecoveredTransaction { transaction, sender });
        let own = catch_panic(|| self.execute(tip, block, recovered.collect(), None, cancel));
        match own.and_then(|own| compare(own, block)) {
            Err(AssembleError::Invalid(why)) => Err(AssembleError::fault(FaultKind::Mismatch, why)),
            other => other.map(drop),
        }
    }

    /// Computes the block that has the transactions, the time and the proposer of `block`.
    fn execute(
        &self,
        tip: &Tip,
        block: &Block,
        recovered: Vec<RecoveredTransaction>,
        workers: Option<&Workers>,
        cancel: &AtomicBool,
    ) -> Result<(SealedBlock, StageTimes), AssembleError> {
        let unix_ms = block.section.unix_ms;
        let proposer = proposer_of(block)?;
        let parent = tip.head();
        let context = self.context(
            parent.height + 1,
            unix_ms,
            Some(&proposer),
            &self.active_config.config(),
        );
        let rules = self.rules_after(parent.height).map_err(AssembleError::Fatal)?;
        let state = Stubbed::new(&rules, tip.state())?;
        let used = self.used.after(parent.height).map_err(AssembleError::Fatal)?;
        let cpu = self.clock.cpu_timer();
        let (mut executed, report) = execute_block_on(workers, &rules, &state, &used, &context, &recovered, cancel)?;
        state.add_to(&mut executed.changes);
        let ExecutionTime { total: execute, useful } =
            self.parallelism.record(report, cpu.seconds(), self.clock.monotonic());
        drop(used);
        // Decoding has already checked the transactions against this root.
        let root = Some(block.header.transactions_root);
        let (mut sealed, times) = self.seal(tip, unix_ms, &proposer, recovered, executed, root)?;
        sealed.seconds = useful;
        Ok((
            sealed,
            StageTimes {
                execute,
                parallel: report,
                ..times
            },
        ))
    }

    fn seal(
        &self,
        tip: &Tip,
        unix_ms: u64,
        proposer: &NodeId,
        transactions: Vec<RecoveredTransaction>,
        mut executed: ExecutedBlock,
        transactions_root: Option<B256>,
    ) -> Result<(SealedBlock, StageTimes), AssembleError> {
        let cpu = self.clock.cpu_timer();
        let protocol_version = self.active_config.config().protocol_version;
        let parent = tip.head();
        let hash_fn = self.suite.hash_fn();
        add_salt(&mut executed.changes, tip.state(), &transactions, hash_fn)?;
        let prepared = tip.prepare(protocol_version, &executed.changes)?;
        let state_root = cpu.seconds();
        let governance = changed_governance(tip.state(), &executed.changes)?;
        let next_config = self.active_config.after(governance.as_ref());
        let next_readers = governance.as_ref().map(ActiveConfig::readers_in);
        let next_members = governance.as_ref().map(members);
        let first = transactions.first().map(|recovered| &recovered.transaction);
        let carried = self.carried_in(tip, first)?;
        let next_sealers = governance.map_or_else(|| parent.next_sealers.clone(), |found| found.sealers());
        if carried.as_ref().is_some_and(|carried| carried.sealers != next_sealers) {
            return Err(invalid("the recovery it begins with was not carried out"));
        }
        let roots = Roots::of(
            &*self.clock,
            self.suite.as_ref(),
            &transactions,
            &executed.receipts,
            prepared.state_root(),
            transactions_root,
        );
        let snapshots = tip
            .snapshots()
            .next(parent.height + 1, self.active_config.config().snapshot_interval);
        let section = Section {
            protocol_version,
            unix_ms,
            proposer: Bytes::copy_from_slice(proposer.as_bytes()),
            next_sealers: next_sealers.hash(hash_fn),
            genesis: None,
            proof_roots: Some(roots.proofs),
            totals: tip.next_totals(&executed.receipts),
            snapshot: prepared.snapshot(),
            snapshot_schedule: (snapshots != tip.genesis().snapshots()).then_some(snapshots),
        };
        let header = Header {
            parent_hash: parent.hash,
            beneficiary: beneficiary(Some(proposer), hash_fn),
            state_root: prepared.state_root(),
            transactions_root: roots.transactions,
            receipts_root: roots.receipts,
            logs_bloom: executed.logs_bloom,
            number: parent.height + 1,
            gas_limit: self.active_config.config().gas,
            gas_used: executed.gas_used,
            timestamp: unix_ms / 1000,
            extra_data: Bytes::copy_from_slice(section.hash(hash_fn).as_slice()),
            base_fee_per_gas: Some(0),
            ..Header::default()
        };
        let hash = althing_types::block::header_hash(&header, hash_fn);
        let senders = transactions.iter().map(|recovered| recovered.sender).collect();
        let transactions = transactions
            .into_iter()
            .map(|recovered| recovered.transaction)
            .collect();
        let block = Arc::new(Block {
            header,
            section,
            transactions,
        });
        let sealed = SealedBlock {
            block,
            hash,
            senders,
            executed,
            prepared,
            next_sealers,
            next_config,
            next_readers,
            next_members,
            carried,
            seconds: 0.0,
        };
        Ok((
            sealed,
            StageTimes {
                roots: roots.seconds,
                state_root,
                ..StageTimes::default()
            },
        ))
    }
}

fn proposer_of(block: &Block) -> Result<NodeId, AssembleError> {
    block.section.proposer().ok_or_else(|| invalid("it names no proposer"))
}

fn invalid(why: impl Into<String>) -> AssembleError {
    AssembleError::Invalid(why.into())
}

/// Returns this node's result if it equals the proposed `block`.
fn compare(
    (sealed, times): (SealedBlock, StageTimes),
    block: &Block,
) -> Result<(SealedBlock, StageTimes), AssembleError> {
    match difference(&sealed.block, block) {
        None => Ok((sealed, times)),
        Some(field) => Err(invalid(field)),
    }
}

/// Describes the first field in which a proposed block differs from this node's result.
fn difference(own: &Block, found: &Block) -> Option<String> {
    let a = &own.header;
    let b = &found.header;
    let fields: [(&str, String, String); 9] = [
        ("parentHash", a.parent_hash.to_string(), b.parent_hash.to_string()),
        ("number", a.number.to_string(), b.number.to_string()),
        ("stateRoot", a.state_root.to_string(), b.state_root.to_string()),
        (
            "transactionsRoot",
            a.transactions_root.to_string(),
            b.transactions_root.to_string(),
        ),
        ("receiptsRoot", a.receipts_root.to_string(), b.receipts_root.to_string()),
        ("gasUsed", a.gas_used.to_string(), b.gas_used.to_string()),
        ("gasLimit", a.gas_limit.to_string(), b.gas_limit.to_string()),
        ("timestamp", a.timestamp.to_string(), b.timestamp.to_string()),
        ("section", format!("{:?}", own.section), format!("{:?}", found.section)),
    ];
    let differing = fields.into_iter().find(|(_, own, found)| own != found);
    match differing {
        Some((field, own, found)) => Some(format!("{field} is {found}, this node computes {own}")),
        None if a != b => Some("its header differs outside the named fields".to_owned()),
        None => None,
    }
}
