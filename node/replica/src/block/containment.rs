//! Builds a proposal although some transactions make execution fail (ADR 0120).
//!
//! Normally the first attempt succeeds. After a fault, the leader builds *probes*: blocks from prefixes of the
//! transactions that it had tried, each executed serially, sealed and checked as a voter would. If one prefix passes
//! and the next longer one fails, the added transaction is a *culprit*. It is removed, and the search goes on with the
//! rest. Only these local experiments accuse a transaction, so neither a timeout nor a peer's message can.
//!
//! The search has a time limit, after which the longest prefix that has passed is proposed. The limit applies only once
//! a culprit is found or that prefix has a transaction, so every block makes progress.

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use althing_ledger::Tip;
use althing_types::{Address, B256, NodeId};
use tracing::warn;

use crate::block::assemble::{Assembler, Draft, SealedBlock, StageTimes};
use crate::block::error::{AssembleError, Fault, FaultKind};
use crate::block::fill::{Exclusions, Fate, FillRecord, Supply, Tried};
use crate::env::CpuTimer;
use crate::halt_reason::HaltReason;
use crate::txpool::Offer;

/// The factor by which the number of added transactions grows from one probe to the next while they pass. It starts
/// at 1 after a culprit, because further culprits often follow directly.
const GROWTH: usize = 8;

/// A transaction that makes the execution of a block fail.
#[derive(Clone, Debug)]
pub(crate) struct Culprit {
    pub(crate) hash: B256,
    pub(crate) sender: Address,
    pub(crate) fault: Fault,
    /// The CPU time that finding the transaction took, in microseconds.
    pub(crate) micros: u64,
    /// Whether the pool drops the transaction. It does not if the fault arose only from leaving out a transaction that did
    /// not fit, because other senders can fill a block so that any transaction is left out.
    pub(crate) is_dropped: bool,
}

/// A block that the leader has built.
#[derive(Debug)]
pub(crate) struct Proposal {
    pub(crate) sealed: SealedBlock,
    pub(crate) times: StageTimes,
    pub(crate) exclusions: Exclusions,
    /// The transactions from which the block was built, including those that were left out.
    pub(crate) tried: Vec<Tried>,
    /// Whether the leader has checked the block as a voter would.
    pub(crate) is_checked: bool,
}

/// A failed attempt to build a block.
struct Failure {
    fault: Fault,
    record: FillRecord,
}

/// The work of a leader on one proposal. It collects the culprits, whether or not a block results.
pub(crate) struct Containment<'a> {
    assembler: &'a Assembler,
    draft: &'a Draft,
    pub(crate) culprits: Vec<Culprit>,
    /// Measures the time since the last culprit was found.
    cpu: CpuTimer,
}

/// The state of the search for culprits.
struct Search {
    /// The transactions that were tried, without the culprits found so far.
    suspects: Vec<Tried>,
    /// The length of the longest prefix of `suspects` that is known to pass.
    passed: usize,
    /// The block that is proposed if the search ends now.
    best: Proposal,
    deadline: Duration,
}

impl Assembler {
    /// Builds a block without transactions on `tip`. `wall_ms` is the proposer's wall clock.
    ///
    /// # Errors
    ///
    /// Every failure is fatal, because no transaction can have caused it.
    pub fn build_empty(&self, tip: &Tip, proposer: &NodeId, wall_ms: u64) -> Result<SealedBlock, AssembleError> {
        let draft = Draft {
            tip: tip.clone(),
            first: None,
            proposer: *proposer,
            wall_ms,
        };
        Ok(Containment::new(self, &draft).empty_block()?.sealed)
    }
}

impl<'a> Containment<'a> {
    pub(crate) fn new(assembler: &'a Assembler, draft: &'a Draft) -> Self {
        Self {
            assembler,
            draft,
            culprits: Vec::new(),
            cpu: assembler.clock().cpu_timer(),
        }
    }

    /// Builds a block from as many of the offered transactions as fit, without those that make execution fail. If
    /// `is_cautious`, even a block that was built without a fault is checked as a voter would check it.
    ///
    /// # Errors
    ///
    /// Fails if the draft's first transaction cannot be included, or with a fatal error.
    pub(crate) fn propose(&mut self, mut offer: Offer, is_cautious: bool) -> Result<Proposal, AssembleError> {
        let supply = Supply {
            repeated: &[],
            offer: &mut offer,
        };
        let mut failure = match self.attempt(supply, None, is_cautious).map_err(AssembleError::Fatal)? {
            Ok(proposal) => return Ok(proposal),
            Err(failure) => failure,
        };
        warn!("a new block has failed, and is built again: {}", failure.fault);
        let mut search = self.begin_search()?;
        let mut is_retry = false;
        loop {
            let record = failure.record;
            search.suspects = record.tried;
            let found_before = self.culprits.len();
            let is_clean = self.search(&mut search, &mut offer).map_err(AssembleError::Fatal)?;
            // A fault that does not recur must not make this loop endless.
            let is_unexplained = is_retry && self.culprits.len() == found_before;
            is_retry = true;
            if record.is_complete || !is_clean || is_unexplained || self.is_late(&search) {
                let exclusions = &mut search.best.exclusions;
                exclusions.interrupted = exclusions.interrupted.or(record.exclusions.interrupted);
                return Ok(search.best);
            }
            // The fault has aborted the filling, so the offer has further transactions.
            let supply = Supply {
                repeated: &search.suspects,
                offer: &mut offer,
            };
            let attempt = self.attempt(supply, Some(search.deadline), true);
            match attempt.map_err(AssembleError::Fatal)? {
                Ok(proposal) => return Ok(proposal),
                Err(next) => failure = next,
            }
        }
    }

    /// Finds the culprits among the transactions from which a block was built that has failed a voter's check.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::propose`].
    pub(crate) fn examine(&mut self, tried: Vec<Tried>) -> Result<(), AssembleError> {
        let mut search = self.begin_search()?;
        search.suspects = tried;
        let searched = self.search(&mut search, &mut Offer::default());
        searched.map(drop).map_err(AssembleError::Fatal)
    }

    /// Builds and checks a block without pool transactions.
    ///
    /// # Errors
    ///
    /// Fails if the draft's first transaction cannot be included. The failure of an empty block is fatal, because no
    /// transaction can have caused it.
    fn empty_block(&self) -> Result<Proposal, AssembleError> {
        let error = match self.probe(&[]).map_err(AssembleError::Fatal)? {
            Ok(proposal) => return Ok(proposal),
            Err(failure) => AssembleError::Fault(failure.fault),
        };
        if self.draft.first.is_none() {
            let reason = error.into_halt_reason().context("even an empty block fails");
            return Err(AssembleError::Fatal(reason));
        }
        let draft = self.draft;
        self.assembler.build_empty(&draft.tip, &draft.proposer, draft.wall_ms)?;
        Err(error)
    }

    fn begin_search(&self) -> Result<Search, AssembleError> {
        Ok(Search {
            suspects: Vec::new(),
            passed: 0,
            best: self.empty_block()?,
            deadline: self.assembler.clock().monotonic() + self.assembler.budget().start,
        })
    }

    /// Returns whether the search must end because its time is over and it has made progress.
    fn is_late(&self, search: &Search) -> bool {
        let has_progress = !self.culprits.is_empty() || !search.best.sealed.block.transactions.is_empty();
        has_progress && self.assembler.clock().monotonic() >= search.deadline
    }

    /// Removes the culprits from the suspects, and charges their clients in `offer`. Returns whether all remaining
    /// suspects have passed together, which is not so if the time ran out.
    fn search(&mut self, search: &mut Search, offer: &mut Offer) -> Result<bool, HaltReason> {
        // The failure of the shortest prefix that is known to fail.
        let mut shortest: Option<Failure> = None;
        // The first probe repeats the whole attempt, which may have failed only because it ran in parallel.
        let mut stride = search.suspects.len();
        loop {
            if let Some(failure) = shortest.take_if(|it| it.record.tried.len() <= search.passed + 1) {
                let Some(culprit) = self.culprit_of(&failure, search)? else {
                    return Ok(false);
                };
                let micros = self.accuse(&failure.record.tried[culprit], failure.fault);
                offer.charge(search.suspects.remove(culprit).origin, micros);
                if culprit < search.passed {
                    search.passed = 0;
                }
                stride = 1;
            }
            if search.passed >= search.suspects.len() {
                return Ok(true);
            }
            if self.is_late(search) {
                return Ok(false);
            }
            let length = match shortest.as_ref().map(|failure| failure.record.tried.as_slice()) {
                Some([before @ .., last]) if last.fate == Fate::Aborted => before.len(),
                Some(failed) => search.passed.midpoint(failed.len()),
                None => search.suspects.len().min(search.passed.saturating_add(stride)),
            };
            let outcome = self.probe(&search.suspects[..length])?;
            let is_interrupted = was_interrupted(&outcome);
            match outcome {
                Ok(proposal) if is_interrupted => {
                    search.best.exclusions.interrupted = proposal.exclusions.interrupted;
                    if proposal.tried.len() > search.passed {
                        search.best = proposal;
                    }
                    return Ok(false);
                }
                Ok(proposal) => {
                    search.best = proposal;
                    search.passed = length;
                    stride = stride.saturating_mul(GROWTH);
                }
                Err(failure) if is_interrupted => {
                    search.best.exclusions.interrupted = failure.record.exclusions.interrupted;
                    return Ok(false);
                }
                Err(failure) => shortest = Some(failure),
            }
        }
    }

    /// Returns the index of the transaction that has caused `failure`, whose transactions pass without the last one.
    /// Returns `None` if the probes contradict each other or are interrupted.
    ///
    /// The last transaction is innocent if it fails only after a skipped one, which has left something behind.
    fn culprit_of(&self, failure: &Failure, search: &Search) -> Result<Option<usize>, HaltReason> {
        let tried = &failure.record.tried;
        let last = search.passed;
        if tried.len() != last + 1 {
            return Ok(None);
        }
        let skipped: Vec<usize> = (0..last).filter(|index| tried[*index].fate == Fate::Skipped).collect();
        // Bisect for the least number of skipped transactions with which the block fails.
        let mut least = 0;
        let mut failing = skipped.len();
        while least < failing {
            // None at all is the likeliest answer.
            let count = if least == 0 { 0 } else { least.midpoint(failing) };
            let kept = (0..=last).filter(|index| skipped[count..].binary_search(index).is_err());
            let kept: Vec<Tried> = kept.map(|index| tried[index].clone()).collect();
            match self.probe(&kept)? {
                outcome if was_interrupted(&outcome) => return Ok(None),
                Ok(_) => least = count + 1,
                Err(_) => failing = count,
            }
        }
        Ok(Some(failing.checked_sub(1).map_or(last, |index| skipped[index])))
    }

    /// Records a culprit, and returns the CPU time that finding it took, in microseconds.
    fn accuse(&mut self, tried: &Tried, fault: Fault) -> u64 {
        let cpu = std::mem::replace(&mut self.cpu, self.assembler.clock().cpu_timer());
        let micros = (cpu.seconds() * 1e6) as u64;
        self.culprits.push(Culprit {
            hash: tried.recovered.transaction.hash(),
            sender: tried.recovered.sender,
            fault,
            micros,
            is_dropped: tried.fate != Fate::NoRoom,
        });
        micros
    }

    /// Builds and checks a block from exactly these transactions.
    fn probe(&self, repeated: &[Tried]) -> Result<Result<Proposal, Failure>, HaltReason> {
        let supply = Supply {
            repeated,
            offer: &mut Offer::default(),
        };
        self.attempt(supply, Some(Duration::ZERO), true)
    }

    /// Builds a block once, and checks it if `is_checked`. `retry_until` is as in [`Assembler::build_once`].
    fn attempt(
        &self,
        supply: Supply<'_>,
        retry_until: Option<Duration>,
        is_checked: bool,
    ) -> Result<Result<Proposal, Failure>, HaltReason> {
        let mut record = FillRecord::default();
        let built = self.assembler.build_once(self.draft, supply, retry_until, &mut record);
        let checked = built.and_then(|(sealed, times)| {
            if is_checked {
                self.assembler
                    .check(&self.draft.tip, &sealed.block, &sealed.senders, &AtomicBool::new(false))?;
            }
            Ok((sealed, times))
        });
        let fault = match checked {
            Ok((sealed, times)) => {
                return Ok(Ok(Proposal {
                    sealed,
                    times,
                    exclusions: record.exclusions,
                    tried: record.tried,
                    is_checked,
                }));
            }
            Err(AssembleError::Fatal(reason)) => return Err(reason),
            Err(AssembleError::Fault(fault)) => fault,
            Err(invalid) => Fault::new(FaultKind::Error, invalid),
        };
        Ok(Err(Failure { fault, record }))
    }
}

/// Returns whether the time budget has ended a probe early. Such a probe says nothing about the transactions that it
/// did not finish.
const fn was_interrupted(outcome: &Result<Proposal, Failure>) -> bool {
    match outcome {
        Ok(proposal) => proposal.exclusions.interrupted.is_some(),
        Err(failure) => failure.record.exclusions.interrupted.is_some(),
    }
}
