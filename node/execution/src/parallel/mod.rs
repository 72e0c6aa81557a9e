//! Parallel execution (ADR 0066). Several threads *speculate*: they run the block's next transactions, a *window*, ahead of their turn.
//! In its turn a transaction's result is adopted if all that it read is unchanged. Otherwise it runs as it would without this module.
//!
//! ```text
//! window ─▶ batches ─▶ lane (one for each thread; the block stands still) ─▶ speculation ─▶ checked and adopted, in the block's order
//! ```
//!
//! Only `lane` and `speculation` have a part in the result. The rest decides what is tried, and can only cost time.

mod batches;
mod lane;
mod speculation;
mod workers;

use std::collections::VecDeque;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use althing_types::{Address, B256, RecoveredTransaction};

use self::batches::{Declarations, batches};
use self::lane::{Run, Task};
pub(crate) use self::speculation::Speculation;
pub use self::workers::Workers;
use crate::evm::Machine;
use crate::{BlockContext, Rules};

/// Transactions for each thread in a block's first window, and in the largest.
const WINDOW_FIRST: usize = 16;
const WINDOW_MAX: usize = 256;
/// Less work than this, about a dozen token transfers, is done before another thread is awake.
const WINDOW_WORK_MIN: u64 = 400_000;
/// With several batches for each thread, one that starts late leaves its share to the others.
const BATCHES_OF_THREAD: usize = 8;

/// How speculation went in one block. Times are processor time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ParallelReport {
    /// Transactions whose speculation was adopted.
    pub adopted: usize,
    /// Transactions whose speculation was of no use.
    pub discarded: usize,
    /// The time of those.
    pub wasted: Duration,
    /// The time of the pool's threads, adopted or not. The calling thread's clock misses it, so add it to get the block's whole time.
    pub elsewhere: Duration,
}

/// A block as far as it is executed.
pub(crate) struct Progress<'b, 'a> {
    pub(crate) rules: &'b Rules,
    pub(crate) block: &'b BlockContext,
    pub(crate) machine: &'b Machine<'a>,
    pub(crate) transactions: usize,
    pub(crate) work: u64,
}

/// Decides which transactions of one block run ahead, and keeps their results.
pub(crate) struct Speculator<'a> {
    workers: &'a Workers,
    declarations: Declarations,
    /// The hash and sender of each transaction of the window whose turn has not come.
    window: VecDeque<(B256, Address, Option<Run>)>,
    /// For each lane of the window, its work that is not adopted so far. Empty between windows.
    unused: Vec<u64>,
    adopted_work: u64,
    /// The work that one lane may do. The largest waste of each window is taken from it, so it bounds a block's delay.
    credit: u64,
    /// Transactions of the next window.
    size: usize,
    /// Transactions that run in order before it, and those after the next failure.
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
            declarations: Declarations::default(),
            window: VecDeque::new(),
            unused: Vec::new(),
            adopted_work: 0,
            credit: limits
                .transaction_work_max()
                .min(limits.block_work_max() / threads as u64),
            size: WINDOW_FIRST * threads,
            pause: 0,
            next_pause: 0,
            report: ParallelReport::default(),
        }
    }

    /// Runs a window of `upcoming` if one is due.
    pub(crate) fn speculate<'t>(
        &mut self,
        progress: &Progress<'_, '_>,
        upcoming: impl Iterator<Item = &'t RecoveredTransaction>,
    ) {
        // The first transaction has rules of its own, and tells how much work to expect.
        if !self.window.is_empty() || self.pause > 0 || progress.transactions == 0 {
            return;
        }
        self.close_window();
        if self.pause > 0 {
            return;
        }
        let threads = self.workers.threads();
        let limits = &progress.block.limits;
        let mean = (progress.work / progress.transactions as u64).max(1);
        let work_left = limits.block_work_max().saturating_sub(progress.work);
        let budget = self.credit.min(work_left);
        // Half of the budget is left for transactions above the mean.
        let affordable = (budget / mean).div_ceil(2) * threads as u64;
        let room = (limits.transactions as usize).saturating_sub(progress.transactions);
        let size = self.size.min(room).min(affordable.min(work_left / mean) as usize);
        let window: Vec<_> = upcoming.take(size).collect();
        if window.len() as u64 * mean < WINDOW_WORK_MIN {
            return self.back_off(window.len());
        }
        let journal = &progress.machine.ctx.journaled_state;
        let batch_size = window.len().div_ceil(threads * BATCHES_OF_THREAD);
        let batches = batches(&window, batch_size, &mut self.declarations, journal.database.reader);
        if batches.len() < 2 || batches.iter().any(|batch| batch.len() > window.len() * 3 / 4) {
            return self.back_off(window.len());
        }
        let task = Task {
            rules: progress.rules,
            block: progress.block,
            journal: &journal.inner.state,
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

    /// Begins a transaction's turn. `adopt` is given its speculation, if any, and may refuse it. Also returns the time of that speculation.
    pub(crate) fn turn<T>(
        &mut self,
        recovered: &RecoveredTransaction,
        adopt: impl FnOnce(Speculation) -> Option<T>,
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

    /// A speculation whose turn has not come counts as discarded.
    pub(crate) const fn report(&self) -> ParallelReport {
        self.report
    }

    /// Sets the pace by the part of the last window's work that was adopted. Larger windows wait less for threads, and meet more conflicts.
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

    /// Each pause is four times the last, so a block in which everything conflicts has few windows.
    fn back_off(&mut self, tried: usize) {
        self.next_pause = self.next_pause.max(tried).max(1).saturating_mul(4);
        self.pause = self.next_pause;
        self.size = WINDOW_FIRST * self.workers.threads();
    }
}
