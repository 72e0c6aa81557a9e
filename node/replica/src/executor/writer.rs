//! Writes decided blocks to the ledger, and tells the pool, the clients and the other tasks about them.
//!
//! The executor either calls [`Writer::write`] itself, or passes the block to the [`WriterTask`]. At most one block is
//! being written at a time.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use althing_governance::SystemConfig;
use althing_ledger::BlockCommit;
use althing_types::NodeId;
use althing_types::events::GroupEvent;
use althing_types::permissions::Grantees;
use parking_lot::Mutex;
use tracing::{debug, info};

use super::progress::{CommitCounts, Progress};
use crate::context::Context;
use crate::event::DriverEvent;
use crate::halt_reason::HaltReason;
use crate::queue::{Events, Queue};
use crate::sync::SyncEvent;
use crate::task::{NextPoll, Task, TaskKind};
use crate::txpool::Taken;

/// A certified block, with what it changes outside the ledger. [`crate::block::assemble::SealedBlock`] describes the
/// fields that begin with `next`.
pub(super) struct Decided {
    pub(super) commit: BlockCommit,
    pub(super) taken: Arc<Taken>,
    pub(super) next_config: SystemConfig,
    pub(super) next_readers: Option<Grantees>,
    pub(super) next_members: Option<BTreeSet<NodeId>>,
}

/// Appends blocks to a group's ledger. The executor and the writer task share it.
pub(super) struct Writer {
    context: Arc<Context>,
    progress: Mutex<Progress>,
    /// The writer task's queue. `None` ends the task.
    queue: Queue<Option<Decided>>,
    is_busy: AtomicBool,
}

/// The task that writes a block while the executor works on the next one.
pub(crate) struct WriterTask {
    writer: Arc<Writer>,
    blocks: Events<Option<Decided>>,
}

impl Task for WriterTask {
    fn poll(&mut self) -> NextPoll {
        match self.blocks.try_recv().map(|block| *block) {
            Ok(Some(decided)) => {
                self.writer.write(decided);
                self.writer.is_busy.store(false, Ordering::Release);
                self.writer.context.host.wake(TaskKind::Executor);
            }
            Ok(None) => return NextPoll::Never,
            Err(_) => {}
        }
        NextPoll::new(!self.blocks.is_empty(), None)
    }
}

impl Writer {
    /// Creates the writer and its task, which the caller must start.
    pub(super) fn new(context: Arc<Context>) -> (Arc<Self>, WriterTask) {
        let (queue, blocks) = Queue::unbounded(&context.host, TaskKind::Writer);
        let writer = Arc::new(Self {
            context,
            progress: Mutex::default(),
            queue,
            is_busy: AtomicBool::new(false),
        });
        (Arc::clone(&writer), WriterTask { writer, blocks })
    }

    /// Passes a block to the writer task, which must not be busy. The task wakes the executor when it has finished.
    pub(super) fn write_in_background(&self, decided: Decided) {
        self.is_busy.store(true, Ordering::Release);
        self.queue.send(Some(decided));
    }

    /// Returns whether the writer task has yet to finish a block.
    pub(super) fn is_busy(&self) -> bool {
        self.is_busy.load(Ordering::Acquire)
    }

    /// Ends the writer task once it has finished its block.
    pub(super) fn stop(&self) {
        self.queue.send(None);
    }

    /// Commits a block to the ledger, updates the pool and the configuration, and notifies the other tasks. Returns
    /// `true` once the block is durable, or halts the group and returns `false` if the write fails.
    pub(super) fn write(&self, decided: Decided) -> bool {
        let context = &self.context;
        let started = context.clock.monotonic();
        let cpu = context.clock.cpu_timer();
        let Decided {
            commit,
            taken,
            next_config,
            next_readers,
            next_members,
        } = decided;
        let height = commit.block.height();
        let hash = commit.hash;
        let transactions = commit.block.transactions.len();
        let old_schedule = context.ledger.snapshots();
        if let Err(error) = context.ledger.commit(commit) {
            context.fail(HaltReason::from(error).context(&format!("write block {height}")));
            return false;
        }
        let active_config = context.assembler.active_config();
        let less_gas = next_config.gas < active_config.config().gas;
        active_config.set(next_config);
        let schedule = context.ledger.snapshots();
        if schedule != old_schedule {
            let interval = schedule.interval();
            let next_snapshot = schedule.after(height);
            info!(height, interval, next_snapshot, "the new snapshot interval is in force");
        }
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
        context.pool.included(height, &taken);
        let seconds = context.clock.elapsed(started).as_secs_f64();
        context.metrics.committed(height, transactions, seconds);
        context.metrics.stage("commit", cpu.seconds());
        debug!(height, %hash, transactions, milliseconds = (seconds * 1000.0).round(), "block committed");
        let summary = self.progress.lock().committed(transactions, context.clock.monotonic());
        if let Some(CommitCounts { blocks, transactions }) = summary {
            info!(
                height,
                blocks, transactions, "blocks committed since the previous summary in this log"
            );
        }
        context
            .host
            .publish(&mut std::iter::once(GroupEvent::Committed { height, hash }));
        context.sync.send(SyncEvent::Committed);
        context.driver.send(DriverEvent::Written { height, transactions });
        // Halt on an unsupported version or extension now, not at the next block: in an idle group the node would look healthy until
        // then.
        if let Err(why) = context.assembler.rules_after(height) {
            context.fail(why.context("a vote of the committee has passed"));
        }
        true
    }
}
