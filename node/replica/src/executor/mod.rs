//! The executor task of a group, which builds, executes, commits and imports blocks.
//!
//! It takes jobs from the consensus and sync tasks in the order of their arrival. The result of executing a proposal is
//! cached, so that committing it needs no second execution.
//!
//! While further transactions wait, a second task writes each decided block, and the executor builds or verifies the
//! next one meanwhile (ADR 0105). It withholds the answer until the write has succeeded. The consensus therefore gets
//! the same events in the same order as without the overlap, and never votes on a block whose parent is not durable.

mod faults;
mod import;
mod progress;
mod recovery;
mod writer;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_consensus::{BuiltBlock, Candidate, Head, Outcome, Slot};
use althing_ledger::{BlockCommit, Tip};
use althing_replication::gossip::GossipEvent;
use althing_types::{B256, Block, CommitCertificate, HaltCause, RecoveredTransaction, SealerSet};
use tracing::{debug, warn};

use self::faults::UncheckedBlock;
use self::writer::{Decided, Writer, WriterTask};
use crate::block::assemble::{SealedBlock, StageTimes};
use crate::block::containment::{Containment, Culprit};
use crate::block::error::AssembleError;
use crate::block::fill::Exclusions;
use crate::context::Context;
use crate::event::DriverEvent;
use crate::halt_reason::HaltReason;
use crate::job::Job;
use crate::queue::Events;
use crate::recovery::{AdoptedRecovery, RecoveryFile};
use crate::task::{NextPoll, Task};
use crate::txpool::{Cost, Taken, costs_of, taken_by};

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
    writer: Arc<Writer>,
    overlap: Option<Overlap>,
    /// The oldest job, if it has left the queue but must wait for the writer task.
    postponed: Option<Job>,
    /// The last block that this node has built, unless it has been checked as a voter would check it.
    unchecked: Option<UncheckedBlock>,
    /// The monotonic time, in milliseconds, until which this node checks each of its blocks before it proposes it.
    cautious_until_ms: u64,
    /// The faulty transactions that the last job has found, until the pool is told.
    culprits: Vec<Culprit>,
}

/// The executor's state while the writer task writes a block.
struct Overlap {
    /// That block, as the parent of the next.
    tip: Tip,
    taken: Arc<Taken>,
    /// The answer to the one job that has been done on top of it.
    answer: Option<Answer>,
}

/// The result of building or verifying a block.
struct Answer {
    event: DriverEvent,
    /// The transactions that were left out of a block that was built.
    exclusions: Exclusions,
}

impl Task for Executor {
    fn poll(&mut self) -> NextPoll {
        let context = &self.context;
        // A write that fails halts the group before it ends, so the order of these two reads matters.
        let is_writing = self.writer.is_busy();
        let is_halted = context.halt.reason().is_some();
        let is_ahead = context.driver.is_nearly_full() || context.sync.is_nearly_full();
        if is_ahead && !is_halted && !context.is_stopping() {
            return NextPoll::At(context.clock.monotonic_ms() + BACKPRESSURE_MS);
        }
        if !is_writing && !is_halted {
            self.end_overlap();
        }
        let next = self.postponed.take();
        match next.or_else(|| self.jobs.try_recv().ok().map(|job| *job)) {
            Some(Job::Stop) => return NextPoll::Never,
            Some(_) | None if is_halted => {}
            Some(job) if self.must_wait(&job) => {
                self.postponed = Some(job);
                return NextPoll::WhenWoken;
            }
            Some(job) => self.work(job),
            None => {}
        }
        NextPoll::new(!self.jobs.is_empty(), None)
    }
}

impl Drop for Executor {
    fn drop(&mut self) {
        self.writer.stop();
    }
}

impl Executor {
    /// Creates the executor and its writer task. The caller must start both.
    pub(crate) fn new(
        context: Arc<Context>,
        jobs: Events<Job>,
        installed: RecoveryFile,
        adopted: Option<AdoptedRecovery>,
    ) -> (Self, WriterTask) {
        let (writer, task) = Writer::new(Arc::clone(&context));
        let executor = Self {
            context,
            jobs,
            installed,
            adopted,
            candidates: HashMap::new(),
            writer,
            overlap: None,
            postponed: None,
            unchecked: None,
            cautious_until_ms: 0,
            culprits: Vec::new(),
        };
        (executor, task)
    }

    /// Returns whether a job must wait until the writer task has finished.
    fn must_wait(&self, job: &Job) -> bool {
        self.overlap.as_ref().is_some_and(|overlap| {
            let may_overlap = matches!(job, Job::Build { .. } | Job::Execute { .. } | Job::Discard(_));
            !may_overlap || overlap.answer.is_some()
        })
    }

    /// Gives the answer that was withheld while a block was being written, if there is one.
    fn end_overlap(&mut self) {
        if let Some(answer) = self.overlap.take().and_then(|overlap| overlap.answer) {
            self.answer(answer);
        }
    }

    fn work(&mut self, job: Job) {
        match job {
            Job::Stop => {}
            Job::Build {
                slot,
                parent,
                may_be_empty,
            } => match self.build(slot, parent, may_be_empty) {
                Ok((built, exclusions)) => {
                    let event = DriverEvent::Built { slot, built };
                    self.answer(Answer { event, exclusions });
                }
                Err(why) => self.fatal("build a block", why),
            },
            Job::Execute { parent, candidate } => match self.execute(parent, &candidate) {
                Ok((outcome, cause)) => {
                    let hash = candidate.hash;
                    let event = DriverEvent::Executed { hash, outcome, cause };
                    let exclusions = Exclusions::default();
                    self.answer(Answer { event, exclusions });
                }
                Err(why) => self.fatal("execute a block", why),
            },
            Job::Check(hash) => match self.check_own_block(hash, &NOT_CANCELLED) {
                Err(AssembleError::Fatal(why)) => self.fatal("check a block", why),
                Ok(()) | Err(_) => self.drop_culprits(),
            },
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

    /// Returns the parent of the next block: the block that is being written, or else the ledger's head.
    fn tip(&self) -> Tip {
        match &self.overlap {
            Some(overlap) => overlap.tip.clone(),
            None => self.context.ledger.tip(),
        }
    }

    fn notify(&self, event: DriverEvent) {
        self.context.driver.send(event);
    }

    fn fatal(&self, action: &str, reason: HaltReason) {
        self.context.fail(reason.context(action));
    }

    /// Passes an answer to the pool and the consensus, or withholds it while the block's parent is being written.
    ///
    /// The pool must wait too. Until then it may accept a copy of a transaction that the parent includes, and dropping
    /// that copy as unusable would also drop its sender's later transactions.
    fn answer(&mut self, answer: Answer) {
        if let Some(overlap) = &mut self.overlap {
            overlap.answer = Some(answer);
            return;
        }
        let Answer { event, exclusions } = answer;
        self.drop_culprits();
        let context = &self.context;
        context.pool.with(|pool| {
            if let Some(interrupted) = exclusions.interrupted {
                // Charging the time delays this client's next transaction.
                let cost = Cost::new(interrupted.micros, 0, 0, &context.assembler.active_config().limits());
                pool.charge(std::iter::once((interrupted.sender, cost)));
                let hash = interrupted.hash;
                if interrupted.was_alone && pool.was_too_long(hash) {
                    warn!(%hash, "a transaction is dropped, because executing it takes longer than the time limit of a whole block");
                }
            }
            exclusions.unusable.iter().for_each(|hash| pool.drop_unusable(hash));
        });
        self.notify(event);
    }

    /// Builds a block from the pool. Returns it, unless there is none to propose, and the transactions that were left out.
    fn build(
        &mut self,
        slot: Slot,
        parent: Head,
        may_be_empty: bool,
    ) -> Result<(Option<BuiltBlock>, Exclusions), HaltReason> {
        let nothing = Ok((None, Exclusions::default()));
        if self.tip().head().hash != parent.hash {
            debug!(
                height = slot.height,
                "the parent is no longer the head, nothing is built on it"
            );
            return nothing;
        }
        let context = &self.context;
        let count = context.assembler.active_config().config().transactions;
        let unwritten = self.overlap.as_ref().map(|overlap| &*overlap.taken);
        let offered = context.pool.offer(count as usize, unwritten);
        let first = self.first(slot);
        if offered.is_empty() && !may_be_empty && first.is_none() {
            return nothing;
        }
        context.gossip.send(GossipEvent::Building);
        let draft = self.draft(first, context.clock.unix_ms());
        let mut containment = Containment::new(&context.assembler, &draft);
        let proposed = containment.propose(offered, self.is_cautious(&draft));
        self.culprits.append(&mut containment.culprits);
        match proposed {
            Ok(proposal) => {
                self.record(proposal.times);
                let sealed = proposal.sealed;
                let is_wanted = may_be_empty || !sealed.block.transactions.is_empty();
                self.unchecked = (is_wanted && !proposal.is_checked).then(|| UncheckedBlock {
                    hash: sealed.hash,
                    block: Arc::clone(&sealed.block),
                    senders: sealed.senders.clone(),
                    first: draft.first,
                    tried: proposal.tried,
                });
                Ok((is_wanted.then(|| self.keep(sealed)), proposal.exclusions))
            }
            Err(AssembleError::Fatal(why)) => Err(why),
            Err(other) => {
                warn!(height = slot.height, "no block was built: {other}");
                nothing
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
            let height = self.tip().head().height;
            self.candidates.retain(|_, old| old.block.height() > height);
        }
        if self.candidates.len() < CANDIDATES_MAX {
            self.candidates.insert(sealed.hash, sealed);
        }
    }

    /// Decides whether to vote for a proposal. A refusal comes with the cause with which the group halts if the block
    /// is certified nevertheless.
    fn execute(&mut self, parent: B256, candidate: &Candidate) -> Result<(Outcome, Option<HaltCause>), HaltReason> {
        let hash = candidate.hash;
        let cancel = self.context.execution.begin(hash);
        let outcome = self.next_sealers_if_valid(parent, candidate, &cancel);
        self.context.execution.end();
        match outcome {
            Ok(next_sealers) => Ok((Outcome::Valid { next_sealers }, None)),
            Err(AssembleError::Fatal(why)) => Err(why),
            Err(other) => {
                warn!(height = candidate.height, %hash, "this node does not vote for a proposed block: {other}");
                let reason = other.to_string();
                Ok((Outcome::Invalid { reason }, Some(other.halt_cause())))
            }
        }
    }

    fn next_sealers_if_valid(
        &mut self,
        parent: B256,
        candidate: &Candidate,
        cancel: &AtomicBool,
    ) -> Result<SealerSet, AssembleError> {
        let hash = candidate.hash;
        if let Err(error) = self.check_own_block(hash, cancel) {
            self.candidates.remove(&hash);
            return Err(error);
        }
        if let Some(known) = self.candidates.get(&hash) {
            return self.check_recovery(known).map(|()| known.next_sealers.clone());
        }
        if parent != self.tip().head().hash {
            return Err(AssembleError::Invalid(
                "its parent is not the head of this node".to_owned(),
            ));
        }
        let sealed = self.verify(candidate, cancel).map_err(|error| self.refuse(error))?;
        self.check_recovery(&sealed)?;
        let next_sealers = sealed.next_sealers.clone();
        self.insert(sealed);
        Ok(next_sealers)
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
        let (sealed, times) = context.assembler.verify(&self.tip(), block, recovered, cancel)?;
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
        if candidate.height <= self.context.ledger.head().height {
            return debug!(height = candidate.height, "sync wrote this block already");
        }
        let sealed = match self.candidates.remove(&candidate.hash) {
            Some(sealed) => Ok(sealed),
            None => self.verify(candidate, &NOT_CANCELLED),
        };
        match sealed {
            Ok(sealed) => {
                let decided = self.decide(sealed, certificate);
                self.write_or_overlap(decided);
            }
            Err(error) => self.fatal(
                &format!(
                    "block {} {} is certified but cannot be committed",
                    candidate.height, candidate.hash
                ),
                error.into_halt_reason(),
            ),
        }
        self.candidates.retain(|_, kept| kept.block.height() > candidate.height);
    }

    /// Records a certified block's randomids and costs, on which the next block depends, and returns what is left to write.
    fn decide(&mut self, sealed: SealedBlock, certificate: CommitCertificate) -> Decided {
        self.unchecked = None;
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
        let assembler = &self.context.assembler;
        assembler.used().follow(assembler.used().of_block(&block, &senders));
        let limits = assembler.active_config().limits();
        let costs = costs_of(&block, &senders, &executed, seconds, &limits);
        self.context.pool.with(|pool| pool.charge(costs.into_iter()));
        Decided {
            taken: Arc::new(taken_by(&block, &senders, &executed.changes)),
            commit: BlockCommit {
                block,
                hash,
                receipts: executed.receipts,
                senders,
                prepared,
                certificate,
                next_sealers,
                recovered_sealers: carried.map(|carried| carried.sealers),
            },
            next_config,
            next_readers,
            next_members,
        }
    }

    /// Writes a block, or passes it to the writer task if work on the next block can begin meanwhile.
    fn write_or_overlap(&mut self, decided: Decided) {
        let context = &self.context;
        let has_more_work = context.pool.size().executable > decided.commit.block.transactions.len();
        // New limits, sealers and permissions take effect only with the write.
        let changes_governance = decided.next_members.is_some();
        // The write reports a block that does not fit the ledger.
        if has_more_work
            && !changes_governance
            && let Ok(Some(tip)) = context.ledger.tip_after(&decided.commit)
        {
            let taken = Arc::clone(&decided.taken);
            self.overlap = Some(Overlap {
                tip,
                taken,
                answer: None,
            });
            self.writer.write_in_background(decided);
        } else {
            self.writer.write(decided);
        }
    }

    fn record(&self, times: StageTimes) {
        let metrics = &self.context.metrics;
        metrics.stage("execute", times.execute);
        metrics.stage("roots", times.roots);
        metrics.stage("state_root", times.state_root);
        metrics.speculated(times.parallel.adopted, times.parallel.discarded);
        metrics.overlapped(self.overlap.is_some().into());
    }
}
