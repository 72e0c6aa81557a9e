//! The handle to a running replica.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use althing_consensus::ConsensusStatus;
use althing_ledger::Ledger;
use althing_replication::gossip::GossipEvent;
use althing_types::Checkpoint;
use althing_types::available_range::HistoryStatus;
use althing_types::available_range::PastStatus;
use althing_types::status::SlowSealer;
use althing_types::{B256, HashFn, NodeId, Part};

use crate::block::assemble::Assembler;
use crate::bootstrap::folder::{Folders, POOL_FILE};
use crate::context::Context;
use crate::event::DriverEvent;
use crate::halt_reason::HaltReason;
use crate::recovery::RecoveryFile;
use crate::sync::{SyncEvent, SyncView};
use crate::task::TaskKind;
use crate::txpool::TxPool;

/// A running replica. Its host uses it to pass events in and to read its state, from any thread.
///
/// Dropping it does not end the tasks; [`Replica::request_stop`] does.
pub struct Replica {
    pub(crate) context: Arc<Context>,
    pub(crate) folders: Folders,
}

impl Replica {
    /// Reports that a peer of this group has connected or disconnected.
    pub fn peer(&self, id: NodeId, up: bool) {
        self.context.driver.send(DriverEvent::Peer { id, up });
        self.context.sync.send(SyncEvent::Peer { id, up });
        if up {
            self.context.gossip.send(GossipEvent::Connected(id));
        }
    }

    /// Applies the current contents of `group.N.checkpoint` and `group.N.recovery`. The group halts if its ledger
    /// contradicts the trusted checkpoint.
    pub fn install(&self, checkpoint: Option<Checkpoint>, installed: RecoveryFile) {
        if self.context.trusted.lock().installed != installed {
            self.context.driver.send(DriverEvent::Install(installed.clone()));
        }
        if let Err(reason) = self.context.set_trusted(checkpoint, installed) {
            self.halt(reason);
        }
        self.context.host.wake(TaskKind::Join);
    }

    /// Returns the height of the trusted checkpoint if the ledger has not reached it yet. Until it has, the node takes
    /// no part in the consensus.
    pub fn awaited_checkpoint(&self) -> Option<u64> {
        self.context.awaited_checkpoint()
    }

    /// Returns the height that this node had reached earlier if its ledger now ends below it, as after a restore or
    /// with an old copy of its disk.
    pub fn lost_height(&self) -> Option<u64> {
        self.context.lost_height()
    }

    /// Returns whether the ledger contradicts the trusted checkpoint or could have been forged by former sealers and is
    /// [not yet linked](HistoryStatus::unconfirmed) to it. Such a ledger must not be served to clients or backed up.
    pub fn may_be_forged(&self) -> bool {
        self.context.is_unconfirmed()
            || self
                .halted()
                .is_some_and(|why| why.cause == althing_types::HaltCause::Checkpoint)
    }

    /// Returns the newest block that can serve as a trusted checkpoint, if any. See
    /// [`HistoryStatus::latest_checkpoint`].
    pub fn latest_checkpoint(&self) -> Option<Checkpoint> {
        self.context.latest_checkpoint()
    }

    /// Returns this node's trusted and latest checkpoints, and the members that hold all historical states.
    pub fn history(&self) -> HistoryStatus {
        self.context.history()
    }

    /// Returns whether old blocks are being backfilled: this node lacks blocks that it should keep, and a connected
    /// member has the next one.
    pub fn fetches_old_blocks(&self) -> bool {
        let missing = self.ledger().oldest().receipt.saturating_sub(1);
        missing > 0 && !self.context.pruning.is_on() && !self.holders(Part::Receipt, missing).is_empty()
    }

    /// Halts the group on this node, for a fault that the host has found.
    pub fn halt(&self, reason: HaltReason) {
        self.context.halt.halt(reason);
        self.context.driver.try_send(DriverEvent::Halted);
    }

    /// Asks all tasks to end. The executor first writes every block that the consensus has decided.
    pub fn request_stop(&self) {
        self.context.stopping.store(true, Ordering::Relaxed);
        self.context.driver.send(DriverEvent::Stop);
        for kind in TaskKind::ALL {
            self.context.host.wake(kind);
        }
    }

    /// Returns whether [`Self::request_stop`] was called.
    pub fn is_stopping(&self) -> bool {
        self.context.is_stopping()
    }

    /// Records the last written block in the vote log, and saves the pending transactions for the next start. Call it
    /// after the tasks have ended. A failure is only logged.
    pub fn complete_stop(&self) {
        let stopped_log = self.context.stopped_log.lock().take();
        if let Some(Err(error)) = stopped_log.map(|log| log.complete(self.ledger().head().height)) {
            tracing::warn!("the last block is not recorded in the vote log: {error}");
        }
        self.context
            .pool
            .save(&self.folders.group.join(POOL_FILE), &self.folders.engines);
    }

    /// Returns the nodeID of this node.
    pub fn own(&self) -> NodeId {
        self.context.own
    }

    /// Returns whether this node is entitled to the group's blocks, either as a member or because `allow_free_node` is
    /// set.
    pub fn is_member(&self) -> bool {
        self.context.group_sender.members().includes_own()
    }

    /// Returns whether this node is a sealer or an observer of the group, according to its own ledger.
    pub fn is_listed(&self) -> bool {
        self.context.group_sender.members().ids().contains(&self.own())
    }

    /// Returns whether a new ledger has been completed from a snapshot. The host must then stop the replica and open it
    /// again.
    pub fn has_joined(&self) -> bool {
        self.context.joining.is_done()
    }

    /// Describes the progress of downloading a snapshot or of catching up to the trusted checkpoint, or returns `None`
    /// if neither is under way. The text completes a sentence that begins with the group's name.
    pub fn join_progress(&self) -> Option<String> {
        self.context.joining.unreadiness().or_else(|| {
            let checkpoint = self.awaited_checkpoint()?;
            let height = self.ledger().head().height;
            let failure = self.join_failure().map(|why| format!("; {why}")).unwrap_or_default();
            Some(format!(
                "catches up: it is at block {height}, below its checkpoint at block {checkpoint}{failure}"
            ))
        })
    }

    /// Returns why the last attempt to find a snapshot, or the headers below the trusted checkpoint, failed. Any peer
    /// can cause such a failure.
    pub fn join_failure(&self) -> Option<String> {
        self.context.joining.failure()
    }

    /// Returns the height at which two different blocks are certified, or `None` if no unresolved fork is known.
    pub fn forked_at(&self) -> Option<u64> {
        self.context.forks.height()
    }

    /// Returns which old blocks this node lacks and which members keep them, or `None` if the ledger is complete and
    /// pruning is off.
    pub fn past(&self) -> Option<PastStatus> {
        self.context.past()
    }

    /// Returns the connected members that announce that they hold the given part of the block at `height`.
    pub fn holders(&self, part: Part, height: u64) -> Vec<NodeId> {
        self.context.holders(part, height)
    }

    /// Returns the vote log's current random identifier. If this node has stopped voting because it may have lost
    /// votes, a quorum-recovery document must list this value to let it vote again (ADR 0095).
    pub fn incarnation(&self) -> B256 {
        self.context.incarnation.get()
    }

    /// Returns the consortium's hash function: Keccak-256 or SM3.
    pub fn hash_fn(&self) -> HashFn {
        self.context.suite.hash_fn()
    }

    /// Returns the group's ledger, for reading blocks and state.
    pub fn ledger(&self) -> &Ledger {
        &self.context.ledger
    }

    /// Returns the pool of pending transactions.
    pub fn pool(&self) -> &Arc<TxPool> {
        &self.context.pool
    }

    /// Returns the block assembler, which provides the current execution rules and block limits.
    pub fn assembler(&self) -> &Arc<Assembler> {
        &self.context.assembler
    }

    /// Returns the status of the consensus after its last step.
    pub fn consensus(&self) -> Arc<ConsensusStatus> {
        self.context.consensus.load()
    }

    /// Returns the reason why the node's key cannot sign at present, if it is known to be unable to.
    pub fn key_fault(&self) -> Option<althing_crypto::SignError> {
        self.context.key.fault()
    }

    /// Returns the state of block sync: the heights that peers have announced, and whether blocks are being fetched.
    pub fn sync(&self) -> Arc<SyncView> {
        self.context.view.load()
    }

    /// Returns the sealers that keep the group from starting or from making its next block, in ascending order.
    pub fn silent_sealers(&self) -> Vec<NodeId> {
        self.context.silent_sealers()
    }

    /// Returns the connected members whose newest block is not in this node's ledger although its height is, in ascending order.
    pub fn members_on_other_branches(&self) -> Vec<NodeId> {
        crate::fork::members_on_other_branches(&self.context)
    }

    /// Returns the sealers whose recent turns as the leader have taken much longer than the others', in ascending order.
    pub fn slow_sealers(&self) -> Vec<SlowSealer> {
        let consensus = self.consensus();
        let now_ms = self.context.clock.monotonic_ms();
        self.context
            .turn_times
            .lock()
            .slow(now_ms, consensus.sealers.as_slice())
    }

    /// Returns the reason why the group has halted on this node, or `None` while it runs.
    pub fn halted(&self) -> Option<&HaltReason> {
        self.context.halt.reason()
    }
}
