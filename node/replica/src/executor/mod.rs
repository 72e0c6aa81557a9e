//! The executor task of a group, which builds, executes, commits and imports blocks.
//!
//! It takes jobs from the consensus and sync tasks in the order of their arrival. The result of executing a proposal is
//! cached, so that committing it needs no second execution. No other task appends blocks to the ledger.

mod import;
mod progress;
mod recovery;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_consensus::{BuiltBlock, Candidate, Head, Outcome, Slot};
use althing_ledger::BlockCommit;
use althing_replication::gossip::GossipEvent;
use althing_types::events::GroupEvent;
use althing_types::{B256, Block, CommitCertificate, RecoveredTransaction};
use tracing::{debug, info, warn};

use self::progress::{CommitCounts, Progress};
use crate::block::assemble::{AssembleError, Parent, SealedBlock, StageTimes};
use crate::context::Context;
use crate::event::DriverEvent;
use crate::halt_reason::HaltReason;
use crate::job::Job;
use crate::queue::Events;
use crate::recovery::{AdoptedRecovery, RecoveryFile};
use crate::sync::SyncEvent;
use crate::task::{NextPoll, Task};
use crate::txpool::{Cost, costs_of, taken_by};

/// The maximum number of executed but uncommitted blocks in the cache. The consensus discards those that it no longer
/// needs.
const CANDIDATES_MAX: usize = 16;
/// How long the executor pauses, in milliseconds, when the queue of the consensus or sync task is nearly full.
const BACKPRESSURE_MS: u64 = 10;
/// A cancellation flag that is never set. It is used for certified blocks, because cancelling their execution would
/// halt the group.
static NOT_CANCELLED: AtomicBool = AtomicBool::new(false);

/// The task that builds, executes, commits and imports a group's blocks.
pub(crate) struct Executor {
    context: Arc<Context>,
    jobs: Events<Job>,
    installed: RecoveryFile,
    /// The quorum-recovery document that this node has adopted, according to its vote log.
    adopted: Option<AdoptedRecovery>,
    candidates: HashMap<B256, SealedBlock>,
    progress: Progress,
}

impl Task for Executor {
    fn poll(&mut self) -> NextPoll {
        let context = &self.context;
        let is_halted = context.halt.reason().is_some();
        let is_ahead = context.driver.is_nearly_full() || context.sync.is_nearly_full();
        if is_ahead && !is_halted && !context.is_stopping() {
            return NextPoll::At(context.clock.monotonic_ms() + BACKPRESSURE_MS);
        }
        match self.jobs.try_recv().map(|job| *job) {
            Ok(Job::Stop) => return NextPoll::Never,
            Ok(job) if !is_halted => self.work(job),
            Ok(_) | Err(_) => {}
        }
        NextPoll::new(!self.jobs.is_empty(), None)
    }
}

impl Executor {
    pub(crate) fn new(
        context: Arc<Context>,
        jobs: Events<Job>,
        installed: RecoveryFile,
        adopted: Option<AdoptedRecovery>,
    ) -> Self {
        Self {
            context,
            jobs,
            installed,
            adopted,
            candidates: HashMap::new(),
            progress: Progress::default(),
        }
    }

    fn work(&mut self, job: Job) {
        match job {
            Job::Stop => {}
            Job::Build {
                slot,
                parent,
                may_be_empty,
            } => self.build(slot, parent, may_be_empty),
            Job::Execute { parent, candidate } => self.execute(parent, &candidate),
            Job::Discard(hash) => {
                self.candidates.remove(&hash);
            }
            Job::Install(installed) => self.installed = installed,
            Job::Recover(adopted) => {
                self.adopted = Some(adopted.clone());
                self.notify(DriverEvent::Recovering(adopted));
            }
            Job::Commit { candidate, certificate } => self.commit_decided(&candidate, certificate),
            Job::Import { peer, blocks } => self.import(peer, blocks),
        }
    }

    fn head(&self) -> Parent {
        let head = self.context.ledger.head();
        Parent {
            height: head.height,
            hash: head.hash,
            unix_ms: head.unix_ms(),
        }
    }

    fn notify(&self, event: DriverEvent) {
        self.context.driver.send(event);
    }

    fn fatal(&self, action: &str, reason: HaltReason) {
        self.context.halt.halt(reason.context(action));
        self.notify(DriverEvent::Halted);
    }

    fn build(&mut self, slot: Slot, parent: Head, may_be_empty: bool) {
        let head = self.head();
        if head.hash != parent.hash {
            debug!(
                height = slot.height,
                "the parent is no longer the head, nothing is built on it"
            );
            return self.notify(DriverEvent::Built { slot, built: None });
        }
        let context = &self.context;
        let count = context.assembler.active_config().config().transactions;
        let offered = context.pool.offer(count as usize);
        let first = self.first(slot);
        if offered.is_empty() && !may_be_empty && first.is_none() {
            return self.notify(DriverEvent::Built { slot, built: None });
        }
        context.gossip.send(GossipEvent::Building);
        let wall_ms = context.clock.unix_ms();
        let built = context
            .assembler
            .build(&context.ledger, &head, first, offered, &context.own, wall_ms);
        match built {
            Ok((sealed, exclusions, times)) => {
                context.pool.with(|pool| {
                    if let Some(interrupted) = exclusions.interrupted {
                        // Charging the time delays this client's next transaction.
                        let cost = Cost::new(interrupted.micros, 0, 0, &context.assembler.active_config().limits());
                        pool.charge(std::iter::once((interrupted.sender, cost)));
                        let hash = interrupted.hash;
                        if interrupted.was_alone && pool.was_too_long(hash) {
                            warn!(%hash, "a transaction takes more time than a block may, and is dropped");
                        }
                    }
                    exclusions.unusable.iter().for_each(|hash| pool.drop_unusable(hash));
                });
                self.record(times);
                let built = (may_be_empty || !sealed.block.transactions.is_empty()).then(|| self.keep(sealed));
                self.notify(DriverEvent::Built { slot, built });
            }
            Err(AssembleError::Fatal(why)) => self.fatal("build a block", why),
            Err(other) => {
                warn!(height = slot.height, "no block was built: {other}");
                self.notify(DriverEvent::Built { slot, built: None });
            }
        }
    }

    fn keep(&mut self, sealed: SealedBlock) -> BuiltBlock {
        let candidate = Candidate {
            height: sealed.block.height(),
            parent: sealed.block.header.parent_hash,
            hash: sealed.hash,
            unix_ms: sealed.block.section.unix_ms,
            bytes: sealed.block.encode().into(),
        };
        let next_sealers = sealed.next_sealers.clone();
        self.context.blocks.keep(sealed.hash, Arc::clone(&sealed.block));
        self.insert(sealed);
        BuiltBlock {
            candidate,
            next_sealers,
        }
    }

    fn insert(&mut self, sealed: SealedBlock) {
        if self.candidates.len() >= CANDIDATES_MAX {
            let height = self.context.ledger.head().height;
            self.candidates.retain(|_, old| old.block.height() > height);
        }
        if self.candidates.len() < CANDIDATES_MAX {
            self.candidates.insert(sealed.hash, sealed);
        }
    }

    fn execute(&mut self, parent: B256, candidate: &Candidate) {
        let hash = candidate.hash;
        let outcome = match self.candidates.get(&hash) {
            Some(known) => self.check_recovery(known).map(|()| known.next_sealers.clone()),
            None if parent != self.head().hash => Err(AssembleError::Invalid(
                "its parent is not the head of this node".to_owned(),
            )),
            None => self
                .verify(candidate, &self.context.execution.begin(hash))
                .and_then(|sealed| {
                    self.check_recovery(&sealed)?;
                    let next_sealers = sealed.next_sealers.clone();
                    self.insert(sealed);
                    Ok(next_sealers)
                }),
        };
        self.context.execution.end();
        let outcome = match outcome {
            Ok(next_sealers) => Outcome::Valid { next_sealers },
            Err(AssembleError::Fatal(why)) => return self.fatal("execute a block", why),
            Err(other) => {
                warn!(height = candidate.height, %hash, "a proposal is not voted for: {other}");
                Outcome::Invalid {
                    reason: other.to_string(),
                }
            }
        };
        self.notify(DriverEvent::Executed { hash, outcome });
    }

    fn verify(&self, candidate: &Candidate, cancel: &AtomicBool) -> Result<SealedBlock, AssembleError> {
        let context = &self.context;
        let block = context
            .blocks
            .get(&candidate.hash, &candidate.bytes)
            .map_err(|e| AssembleError::Invalid(e.to_string()))?;
        self.verify_block(&block, cancel)
    }

    fn verify_block(&self, block: &Block, cancel: &AtomicBool) -> Result<SealedBlock, AssembleError> {
        let context = &self.context;
        let recovered = self.senders(block)?;
        let (sealed, times) = context
            .assembler
            .verify(&context.ledger, &self.head(), block, recovered, cancel)?;
        self.record(times);
        Ok(sealed)
    }

    /// Returns the block's transactions with their senders. Senders are taken from the pool where possible, and
    /// otherwise recovered from the signatures in parallel.
    fn senders(&self, block: &Block) -> Result<Vec<RecoveredTransaction>, AssembleError> {
        let context = &self.context;
        let known = context
            .pool
            .known(block.transactions.iter().map(|transaction| transaction.hash()));
        let missing: Vec<_> = block
            .transactions
            .iter()
            .zip(&known)
            .filter(|(_, sender)| sender.is_none())
            .map(|(transaction, _)| Arc::clone(transaction))
            .collect();
        let mut recovered = context.pool.senders(&missing).into_iter();
        let mut result = Vec::with_capacity(block.transactions.len());
        for (transaction, sender) in block.transactions.iter().zip(known) {
            result.push(match sender {
                Some(sender) => RecoveredTransaction {
                    transaction: Arc::clone(transaction),
                    sender,
                },
                None => match recovered.next() {
                    Some(Ok(recovered)) => recovered,
                    Some(Err(error)) => return Err(AssembleError::Invalid(error.to_string())),
                    None => {
                        return Err(AssembleError::Fatal(HaltReason::internal(
                            "fewer senders than transactions",
                        )));
                    }
                },
            });
        }
        Ok(result)
    }

    fn commit_decided(&mut self, candidate: &Candidate, certificate: CommitCertificate) {
        let head = self.head();
        if candidate.height <= head.height {
            return debug!(height = candidate.height, "sync wrote this block already");
        }
        let sealed = match self.candidates.remove(&candidate.hash) {
            Some(sealed) => Ok(sealed),
            None => self.verify(candidate, &NOT_CANCELLED),
        };
        match sealed {
            Ok(sealed) => {
                self.write(sealed, certificate);
            }
            Err(error) => self.fatal(
                &format!(
                    "block {} {} is certified but cannot be committed",
                    candidate.height, candidate.hash
                ),
                error.of_certified_block(),
            ),
        }
        self.candidates.retain(|_, kept| kept.block.height() > candidate.height);
    }

    /// Commits a block to the ledger, updates the pool and the configuration, and notifies the other tasks. Returns
    /// `true` once the block is durable, or halts the group and returns `false` if the write fails.
    fn write(&mut self, sealed: SealedBlock, certificate: CommitCertificate) -> bool {
        let started = self.context.clock.monotonic();
        let cpu = self.context.clock.cpu_timer();
        let SealedBlock {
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
            seconds,
        } = sealed;
        let height = block.height();
        let consumed = taken_by(&block, &senders, &executed.changes);
        let random_ids = self.context.assembler.used().of_block(&block, &senders);
        let transactions = block.transactions.len();
        let limits = self.context.assembler.active_config().limits();
        let costs = costs_of(&block, &senders, &executed, seconds, &limits);
        let committed = BlockCommit {
            block,
            hash,
            receipts: executed.receipts,
            senders,
            prepared,
            certificate,
            next_sealers,
            recovered_sealers: carried.map(|carried| carried.sealers),
        };
        if let Err(error) = self.context.ledger.commit(committed) {
            self.fatal(&format!("write block {height}"), error.into());
            return false;
        }
        let context = &self.context;
        context.assembler.used().follow(random_ids);
        let active_config = context.assembler.active_config();
        let less_gas = next_config.gas < active_config.config().gas;
        active_config.set(next_config);
        if let Some(readers) = next_readers {
            active_config.set_readers(readers);
        }
        if let Some(members) = next_members {
            context.group_sender.members().set(members);
            context.local_settings.warn_of_votes(&context.ledger, active_config);
        }
        if less_gas {
            context.pool.with(|pool| pool.drop_above_gas(next_config.gas));
        }
        context.pool.included(height, consumed, costs.into_iter());
        let seconds = self.context.clock.elapsed(started).as_secs_f64();
        context.metrics.committed(height, transactions, seconds);
        context.metrics.stage("commit", cpu.seconds());
        debug!(height, %hash, transactions, milliseconds = (seconds * 1000.0).round(), "block committed");
        if let Some(CommitCounts { blocks, transactions }) =
            self.progress.committed(transactions, self.context.clock.monotonic())
        {
            info!(
                height,
                blocks, transactions, "blocks committed since the last such line"
            );
        }
        context
            .host
            .publish(&mut std::iter::once(GroupEvent::Committed { height, hash }));
        context.sync.send(SyncEvent::Committed);
        self.notify(DriverEvent::Written { height, transactions });
        // Halt on an unsupported version now, not at the next block: in an idle group the node would look healthy until
        // then.
        if let Err(why) = context.assembler.rules_after(height) {
            self.fatal("the committee has raised the protocol version", why);
        }
        true
    }

    fn record(&self, times: StageTimes) {
        let metrics = &self.context.metrics;
        metrics.stage("execute", times.execute);
        metrics.stage("roots", times.roots);
        metrics.stage("state_root", times.state_root);
        metrics.speculated(times.parallel.adopted, times.parallel.discarded);
    }
}
