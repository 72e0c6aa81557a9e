//! Optimistic parallel execution of a block (ADR 0066).
//!
//! 1. The block's next transactions, called a *window*, are divided into *batches* of transactions that are likely to
//!    conflict.
//! 2. Each thread, or *lane*, executes batches speculatively while the block's state stays unchanged.
//! 3. In block order, each result is *adopted* if everything that it read is unchanged. Otherwise the transaction is
//!    executed again serially.
//!
//! ```text
//! window ─▶ batches ─▶ lane (one for each thread) ─▶ speculation ─▶ checked and adopted, in the block's order
//! ```
//!
//! Only `lane` and `speculation` matter for correctness. The other modules decide what to try, which affects only
//! speed.

mod batches;
mod lane;
mod speculation;
mod weight;
mod workers;

use std::collections::VecDeque;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use althing_types::{Address, B256, RecoveredTransaction};

use self::batches::{Declarations, batches};
use self::lane::{Run, Task};
pub(crate) use self::speculation::Speculation;
use self::weight::Weight;
pub use self::workers::Workers;
use crate::evm::Machine;
use crate::{BlockContext, Rules};

/// The number of transactions per thread that a block's first pass of speculative parallel execution covers. Later
/// passes grow up to `WINDOW_MAX`.
const WINDOW_FIRST: usize = 16;
const WINDOW_MAX: usize = 256;
/// The target number of transaction batches per thread in parallel execution. With several each, the other threads can
/// take over the share of one that starts late.
const BATCHES_OF_THREAD: usize = 8;

/// Statistics on the parallel execution of one block. Durations are processor time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ParallelReport {
    /// The number of transactions whose speculative result was used.
    pub adopted: usize,
    /// The number of transactions whose speculative result was discarded.
    pub discarded: usize,
    /// The processor time spent on speculative results that were discarded.
    pub wasted: Duration,
    /// The processor time used by the worker threads. Add it to the calling thread's time to get the block's total.
    pub elsewhere: Duration,
}

/// A view of a partly executed block, with its number of transactions and its work (metered execution time) so far.
pub(crate) struct Progress<'b, 'a> {
    pub(crate) rules: &'b Rules,
    pub(crate) block: &'b BlockContext,
    pub(crate) machine: &'b Machine<'a>,
    pub(crate) transactions: usize,
    pub(crate) work: u64,
}

/// Schedules the speculative execution of one block's transactions, and holds the results until they are needed.
pub(crate) struct Speculator<'a> {
    workers: &'a Workers,
    weight: Weight,
    declarations: Declarations,
    /// The hash, sender and speculative result of each scheduled transaction that the block has not reached yet.
    window: VecDeque<(B256, Address, Option<Run>)>,
    /// For each thread, the work (metered execution time) of its speculative results that have not been used so far.
    /// Empty between rounds of speculation.
    unused: Vec<u64>,
    adopted_work: u64,
    /// The work (metered execution time) that each thread may spend in a round of speculation. After each round, the
    /// largest amount that a thread wasted is deducted, which bounds the delay to the block.
    credit: u64,
    /// The maximum number of transactions in the next round of speculation.
    size: usize,
    /// The number of transactions to execute serially before speculating again. `next_pause` is the basis for the next
    /// back-off.
    pause: usize,
    next_pause: usize,
    report: ParallelReport,
}

impl<'a> Speculator<'a> {
    pub(crate) fn new(workers: &'a Workers, block: &BlockContext) -> Self {
        let threads = workers.threads();
        let limits = &block.limits;
        Self {
            workers,
            weight: Weight::new(workers.heavy),
            declarations: Declarations::default(),
            window: VecDeque::new(),
            unused: Vec::new(),
            adopted_work: 0,
            credit: limits
                .resources
                .transaction_work
                .min(limits.resources.block_work / threads as u64),
            size: WINDOW_FIRST * threads,
            pause: 0,
            next_pause: 0,
            report: ParallelReport::default(),
        }
    }

    /// Executes some of the `upcoming` transactions in parallel, unless earlier results are still pending, speculation
    /// is paused, or it would not pay off.
    pub(crate) fn speculate<'t>(
        &mut self,
        progress: &Progress<'_, '_>,
        upcoming: impl Iterator<Item = &'t RecoveredTransaction>,
    ) {
        if !self.window.is_empty() {
            return;
        }
        self.close_window();
        let time = || (self.workers.clock)() + self.report.elsewhere;
        // The first transaction always runs serially: it may carry a recovery, and it gives the first estimate of work.
        if !self.weight.is_heavy(progress.transactions, time) || self.pause > 0 || progress.transactions == 0 {
            return;
        }
        let threads = self.workers.threads();
        let limits = &progress.block.limits;
        let mean = (progress.work / progress.transactions as u64).max(1);
        let work_left = limits.resources.block_work.saturating_sub(progress.work);
        let budget = self.credit.min(work_left);
        // Half of the budget is left for transactions above the mean.
        let affordable = (budget / mean).div_ceil(2) * threads as u64;
        let room = (limits.transactions as usize).saturating_sub(progress.transactions);
        let size = self.size.min(room).min(affordable.min(work_left / mean) as usize);
        let window: Vec<_> = upcoming.take(size).collect();
        let journal = &progress.machine.ctx.journaled_state;
        let batch_size = window.len().div_ceil(threads * BATCHES_OF_THREAD);
        let batches = batches(&window, batch_size, &mut self.declarations, journal.database.reader);
        if batches.len() < 2 || batches.iter().any(|batch| batch.len() > window.len() * 3 / 4) {
            return self.back_off(window.len());
        }
        let task = Task {
            rules: progress.rules,
            block: progress.block,
            cache: &journal.database,
            cancel: progress.machine.ctx.chain.cancel,
            clock: self.workers.clock,
            window: &window,
            batches: &batches,
            next_batch: AtomicUsize::new(0),
            budget,
            mean,
        };
        let Some(lanes) = self.workers.run(|lane| task.run_lane(lane)) else {
            return self.back_off(window.len());
        };
        let entries = window.iter().map(|it| (it.transaction.hash(), it.sender, None));
        self.window.extend(entries);
        self.report.elsewhere += lanes.iter().skip(1).map(|lane| lane.time).sum::<Duration>();
        for lane in lanes {
            self.unused.push(lane.work);
            for (index, run) in lane.runs {
                self.report.discarded += 1;
                self.report.wasted += run.time;
                self.window[index].2 = Some(run);
            }
        }
    }

    /// Passes the speculative result of the block's next transaction, if there is one, to `adopt`, which may reject it.
    /// Returns the value from `adopt` and the processor time of the speculation.
    pub(crate) fn turn<T>(
        &mut self,
        recovered: &RecoveredTransaction,
        adopt: impl FnOnce(Box<Speculation>) -> Option<T>,
    ) -> (Option<T>, Duration) {
        self.pause = self.pause.saturating_sub(1);
        // A leader leaves transactions out, but keeps the order of the others.
        let own = (recovered.transaction.hash(), recovered.sender);
        let entry = std::iter::from_fn(|| self.window.pop_front()).find(|(hash, sender, _)| (*hash, *sender) == own);
        let Some((_, _, Some(run))) = entry else {
            return (None, Duration::ZERO);
        };
        let adopted = run.speculation.and_then(adopt);
        if adopted.is_some() {
            self.unused[run.lane] -= run.work;
            self.adopted_work += run.work;
            self.report.adopted += 1;
            self.report.discarded -= 1;
            self.report.wasted -= run.time;
        }
        (adopted, run.time)
    }

    /// Returns the statistics so far. Speculative results that the block has not reached yet count as discarded.
    pub(crate) const fn report(&self) -> ParallelReport {
        self.report
    }

    /// Adjusts the size of the next round of speculation to how much of the last round's work (metered execution time)
    /// was used. Larger rounds spend less time waiting for threads, but have more conflicts.
    fn close_window(&mut self) {
        let Some(longest) = self.unused.iter().max() else {
            return;
        };
        self.credit = self.credit.saturating_sub(*longest);
        let wasted = self.unused.drain(..).sum::<u64>();
        let adopted = std::mem::take(&mut self.adopted_work);
        let threads = self.workers.threads();
        if wasted >= adopted {
            self.back_off(WINDOW_FIRST * threads);
        } else if wasted > adopted / 7 {
            self.size = (self.size / 2).max(WINDOW_FIRST * threads);
        } else {
            self.size = (self.size * 4).min(WINDOW_MAX * threads);
        }
    }

    /// Pauses speculation after an unprofitable attempt on `tried` transactions. Each pause is at least four times the
    /// previous one, so a block full of conflicts makes few attempts.
    fn back_off(&mut self, tried: usize) {
        self.next_pause = self.next_pause.max(tried).max(1).saturating_mul(4);
        self.pause = self.next_pause;
        self.size = WINDOW_FIRST * self.workers.threads();
    }
}
