//! The parts of a running group that its tasks share.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use althing_consensus::{ConsensusStatus, Protocol};
use althing_crypto::{SigningKey, Suite};
use althing_ledger::Ledger;
use althing_replication::TurnTimes;
use althing_replication::gossip::GossipEvent;
use althing_replication::sync::silent;
use althing_types::NodeId;
use parking_lot::Mutex;

use crate::block::active_config::ActiveConfig;
use crate::block::assemble::Assembler;
use crate::block::blocks::BlockCache;
use crate::checkpoint::Trusted;
use crate::conflicts::LocalSettings;
use crate::env::{Clock, Host, Metrics};
use crate::event::DriverEvent;
use crate::fork::watch::Forks;
use crate::group_sender::GroupSender;
use crate::halt::Halt;
use crate::halt_reason::HaltReason;
use crate::incarnation::Incarnation;
use crate::job::{Job, RunningExecution};
use crate::latest::Latest;
use crate::own_account::OwnAccount;
use crate::pruning::Pruning;
use crate::queue::Queue;
use crate::snapshot::Joining;
use crate::stopped_log::StoppedLog;
use crate::sync::{SyncEvent, SyncView};
use crate::task::{NextPoll, Task, TaskKind};
use crate::txpool::{STANDSTILL_MS, TxPool};

/// The state that the tasks of a running group share. State that only one task uses belongs in that task.
pub(crate) struct Context {
    pub(crate) own: NodeId,
    /// The node's key, which signs votes and liveness attestations.
    pub(crate) key: Arc<dyn SigningKey>,
    pub(crate) account: OwnAccount,
    /// A random value that identifies the vote log's current state. A quorum-recovery document can list it to let this
    /// node vote again after it may have lost votes.
    pub(crate) incarnation: Incarnation,
    pub(crate) protocol: &'static dyn Protocol,
    pub(crate) suite: Arc<dyn Suite>,
    pub(crate) ledger: Ledger,
    pub(crate) assembler: Arc<Assembler>,
    pub(crate) active_config: ActiveConfig,
    pub(crate) local_settings: LocalSettings,
    pub(crate) pool: Arc<TxPool>,
    pub(crate) blocks: BlockCache,
    pub(crate) execution: RunningExecution,
    pub(crate) group_sender: GroupSender,
    pub(crate) forks: Forks,
    pub(crate) joining: Joining,
    pub(crate) trusted: Mutex<Trusted>,
    pub(crate) checkpoint_at_start: Option<althing_types::CheckpointFile>,
    pub(crate) pruning: Pruning,

    pub(crate) driver: Queue<DriverEvent>,
    pub(crate) jobs: Queue<Job>,
    pub(crate) sync: Queue<SyncEvent>,
    pub(crate) gossip: Queue<GossipEvent>,
    pub(crate) host: Arc<dyn Host>,
    /// The protocol versions and extensions that this program supports.
    pub(crate) versions: althing_execution::Versions,

    /// The latest status of the consensus, published by the consensus task.
    pub(crate) consensus: Latest<ConsensusStatus>,
    /// The durations of the leaders' recent turns, measured by the consensus task.
    pub(crate) turn_times: Mutex<TurnTimes>,
    /// Whether this node ever voted in this group, or knows that the group has had blocks; announced to peers.
    pub(crate) voted: AtomicBool,
    /// The latest state of block sync, including the peers' statuses, published by the sync task.
    pub(crate) view: Latest<SyncView>,
    pub(crate) stopping: AtomicBool,
    /// The vote log, once the consensus task has ended at an orderly stop.
    pub(crate) stopped_log: Mutex<Option<StoppedLog>>,
    pub(crate) halt: Halt,
    pub(crate) metrics: Arc<dyn Metrics>,
    pub(crate) clock: Arc<dyn Clock>,
}

impl Context {
    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Relaxed)
    }

    /// Halts the group on this node, and wakes the consensus task so that it ends.
    pub(crate) fn fail(&self, reason: HaltReason) {
        self.halt.halt(reason);
        self.driver.send(DriverEvent::Halted);
    }

    /// Returns the sealers that keep the group from starting or from making its next block. A node that has halted, is
    /// no member or is below its checkpoint cannot judge that, and returns none.
    pub(crate) fn silent_sealers(&self) -> Vec<NodeId> {
        let is_member = self.group_sender.members().includes_own();
        if !is_member || self.halt.reason().is_some() || self.awaited_checkpoint().is_some() {
            return Vec::new();
        }
        let consensus = self.consensus.load();
        let standstill = self.pool.with(|pool| pool.standstill());
        let is_stalled = standstill.duration_ms(consensus.head.height) >= STANDSTILL_MS;
        silent(
            self.own,
            self.ledger.genesis().height(),
            is_stalled,
            &consensus,
            &self.view.load(),
            self.clock.monotonic_ms(),
        )
    }

    /// Asks the host to run the task that `create` returns.
    pub(crate) fn spawn<T: Task + 'static>(
        self: &Arc<Self>,
        kind: TaskKind,
        create: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<()> {
        let context = Arc::clone(self);
        let guarded = move || -> Box<dyn Task> {
            let task = create();
            Box::new(HaltOnPanic { context, kind, task })
        };
        self.host.spawn(kind, Box::new(guarded))
    }
}

/// Wraps a task so that a panic halts the group, instead of leaving it silently stuck.
struct HaltOnPanic<T> {
    context: Arc<Context>,
    kind: TaskKind,
    task: T,
}

impl<T: Task> Task for HaltOnPanic<T> {
    fn poll(&mut self) -> NextPoll {
        catch_unwind(AssertUnwindSafe(|| self.task.poll())).unwrap_or_else(|_| {
            let why = format!(
                "its {} thread ended with a panic; report this with the log",
                self.kind.name()
            );
            self.context.halt.halt(HaltReason::internal(why));
            NextPoll::Never
        })
    }
}
